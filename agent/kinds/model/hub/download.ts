import { Readable } from 'node:stream'
import pMap from 'p-map'
import { type Actor, formatBytes, limits, ProblemError, type TreeEntry } from '../../../../contract/index.ts'
import { isInside } from '../../../../contract/grammar/text.ts'
import { comparePaths, encodeName, parentOf } from '../../../../contract/trees/path.ts'
import { hasUploaded } from '../../../api/access/authorize.ts'
import type { BlobService } from '../../../api/blobs.ts'
import type { ServiceDeps } from '../../../api/context.ts'
import { checkStorage } from '../../../state/rules/storage.ts'
import { validateManifest } from '../../../store/trees/validate.ts'
import { type HubFile, offlineHint, sha256Of } from '../../../../contract/hub/repository.ts'

export interface Download {
  readonly files: readonly HubFile[]
  /** The directory to remove from the paths, with its slash. */
  readonly prefix: string
  readonly read: (file: HubFile) => AsyncIterable<Buffer>
  readonly onBytes: (bytes: number) => void
}

export const sizeOf = (files: readonly HubFile[]): number => files.reduce((sum, { size }) => sum + size, 0)

/**
 * Stores files as an upload of the user, with the same limits, and returns the digest of its tree. Large files that an
 * interrupted import has stored are not downloaded again.
 */
export async function storeFiles(
  { cluster, space }: Pick<ServiceDeps, 'cluster' | 'space'>,
  uploads: BlobService,
  actor: Actor,
  { files, prefix, read, onBytes }: Download,
): Promise<string> {
  if (files.length > limits.hubFiles || sizeOf(files) > limits.treeBytes)
    throw new ProblemError(
      'too_large',
      `The model has ${files.length} files and ${formatBytes(sizeOf(files))}, but an import can have at most ${limits.hubFiles} files and ${formatBytes(limits.treeBytes)}.`,
      { hint: 'Select fewer files with hf://ORG/REPO/PATH.' },
    )
  const digests = new Map(files.map((file) => [file, sha256Of(file) ?? '0'.repeat(64)]))
  await validateManifest(manifestOf(digests, prefix)).catch(() => {
    throw new ProblemError('hub_failed', 'The repository has invalid file names.', { hint: offlineHint })
  })
  const missing = files.filter((file) => !hasUploaded(cluster.state(), actor, sha256Of(file) ?? ''))
  if (actor.kind === 'user') checkStorage(cluster.state(), actor.name, sizeOf(missing))
  space.check(1, sizeOf(missing))
  onBytes(sizeOf(files) - sizeOf(missing))

  async function* counted(file: HubFile) {
    for await (const chunk of read(file)) {
      onBytes(chunk.length)
      yield chunk
    }
  }
  const store = async (file: HubFile) => {
    const body = Readable.from(counted(file), { objectMode: false })
    const stored = uploads.create(actor, body, { bytes: file.size })
    digests.set(file, (await stored.finally(() => body.destroy())).sha256)
  }
  await pMap(missing, store, { concurrency: 3 })
  return (await uploads.createTree(actor, Readable.from(manifestOf(digests, prefix)))).sha256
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
