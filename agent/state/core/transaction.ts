import { Map as ImmutableMap } from 'immutable'
import {
  type Event,
  type EventCode,
  ProblemError,
  type StoredReason,
  type UserActor,
} from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import type { message } from '../../../contract/messages/cluster.ts'
import { resourceRefs, trashRefs, workloadRefs } from './references.ts'
import { updateAllocations, updateNominations } from '../scheduling/allocations.ts'
import { updateTotals } from '../workloads/limits.ts'
import { updateOutputTotals, updateUploadTotals } from '../storage/storage-totals.ts'
import { updateRecentUploads } from '../storage/uploads.ts'
import type { Archived, EventRow, GpuAllocation, Rows, State, TableName } from '../state.ts'

export const tableNames = [
  'cluster',
  'users',
  'tokens',
  'joinTokens',
  'nodes',
  'workloads',
  'tasks',
  'blobs',
  'idempotency',
  'queues',
  'quotas',
  'reservations',
  'shares',
  'ledger',
  'calls',
  'callBatches',
  'prices',
  'images',
  'engineImages',
  'imageJobs',
  'imagePolicy',
  'imageTags',
  'registries',
  'teams',
  'auditHead',
  'formerNames',
  'policy',
  'identityProviders',
  'resources',
  'kerberos',
  'publicAccess',
  'notificationSettings',
  'runtimes',
  'mirrorImports',
  'mirrorMisses',
  'backups',
  'releases',
  'upgrade',
  'archive',
  'eventDays',
  'tracking',
  'trackingBatches',
  'trash',
] as const satisfies readonly TableName[]

export const emptyState: State = Object.fromEntries(
  tableNames.map((name) => [name, ImmutableMap()]),
) as unknown as State

/** A row as a rule writes it: its version is set by the transaction. */
type Row<T extends TableName> = Omit<Rows[T], 'resource_version'>

type Credentials = Pick<UserActor, 'token' | 'via' | 'session'>
type MessageKey = Parameters<typeof message>[0]
type MessageArgs<K extends MessageKey> = Parameters<typeof message<K>>[1]

export interface Changes {
  readonly state: State
  readonly changed: Map<TableName, Set<string>>
  readonly events: EventRow[]
  /** By workload. */
  readonly archived: ReadonlyMap<string, ArchiveChange>
}

/** A workload that moves into the archive, or out of it. */
export interface ArchiveChange {
  readonly record: Archived
  readonly kept: boolean
}

/** The rule for each type of command. A rule rejects its command by throwing a ProblemError. */
export type Rules<C extends { type: string }> = {
  readonly [T in C['type']]: (tx: Transaction, command: Extract<C, { type: T }>) => unknown
}

/** The changes of one command. They become visible only at `end`, so a rule that throws changes nothing. */
export class Transaction {
  readonly index: number
  /** The proposer's time (RFC 3339). Rules use it instead of a clock, so that all members get the same result. */
  readonly at: string
  readonly actor: string
  /** The ID of the actor's token, and those of the tokens behind it. A schedule or pipeline has only the latter. */
  readonly credentials: Credentials
  #state: State
  readonly #changed = new Map<TableName, Set<string>>()
  readonly #events: EventRow[] = []
  readonly #archived = new Map<string, ArchiveChange>()

  constructor(state: State, index: number, at: string, actor: string, credentials: Credentials = {}) {
    this.#state = state
    this.index = index
    this.at = at
    this.actor = actor
    this.credentials = credentials
  }

  /** The name of the user, task or node that proposed the command, or `system`. */
  get who(): string {
    const [kind, name = ''] = this.actor.split(/:(.*)/, 2)
    if (kind === 'node') return this.get('nodes', name)?.name ?? name
    return kind === 'user' || kind === 'task' ? name : 'system'
  }

  get state(): State {
    return this.#state
  }

