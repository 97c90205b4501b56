import { stat } from 'node:fs/promises'
import { Readable } from 'node:stream'
import pMap from 'p-map'
import { locationOf } from '../../contract/data/url.ts'
import { ProblemError } from '../../contract/index.ts'
import { openRemote } from '../external-storage/open.ts'
import type { Connection } from '../external-storage/remote.ts'
import { Damaged } from '../store/blobs/block-sums.ts'
import { LocalBlobs } from '../store/blobs/local-blobs.ts'
import { LocalStreams } from '../store/streams/local-streams.ts'
import type { BackupItem } from './backups.ts'
import { openBackup } from './content.ts'
import { filesOf, localDirectory } from './full-backup.ts'
import { isNotFound, Repository } from './repository.ts'

export interface ReadOptions {
  /** How to reach the storage, if the backup is given by a URL. */
  readonly storage?: Connection | undefined
  /** The name of a full backup. The default is the newest. */
  readonly backup?: string | undefined
  readonly onProgress?: (bytes: number) => void
}

type Save = (content: AsyncIterable<Buffer>, sha256: string, item: BackupItem) => Promise<unknown>

/** Opens a backup file, or a full backup in a directory or on a storage. */
export async function findBackup(url: string, passphrase: string, options: ReadOptions) {
  const { storage, backup } = options
  if (!storage && !(await stat(url).catch(() => undefined))?.isDirectory())
    return { ...(await openBackup(url, passphrase)), readFiles: undefined }
  const location = storage
    ? { remote: await openRemote(storage), key: locationOf(url).key, url }
    : await localDirectory(url)
  const repository = await Repository.open(location, passphrase)
  const names = await repository.backups()
  const name = names.find((one) => one.startsWith(backup ?? ''))
  if (!name)
    throw new ProblemError('not_found', `Backup not found in ${url}.`, {
      hint: `Finished backups: ${names.join(', ') || 'none'}.`,
    })
  const opened = await openBackup(repository.state(name), passphrase)
  return {
    ...opened,
    readFiles: async (save: Save) =>
      readFiles(repository, await Array.fromAsync(opened.items()), save, options),
  }
}

/** Passes every file to `save`. Returns the digests of the intact items, and the items with a missing or corrupt file. */
async function readFiles(
  repository: Repository,
  items: readonly BackupItem[],
  save: Save,
  { onProgress }: ReadOptions,
) {
  const blobs = new Set<string>()
  const bad = new Set<string>()
  let bytes = 0
  async function* read(sha256: string) {
    for await (const chunk of repository.read(sha256)) {
      onProgress?.((bytes += chunk.length))
      yield chunk
    }
  }
  async function copy(item: BackupItem, sha256: string, retries: number): Promise<void> {
    try {
      await save(read(sha256), sha256, item)
    } catch (error) {
      if (error instanceof Damaged || isNotFound(error)) bad.add(sha256)
      else if (retries) await copy(item, sha256, retries - 1)
      else throw error
    }
  }
  const distinct = filesOf(items).filter(
    ([item, sha256]) => item.stream ?? (!blobs.has(sha256) && blobs.add(sha256)),
  )
  await pMap(distinct, ([item, sha256]) => copy(item, sha256, 2), { concurrency: 8 })
  const missing = items.filter(({ files }) => !files || files.some((one) => bad.has(one)))
  const digests = (some: readonly BackupItem[]) => new Set(some.map(({ sha256 }) => sha256))
  return { intact: digests(items).difference(digests(missing)), missing }
}

/** Returns a function that saves files in the stores of a new data directory. */
export async function saverFor(data: string): Promise<Save> {
  const space = { check: () => undefined, low: () => false }
  const blobs = await LocalBlobs.open(data, space)
  const streams = await LocalStreams.open(data, space)
  return (content, sha256, { stream }) =>
    stream ? streams.receive(stream, content, sha256) : blobs.put(Readable.from(content))
}
