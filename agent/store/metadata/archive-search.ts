// Finds archived experiments by several conditions at once. A new way to grant read access needs a label in `labelsOf`
// and `labelsSeenBy`.
import type { Level } from 'level'
import { wordsOf } from '../../../contract/grammar/word-search.ts'
import type { Actor } from '../../../contract/index.ts'
import type { WorkloadRow } from '../../state/state.ts'
import { sharingOf } from '../../state/resources/visibility.ts'
import { jobLabel, jobLabelsFor } from '../../state/workloads/access.ts'
import { projectOfJob, type ProjectTables } from '../../state/workloads/projects.ts'

/** Lets a read skip records. It may still yield others, so the caller must check each one, and the access to it. */
export interface ArchiveFilter {
  /** A record needs one label of each group. See `labelsOf`. */
  readonly labels: readonly (readonly string[])[]
  /** The text for `experimentSearch`. */
  readonly search?: string | undefined
}

export const projectLabel = (name: string): string => `project:${name}`

/** Returns labels for a workload's possible readers, name, state and project, and `top` if it is an experiment without a parent. */
export function labelsOf(row: WorkloadRow): string[] {
  if (row.trashed) return []
  const { visibility, shares } = sharingOf(row)
  const labels = [
    `user:${row.owner}`,
    `name:${row.name}`,
    `state:${row.state}`,
    ...shares.map((share) => share.with),
  ]
  // Readers must be exact. A hidden record that matches a search would show in where a page ends.
  if (row.spec.team) labels.push(`${visibility === 'private' ? 'team-admin' : 'team'}:${row.spec.team}`)
  if (visibility === 'everyone') labels.push('everyone')
  if (row.kind === 'experiment') labels.push(projectLabel(projectOfJob(row)), jobLabel(row))
  if (row.kind === 'experiment' && !row.parent) labels.push('top')
  return labels
}

/** Returns the groups of labels that every workload has if `levelOf` lets the actor see it. */
export function labelsSeenBy(state: ProjectTables, actor: Actor): string[][] {
  if (actor.kind !== 'user' || actor.role === 'admin') return []
  const teams = Object.entries(actor.teams ?? {}).flatMap(([team, role]) =>
    role === 'admin' ? [`team:${team}`, `team-admin:${team}`] : `team:${team}`,
  )
  const subjects = [`user:${actor.name}`, 'everyone', ...teams]
  return [[...subjects, ...jobLabelsFor(state, subjects)]]
}

/**
 * Lowers an exclusive upper bound on sort keys, without passing a match. Returns "" if no match is left. Each call must
 * have a bound that is at most the previous one.
 */
export type Cursor = (before: string) => string | Promise<string>

/** The lowest bound that still includes a sort key. */
const justAbove = (order: string) => `${order}\0`

export interface IndexSource {
  readonly db: Level<string, Buffer>
  readonly snapshot: ReturnType<Level['snapshot']>
  readonly decode: (key: string, value: Buffer) => unknown
}

/** Returns a cursor over the index rows with a key prefix. With `search`, their values must contain its words. */
export function indexCursor({ db, snapshot, decode }: IndexSource, prefix: string, search = ''): Cursor {
  const words = wordsOf(search)
  const matches = ([key, value]: [string, Buffer]) => {
    const text = words.length ? (decode(key, value) as string) : ''
    return words.every((word) => text.includes(word))
  }
  /** The matches from `readTo` on, oldest first. */
  let orders: string[] = []
  let readTo = '\uffff'
  let limit = 8
  return async (before) => {
    if (before <= readTo) {
      limit = Math.min(2 * limit, 256)
      // Tags can make a text very long, so the bytes of a read are limited too.
      const range = { gt: prefix, lt: prefix + before, highWaterMarkBytes: 32 << 10 }
      await using iterator = db.iterator({ ...range, reverse: true, snapshot })
      const rows = await iterator.nextv(limit)
      readTo = rows.at(-1)?.[0].slice(prefix.length) ?? ''
      orders = rows
        .filter(matches)
        .map(([key]) => key.slice(prefix.length))
        .reverse()
    }
    while ((orders.at(-1) ?? '') >= before) orders.pop()
    const next = orders.at(-1)
    return next ? justAbove(next) : readTo
  }
}

export const anyOf =
  (cursors: readonly Cursor[]): Cursor =>
  async (before) =>
    (await Promise.all(cursors.map(async (cursor) => cursor(before)))).sort().at(-1) ?? ''

/**
 * Yields the sort keys that all cursors match, newest first. The cursors skip ahead to each other, so the cost follows the
 * rarest condition (the leapfrog join of Veldhuizen, ICDT 2014). At least one must be an `indexCursor`.
 */
export async function* allOf(cursors: readonly Cursor[], before = '\uffff'): AsyncGenerator<string> {
  for (let bound = before; bound;) {
    const start = bound
    for (const cursor of cursors) bound &&= await cursor(bound)
    if (bound === start) yield (bound = bound.slice(0, -1))
  }
}

/** A day's filter has 2 ** 14 bits, which is 730 KiB for a year. */
const hashBits = 14

function trigramHashes(text: string): number[] {
  const hashes: number[] = []
  for (let at = 2; at < text.length; at++) {
    const trigram = (text.charCodeAt(at - 2) << 16) ^ (text.charCodeAt(at - 1) << 8) ^ text.charCodeAt(at)
    hashes.push(Math.imul(trigram, 0x9e3779b1) >>> (32 - hashBits))
  }
  return hashes
}

/**
 * For each day, a Bloom filter of the trigrams in the search texts of its records. A search reads only the days that may
 * have its words. Nothing is ever removed, because a surplus bit only costs a read.
 */
export class SearchDays {
  readonly #filters = new Map<string, Uint8Array>()
  #loaded: Promise<void> | undefined

  /** Must be called for every text before it is written. */
  add(order: string, text: string): void {
    const day = order.slice(0, 10)
    const filter = this.#filters.get(day) ?? new Uint8Array(2 ** hashBits / 8)
    this.#filters.set(day, filter)
    for (const bit of trigramHashes(text)) filter[bit >> 3] = (filter[bit >> 3] ?? 0) | (1 << (bit & 7))
  }

  /** Returns a cursor that skips whole days. The first one reads all texts, which have this key prefix. */
  cursor(source: IndexSource, prefix: string, search: string): Cursor {
    let days: string[] | undefined
    return async (before) => {
      await (this.#loaded ??= this.#load(source, prefix))
      days ??= this.#daysWith(wordsOf(search).flatMap(trigramHashes))
      while ((days.at(-1) ?? '') >= before) days.pop()
      const end = days.length ? `${days.at(-1)}\uffff` : ''
      return end < before ? end : before
    }
  }

  #daysWith(bits: readonly number[]): string[] {
    const days: string[] = []
    for (const [day, filter] of this.#filters)
      if (bits.every((bit) => (filter[bit >> 3] ?? 0) & (1 << (bit & 7)))) days.push(day)
    return days.sort()
  }

  async #load({ db, snapshot, decode }: IndexSource, prefix: string): Promise<void> {
    try {
      for await (const [key, value] of db.iterator({ gt: prefix, lt: `${prefix}\uffff`, snapshot }))
        this.add(key.slice(prefix.length), decode(key, value) as string)
    } catch (error) {
      this.#loaded = undefined
      throw error
    }
  }
}
