import { once } from 'node:events'
import { Readable } from 'node:stream'
import pMap from 'p-map'
import { type Actor, failedWith, limits, ProblemError, type TreeEntry } from '../../../../contract/index.ts'
import { isInside } from '../../../../contract/grammar/text.ts'
import { comparePaths, encodeName, parentOf } from '../../../../contract/trees/path.ts'
import { hasUploaded } from '../../../api/access/authorize.ts'
import type { BlobService } from '../../../api/blobs.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import type { ResumableUploads } from '../../../api/uploads.ts'
import { checkStorage } from '../../../state/storage/storage.ts'
import { validateManifest } from '../../../store/trees/validate.ts'
import { type HubFile, offlineHint, sha256Of, wrongContent } from '../../../../contract/hub/repository.ts'

export interface UploadServices {
  readonly blobs: BlobService
  readonly uploads: ResumableUploads
}

export interface Download {
  readonly files: readonly HubFile[]
  /** The directory to remove from the paths, with its slash. */
  readonly prefix: string
  readonly read: (file: HubFile) => AsyncIterable<Buffer>
  /** Yields a file from an offset, without checking its digest. */
  readonly readFrom: (file: HubFile, start: number) => AsyncIterable<Buffer>
  /** Reports how many bytes of a file are downloaded, and how many have a second copy. */
  readonly onProgress: (file: HubFile, downloaded: number, replicated: number) => void
}

export const sizeOf = (files: readonly HubFile[]): number => files.reduce((sum, { size }) => sum + size, 0)

/** Throws ProblemError `too_large`. */
export function checkFileCount(files: readonly unknown[]): void {
  if (files.length > limits.hubFiles)
    throw new ProblemError(
      'too_large',
      `The model has ${files.length} files, but an import can have at most ${limits.hubFiles}.`,
      { hint: 'Select fewer files with hf://ORG/REPO/PATH.' },
    )
}

/**
 * Stores files as an upload of the user, with the same limits, and returns the digest of its tree. Large files continue
 * where an interrupted import has left them.
 */
export async function storeFiles(
  { cluster, space }: Pick<ServiceDeps, 'cluster' | 'space'>,
  { blobs, uploads }: UploadServices,
  actor: Actor,
  download: Download,
): Promise<string> {
  const { files, prefix, read, onProgress } = download
  checkFileCount(files)
  const digests = new Map(files.map((file) => [file, sha256Of(file) ?? '0'.repeat(64)]))
  await validateManifest(manifestOf(digests, prefix)).catch(() => {
    throw new ProblemError('hub_failed', 'The repository has invalid file names.', { hint: offlineHint })
  })
  const missing = files.filter((file) => !hasUploaded(cluster.state(), actor, sha256Of(file) ?? ''))
  if (actor.kind === 'user') checkStorage(cluster.state(), actor.name, sizeOf(missing))
  const begun = (await uploads.list(actor)).uploads.filter(({ id }) =>
    missing.some((file) => sha256Of(file) === id),
  )
  space.check(
    1,
    begun.reduce((rest, { received }) => rest - received, sizeOf(missing)),
  )
  for (const file of files) if (!missing.includes(file)) onProgress(file, file.size, file.size)
  const store = async (file: HubFile) => {
    const sha256 = sha256Of(file)
    if (sha256 && file.size) await storeLargeFile(uploads, actor, file, sha256, download)
    else {
      const body = Readable.from(read(file), { objectMode: false })
      // An upload must not stall, so it begins only after any wait for the hub.
      if (file.size) await once(body, 'readable')
      const stored = blobs.create(actor, body, { bytes: file.size })
      digests.set(file, (await stored.finally(() => body.destroy())).sha256)
    }
    onProgress(file, file.size, file.size)
  }
  await pMap(missing, store, { concurrency: 3 })
  return (await blobs.createTree(actor, Readable.from(manifestOf(digests, prefix)))).sha256
}

async function storeLargeFile(
  uploads: ResumableUploads,
  actor: Actor,
  file: HubFile,
  sha256: string,
  { readFrom, onProgress }: Download,
): Promise<void> {
  async function* counted(start: number) {
    let at = start
    for await (const chunk of readFrom(file, start)) {
      onProgress(file, (at += chunk.length), 0)
      yield chunk
    }
  }
  for (;;) {
    const { state, done } = await uploads
      .advance(actor, sha256, { bytes: file.size, sha256 })
      .catch((error: unknown) => {
        throw failedWith(error, 'conflict') ? wrongContent(file) : error
      })
    if (state === 'stored') return
    if (state === 'receiving') await uploads.writeDownload(actor, sha256, done, counted(done))
    else onProgress(file, file.size, state === 'replicating' ? done : 0)
  }
}

async function* manifestOf(digests: ReadonlyMap<HubFile, string>, prefix: string): AsyncGenerator<Buffer> {
  const entries: TreeEntry[] = []
  for (const [file, sha256] of digests) {
    // Such a path would also lead to another URL of the hub.
    if (!isInside(file.path)) throw new Error('The path leaves the repository.')
    const path = encodeName(file.path.slice(prefix.length))
    entries.push({ path, type: 'file', mode: 0o644, mtime_us: 0, bytes: file.size, sha256 })
  }
  yield manifestWithDirectories(entries)
}

/** Returns the manifest of a tree with these files. */
export function manifestWithDirectories(files: readonly TreeEntry[]): Buffer {
  const entries = [...files]
  const directories = new Set<string>()
  for (const { path } of files) {
    for (let parent = parentOf(path); parent; parent = parentOf(parent)) directories.add(parent)
    if (directories.size > limits.hubFiles)
      throw new ProblemError(
        'too_large',
        `A model from the hub can have at most ${limits.hubFiles} directories.`,
      )
  }
  for (const path of directories)
    entries.push({ path, type: 'directory', mode: 0o755, mtime_us: 0, bytes: 0 })
  entries.sort((a, b) => comparePaths(a.path, b.path))
  return Buffer.from(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''))
}
