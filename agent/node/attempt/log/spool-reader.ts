import { existsSync, type FSWatcher, watch } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { absent } from '../../host/files.ts'
import { noteRecord } from '../notes.ts'
import { type LogBatch, parseEntry, segmentPath, segmentsIn, type SpoolEntry } from './spool.ts'

/** The longest wait for a change that the kernel did not report, in ms. */
const pollMs = 250
const blockBytes = 256 * 1024

/**
 * Yields the lines after number `after`, and changes of the live rows, until the log ends. A spool file is deleted once
 * the caller has taken all of it. `isAbandoned` tells whether nothing more will be written although the log has no end.
 */
export async function* readSpool(
  directory: string,
  after: number,
  isAbandoned: () => Promise<boolean>,
  signal: AbortSignal,
): AsyncGenerator<LogBatch> {
  const tail = new SpoolTail(directory)
  let last: SpoolEntry | undefined
  try {
    for (let isOver = false; !last?.end;) {
      signal.throwIfAborted()
      const entries = await tail.read()
      if (!entries) {
        if (isOver) break
        isOver = await isAbandoned()
        if (!isOver) await tail.changed()
      } else if (entries.length > 0) {
        last = entries.at(-1)
        const records = entries.flatMap((entry) => entry.records).filter(({ n = 0 }) => n > after)
        yield { records, live: last?.live ?? [], count: last?.count ?? 0 }
        await tail.deleteRead()
      }
    }
  } finally {
    await tail.close()
  }
  if (last?.end) return
  // The writer was killed, or the host restarted: what it showed last is final.
  const { live = [], count = after } = last ?? {}
  const records = live.map((row, at) => ({ ...row, n: count + at + 1 })).filter(({ n }) => n > after)
  const notes = existsSync(directory)
    ? []
    : [noteRecord('The end of this log may be missing. Its buffer was deleted.')]
  yield { records: [...records, ...notes], live: [], count: count + live.length }
}

/** Reads the files of a spool in order while they grow. */
class SpoolTail {
  readonly #directory: string
  #watcher: FSWatcher | undefined
  #wake = Promise.withResolvers<void>()
  #file: FileHandle | undefined
  #index = 0
  #finished: number[] = []
  #rest: Buffer = Buffer.alloc(0)

  constructor(directory: string) {
    this.#directory = directory
    try {
      this.#watcher = watch(directory, () => this.#wake.resolve()).on('error', () => undefined)
    } catch {
      // The host is out of inotify watches, or the directory is gone. Polling covers both.
    }
  }

  /** Returns the next entries, which may be none, or undefined if there is nothing to read now. */
  async read(): Promise<SpoolEntry[] | undefined> {
    this.#wake = Promise.withResolvers()
    // Listed first: once a later file exists, the current one is complete.
    const next = segmentsIn(this.#directory).find((index) => index > this.#index)
    const block = await this.#file?.read(Buffer.allocUnsafe(blockBytes), 0, blockBytes, null)
    if (block?.bytesRead) return this.#parse(block.buffer.subarray(0, block.bytesRead))
    if (next === undefined) return undefined
    await this.#file?.close()
    if (this.#index > 0) this.#finished.push(this.#index)
    this.#index = next
    this.#rest = Buffer.alloc(0)
    this.#file = await open(segmentPath(this.#directory, next), 'r').catch(absent)
    return []
  }

  #parse(block: Buffer): SpoolEntry[] {
    const bytes = Buffer.concat([this.#rest, block])
    const end = bytes.lastIndexOf(0x0a) + 1
    this.#rest = bytes.subarray(end)
    const lines = bytes.toString('utf8', 0, end).split('\n').slice(0, -1)
    return lines.flatMap((line) => parseEntry(line) ?? [])
  }

  async changed(): Promise<void> {
    const timer = setTimeout(this.#wake.resolve, pollMs)
    await this.#wake.promise
    clearTimeout(timer)
  }

  /** Deletes the files before the current one. */
  async deleteRead(): Promise<void> {
    for (const index of this.#finished.splice(0))
      await rm(segmentPath(this.#directory, index), { force: true })
  }

  async close(): Promise<void> {
    this.#watcher?.close()
    await this.#file?.close()
  }
}
