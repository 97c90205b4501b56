import { mkdir } from 'node:fs/promises'
import pMap from 'p-map'
import type { BackupFile, FullBackup } from '../../contract/cluster/backup.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { type BackupRequest, ProblemError } from '../../contract/index.ts'
import { openRemote } from '../external-storage/open.ts'
import { proven } from '../store/blobs/local-blobs.ts'
import { checkBackup } from './backup-file.ts'
import type { BackupItem } from './backups.ts'
import { itemsOf } from './content.ts'
import { type Location, Repository } from './repository.ts'

/** A cluster, seen from an agent or through the API. */
export interface BackupSource {
  make(request: BackupRequest): Promise<AsyncIterable<Uint8Array>>
  file(file: BackupFile): Promise<AsyncIterable<Buffer>>
}

export interface FullBackupOptions {
  /** Only backups of the same series count towards `retain`. */
  readonly series: string
  readonly retain: number
  readonly onProgress: (copiedBytes: number) => void
  readonly signal?: AbortSignal
}

const passes = 3

export const describeError = (error: unknown): string =>
  error instanceof ProblemError ? `${error.message} ${error.hint ?? ''}`.trim() : String(error)

export const localDirectory = async (url: string): Promise<Location> => ({
  remote: await openRemote({ id: url, type: 'nfs', url, credentials: {}, isPrivate: true }),
  key: '',
  url,
})

export async function backUpToDirectory(
  { directory, passphrase, ...options }: FullBackupOptions & { directory: string; passphrase: string },
  source: BackupSource,
): Promise<FullBackup> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  return writeFullBackup(
    await Repository.create(await localDirectory(directory), passphrase),
    source,
    options,
  )
}

/**
 * Saves the state and the files that the repository lacks, and prunes it. If some files cannot be read, it saves the
 * rest and then throws ProblemError `source_failed`.
 */
export async function writeFullBackup(
  repository: Repository,
  source: BackupSource,
  { series, retain, onProgress, signal }: FullBackupOptions,
): Promise<FullBackup> {
  const { key, kdf } = repository
  let copied = 0
  const count = (bytes: number) => onProgress((copied += bytes))
  // Files are deleted and replaced during a long copy. The next pass has a newer state, and little left to copy.
  for (let pass = 1; ; pass++) {
    const name = await repository.begin(
      series,
      await source.make({ key: key.toString('base64url'), kdf, full: true }),
    )
    let isFinished = false
    try {
      const items = await Array.fromAsync(itemsOf(await checkBackup(repository.state(name)), key))
      await copyFiles(repository, source, items, { count, signal })
      const sizeOf = await repository.sizes()
      const missing = items.filter(({ files }) => !files?.every((one) => sizeOf(one) !== undefined))
      if (missing.length && pass < passes) continue
      const digests = new Set(items.flatMap(({ files }) => files ?? []))
      await repository.finish(name, digests, !missing.length)
      isFinished = true
      await repository.prune(series, retain, name)
      if (missing.length) throw incomplete(name, missing)
      return {
        name,
        bytes: digests.values().reduce((sum, one) => sum + (sizeOf(one) ?? 0), 0),
        new_bytes: copied,
      }
    } finally {
      if (!isFinished) await repository.delete(name).catch(() => undefined)
    }
  }
}

/** Skips the items that the cluster cannot provide. Throws if the repository cannot be written. */
async function copyFiles(
  repository: Repository,
  source: BackupSource,
  items: readonly BackupItem[],
  { count, signal }: { count: (bytes: number) => void; signal: AbortSignal | undefined },
): Promise<void> {
  const sizeOf = await repository.sizes()
  const taken = new Set<string>()
  const unreadable = new Set<BackupItem>()
  async function* read(item: BackupItem, sha256: string) {
    const chunks = proven(
      sha256,
      await source.file({ sha256, holders: item.holders, stream: item.stream }).catch(fail),
    )
    try {
      // Only errors of `next` are the cluster's. A failed write is thrown at `yield`.
      for (let next; !(next = await chunks.next().catch(fail)).done;) {
        signal?.throwIfAborted()
        count(next.value.length)
        yield next.value
      }
    } finally {
      await chunks.return(undefined)
    }
    function fail(error: unknown): never {
      unreadable.add(item)
      throw error
    }
  }
  async function copy([item, sha256]: readonly [BackupItem, string]) {
    if (taken.has(sha256) || unreadable.has(item) || sizeOf(sha256) !== undefined) return
    taken.add(sha256)
    await repository.put(sha256, read(item, sha256)).catch((error: unknown) => {
      if (!unreadable.has(item)) throw error
      taken.delete(sha256)
    })
  }
  await pMap(filesOf(items), copy, { concurrency: 4, ...(signal && { signal }) })
}

export const filesOf = (items: readonly BackupItem[]) =>
  items.values().flatMap((item) => (item.files ?? []).map((sha256) => [item, sha256] as const))

export const describeItems = (items: readonly BackupItem[]): string =>
  `${counted(items.length, 'item')} (${items
    .slice(0, 3)
    .map(({ label }) => label)
    .join(', ')}${items.length > 3 ? ', …' : ''})`

const incomplete = (name: string, missing: readonly BackupItem[]) =>
  new ProblemError(
    'source_failed',
    `Backup ${name} was saved without ${describeItems(missing)} that no node could provide intact.`,
    {
      hint: 'Start the unreachable nodes, or remove those that are lost. Then back up again.',
    },
  )
