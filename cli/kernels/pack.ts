// A pack is a tar file with environment.yaml, image.tar, and packages/ with bin/micromamba, conda/ and wheels/.
import { existsSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { create, extract } from 'tar'
import {
  checkDefinition,
  type Definition,
  formatDefinition,
  parseDefinition,
} from '../../contract/kernels/definition.ts'
import { packagesOf } from '../../contract/kernels/kernel.ts'
import { notebookPackages } from '../../contract/kernels/presets.ts'
import type { Environment } from '../../contract/kinds/environment.ts'
import { editors, isEditor } from '../../contract/notebooks/editors.ts'
import { importImageFile } from '../connection/image-upload.ts'
import type { Connection } from '../connection/open.ts'
import { UsageError } from '../failure.ts'
import { readInputFile } from '../input-file.ts'
import { confirmIfInteractive } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { scanDirectory } from '../transfer/scan.ts'
import { UploadCache } from '../transfer/upload-cache.ts'
import { uploadEntries } from '../transfer/upload.ts'
import { Downloader, hashOption, type Target } from './download.ts'

export interface PackOptions {
  readonly arch: Target['arch']
  readonly python?: string
  readonly withoutImage?: boolean
}

/** A pack of an editor has the wheels that sessions add to these versions of Python. */
const notebookPythons = ['3.9', '3.10', '3.11', '3.12', '3.13', '3.14']

async function inTemporary<T>(parent: string, job: (directory: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(path.join(parent, '.submarine-pack-'))
  return job(directory).finally(() => rm(directory, { recursive: true, force: true }))
}

/** Downloads everything that an environment needs, and writes it to one file. It needs no cluster. */
export function writePack(
  terminal: Terminal,
  given: Definition,
  file: string,
  options: PackOptions,
): Promise<void> {
  // The download checks the hashes. A wheel that it builds has a new one, and the cluster installs only the pack's files.
  const unhashed: unknown = JSON.parse(
    JSON.stringify(given).replaceAll(hashOption, '').replaceAll('"--require-hashes",', ''),
  )
  const definition = checkDefinition(unhashed, 'The environment')
  const { channels, conda, pip, constraints } = packagesOf(given.kernel ?? {})
  const name = definition.kernel?.name
  const editor = isEditor(name) ? editors[name] : undefined
  return inTemporary(path.dirname(file), async (work) => {
    const [root, packages] = [path.join(work, 'pack'), path.join(work, 'pack/packages')]
    const wheels = path.join(packages, 'wheels')
    await mkdir(wheels, { recursive: true })
    const downloader = new Downloader(terminal, work, {
      arch: options.arch,
      glibc: editor?.glibc ?? '2.28',
      cuda: definition.cuda,
    })
    const ofImage = options.withoutImage
      ? undefined
      : await saveImage(terminal, downloader, definition, options)
    let python = options.python ?? ofImage
    if (conda.length) {
      terminal.err('Downloading the conda packages …\n')
      python = await downloader.conda(
        channels,
        pip.length ? [...conda, 'pip'] : conda,
        path.join(packages, 'conda'),
      )
      await cp(
        path.join(await downloader.micromamba(), 'bin/micromamba'),
        path.join(packages, 'bin/micromamba'),
      )
    }
    if (pip.length && !python)
      throw new UsageError(
        "Cannot tell the version of the image's Python.",
        'Use --python, for example --python 3.12.',
      )
    if (pip.length && python) await downloader.wheels(pip, constraints, python, wheels)
    if (editor)
      for (const version of options.python ? [options.python] : notebookPythons)
        await downloader.wheels([...notebookPackages(), '--only-binary :all:'], [], version, wheels)
    await writeFile(path.join(root, 'environment.yaml'), formatDefinition(definition))
    await create({ file: `${root}.tar`, cwd: root, portable: true }, await readdir(root))
    await rename(`${root}.tar`, file)
  })
}

/** Returns the version of the image's Python, if it has one that runs here. */
async function saveImage(
  terminal: Terminal,
  downloader: Downloader,
  definition: Definition,
  { arch }: PackOptions,
) {
  const { 'docker-image': image = '' } = definition
  const docker = (...args: string[]) => downloader.run('docker', args).then((output) => output.trim())
  const architecture = arch === 'x64' ? 'amd64' : arch
  terminal.err(`Saving the image ${image} …\n`)
  try {
    const present = await docker('image', 'inspect', '--format={{.Architecture}}', image).catch(() => '')
    if (present !== architecture) await docker('pull', `--platform=linux/${architecture}`, image)
    await docker('save', '--output=pack/image.tar', image)
  } catch (error) {
    throw new UsageError(
      `Cannot save the image: ${(error as Error).message.split('\n')[0]}`,
      'If the cluster already has the image, use --without-image.',
    )
  }
  const version = await docker('run', '--rm', '--network=none', '--entrypoint=python3', image, '-V').catch(
    () => '',
  )
  return /3\.\d+/.exec(version)?.[0]
}

/** Uploads a pack, and creates or updates its environment. */
export function importPack(
  terminal: Terminal,
  connection: Connection,
  file: string,
  { name, yes }: { name?: string; yes?: boolean },
): Promise<Environment> {
  return inTemporary(os.tmpdir(), async (cwd) => {
    // Links could make the upload read the user's own files.
    const filter = (_: string, entry: object) =>
      'type' in entry && (entry.type === 'File' || entry.type === 'Directory')
    const hint =
      'Create one with `submarine environment pack`. For a definition, use `submarine environment set --file`.'
    await extract({ file, cwd, strict: true, preserveOwner: false, filter }).catch(({ message }: Error) => {
      throw new UsageError(`Cannot read the pack ${file}: ${message}.`, hint)
    })
    const text = String(await readInputFile({ cwd }, 'environment.yaml', `This is not a pack. ${hint}`))
    const { name: packed = '', 'docker-image': image = '', ...fields } = parseDefinition(text, file)
    const archive = path.join(cwd, 'image.tar')
    // The author of the pack chose these names.
    const what = `the environment ${name ?? packed}${existsSync(archive) ? ` and the image ${image}` : ''}`
    await confirmIfInteractive(terminal, `Create or replace ${what}?`, yes)
    const imported = existsSync(archive) ? await importImage(terminal, connection, archive, image) : image
    const entries = [...scanDirectory(path.join(cwd, 'packages'))]
    const { sha256 } = await uploadEntries(
      terminal,
      connection,
      entries,
      new UploadCache(terminal.env, `pack ${file}`),
    )
    const body = { ...fields, 'docker-image': imported, packages: sha256 }
    return connection.client.call('environments.put', { params: { environment: name ?? packed }, body })
  })
}

/** A member can import an image only under their own prefix. Returns the name that it got. */
async function importImage(
  terminal: Terminal,
  { client, transport }: Connection,
  archive: string,
  image: string,
) {
  const me = await client.call('me.get', {})
  const name = me.role === 'admin' ? image : `${me.name.toLowerCase()}/${image.replace(/^.*\//, '')}`
  await importImageFile(terminal, transport, archive, name)
  return name
}
