import { text } from 'node:stream/consumers'
import { limits } from '../../contract/api/limits.ts'
import { parseJson } from '../../contract/grammar/json.ts'
import { parseDefinition } from '../../contract/kernels/definition.ts'
import type { Environment } from '../../contract/kinds/environment.ts'
import {
  condaRecordsOf,
  condaSubdirs,
  hubFile,
  HubSnapshot,
  namesOf,
  parseDistribution,
  Repodata,
  repodataPath,
  UploadTimes,
  uploadTimesFile,
} from '../../contract/mirror/content.ts'
import type { MirrorImport } from '../../contract/mirror/mirror.ts'
import { nameOf } from '../../contract/trees/path.ts'
import { importImageFile } from '../connection/image-upload.ts'
import type { Connection } from '../connection/open.ts'
import { UsageError } from '../failure.ts'
import { confirmIfInteractive } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import type { LocalEntry } from '../transfer/scan.ts'
import { UploadCache } from '../transfer/upload-cache.ts'
import { uploadEntries } from '../transfer/upload.ts'
import { readStored, type StoredFile } from './download-cache.ts'
import { definitionPath, imagePath, type MirrorContent, modeOf, treePrefix } from './mirror-file.ts'

export async function importContent(
  terminal: Terminal,
  connection: Connection,
  content: MirrorContent,
): Promise<MirrorImport> {
  const upload = await uploadContent(terminal, connection, content)
  return connection.client.call('mirror.import', { body: { upload, requested: content.requested } })
}

/** Returns the repositories and packages of a file, by the names under which the mirror would serve them. */
export async function namesIn({ files }: MirrorContent): Promise<string[]> {
  const read = async (at: string) => {
    const file = files.get(treePrefix + at)
    // The cluster refuses a larger file.
    return file && file.bytes <= limits.mirrorCatalogBytes
      ? parseJson(await text(readStored(file)))
      : undefined
  }
  const repositories = HubSnapshot.array().safeParse(await read(hubFile)).data ?? []
  const dated = Object.keys(UploadTimes.safeParse(await read(uploadTimesFile)).data ?? {})
  const wheels = [...files.keys(), ...dated].flatMap((at) => parseDistribution(nameOf(at))?.name ?? [])
  const conda: string[] = []
  for (const subdir of condaSubdirs)
    conda.push(
      ...condaRecordsOf(Repodata.safeParse(await read(repodataPath(subdir))).data).map(
        ([, { name }]) => `conda:${name}`,
      ),
    )
  return [...new Set([...repositories.map((one) => `hf://${namesOf(one)}`), ...wheels, ...conda])]
}

/** Creates or updates the environment of a pack. The mirror serves its packages to the environment's users. */
export async function importPack(
  terminal: Terminal,
  connection: Connection,
  content: MirrorContent,
  { name, yes }: { name?: string; yes?: boolean },
): Promise<Environment> {
  const definition = content.files.get(definitionPath)
  const archive = content.files.get(imagePath)
  if (!definition || definition.bytes > 4 * limits.kernelBytes)
    throw new UsageError(
      'The file has no valid environment definition.',
      'For other content, use `submarine mirror import`.',
    )
  const parsed = parseDefinition(await text(readStored(definition)), definitionPath)
  const { name: packed = '', 'docker-image': image = '', ...fields } = parsed
  // The author of the pack chose these names.
  const what = `the environment ${name ?? packed}${archive ? ` and the image ${image}` : ''}`
  await confirmIfInteractive(terminal, `Create or replace ${what}?`, yes)
  const packages = await uploadContent(terminal, connection, content)
  const imported = archive ? await importImage(terminal, connection, archive, image) : image
  const body = { ...fields, 'docker-image': imported, packages }
  return connection.client.call('environments.put', { params: { environment: name ?? packed }, body })
}

/** Returns the digest of the tree. The same content always gives the same tree. */
async function uploadContent(
  terminal: Terminal,
  connection: Connection,
  { files }: MirrorContent,
): Promise<string> {
  const inside = [...files].filter(([at]) => at.startsWith(treePrefix))
  const entries = inside.map(([at, { location, offset = 0, bytes }]): LocalEntry => ({
    path: at.slice(treePrefix.length),
    type: 'file',
    mode: modeOf(at),
    mtime_us: 0,
    bytes,
    location: Buffer.from(location),
    offset,
  }))
  // Builds search this directory even if the pack has no wheels.
  if (files.has(definitionPath))
    entries.push({
      path: 'wheels',
      type: 'directory',
      mode: 0o755,
      mtime_us: 0,
      bytes: 0,
      location: Buffer.alloc(0),
    })
  const cache = new UploadCache(terminal.env, `mirror ${inside.map(([, { sha256 }]) => sha256).join()}`)
  const tree = await uploadEntries(terminal, connection, entries, cache)
  // The upload reads the files a second time, and a failing disk can then return other bytes.
  const changed = inside.find(([, { sha256 }], at) => entries[at]?.sha256 !== sha256)
  if (changed) throw new UsageError(`${changed[0]} changed during the upload. Nothing was imported.`)
  return tree.sha256
}

/** A member can import an image only under their own prefix. Returns the name that it got. */
async function importImage(
  terminal: Terminal,
  { client, transport }: Connection,
  archive: StoredFile,
  image: string,
) {
  const me = await client.call('me.get', {})
  const name = me.role === 'admin' ? image : `${me.name.toLowerCase()}/${image.replace(/^.*\//, '')}`
  await importImageFile(terminal, transport, archive.location, name, archive)
  return name
}
