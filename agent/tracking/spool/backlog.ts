import pLimit from 'p-limit'
import { parseJson } from '../../../contract/grammar/json.ts'
import type { TrackingWrite } from '../../state/state.ts'
import { batchBytes, type Entry, isFewPoints } from './batches.ts'
import type { SpoolFile } from './file.ts'

/** The writes in a spool, and the totals that must be known without reading them. */
export class Backlog {
  /** The number of the newest entry that is on disk. */
  last = 0
  /** The number of the newest entry that has more than metric points. */
  lastChange = 0
  /** The entries up to this number have been removed. */
  removed = 0
  count = 0
  /** The writes that create or tag projects, and the digests of the files, by the number of their entry. */
  readonly projects = new Map<number, Extract<TrackingWrite, { type: 'project' }>>()
  readonly blobs = new Map<number, string>()
  readonly #file: SpoolFile
  readonly #inTurn = pLimit(1)
  readonly #bytesByUser = new Map<string, number>()
  #assigned = 0
  #group: { entries: Entry[]; texts: string[]; saved: Promise<void> } | undefined

  constructor(file: SpoolFile) {
    this.#file = file
  }

  /** Reads what an earlier agent has left in the file. */
  static async load(file: SpoolFile): Promise<Backlog> {
    const backlog = new Backlog(file)
    const last = await file.last()
    for (let entries; (entries = await backlog.after(backlog.last)).length;) backlog.#add(entries)
    backlog.#assigned = backlog.last = Math.max(backlog.last, last)
    if (!backlog.count) backlog.removed = backlog.last
    return backlog
  }

  get isEmpty(): boolean {
    return this.removed >= this.last
  }

  /** Returns the bytes of one user's entries, or of all. */
  bytes(user?: string): number {
    if (user !== undefined) return this.#bytesByUser.get(user) ?? 0
    return this.#bytesByUser.values().reduce((sum, bytes) => sum + bytes, 0)
  }

  /** Adds an entry with a number above `floor`. Concurrent entries share one sync of the disk. */
  append(user: string, write: TrackingWrite, floor: number): { sequence: number; saved: Promise<void> } {
    const sequence = (this.#assigned = Math.max(this.#assigned, floor) + 1)
    const text = JSON.stringify({ user, write })
    const group = (this.#group ??= { entries: [], texts: [], saved: this.#inTurn(() => this.#save()) })
    group.entries.push({ sequence, user, write, bytes: Buffer.byteLength(text) })
    group.texts.push(text)
    return { sequence, saved: group.saved }
  }

  /** Returns about one batch of the entries that follow a number. An unreadable one has a write that always fails. */
  async after(sequence: number): Promise<Entry[]> {
    const records = await this.#inTurn(() => this.#file.after(sequence, batchBytes))
    return records.map(([sequence, text]) => ({
      user: '',
      write: { type: 'stale' },
      ...(parseJson(text) as Pick<Entry, 'user' | 'write'> | undefined),
      sequence,
      bytes: Buffer.byteLength(text),
    }))
  }

  /** Removes the oldest entries, after which none up to the number `through` is left. */
  async remove(entries: readonly Entry[], through: number): Promise<void> {
    await this.#inTurn(() => this.#file.remove(entries.map(({ sequence }) => sequence)))
    this.removed = through
    this.count -= entries.length
    for (const { user, bytes } of entries) this.#bytesByUser.set(user, this.bytes(user) - bytes)
    for (const bySequence of [this.projects, this.blobs])
      for (const sequence of bySequence.keys()) {
        if (sequence > through) break
        bySequence.delete(sequence)
      }
    // The totals can be wrong after a disk error.
    if (!this.isEmpty) return
    this.#bytesByUser.clear()
    this.count = 0
  }

  async #save(): Promise<void> {
    const { entries = [], texts = [] } = this.#group ?? {}
    this.#group = undefined
    await this.#file.add(entries.map(({ sequence }, at) => [sequence, texts[at] ?? '']))
    this.#add(entries)
  }

  #add(entries: readonly Entry[]): void {
    for (const { sequence, user, write, bytes } of entries) {
      this.#bytesByUser.set(user, this.bytes(user) + bytes)
      if (write.type === 'project') this.projects.set(sequence, write)
      if (write.type === 'put_file') this.blobs.set(sequence, write.file.sha256)
      if (!isFewPoints(write)) this.lastChange = sequence
      this.last = sequence
    }
    this.count += entries.length
  }
}
