import {
  invalidField,
  type QueueInput,
  type QuotaInput,
  type ReservationInput,
} from '../../../contract/index.ts'
import {
  type Actor,
  isFinal,
  levelOf,
  Name,
  ProblemError,
  type Queue,
  type QuotaUse,
  type Reservation,
  Subject,
} from '../../../contract/index.ts'
import type { z } from 'zod'
import { memoize } from '../../state/core/memoize.ts'
import { monthUseOf } from '../../state/quotas/budget.ts'
import { heldBy } from '../../state/scheduling/allocations.ts'
import { quotaOf } from '../../state/quotas/fair-share.ts'
import { storageOf, teamStorageOf } from '../../state/storage/storage.ts'
import type { QueueRow, QuotaRow, State } from '../../state/state.ts'
import { defaultQueue, queueOf } from '../../state/workloads/queries.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { newId } from '../workloads/submit.ts'
import { nodeFor } from './nodes.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import { present } from '../present.ts'
import { ofSubject } from '../access/redact.ts'
import { checkSubjectExists } from '../users/subjects.ts'

type Query = PageQuery & ReadQuery

export type QueueService = ReturnType<typeof createQueues>

/** Manages queues, quotas and reservations. */
export function createQueues({ cluster, now = Date.now }: ServiceDeps) {
  const pageBy = <R, T>(rows: readonly R[], query: Query, keyOf: (row: R) => string, view: (row: R) => T) =>
    pageOf(rows, query, 'ascending', keyOf, view, cluster.status().applied)
  return {
    async queues(actor: Actor, query: Query): Promise<Page<Queue>> {
      authorize(actor, 'queue:read')
      await awaitConsistency(cluster, query.consistency)
      const state = cluster.state()
      const names = new Set([defaultQueue, ...state.queues.keys()])
      return pageBy(
        [...names],
        query,
        (name) => (name === defaultQueue ? ' ' : name),
        (name) => queueView(state, name),
      )
    },
    async putQueue(
      actor: Actor,
      given: string,
      input: z.output<typeof QueueInput>,
      ifVersion?: number,
    ): Promise<Queue> {
      authorize(actor, 'queue:admin')
      const name = checked(Name, given, 'queue')
      const { max_runtime, default_runtime, ...rest } = input
      const change = { ...rest, max_runtime_seconds: max_runtime, default_runtime_seconds: default_runtime }
      await cluster.propose(
        { type: 'queue.put', name, change: present(change), if_version: ifVersion },
        actor,
      )
      return queueView(cluster.state(), name)
    },
    async deleteQueue(actor: Actor, name: string): Promise<void> {
      authorize(actor, 'queue:admin')
      await cluster.propose({ type: 'queue.delete', name }, actor)
    },
    async quotas(actor: Actor, query: Query): Promise<Page<QuotaUse>> {
      authorize(actor, 'quota:read')
      await awaitConsistency(cluster, query.consistency)
      const state = cluster.state()
      const view = ([subject, row]: [string, QuotaRow]) => quotaView(state, subject, row, now())
      const rows = [...state.quotas].filter(([subject]) => concerns(actor, subject))
      return pageBy(rows, query, ([subject]) => subject, view)
    },
    async putQuota(
      actor: Actor,
      given: string,
      { limits = {}, ...rest }: z.output<typeof QuotaInput>,
      ifVersion?: number,
    ): Promise<QuotaUse> {
      authorize(actor, 'quota:admin')
      const subject = checked(Subject, given, 'subject')
      await cluster.barrier()
      checkSubjectExists(cluster.state(), subject, '/path/subject')
      const change = {
        ...inherited(cluster.state(), subject, limits.gpu),
        ...present({ ...rest, limits: present(limits) }),
      }
      await cluster.propose({ type: 'quota.put', subject, change, if_version: ifVersion }, actor)
      const row = cluster.state().quotas.get(subject)
      if (!row)
        throw new ProblemError('not_found', `The quota for ${subject} was set, but has since been deleted.`)
      return quotaView(cluster.state(), subject, row, now())
    },
    async deleteQuota(actor: Actor, subject: string): Promise<void> {
      authorize(actor, 'quota:admin')
      await cluster.propose({ type: 'quota.delete', subject }, actor)
    },
    async reservations(actor: Actor, query: Query): Promise<Page<Reservation>> {
      authorize(actor, 'queue:read')
      await awaitConsistency(cluster, query.consistency)
      const rows = [...cluster.state().reservations.values()]
      return pageBy(rows, query, ({ starts_at, id }) => `${starts_at} ${id}`, reservationView)
    },
    async reserve(actor: Actor, input: z.output<typeof ReservationInput>): Promise<Reservation> {
      authorize(actor, 'queue:admin')
      await cluster.barrier()
      const id = newId(now(), 'res')
      const nodes = input.nodes.map((ref) => nodeFor(cluster.state(), ref).id)
      const starts_at = input.starts_at ?? new Date(now()).toISOString()
      const { name, holders, gpus = null, ends_at, over_running } = input
      for (const [at, holder] of holders.entries())
        checkSubjectExists(cluster.state(), holder, `/holders/${at}`)
      const command = { id, name, holders, nodes, gpus, starts_at, ends_at, over_running }
      await cluster.propose({ type: 'reservation.create', ...command }, actor)
      const created = cluster.state().reservations.get(id)
      if (!created)
        throw new ProblemError('not_found', `Reservation ${name} was created, but has since been deleted.`)
      return reservationView(created)
    },
    /** Deletes a reservation by ID, or by name if the name is unique. */
    async unreserve(actor: Actor, ref: string): Promise<void> {
      authorize(actor, 'queue:admin')
      await cluster.barrier()
      const rows = cluster.state().reservations
      const named = rows.has(ref)
        ? [ref]
        : [...rows.values()].filter(({ name }) => name === ref).map(({ id }) => id)
      const [id] = named
      if (named.length > 1)
        throw new ProblemError('conflict', `${named.length} reservations are named ${ref}.`, {
          hint: `Use one of these IDs: ${named.slice(0, 5).join(', ')}`,
        })
      if (id === undefined) throw new ProblemError('not_found', `Reservation ${ref} not found.`)
      await cluster.propose({ type: 'reservation.delete', id }, actor)
    },
  }
}

