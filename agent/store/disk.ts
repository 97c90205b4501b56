import { execFile } from 'node:child_process'
import { type FileHandle, open, rename, unlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { ProblemError } from '../../contract/index.ts'

const blockBytes = 256 * 1024
const backwardBytes = 64 * 1024
export const newline = 0x0a

/** Whether the error has one of these system codes, such as `ENOENT`. */
export function hasCode(error: unknown, ...codes: string[]): boolean {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code))
}

/** Converts a disk-full error to ProblemError `disk_low`, and returns other errors unchanged. */
export function diskProblem(error: unknown): unknown {
  if (!hasCode(error, 'ENOSPC', 'EDQUOT')) return error
  return new ProblemError('disk_low', 'The disk of this agent is full.', { cause: error })
}

/** Syncs a directory, which makes new names in it durable. */
export async function syncFolder(directory: string): Promise<void> {
  await using handle = await open(directory, 'r')
  await handle.sync()
}

/** Writes all of `data`, repeating partial writes. If `at` is null, it writes at the current position. */
export async function writeAll(handle: FileHandle, data: Uint8Array, at: number | null): Promise<void> {
  for (let done = 0; done < data.length;) {
    const position = at === null ? null : at + done
    const { bytesWritten } = await handle.write(data, done, data.length - done, position)
    done += bytesWritten
  }
}

const zeros = Buffer.alloc(64 * 1024)
const pageBytes = 4096

/** Appends to a file, and leaves holes for long runs of zeros, so that a sparse file stays sparse. */
export class SparseWriter {
  readonly #handle: FileHandle
  #size: number
  #written: number

  /** `size` is the present size of the file. */
  constructor(handle: FileHandle, size = 0) {
    this.#size = this.#written = size
    this.#handle = handle
  }

  async write(data: Buffer): Promise<void> {
    let from = 0
    for (let at = 0; at < data.length; at += zeros.length) {
      const end = Math.min(at + zeros.length, data.length)
      if (end - at < pageBytes || data.compare(zeros, 0, end - at, at, end) !== 0) continue
      await this.#put(data, from, at)
      from = end
    }
    await this.#put(data, from, data.length)
    this.#size += data.length
  }

  /** Extends the file over a final hole. */
  async end(): Promise<void> {
    if (this.#written < this.#size) await this.#handle.truncate(this.#size)
  }

  async #put(data: Buffer, from: number, to: number): Promise<void> {
    if (from === to) return
    await writeAll(this.#handle, data.subarray(from, to), this.#size + from)
    this.#written = this.#size + to
  }
}

/**
 * Deletes what a task wrote. It uses rm(1), because Node's `rm` fails on paths longer than PATH_MAX, and follows a
 * symlink that replaces a directory meanwhile. A task can pass an open directory to another one that outlives it.
 */
export async function removeTree(directory: string): Promise<void> {
  const isGone = await unlink(directory).then(
    () => true,
    (error: unknown) => hasCode(error, 'ENOENT', 'ENOTDIR'),
  )
  if (isGone) return
  const run = promisify(execFile)
  const remove = () => run('rm', ['-rf', '--one-file-system', '--', directory])
  await remove().catch(async () => {
    if (process.getuid?.() !== 0) await run('chmod', ['-R', 'u+rwX', '--', directory]).catch(() => undefined)
    await remove()
  })
}

/** Yields the bytes from `start` up to but excluding `end` in blocks, or fewer if the file ends first. */
export async function* readBlocks(handle: FileHandle, start: number, end: number): AsyncGenerator<Buffer> {
  for (let at = start; at < end;) {
    const block = Buffer.allocUnsafe(Math.min(blockBytes, end - at))
    const { bytesRead } = await handle.read(block, 0, block.length, at)
    if (bytesRead === 0) return
    at += bytesRead
    yield block.subarray(0, bytesRead)
  }
}

/** Writes a small file atomically and durably. Calls for the same file must not overlap. */
export async function writeWhole(file: string, content: string): Promise<void> {
  try {
    await writeFile(`${file}.tmp`, content, { mode: 0o600, flush: true })
    await rename(`${file}.tmp`, file)
    await syncFolder(path.dirname(file))
  } catch (error) {
    throw diskProblem(error)
  }
}

/** Returns the offset after the `count`th newline from the end, or 0 if there are fewer. */
export async function newlineBefore(handle: FileHandle, size: number, count: number): Promise<number> {
  const block = Buffer.allocUnsafe(backwardBytes)
  for (let end = size, left = count; end > 0;) {
    const start = Math.max(0, end - backwardBytes)
    const { bytesRead } = await handle.read(block, 0, end - start, start)
    for (let at = bytesRead - 1; at >= 0; at -= 1) {
      if (block[at] === newline && (left -= 1) === 0) return start + at + 1
    }
    end = start
  }
  return 0
}

/** A `catch` handler that returns undefined for a missing file and rethrows other errors. */
export function whenAbsent(error: unknown): undefined {
  if (!hasCode(error, 'ENOENT')) throw error
}

/** Runs asynchronous jobs one at a time. */
export class Lane {
  #waiting = 0
  #last: Promise<unknown> = Promise.resolve()

  run<T>(work: () => Promise<T>): Promise<T> {
    this.#waiting += 1
    const result = this.#last.then(work).finally(() => (this.#waiting -= 1))
    this.#last = result.catch(() => undefined)
    return result
  }

  get busy(): boolean {
    return this.#waiting > 0
  }
}