  get<T extends TableName>(table: T, key: string): Rows[T] | undefined {
    return (this.#state[table] as ImmutableMap<string, Rows[T]>).get(key)
  }

  /** Throws ProblemError `not_found`. */
  getOrThrow<T extends TableName>(table: T, key: string, what: string): Rows[T] {
    const row = this.get(table, key)
    if (!row)
      throw new ProblemError('not_found', `${what.charAt(0).toUpperCase()}${what.slice(1)} ${key} not found.`)
    return row
  }

  /** Returns a table's rows in key order. A table's own order depends on its history, so it can differ between replicas. */
  rows<T extends TableName>(table: T): Rows[T][] {
    const rows = this.#state[table] as ImmutableMap<string, Rows[T]>
    return [...rows.keys()].sort().map((key) => rows.get(key) as Rows[T])
  }

  put<T extends TableName>(table: T, key: string, row: Row<T>): void {
    const versioned = { ...row, resource_version: this.index }
    this.#replace(table, (rows) => rows.set(key, versioned as unknown as Rows[T]), key)
  }

  /** Writes a row without changing its version. */
  restore<T extends TableName>(table: T, key: string, row: Rows[T]): void {
    this.#replace(table, (rows) => rows.set(key, row), key)
  }

  archive(change: ArchiveChange): void {
    this.#archived.set(change.record.workload.id, change)
  }

  delete(table: TableName, key: string): void {
    this.#replace(table, (rows) => rows.delete(key), key)
  }

  /** Records an event. `text` comes from `message()`: the state never contains a rendered sentence. */
  event(code: EventCode, subject: Event['subject'], text: Message, reason: StoredReason | null = null): void {
    // The doctor's test jobs would push the real events out of sight.
    const workload = subject.kind === 'task' ? this.get('tasks', subject.id)?.workload : undefined
    if (subject.kind === 'check' || (workload && this.get('workloads', workload)?.kind === 'check')) return
    const id = `${String(this.index).padStart(14, '0')}.${String(this.#events.length).padStart(3, '0')}`
    this.#events.push({ id, at: this.at, code, subject, text, reason, actor: this.actor })
  }

  /** Records an event whose message has the event's code as its key. */
  record<K extends EventCode & MessageKey>(code: K, subject: Event['subject'], args: MessageArgs<K>): void {
    this.event(code, subject, { key: code, args })
  }

  /** Stores an allocation with the task's last event, which has reported the end of the attempt. */
  recordAllocation(task: string, allocation: GpuAllocation): void {
    const at = this.#events.findLastIndex(({ subject }) => subject.id === task)
    const event = this.#events[at]
    if (event) this.#events[at] = { ...event, allocation }
  }

  end(): Changes {
    return {
      state: this.#state,
      changed: this.#changed,
      events: this.#events,
      archived: this.#archived,
    }
  }

  #replace<T extends TableName>(
    table: T,
    change: (rows: ImmutableMap<string, Rows[T]>) => ImmutableMap<string, Rows[T]>,
    key: string,
  ): void {
    const before = this.#state
    this.#state = { ...before, [table]: change(before[table]) }
    if (table === 'tasks') {
      updateAllocations(before, this.#state, key)
      updateOutputTotals(before, this.#state, key)
    }
    if (table === 'blobs') {
      updateUploadTotals(before.blobs, this.#state.blobs, key)
      updateRecentUploads(before.blobs, this.#state.blobs, key)
    }
    if (table === 'resources') resourceRefs.update(before.resources, this.#state.resources, key)
    if (table === 'trash') trashRefs.update(before.trash, this.#state.trash, key)
    if (table === 'workloads') {
      updateNominations(before.workloads, this.#state.workloads, key)
      updateTotals(before.workloads, this.#state.workloads, key)
      workloadRefs.update(before.workloads, this.#state.workloads, key)
    }
    const keys = this.#changed.get(table)
    if (keys) keys.add(key)
    else this.#changed.set(table, new Set([key]))
  }
}