/** Users see the quotas that apply to them. */
const concerns = (actor: Actor, subject: string): boolean =>
  actor.kind !== 'user' || levelOf(actor, ofSubject(actor, subject)) !== null

function checked<T extends z.ZodType>(type: T, given: string, name: string): z.output<T> {
  const parsed = type.safeParse(given)
  if (parsed.success) return parsed.data
  const message =
    name === 'subject'
      ? 'expected cluster, user:NAME, team:NAME, user:* or team:*'
      : (parsed.error.issues[0]?.message ?? 'expected a name')
  throw invalidField(`/path/${name}`, message)
}

function queueView(state: State, name: string): Queue {
  const row: Omit<QueueRow, 'resource_version'> = queueOf(state, name)
  const resource_version = state.queues.get(name)?.resource_version ?? 0
  const { waiting = 0, running = 0 } = countsOf(state.workloads).get(name) ?? {}
  return { ...row, constraints: [...row.constraints], waiting, running, resource_version }
}

type Counts = Record<'waiting' | 'running', number>

/** Counts the pending and running workloads of each queue. */
const countsOf = memoize((workloads: State['workloads']) => {
  const counts = new Map<string, Counts>()
  for (const { state, spec } of workloads.values()) {
    if (isFinal(state)) continue
    const name = spec.queue ?? defaultQueue
    const { waiting, running } = counts.get(name) ?? { waiting: 0, running: 0 }
    const waits = state === 'Accepted' || state === 'Queued'
    counts.set(name, { waiting: waiting + Number(waits), running: running + Number(!waits) })
  }
  return counts
})

const reservationView = (
  row: Omit<Reservation, 'holders' | 'nodes'> & {
    readonly holders: readonly string[]
    readonly nodes: readonly string[]
  },
): Reservation => ({ ...row, holders: [...row.holders], nodes: [...row.nodes] })

const hundredths = (value: number) => Math.round(value * 100) / 100

function quotaView(state: State, subject: string, row: QuotaRow, now: number): QuotaUse {
  const many = subject.endsWith(':*')
  const { gpu: held, remoteGpu, cpu, memory, disk, running } = heldBy(state, subject)
  const gpu = hundredths(held)
  const { gpu_hours, money } = monthUseOf(state, subject, now)
  const storage = (subject.startsWith('user:') ? storageOf : teamStorageOf)(
    state,
    subject.split(':')[1] ?? '',
  ).used
  const use = {
    gpu,
    cpu: cpu / 1000,
    memory,
    disk,
    storage,
    running,
    gpu_hours_month: gpu_hours,
    money_month: money,
  }
  const borrowed_gpu =
    many || subject === 'cluster' ? 0 : Math.max(0, hundredths(held - remoteGpu - row.guaranteed_gpu))
  return { subject, ...row, use: many ? null : use, borrowed_gpu }
}

/** A new quota inherits the default guarantee and weight. `apply` does the same for the limits. */
function inherited(state: State, subject: string, gpuLimit: number | null | undefined) {
  const shared = state.quotas.has(subject) ? undefined : quotaOf(state, subject)
  if (!shared) return {}
  return { weight: shared.weight, guaranteed_gpu: Math.min(shared.guaranteed_gpu, gpuLimit ?? Infinity) }
}
