import { randomUUID } from 'node:crypto'
import { type FileHandle, lstat, lutimes, mkdir, open, rename, statfs, symlink } from 'node:fs/promises'
import path from 'node:path'
import { ProblemError } from '../../../contract/index.ts'
import { largestPackedFile, type TreeEntry } from '../../../contract/trees/entry.ts'
import { decodeName, nameOf, parentOf } from '../../../contract/trees/path.ts'
import { diskProblem, hasCode, removeTree, SparseWriter, whenAbsent } from '../disk.ts'
import { secondsOf } from '../blobs/blob-files.ts'
import { isLowOnInodes } from '../space.ts'
import type { BlobFiles, Blobs, Space } from '../store.ts'
import { TreeContent } from './content.ts'
import { Directory } from './directory.ts'
import { batched, filesWithoutThread } from './file-threads.ts'
import { linkableFile, wholeFile } from './large-files.ts'

export interface RestoreOptions {
  readonly blobs: Pick<Blobs, 'open' | 'device'> & {
    readonly files?: Pick<BlobFiles, 'link' | 'copy'> | undefined
  }
  /** Makes large files hard links to the stored ones, unverified. No task may ever be able to write to them. */
  readonly links?: boolean | undefined
  readonly holders: readonly string[]
  readonly space: Pick<Space, 'check'>
  /** Skips the files that an interrupted call has completed. */
  readonly resumes?: boolean
  /** Called with the number of bytes whenever some have been written. */
  readonly onProgress?: (bytes: number) => void
  readonly signal: AbortSignal
}

/** Small files that are written at a time, without and with a worker thread, and their bytes. */
const batch = { direct: 32, threaded: 128, bytes: 4 * 1024 ** 2 }
/** Entries between two checks of the free inodes. */
const inodesEvery = 256

/**
 * Writes entries, in tree order, over the contents of an existing directory that nothing else is changing. It never
 * follows a symlink. Throws ProblemError `disk_low`, `not_found` or `node_unreachable`; a repeat is safe.
 */
export async function restoreTree(
  entries: AsyncIterable<TreeEntry>,
  directory: string,
  options: RestoreOptions,
): Promise<void> {
  const restorer = new Restorer(await Directory.open(directory), path.join(directory, '.replaced'), options)
  try {
    for await (const entry of entries) await restorer.add(entry)
    await restorer.leaveTo('')
  } catch (error) {
    throw diskProblem(error)
  } finally {
    await restorer.close()
  }
}

/** A file gets its time last. Small files are cheap to write again, and may be uploaded code with the same size and time. */
async function isWritten({ bytes, mtime_us }: TreeEntry, at: Buffer): Promise<boolean> {
  const stats = bytes > largestPackedFile ? await lstat(at, { bigint: true }).catch(whenAbsent) : undefined
  return (
    stats?.isFile() === true && Number(stats.size) === bytes && Number(stats.mtimeNs / 1000n) === mtime_us
  )
}

/** Empty files take no bytes, and the disk guard does not watch a task before it has started. */
export async function checkInodes(at: Buffer | string): Promise<void> {
  const disk = await statfs(at)
  if (isLowOnInodes(disk))
    throw new ProblemError('disk_low', `Not enough disk space: only ${disk.ffree} inodes are free.`)
}

class Restorer {
  readonly #options: RestoreOptions
  readonly #content: TreeContent
  readonly #root: Directory
  readonly #trash: string
  readonly #stack: { readonly entry: TreeEntry; readonly directory: Directory }[] = []
  #writing: Promise<void>[] = []
  #writingBytes = 0
  readonly #writeOnThread = batched('write')
  #added = 0

  constructor(root: Directory, trash: string, options: RestoreOptions) {
    this.#root = root
    this.#trash = trash
    this.#options = options
    this.#content = new TreeContent(options.blobs, options.holders)
  }

