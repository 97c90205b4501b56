// A pack is a mirror file that also has an environment's definition, and perhaps its image.
import path from 'node:path'
import { checkDefinition, type Definition, formatDefinition } from '../../contract/kernels/definition.ts'
import { UsageError } from '../failure.ts'
import { Collection } from '../mirror/collection.ts'
import { downloadMicromamba } from '../mirror/conda.ts'
import { addDefinition, notebookPythons } from '../mirror/definitions.ts'
import type { Target } from '../mirror/distribution.ts'
import { describeFile } from '../mirror/download-cache.ts'
import { definitionPath, imagePath, inTree, writeMirrorFile } from '../mirror/mirror-file.ts'
import { runProgram } from '../mirror/program.ts'
import { hashOption, PythonPackages } from '../mirror/python-packages.ts'
import type { Terminal } from '../terminal.ts'

export interface PackOptions {
  readonly arch: Target['arch']
  readonly python?: string
  readonly withoutImage?: boolean
}

/** Downloads everything that an environment needs, and writes it to one file. It needs no cluster. */
export function writePack(
  terminal: Terminal,
  given: Definition,
  file: string,
  options: PackOptions,
): Promise<void> {
  // The download checks the hashes, and the cluster installs only the pack's files.
  const unhashed: unknown = JSON.parse(
    JSON.stringify(given).replaceAll(hashOption, '').replaceAll('"--require-hashes",', ''),
  )
  const definition = checkDefinition(unhashed, 'The environment')
  const { arch, python, withoutImage } = options
  return Collection.with(terminal, new Map(), async (collection) => {
    const { work, condaRecords } = collection
    const ofImage = withoutImage ? undefined : await saveImage(collection, definition, options)
    terminal.err('Resolving the packages …\n')
    const target = { arch, python: python ?? ofImage, sessionPythons: python ? [python] : notebookPythons }
    await addDefinition(collection, new PythonPackages(collection), given, target)
    if (condaRecords.size) {
      const unpacked = await downloadMicromamba(terminal.env, work, { arch })
      collection.files.set('bin/micromamba', await describeFile(path.join(unpacked, 'bin/micromamba')))
    }
    const files = new Map([
      [definitionPath, await collection.store(formatDefinition(definition))],
      ...(withoutImage ? [] : [[imagePath, await describeFile(path.join(work, imagePath))] as const]),
      ...inTree(await collection.download()),
    ])
    await writeMirrorFile(terminal, file, { requested: [], files })
  })
}

/** Returns the version of the image's Python, if it has one that runs here. */
async function saveImage({ terminal, work }: Collection, definition: Definition, { arch }: PackOptions) {
  const { 'docker-image': image = '' } = definition
  const docker = async (...args: string[]) =>
    (await runProgram('docker', args, { cwd: work, env: terminal.env })).trim()
  const architecture = arch === 'x64' ? 'amd64' : arch
  terminal.err(`Saving the image ${image} …\n`)
  try {
    const present = await docker('image', 'inspect', '--format={{.Architecture}}', image).catch(() => '')
    if (present !== architecture) await docker('pull', `--platform=linux/${architecture}`, image)
    await docker('save', `--output=${imagePath}`, image)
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
