import type { Readable } from 'node:stream'
import { Parser, type ReadEntry } from 'tar'

/** The first byte of a zstd frame (RFC 8878). */
const zstdMagic = 0x28

/**
 * Streams a tar file (plain, gzip or zstd) entry by entry. `take` must read or resume each entry, and `seen` receives
 * every raw chunk first. On failure it stops all work, throws the first error, and leaves the source open so that the
 * caller can still send a response.
 */
export async function readTar(
  source: Readable,
  take: (entry: ReadEntry) => Promise<void>,
  seen: (chunk: Buffer) => void = () => undefined,
): Promise<void> {
  // Errors surface through the iterator. Later ones must not crash the process.
  source.on('error', () => undefined)
  const is = { drained: true, ended: false }
  let broken: Error | undefined
  /** Bytes that the parser gets at a time. */
  let step: number | undefined
  let wake: () => void = () => undefined
  const entries = new Entries(take, () => wake())
  const parser = new Parser({ strict: true, onReadEntry: (entry) => entries.add(entry) })
  parser.on('error', (error: Error) => ((broken ??= error), wake()))
  parser.on('drain', () => ((is.drained = true), wake()))
  parser.on('end', () => ((is.ended = true), wake()))
  /** Avoids a Promise.race per chunk, which would leak memory through the long-lived promise. */
  const until = async (what: keyof typeof is) => {
    for (;;) {
      if (broken) throw broken
      entries.throwIfFailed()
      if (is[what]) return
      await new Promise<void>((resolve) => (wake = resolve))
    }
  }
  try {
    for await (const chunk of source.iterator({ destroyOnReturn: false })) {
      seen(chunk as Buffer)
      // The parser inflates all that it is given before it checks the ratio, and zstd can inflate 32,000-fold.
      step ??= (chunk as Buffer)[0] === zstdMagic ? 1024 : 64 * 1024
      for (let at = 0; at < (chunk as Buffer).length; at += step) {
        is.drained = false
        if (parser.write((chunk as Buffer).subarray(at, at + step))) is.drained = true
        await until('drained')
      }
    }
    parser.end()
    await until('ended')
    await entries.done()
  } catch (error) {
    await entries.giveUp()
    throw error
  }
}

/** Whether the error means that the input is not a tar file or is truncated. */
export function isUnreadable(error: unknown): error is Error {
  const { code, tarCode } = error as { code?: unknown; tarCode?: unknown }
  return (
    error instanceof Error &&
    [code, tarCode].some((one) => typeof one === 'string' && /^(TAR|Z|ZSTD)_/.test(one))
  )
}

/** Processes entries sequentially, so that no work is left in progress after `giveUp`. */
class Entries {
  readonly #take: (entry: ReadEntry) => Promise<void>
  readonly #onFail: () => void
  #problem: unknown
  #work: Promise<void> = Promise.resolve()
  #current: ReadEntry | undefined

  constructor(take: (entry: ReadEntry) => Promise<void>, onFail: () => void) {
    this.#take = take
    this.#onFail = onFail
  }

  add(entry: ReadEntry): void {
    // The entry's reader receives the error. Without a listener it would also be thrown here.
    entry.on('error', () => undefined)
    this.#work = this.#work.then(async () => {
      // An unread entry would block the parser.
      if (this.#problem) return void entry.resume()
      this.#current = entry
      try {
        await this.#take(entry)
      } catch (error) {
        this.#problem = error
        this.#onFail()
        entry.resume()
      }
      this.#current = undefined
    })
  }

  throwIfFailed(): void {
    if (this.#problem) throw this.#problem as Error
  }

  async done(): Promise<void> {
    await this.#work
    this.throwIfFailed()
  }

  /** Resolves when nothing is read any more. */
  async giveUp(): Promise<void> {
    this.#problem ??= new Error('aborted')
    // It may wait for bytes that never come.
    this.#current?.destroy(new Error('aborted'))
    await this.#work
  }
}
