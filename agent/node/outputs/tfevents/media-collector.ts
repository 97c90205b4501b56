import type { FileHandle } from 'node:fs/promises'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { formatBytes } from '../../../../contract/index.ts'
import { parentOf } from '../../../../contract/trees/path.ts'
import type { InlineEntry } from '../../../tracking/media.ts'
import type { EventFiles } from './files.ts'
import { mediaOf } from './media.ts'
import { readRecords } from './records.ts'
import { type Moment, mostTags, restartOf } from './scalars.ts'

const largestRecord = 64 << 20
const mostFiles = 5000
/** The media in about this many bytes of an event file is stored together. */
const batchBytes = 2 << 20

/** A part of an event file that begins and ends between records. */
interface Span {
  readonly path: string
  readonly inode: number
  from: number
  to: number
}

/** The methods throw only if a retry can help. */
interface Destination {
  store(directory: string, events: readonly InlineEntry[], signal: AbortSignal): Promise<void>
  rewind(directory: string, tags: ReadonlySet<string>, restart: Moment, signal: AbortSignal): Promise<void>
  warn(directory: string, text: string): Promise<void>
}

/** Reads the media in event files. Storing it takes far longer than storing scalars, so it follows them at its own pace. */
export class MediaCollector {
  readonly #files: EventFiles
  readonly #destination: Destination
  readonly #spans: Span[] = []
  readonly #plugins = new Map<string, string>()
  /** The tags, and the step of the last restart, in each directory. */
  readonly #tags = new Map<string, Set<string>>()
  readonly #restarts = new Map<string, number>()
  #tagCount = 0
  /** When decoding next lets the agent do other work. */
  #sliceEnds = 0

  constructor(files: EventFiles, destination: Destination) {
    this.#files = files
    this.#destination = destination
  }

  /** Queues a part of a file that has more than scalars. */
  add(span: Span): void {
    const open = this.#spans.findLast(({ path }) => path === span.path)
    if (open?.inode === span.inode && open.to <= span.from) open.to = span.to
    else this.#spans.push(span)
  }

  /** Stores the queued media. After an error, the next call continues with the batch that failed. */
  async readAll(signal: AbortSignal): Promise<void> {
    for (let span; (span = this.#spans[0]);) {
      signal.throwIfAborted()
      const opened = await this.#files.open(span.path)
      try {
        const isSame = opened?.stats.ino === span.inode && opened.stats.size >= span.to
        span.from = isSame ? await this.#storeBatch(opened.file, span, signal) : span.to
      } finally {
        await opened?.file.close()
      }
      if (span.from >= span.to) this.#spans.shift()
    }
  }

  /** Returns the offset of the next batch. */
  async #storeBatch(file: FileHandle, span: Span, signal: AbortSignal): Promise<number> {
    const directory = parentOf(span.path)
    const events: InlineEntry[] = []
    let at = span.from
    while (at < Math.min(span.to, span.from + batchBytes)) {
      const { records, next } = await this.#read(file, span, at)
      at = next
      for (const record of records) {
        const found = await this.#decode(record)
        if ('media' in found) for (const event of found.media) events.push(event)
        if (events.length > mostFiles / 10) await this.#store(directory, events.splice(0), signal)
        if ('problem' in found) await this.#skipped(span, found.problem)
        // Every rank announces the same restart.
        if (!('restart' in found) || this.#restarts.get(directory) === found.restart.step) continue
        await this.#store(directory, events.splice(0), signal)
        await this.#destination.rewind(
          directory,
          this.#tags.get(directory) ?? new Set(),
          found.restart,
          signal,
        )
        this.#restarts.set(directory, found.restart.step)
      }
    }
    await this.#store(directory, events, signal)
    return at
  }

  async #read(file: FileHandle, span: Span, offset: number): Promise<{ records: Buffer[]; next: number }> {
    const { records, next, isLarge } = await readRecords(file, offset, span.to)
    // The file can have changed since its scalars were read.
    if (!isLarge) return { records, next: next > offset ? next : span.to }
    const whole = next - offset <= largestRecord && (await readRecords(file, offset, next, next - offset))
    if (!whole) await this.#skipped(span, `a record is larger than ${formatBytes(largestRecord)}`)
    else if (whole.isCorrupt) await this.#skipped(span, 'a record is corrupt')
    return { records: whole ? whole.records : [], next }
  }

  async #decode(
    record: Buffer,
  ): Promise<{ restart: Moment } | { media: InlineEntry[] } | { problem: string }> {
    try {
      const restart = restartOf(record)
      if (restart) return { restart }
      const media: InlineEntry[] = []
      let files = 0
      for (const entry of mediaOf(record, this.#plugins)) {
        if (entry) media.push(entry)
        if (entry && 'files' in entry.media && (files += entry.media.files.length) > mostFiles)
          return { problem: `a record has more than ${mostFiles} files` }
        if (performance.now() < this.#sliceEnds) continue
        await nextIteration()
        this.#sliceEnds = performance.now() + 10
      }
      return { media }
    } catch (error) {
      return { problem: (error as Error).message }
    }
  }

  #store(directory: string, events: readonly InlineEntry[], signal: AbortSignal): Promise<void> {
    const tags = this.#tags.get(directory) ?? new Set()
    this.#tags.set(directory, tags)
    for (const { key } of events) if (!tags.has(key) && this.#tagCount++ < mostTags) tags.add(key)
    return this.#destination.store(directory, events, signal)
  }

  #skipped({ path }: Span, why: string): Promise<void> {
    return this.#destination.warn(parentOf(path), `Skipped media in /${path}: ${why}.`)
  }
}
