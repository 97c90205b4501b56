import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { digestFile } from '../blobs/file-digest.ts'
import { copyContent } from '../copy-file.ts'
import { readBlocks } from '../disk.ts'
import type { Lease, Space } from '../store.ts'
import type { Digests } from './digest-ahead.ts'
import { Changed, stageFile } from './staging.ts'
import type { Found } from './walk.ts'
import { spareFloors } from '../space.ts'

export interface CaptureOptions {
  readonly blobs: Pick<Lease, 'put' | 'putFile' | 'device'>
  readonly space: Pick<Space, 'check'>
  /** A directory in which to hard-link large files instead of copying them. Their task must have ended. */
  readonly linkInto?: string | undefined
  /** Returns false for a file that another task could open for writing even if it belonged to the agent. */
  readonly mayLink?: (path: string) => boolean
  /** Positive while a program may still write to the files. */
  readonly stableMs?: number
  /** The digests of large files that are already being computed. */
  readonly digests?: Digests | undefined
  /** The files stay in use, and those with several names belong to other directories too, as in a kernel. */
  readonly sharesInodes?: boolean
  /** Called with each further number of bytes that have been read. */
  readonly onProgress?: ((bytes: number) => void) | undefined
  /** Called when the file is no longer needed, before its copy is hashed. It can throw to discard the copy. */
  readonly afterCopy?: () => Promise<void>
  readonly signal: AbortSignal
}

export { Changed }

/** A copy is forced to disk in steps of this size, which bounds dirty memory. */
const flushBytes = 64 * 1024 ** 2

/** Linux writes a page to disk about 30 seconds after it has changed (vm.dirty_expire_centisecs). */
const dirtyMs = 120_000

/** A write through mmap(2) changes a file's times only if the page is clean, and the next save goes by those times. */
export const needsFlush = ({ stats }: Found, { stableMs }: CaptureOptions): boolean =>
  !!stableMs && Date.now() - Number(stats.ctimeMs) < dirtyMs

/**
 * Reads a file that a walk has found. Returns the content of a small file; stores a large one and returns its digest.
 * Throws Changed, or ProblemError `disk_low`.
 */
export async function capture(found: Found, options: CaptureOptions): Promise<Buffer | string> {
  if (found.entry.bytes === 0) return Buffer.alloc(0)
  // The task may have swapped the file for a symlink or a pipe.
  await using file = await open(found.at, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  if (needsFlush(found, options)) await file.datasync()
  return await captureOpen(file, found, options)
}

/** Like `capture`, for a file that is open already, and flushed if it needs that. */
export async function captureOpen(
  file: FileHandle,
  found: Found,
  options: CaptureOptions,
): Promise<Buffer | string> {
  if (found.entry.bytes <= largestPackedFile) return readSmall(file, found, options)
  await checkUnchanged(file, found.stats, options)
  return storeLarge(file, found, options)
}

async function storeLarge(file: FileHandle, found: Found, options: CaptureOptions): Promise<string> {
  return (await linkLarge(file, found, options)) ?? (await copyLarge(file, found, options)).sha256
}

async function checkUnchanged(
  file: FileHandle,
  before: Found['stats'],
  { sharesInodes, stableMs }: CaptureOptions,
): Promise<void> {
  const now = await file.stat({ bigint: true })
  // A rename or deletion sets only the change time, and must not spoil a sync. The next save reads the file again.
  const own = stableMs ? (['mtimeNs'] as const) : (['mtimeNs', 'ctimeNs'] as const)
  // The times of a shared inode change whenever it gets another name.
  const times = sharesInodes && before.nlink > 1n ? [] : own
  if ((['ino', 'size', ...times] as const).some((key) => now[key] !== before[key])) throw new Changed()
}

async function readSmall(
  file: FileHandle,
  { entry, stats }: Found,
  options: CaptureOptions,
): Promise<Buffer> {
  const content = Buffer.allocUnsafe(entry.bytes)
  const read = await file.read(content, 0, content.length, 0).catch(async (error: unknown) => {
    await checkUnchanged(file, stats, options)
    throw error
  })
  await checkUnchanged(file, stats, options)
  if (read.bytesRead !== content.length) throw new Changed()
  await options.afterCopy?.()
  return content
}

function copyLarge(file: FileHandle, { entry, stats }: Found, options: CaptureOptions) {
  const { blobs, space, signal } = options
  space.check(spareFloors, Math.min(entry.bytes, Number(stats.blocks) * 512))
  const check = () => {
    signal.throwIfAborted()
    space.check(spareFloors)
    return checkUnchanged(file, stats, options)
  }
  async function* blocks() {
    for await (const block of readBlocks(file, 0, entry.bytes)) {
      await check()
      options.onProgress?.(block.length)
      yield block
    }
    await check()
    await options.afterCopy?.()
  }
  let unflushed = 0
  const write = (to: FileHandle) =>
    copyContent(file, to, entry.bytes, async (bytes) => {
      await check()
      if ((unflushed += bytes) < flushBytes) return
      unflushed = 0
      await to.datasync()
    }).then(options.afterCopy)
  // Progress follows the hashing, which takes longer than the copy.
  return blobs.putFile?.(write, options) ?? blobs.put(Readable.from(blocks()))
}

/** Returns undefined if the file must be copied. */
async function linkLarge(file: FileHandle, found: Found, options: CaptureOptions) {
  const { blobs, linkInto, mayLink } = options
  const { entry, stats } = found
  const isOurs = [0, Number(stats.uid)].includes(process.getuid?.() ?? -1)
  // A second name could be used to change the blob later.
  if (linkInto === undefined || !isOurs || stats.nlink !== 1n || Number(stats.dev) !== blobs.device)
    return undefined
  if (mayLink?.(entry.path) === false) return undefined
  return stageFile(file, found, linkInto, async () => {
    const known = await options.digests?.get(stats.ino)
    return known?.bytes === entry.bytes ? known : digestFile(file, entry.bytes, options)
  })
}
