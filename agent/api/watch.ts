import { isDeepStrictEqual } from 'node:util'
import {
  type Actor,
  invalidField,
  permits,
  ProblemError,
  summaryOf,
  type WatchEvent,
} from '../../contract/index.ts'
import { kindNames } from '../../contract/kinds/index.ts'
import { memoize } from '../state/core/memoize.ts'
import { resourceTarget } from '../state/core/references.ts'
import { resourceView } from './resources.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { Applied } from '../state/commands.ts'
import { bytesOfRow } from '../state/workloads/limits.ts'
import type { WorkloadRow, State, TableName } from '../state/state.ts'
import type { ServiceDeps } from './context.ts'
import { type Change, type ChangeKind, changesOf, keyOf } from './changes.ts'
import { eventView, experimentView, livenessOf, nodeView } from './views.ts'
import { authorize, mayRead } from './access/authorize.ts'
import { teamsOf } from './access/actors.ts'
import { liveSeenBy, mayReadEvent, nodeSeenBy } from './access/redact.ts'
import { eventSeenBy } from './access/log-quotes.ts'
import { jobLabelsFor, jobSharesByLabel } from '../state/workloads/access.ts'

type WatchDeps = Pick<ServiceDeps, 'cluster' | 'features'>

const kinds = ['experiment', 'node', 'event', 'usage', ...kindNames] as const
export type WatchKind = (typeof kinds)[number]

export interface WatchItem {
  /** The position to resume from. Absent for live usage, which is not in the log. */
  readonly id?: string
  readonly data: WatchEvent
}

export interface WatchQuery {
  /** Comma-separated kinds. */
  readonly kinds: string
  /** Send changes after this resource version. The default is the current version. */
  readonly after?: number | undefined
}

/** About this many changes are retained for resuming. Each retains its state, so 10,000 would take 25 MiB. */
const maxRetained = 2_000
const bytesPerChange = 32 * 1024
const mostWaiting = 2000
/** A reader that takes nothing for this long has stopped reading. */
const stalledMs = 1000
const bookmarkMs = 5000
const usageMs = 1000

/** An applied entry. Its changes are computed only when a watcher needs them. */
interface HistoryEntry {
  readonly applied: Applied
  readonly before: State
  readonly after: State
  /** An estimate of the number of changes. */
  readonly count: number
}

/** Turns applied entries into events for everyone who watches this agent. */
export class Watch {
  readonly #deps: WatchDeps
  readonly #limits: { readonly kept: number; readonly waiting: number }
  readonly #subscriptions = new Set<Subscription>()
  readonly #stop: (() => void)[]
  #before: State
  /** Changes after this version are in the ring, up to the newest. */
  #from: number
  #ring: HistoryEntry[] = []
  /** Changes in the ring. */
  #count = 0
  /** For each user and `jobsKey`, the version at which their permissions last changed. */
  readonly #movedAt = new Map<string, number>()
  #usageAt = 0
  #usageTimer: NodeJS.Timeout | undefined

