import { appendFile, readFile, writeFile } from 'node:fs/promises'
import type { HeldBlob, LocalBlobs } from '../blobs/local-blobs.ts'
import { Lane } from '../disk.ts'
import { grace } from './repair-plan.ts'

const linesOf = (times: Iterable<readonly [string, number]>) =>
  Array.from(times, ([sha256, touched]) => `${sha256} ${touched}\n`).join('')

/**
 * Records the last use of each blob at the time when a save or upload published it. A blob that was used later may belong
 * to an operation in progress. The record outlasts a restart, and losing it only delays a collection.
 */
export class PublishedBlobs {
  readonly #local: LocalBlobs
  readonly #touched = new Map<string, number>()
  /** A collection in progress may have missed the rows that refer to these. */
  readonly #recent = new Map<string, number>()
  readonly #lane = new Lane()

  constructor(local: LocalBlobs) {
    this.#local = local
    void this.#withFile(async (file) => {
      for (const [, sha256 = '', touched] of (await readFile(file, 'latin1')).matchAll(/(\w{64}) (\d+)\n/g))
        this.#touched.set(sha256, Number(touched))
    })
  }

  /** Skips the blobs that are not on this node. */
  add(blobs: readonly string[]): void {
    const times = blobs.flatMap((sha256) => {
      const touched = this.#local.touchedAt(sha256)
      const known = this.#recent.get(sha256) ?? this.#touched.get(sha256)
      return touched === undefined || touched === known ? [] : [[sha256, touched] as const]
    })
    for (const [sha256, touched] of times) this.#recent.set(sha256, touched)
    if (times.length) void this.#withFile((file) => appendFile(file, linesOf(times), { mode: 0o600 }))
  }

  /** A collection must await this before it looks for references. `now` is in ms. */
  beginCollection(now: number): Promise<void> {
    return this.#withFile(async (file) => {
      if (!this.#recent.size) return
      for (const [sha256, touched] of this.#recent) this.#touched.set(sha256, touched)
      this.#recent.clear()
      // Blobs of this age are collected without a record.
      for (const [sha256, touched] of this.#touched)
        if (now - touched > grace.unknown) this.#touched.delete(sha256)
      await writeFile(file, linesOf(this.#touched), { mode: 0o600 })
    })
  }

  /** Whether a blob that nothing refers to was published, and has not been used since. */
  maySweep({ sha256, touched }: HeldBlob, now: number): boolean {
    return this.#touched.get(sha256) === touched && now - touched >= grace.deleted
  }

  forget(sha256: string): void {
    this.#touched.delete(sha256)
  }

  /** Resolves when the record is written. */
  idle(): Promise<void> {
    return this.#withFile(() => Promise.resolve())
  }

  #withFile(work: (file: string) => Promise<void>): Promise<void> {
    return this.#lane.run(() => work(this.#local.publishedList)).catch(() => undefined)
  }
}