  async add(entry: TreeEntry): Promise<void> {
    this.#options.signal.throwIfAborted()
    this.#options.space.check()
    if (++this.#added % inodesEvery === 0) await checkInodes(this.#root.at(''))
    await this.leaveTo(parentOf(entry.path))
    const at = (this.#stack.at(-1)?.directory ?? this.#root).at(nameOf(entry.path))
    if (entry.type === 'deleted') return this.#remove(at)
    if (entry.type === 'directory') return this.#enter(entry, at)
    const hasThread = this.#added > filesWithoutThread
    const writing = this.#write(entry, at, hasThread)
    writing.catch(() => undefined)
    this.#writingBytes += entry.bytes
    const isFull = this.#writing.push(writing) >= (hasThread ? batch.threaded : batch.direct)
    if (isFull || this.#writingBytes > batch.bytes || entry.bytes > largestPackedFile) await this.#drain()
  }

  async #write(entry: TreeEntry, at: Buffer, hasThread: boolean): Promise<void> {
    if (entry.type !== 'file') return this.#writeLink(entry, at)
    // The general path can still read a file from a damaged pack.
    const content = hasThread && (await this.#content.readSmall(entry).catch(() => undefined))
    const isDone =
      content &&
      (await this.#writeOnThread({
        at: at.toString('latin1'),
        // A view would be sent with its whole buffer.
        content: new Uint8Array(content),
        sha256: entry.sha256,
        mode: entry.mode & 0o777,
        seconds: secondsOf(entry),
      }))
    return isDone ? this.#options.onProgress?.(entry.bytes) : this.#writeFile(entry, at)
  }

  /** Finishes the directories below `parent`. Their modes and times are set last, because writing would change them. */
  async leaveTo(parent: string): Promise<void> {
    for (let top = this.#stack.at(-1); (top?.entry.path ?? '') !== parent; top = this.#stack.at(-1)) {
      if (!top) throw new Error(`The manifest has no entry for the directory ${parent}.`)
      await this.#drain()
      await top.directory.handle.chmod(top.entry.mode & 0o3777)
      await top.directory.handle.utimes(secondsOf(top.entry), secondsOf(top.entry))
      await this.#stack.pop()?.directory.close()
    }
  }

  /** Waits for the files in progress. Throws if one failed. */
  async close(): Promise<void> {
    try {
      await this.#drain()
    } finally {
      for (const { directory } of [...this.#stack, { directory: this.#root }]) await directory.close()
    }
  }

  async #drain(): Promise<void> {
    this.#writingBytes = 0
    const failed = (await Promise.allSettled(this.#writing.splice(0))).find(
      (one) => one.status === 'rejected',
    )
    if (failed) throw diskProblem(failed.reason)
  }

  async #enter(entry: TreeEntry, at: Buffer): Promise<void> {
    await mkdir(at, 0o700).catch(async (error: unknown) => {
      if (!hasCode(error, 'EEXIST')) throw error
      if ((await lstat(at)).isDirectory()) return
      await this.#remove(at)
      await mkdir(at, 0o700)
    })
    this.#stack.push({ entry, directory: await Directory.open(at) })
  }

  async #writeFile(entry: TreeEntry, at: Buffer): Promise<void> {
    const { onProgress, resumes } = this.#options
    if (resumes && (await isWritten(entry, at))) return onProgress?.(entry.bytes)
    if (await this.#linkFile(entry, at)) return
    const file = await this.#replacing(at, () => open(at, 'wx+', 0o600))
    try {
      await this.#writeContent(entry, file)
      await Promise.all([file.chmod(entry.mode & 0o777), file.utimes(secondsOf(entry), secondsOf(entry))])
    } finally {
      await file.close()
    }
  }

  async #linkFile(entry: TreeEntry, at: Buffer): Promise<boolean> {
    const {
      blobs: { files, device },
      links,
      signal,
      onProgress,
    } = this.#options
    const file = links && linkableFile(entry)
    if (!file || !files || (await this.#root.handle.stat()).dev !== device) return false
    await this.#remove(at)
    return files.link(file, at, this.#content.holdersOf(entry), { signal, onProgress })
  }

  async #writeContent(entry: TreeEntry, file: FileHandle): Promise<void> {
    const { blobs, space, signal } = this.#options
    const onProgress = (bytes: number) => {
      signal.throwIfAborted()
      space.check()
      this.#options.onProgress?.(bytes)
    }
    const whole = wholeFile(entry)
    const holders = this.#content.holdersOf(entry)
    if (whole && (await blobs.files?.copy(whole, file, { signal, onProgress }, holders))) return
    if (whole) await file.truncate()
    const writer = new SparseWriter(file)
    for await (const chunk of this.#content.read(entry)) {
      onProgress(chunk.length)
      await writer.write(chunk)
    }
    await writer.end()
  }

  async #writeLink(entry: TreeEntry, at: Buffer): Promise<void> {
    await this.#replacing(at, () => symlink(Buffer.from(decodeName(entry.target ?? '')), at))
    await lutimes(at, secondsOf(entry), secondsOf(entry))
  }

  async #replacing<T>(at: Buffer, create: () => Promise<T>): Promise<T> {
    return create().catch(async (error: unknown) => {
      if (!hasCode(error, 'EEXIST')) throw error
      await this.#remove(at)
      return create()
    })
  }

  /** The rename gives the entry a short path in plain text, which rm(1) needs for very deep directories. */
  async #remove(at: Buffer): Promise<void> {
    const trash = `${this.#trash}-${randomUUID()}`
    await rename(at, trash).catch(whenAbsent)
    await removeTree(trash)
  }
}