  constructor(deps: WatchDeps, limits: { readonly kept?: number; readonly waiting?: number } = {}) {
    const { cluster } = deps
    this.#deps = deps
    this.#limits = { kept: limits.kept ?? maxRetained, waiting: limits.waiting ?? mostWaiting }
    this.#before = watched(cluster.state())
    this.#from = cluster.status().applied
    let leader = cluster.status().leader
    this.#stop = [
      cluster.onApplied((applied) => {
        const after = watched(cluster.state())
        if (applied.restored) this.#startOver(applied.index)
        else {
          this.#keep({ applied, before: this.#before, after, count: countOf(applied, this.#before) })
          this.#moved(
            [...moved(this.#before, after), ...withOtherJobs(this.#before, after).map(jobsKey)],
            applied.index,
          )
        }
        this.#before = after
      }),
      cluster.onStatus((status) => {
        if (status.leader !== leader) for (const each of this.#subscriptions) each.bookmark()
        leader = status.leader
      }),
      cluster.peers.onLiveness(() => this.#usageSoon()),
    ]
  }

  /**
   * Opens a watch and validates the request at once. The stream ends when `signal` aborts, or when the reader falls
   * behind and must resume.
   */
  open(actor: Actor, query: WatchQuery, signal: AbortSignal): AsyncIterable<WatchItem> {
    authorize(actor, 'self:read')
    const wanted = readKinds(query.kinds)
    const now = Math.max(this.#deps.cluster.status().applied, this.#ring.at(-1)?.applied.index ?? 0)
    const after = query.after ?? now
    if (after < this.#from)
      throw new ProblemError('watch_expired', `This agent retains changes only since version ${this.#from}.`)
    const user = actor.kind === 'user' ? [actor.name] : []
    const keys = wanted.has('experiment') ? [...user, ...user.map(jobsKey)] : user
    if (keys.some((key) => after < (this.#movedAt.get(key) ?? 0)))
      throw new ProblemError('watch_expired', 'Your permissions have changed since that version.')
    const sees = (change: Change) =>
      change.index > after && wanted.has(change.kind) ? seenBy(actor, change) : undefined
    const usage = wanted.has('usage') && permits(actor, 'node:read')
    const missed = this.#ring
      .filter(({ applied }) => applied.index > after)
      .flatMap((entry) => changesOf(entry.applied, entry.before, entry.after))
      .flatMap((change) => sees(change) ?? [])
    const subscription = new Subscription(this.#deps, {
      sees,
      usage,
      most: this.#limits.waiting,
      after,
      keys,
      actor,
    })
    subscription.catchUp(missed)
    this.#subscriptions.add(subscription)
    const end = () => this.#drop(subscription)
    signal.addEventListener('abort', end, { once: true })
    if (signal.aborted) end()
    return this.#run(subscription)
  }

  close(): void {
    for (const stop of this.#stop) stop()
    clearTimeout(this.#usageTimer)
    for (const each of this.#subscriptions) each.end()
  }

  async *#run(subscription: Subscription): AsyncGenerator<WatchItem> {
    try {
      yield* subscription.read()
    } finally {
      this.#drop(subscription)
    }
  }

  #drop(subscription: Subscription): void {
    subscription.end()
    this.#subscriptions.delete(subscription)
  }

  #keep(entry: HistoryEntry): void {
    if (!entry.count) return
    if (this.#subscriptions.size)
      for (const change of changesOf(entry.applied, entry.before, entry.after))
        for (const each of this.#subscriptions) each.push(change)
    this.#ring.push(entry)
    this.#count += entry.count
    if (this.#count <= this.#limits.kept * 1.1) return
    let cut = 0
    while (this.#count > this.#limits.kept) {
      const first = this.#ring[cut++]
      if (!first) break
      this.#count -= first.count
      this.#from = first.applied.index
    }
    this.#ring = this.#ring.slice(cut)
    // Every waiting change keeps a whole state alive, so no reader may fall behind the ring.
    for (const each of this.#subscriptions) if (each.oldest <= this.#from && each.isStalled) each.end()
  }

  /** After a snapshot restore, the changes are unknown, so all clients must list again. */
  #startOver(index: number): void {
    this.#ring = []
    this.#count = 0
    this.#from = index
    for (const each of this.#subscriptions) each.end()
  }

  /** Ends the watches of users whose permissions have changed, so that they list again. */
  #moved(names: readonly string[], index: number): void {
    for (const name of names) this.#movedAt.set(name, index)
    if (names.length > 0)
      for (const each of this.#subscriptions) if (each.keys.some((key) => names.includes(key))) each.end()
  }

  #usageSoon(): void {
    if (this.#usageTimer || !this.#subscriptions.size) return
    const wait = Math.max(0, this.#usageAt + usageMs - performance.now())
    this.#usageTimer = setTimeout(() => {
      this.#usageTimer = undefined
      this.#usageAt = performance.now()
      for (const each of this.#subscriptions) each.usage()
    }, wait).unref()
  }
}

/** Weighs an entry by its changes, and by the replaced rows that the ring would keep alive. */
function countOf({ changed, events }: Applied, before: State): number {
  const size = (table: TableName) => changed.get(table)?.size ?? 0
  const replaced = [...(changed.get('workloads') ?? [])].flatMap((id) => before.workloads.get(id) ?? [])
  const bytes = replaced.reduce((sum, row) => sum + bytesOfRow(row), 0) + 1024 * size('tasks')
  // Nearly every change of a task is one of its experiment's row too.
  const changes =
    events.length +
    size('nodes') +
    size('resources') +
    Math.max(size('workloads'), changed.has('tasks') ? 1 : 0)
  return changes + Math.floor(bytes / bytesPerChange)
}

interface Watcher {
  /** Returns the change as the reader may see it, or undefined if it is hidden. */
  readonly sees: (change: Change) => Change | undefined
  readonly usage: boolean
  readonly most: number
  readonly after: number
  readonly keys: readonly string[]
  readonly actor: Actor
}

/** One reader's bounded queue. Newer changes of an object replace older ones, and an overflow ends the stream. */
class Subscription {
  readonly #deps: WatchDeps
  /** The keys of `Watch.#movedAt` that end this watch. */
  readonly keys: readonly string[]
  readonly #sees: Watcher['sees']
  readonly #actor: Actor
  readonly #wantsUsage: boolean
  readonly #most: number
  readonly #waiting = new Map<string, Change>()
  #missed: Change[] = []
  /** Since when the reader has not asked for the next item; undefined while it waits for one. */
  #busySince: number | undefined
  #reached: number
  #usageDue = true
  #bookmarkDue = true
  #ended = false
  #wake = () => {}

  constructor(deps: WatchDeps, { sees, usage, most, after, keys, actor }: Watcher) {
    this.#actor = actor
    this.#deps = deps
    this.#sees = sees
    this.#wantsUsage = usage
    this.#most = most
    this.#reached = after
    this.keys = keys
  }

  /** The version of the oldest queued change. */
  get oldest(): number {
    return (this.#missed.at(-1) ?? this.#waiting.values().next().value)?.index ?? Infinity
  }

  get isStalled(): boolean {
    return this.#busySince !== undefined && performance.now() - this.#busySince > stalledMs
  }

  /** Queues the changes from before the subscription, oldest first. */
  catchUp(missed: readonly Change[]): void {
    this.#missed = missed.toReversed()
  }

  push(original: Change): void {
    if (this.#ended) return
    const change = this.#sees(original)
    if (!change) return
    const key = keyOf(change)
    const older = this.#waiting.get(key)
    this.#waiting.delete(key)
    const type = older?.type === 'ADDED' && change.type === 'MODIFIED' ? 'ADDED' : change.type
    this.#waiting.set(key, { ...change, type })
    if (this.#waiting.size > this.#most) this.end()
    else this.#wake()
  }

  usage(): void {
    this.#usageDue = true
    this.#wake()
  }

  bookmark(): void {
    this.#bookmarkDue = true
    this.#wake()
  }

  end(): void {
    this.#ended = true
    this.#missed = []
    this.#waiting.clear()
    this.#wake()
  }

  async *read(): AsyncGenerator<WatchItem> {
    const timer = setInterval(() => this.bookmark(), bookmarkMs).unref()
    try {
      while (!this.#ended) {
        const item = this.#next()
        this.#busySince = item && performance.now()
        if (item) yield item
        else await new Promise<void>((resolve) => (this.#wake = resolve))
      }
    } finally {
      clearInterval(timer)
    }
  }

  #next(): WatchItem | undefined {
    const missed = this.#missed.pop()
    if (missed) return this.#item(missed, this.#missed.at(-1))
    const [first, second] = this.#waiting
    if (first) {
      this.#waiting.delete(first[0])
      return this.#item(first[1], second?.[1])
    }
    if (this.#bookmarkDue) return this.#bookmark()
    if (!this.#usageDue || !this.#wantsUsage) return undefined
    this.#usageDue = false
    return { data: usageOf(this.#deps.cluster, this.#actor) }
  }

  /** The queue is empty, so the reader has received everything that this agent has applied. */
  #bookmark(): WatchItem {
    this.#bookmarkDue = false
    const { applied, leader } = this.#deps.cluster.status()
    this.#reached = Math.max(this.#reached, applied)
    const object = { resource_version: this.#reached, leader }
    return { id: String(this.#reached), data: { kind: 'bookmark', type: 'BOOKMARK', object } }
  }

  /** Only the last change of a version has it as its ID, so a client that resumes in between misses nothing. */
  #item(change: Change, next: Change | undefined): WatchItem {
    const resumeIndex = next?.index === change.index ? change.index - 1 : change.index
    this.#reached = Math.max(this.#reached, resumeIndex)
    return { id: String(this.#reached), data: eventOf(this.#deps, this.#actor, change) }
  }
}

function readKinds(text: string): Set<ChangeKind | 'usage'> {
  const names = text.split(',').map((name) => name.trim())
  const unknown = names.find((name) => !(kinds as readonly string[]).includes(name))
  if (unknown === undefined) return new Set(names as WatchKind[])
  throw invalidField('/query/kinds', `expected one or more of: ${kinds.join(', ')}`)
}

/** Filters a change for the actor. Losing access appears as a deletion, and gaining access as an addition. */
function seenBy(actor: Actor, change: Change): Change | undefined {
  if (change.kind === 'node') return permits(actor, 'node:read') ? change : undefined
  if (change.kind === 'event') return mayReadEvent(actor, change.state, change.event) ? change : undefined
  return change.kind === 'experiment'
    ? visibleChange(change, (row) => mayRead(change.state, actor, row))
    : visibleChange(change, (row) => permits(actor, `${row.kind}:read`, resourceTarget(row)))
}

function visibleChange<C extends Change & { row: object; was?: C['row'] }>(
  change: C,
  isVisible: (row: C['row']) => boolean,
): C | undefined {
  const { row, was } = change
  const saw = was !== undefined && isVisible(was)
  if (change.type === 'DELETED') return saw ? change : undefined
  if (isVisible(row)) return saw || was === undefined ? change : { ...change, type: 'ADDED' }
  return saw ? { ...change, type: 'DELETED', row: was } : undefined
}

/** Returns the users whose role or team memberships changed. */
function moved(before: State, after: State): string[] {
  if (before.teams === after.teams && before.users === after.users) return []
  const standing = (state: State, name: string) =>
    JSON.stringify([state.users.get(name)?.role, teamsOf(state, name)])
  return [...after.users.keys()].filter((name) => standing(before, name) !== standing(after, name))
}

/** Returns the users who gained or lost jobs through a project. No row of a job changes with that. */
function withOtherJobs(before: State, after: State): string[] {
  if (isDeepStrictEqual(jobSharesByLabel(before), jobSharesByLabel(after))) return []
  function jobsOf(state: State, name: string) {
    const subjects = [
      `user:${name}`,
      ...Object.keys(teamsOf(state, name) ?? {}).map((team) => `team:${team}`),
    ]
    return jobLabelsFor(state, subjects).map((label) => [label, jobSharesByLabel(state).get(label)])
  }
  return [...after.users.keys()].filter(
    (name) => !isDeepStrictEqual(jobsOf(before, name), jobsOf(after, name)),
  )
}

/** Names the watches of experiments of a user. */
const jobsKey = (name: string) => `${name}/experiment`

function eventOf({ cluster, features }: WatchDeps, actor: Actor, change: Change): WatchEvent {
  if (change.kind === 'event')
    return { kind: 'event', type: 'ADDED', object: eventSeenBy(actor, change.state, eventView(change.event)) }
  const { type, state, index } = change
  if (change.kind === 'experiment')
    return { kind: 'experiment', type, object: withVersion(summariesIn(state)(change.row), type, index) }
  if (change.kind !== 'node')
    return {
      kind: change.kind,
      type,
      object: withVersion(resourceView(features.tableOf(change.kind), actor, state, change.row), type, index),
    }
  // A node shows what its tasks hold, so it changes with them, though its row does not.
  const node = nodeSeenBy(actor, state, nodeView(cluster, state, change.row))
  return { kind: 'node', type, object: { ...node, resource_version: index } }
}

/** Summarising reads every task, so all readers of one change share the result. */
const summariesIn = memoize((state: State) =>
  memoize((row: WorkloadRow) => summaryOf(experimentView(state, row))),
)

/** A deleted object is shown in its last state, but with the version of the deletion. */
function withVersion<T extends object>(object: T, type: Change['type'], index: number): T {
  return type === 'DELETED' ? { ...object, resource_version: index } : object
}

function usageOf(cluster: Cluster, actor: Actor): WatchEvent {
  const state = cluster.state()
  const object = [...state.nodes.keys()].map((node) => ({
    node,
    ...liveSeenBy(actor, state, livenessOf(cluster, node)),
  }))
  return { kind: 'usage', type: 'MODIFIED', object }
}

/** Old states are retained for resuming, and must not keep megabytes of metric points alive. */
const watched = (state: State): State =>
  state.trackingBatches.size ? { ...state, trackingBatches: state.trackingBatches.clear() } : state
