import { constants } from 'node:fs'
import { type FileHandle, link, lstat, open, unlink } from 'node:fs/promises'
import path from 'node:path'
import { Readable } from 'node:stream'
import { failedWith } from '../../../contract/index.ts'
import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { Digester } from '../blobs/block-sums.ts'
import { hasCode, readBlocks } from '../disk.ts'
import type { Blobs, Space } from '../store.ts'
import type { Digests } from './digest-ahead.ts'
import type { Found } from './walk.ts'
import { spareFloors } from '../space.ts'

export interface CaptureOptions {
  readonly blobs: Pick<Blobs, 'put' | 'device'>
  readonly space: Pick<Space, 'check'>
  /** A directory in which to hard-link large files instead of copying them. Their task must have ended. */
  readonly linkInto?: string | undefined
  /** Another process may have the files open and change them later, so one is linked only if its copy does not fit. */
  readonly mayBeOpen?: boolean
  /** Positive while a program may still write to the files. */
  readonly stableMs?: number
  /** The digests of large files that are already being computed. */
  readonly digests?: Digests | undefined
  /** The files stay in use, and those with several names belong to other directories too, as in a kernel. */
  readonly sharesInodes?: boolean
  /** Called with each further number of bytes that have been read. */
  readonly onProgress?: ((bytes: number) => void) | undefined
  readonly signal: AbortSignal
}

/** Thrown when a file changes while it is read. */
export class Changed extends Error {}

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
  const { bytes } = found.entry
  if (bytes === 0) return Buffer.alloc(0)
  // The task may have swapped the file for a symlink or a pipe.
  const file = await open(found.at, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    if (needsFlush(found, options)) await file.datasync()
    if (bytes <= largestPackedFile) return await readSmall(file, found, options)
    await checkUnchanged(file, found.stats, options)
    return await storeLarge(file, found, options)
  } finally {
    await file.close()
  }
}

async function storeLarge(file: FileHandle, found: Found, options: CaptureOptions): Promise<string> {
  const copy = async () => (await options.blobs.put(Readable.from(copyOf(file, found, options)))).sha256
  if (!options.mayBeOpen) return (await linkLarge(file, found, options)) ?? copy()
  return copy().catch(async (error: unknown) => {
    const isDiskLow = failedWith(error, 'disk_low')
    const linked = isDiskLow ? await linkLarge(file, found, options) : undefined
    if (linked === undefined) throw error
    return linked
  })
}

async function checkUnchanged(
  file: FileHandle,
  before: Found['stats'],
  { sharesInodes }: CaptureOptions,
): Promise<void> {
  const now = await file.stat({ bigint: true })
  // The times of a shared inode change whenever it gets another name, or its blob is used.
  const times = sharesInodes && before.nlink > 1n ? [] : (['mtimeNs', 'ctimeNs'] as const)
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
  return content
}

async function* copyOf(file: FileHandle, { entry, stats }: Found, options: CaptureOptions) {
  const { space, signal } = options
  space.check(spareFloors, Math.min(entry.bytes, Number(stats.blocks) * 512))
  let blocks = 0
  for await (const block of readBlocks(file, 0, entry.bytes)) {
    signal.throwIfAborted()
    space.check(spareFloors)
    if (++blocks % 256 === 0) await checkUnchanged(file, stats, options)
    options.onProgress?.(block.length)
    yield block
  }
  await checkUnchanged(file, stats, options)
}

async function digestOf(file: FileHandle, bytes: number, { signal, onProgress }: CaptureOptions) {
  const digester = new Digester()
  for await (const block of readBlocks(file, 0, bytes)) {
    signal.throwIfAborted()
    digester.update(block)
    onProgress?.(block.length)
  }
  return digester.finish()
}

/** Returns undefined if the file must be copied. */
async function linkLarge(file: FileHandle, { at, entry, stats }: Found, options: CaptureOptions) {
  const { blobs, linkInto } = options
  const isOurs = [0, Number(stats.uid)].includes(process.getuid?.() ?? -1)
  // A second name could be used to change the blob later.
  if (linkInto === undefined || !isOurs || stats.nlink !== 1n || Number(stats.dev) !== blobs.device)
    return undefined
  // The store changes the time of a blob, and Python would then discard the module's bytecode.
  if (options.sharesInodes && entry.path.endsWith('.py')) return undefined
  const known = await options.digests?.get(stats.ino)
  const sums = known?.bytes === entry.bytes ? known : await digestOf(file, entry.bytes, options)
  await file.sync()
  await checkUnchanged(file, stats, options)
  const { sha256 } = sums
  const staged = path.join(linkInto, sha256)
  try {
    await link(at, staged)
  } catch (error) {
    return hasCode(error, 'EEXIST') ? sha256 : undefined
  }
  // The link is made by name, and the name may be a symlink to a host file by now.
  if ((await lstat(staged, { bigint: true })).ino === stats.ino)
    return (await sums.save(`${staged}.sums`)).sha256
  await unlink(staged)
  throw new Changed()
}
