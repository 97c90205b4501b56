import pLimit from 'p-limit'
import { parseJson } from '../../../contract/grammar/json.ts'
import { ProblemError } from '../../../contract/index.ts'
import type { TrackingWrite } from '../../state/state.ts'
import { batchBytes, type Entry, isFewPoints } from './batches.ts'
import type { SpoolFile } from './file.ts'

/** All writes of a task or to a run, or those that change a run's row itself. */
export type Topic = `${'task' | 'run' | 'header'}:${string}`
type ProjectEntry = Entry & { readonly write: Extract<TrackingWrite, { type: 'project' }> }

/** An entry of the Raft log has at most 4 MiB. */
const mostEntryBytes = 3 << 20
/** Anything but a few points also takes memory here, so it counts as at least this many bytes. */
const leastChangeBytes = 2048

function entryOf(sequence: number, user: string, write: TrackingWrite, text: string): Entry {
  const bytes = Math.max(Buffer.byteLength(text), isFewPoints(write) ? 0 : leastChangeBytes)
  return { sequence, user, write, bytes }
}

function topicsOf(write: TrackingWrite): Topic[] {
  const runs = write.type === 'create' ? [write.run.id, write.run.source_run] : ['id' in write && write.id]
  const topics = runs.flatMap((id): Topic[] => (id ? [`run:${id}`] : []))
  if (['create', 'edit', 'join'].includes(write.type)) topics.push(`header:${runs[0]}`)
  if (write.type === 'join') topics.push(`header:${write.alias}`)
  return write.sender ? [...topics, `task:${write.sender.task}`] : topics
}

/** The writes in a spool, and what must be known about them without reading them. */
export class Backlog {
  /** The number of the newest entry that is on disk. */
  last = 0
  /** The entries up to this number have been removed. */
  removed = 0
  count = 0
  /** The entries that create or tag projects, and the digests of the files, by the number of their entry. */
  readonly projects = new Map<number, ProjectEntry>()
  readonly blobs = new Map<number, string>()
  readonly #file: SpoolFile
  readonly #inTurn = pLimit(1)
  readonly #bytesByUser = new Map<string, number>()
  /** The number of each topic's newest entry, lowest first. */
  readonly #newest = new Map<Topic, number>()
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

  /** Returns the number of the newest entry about a topic, or 0 if there is none. */
  newest(topic: Topic): number {
    return this.#newest.get(topic) ?? 0
  }

  /** Returns the bytes of one user's entries, or of all. */
  bytes(user?: string): number {
    if (user !== undefined) return this.#bytesByUser.get(user) ?? 0
    return this.#bytesByUser.values().reduce((sum, bytes) => sum + bytes, 0)
  }

  /** Adds an entry with a number above `floor`. Concurrent entries share one sync. Throws ProblemError `too_large`. */
  append(user: string, write: TrackingWrite, floor: number): { entry: Entry; saved: Promise<void> } {
    const text = JSON.stringify({ user, write })
    const entry = entryOf((this.#assigned = Math.max(this.#assigned, floor) + 1), user, write, text)
    if (entry.bytes > mostEntryBytes)
      throw new ProblemError('too_large', 'The data of one request takes more than 3 MiB.', {
        hint: 'Log it in several parts.',
      })
    const group = (this.#group ??= { entries: [], texts: [], saved: this.#inTurn(() => this.#save()) })
    group.entries.push(entry)
    group.texts.push(text)
    return { entry, saved: group.saved }
  }

  /** Returns about one batch of the entries that follow a number. An unreadable one has a write that always fails. */
  async after(sequence: number): Promise<Entry[]> {
    const records = await this.#inTurn(() => this.#file.after(sequence, batchBytes))
    return records.map(([number, text]) => {
      const { user = '', write = { type: 'stale' } } = (parseJson(text) ?? {}) as Partial<Entry>
      return entryOf(number, user, write, text)
    })
  }

  /** Removes entries, after which none up to the number `through` is left. */
  async remove(entries: readonly Entry[], through = 0): Promise<void> {
    await this.#inTurn(() => this.#file.remove(entries.map(({ sequence }) => sequence)))
    this.removed = Math.max(this.removed, through)
    this.count -= entries.length
    for (const { sequence, user, bytes } of entries) {
      this.#bytesByUser.set(user, this.bytes(user) - bytes)
      this.projects.delete(sequence)
      this.blobs.delete(sequence)
    }
    for (const [topic, sequence] of this.#newest) {
      if (sequence > through) break
      this.#newest.delete(topic)
    }
    // The totals can be wrong after a disk error.
    if (!this.isEmpty) return
    for (const totals of [this.#bytesByUser, this.projects, this.blobs]) totals.clear()
    this.count = 0
  }

  async #save(): Promise<void> {
    const { entries = [], texts = [] } = this.#group ?? {}
    this.#group = undefined
    await this.#file.add(entries.map(({ sequence }, at) => [sequence, texts[at] ?? '']))
    this.#add(entries)
  }

  #add(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { sequence, user, write, bytes } = entry
      this.#bytesByUser.set(user, this.bytes(user) + bytes)
      if (write.type === 'project') this.projects.set(sequence, { ...entry, write })
      if (write.type === 'put_file') this.blobs.set(sequence, write.file.sha256)
      for (const topic of topicsOf(write)) {
        this.#newest.delete(topic)
        this.#newest.set(topic, sequence)
      }
      this.last = sequence
    }
    this.count += entries.length
  }
}
