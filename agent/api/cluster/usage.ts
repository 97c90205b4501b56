import { csvRow } from '../../../contract/grammar/csv.ts'
import {
  type Actor,
  holdsResources,
  invalidField,
  permits,
  type UsageQuery,
  type UsageReport,
  type UsageRow,
} from '../../../contract/index.ts'
import type { z } from 'zod'
import type { EndpointStats } from '../../../contract/serving/stats.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { ledgerKeyOf, leftBy, usedBy } from '../../state/quotas/accounting.ts'
import { settingOf } from '../../state/settings/config.ts'
import type { Calls, LedgerRow, State } from '../../state/state.ts'
import { workloadOf } from '../../state/workloads/queries.ts'
import { authorize, authorizeOwn } from '../access/authorize.ts'
import { type ServiceDeps, awaitConsistency } from '../context.ts'
import { findResource } from '../resources.ts'
import { endpointOf } from '../../state/resources/endpoints.ts'

type Query = z.output<typeof UsageQuery>

export function createUsage({ cluster, traffic, now = Date.now }: ServiceDeps) {
  async function report(actor: Actor, query: Query): Promise<UsageReport> {
    authorize(actor, 'usage:read')
    await traffic.flushAll()
    await awaitConsistency(cluster, 'strong')
    return usageReport(cluster.state(), query, now(), (entry) => visiblePart(actor, cluster.state(), entry))
  }
  return {
    report,
    async csv(actor: Actor, query: Query): Promise<{ name: string; text: string }> {
      const { from, to, rows } = await report(actor, query)
      return { name: `usage-${from}-${to}.csv`, text: csvOf(rows) }
    },
    async stats(actor: Actor, endpoint: string): Promise<EndpointStats> {
      authorizeOwn(actor, 'endpoint:read')
      const row = findResource(actor, cluster.state(), 'endpoint', endpoint)
      authorize(actor, 'endpoint:read', resourceTarget(row))
      return traffic.stats(row.id)
    },
  }
}

/** The usage of a workload or, if it has `endpoint`, the requests of the user `owner`. */
type Entry = Omit<LedgerRow, 'resource_version'> & Partial<Calls>

/** Users see their own usage, that of the teams that they administer, and the requests to their endpoints. */
export const maySee = (
  actor: Actor,
  state: State,
  { owner, team, endpoint = '' }: Pick<Entry, 'owner' | 'team' | 'endpoint'>,
): boolean =>
  permits(actor, 'quota:admin') ||
  (actor.kind === 'user' &&
    (actor.name === owner ||
      actor.name === (endpointOf(state, endpoint)?.owner ?? endpoint.split('/')[0]) ||
      permits(actor, 'team:edit', { team })))

/** A team's admins see how much its members' personal jobs have used, but not their names. */
function visiblePart(actor: Actor, state: State, entry: Entry): Entry | undefined {
  if (!maySee(actor, state, entry)) return undefined
  const hidesName = entry.personal && !maySee(actor, state, { ...entry, team: null })
  return hidesName ? { ...entry, name: '' } : entry
}

export function usageReport(
  state: State,
  query: Query,
  now: number,
  visible: (entry: Entry) => Entry | undefined = (entry) => entry,
): UsageReport {
  const today = new Date(now).toISOString().slice(0, 10)
  const start = new Date(today.slice(0, 7))
  if (query.by === 'month') start.setUTCMonth(start.getUTCMonth() - 11)
  const { from = start.toISOString().slice(0, 10), to = today } = query
  if (from > to) throw invalidField('/query/from', `expected a date no later than ${to}`)
  const workloads = query.by === 'endpoint' ? [] : [...state.ledger.values(), ...runningEntries(state, now)]
  const calls = query.by === 'workload' ? [] : [...state.calls.values()].map(callsEntry)
  const grouped = new Map<string, UsageRow>()
  const total: UsageRow = { ...nobody, ...nothing }
  for (const stored of [...workloads, ...calls]) {
    const day = stored.day.padEnd(10, '-01')
    const entry = day < from || day > to ? undefined : visible(stored)
    if (!entry) continue
    const group = groupOf(entry, query.by)
    const key = JSON.stringify(group)
    const row = grouped.get(key) ?? { ...nobody, ...group, ...nothing }
    grouped.set(key, row)
    addTo(row, entry)
    addTo(total, entry)
  }
  const currency = settingOf(state, 'currency')
  const rows = [...grouped].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => rounded(row))
  return { from, to, currency, rows, total: rounded(total) }
}

const callsEntry = ({
  day,
  user,
  team,
  endpoint,
  requests,
  prompt_tokens,
  completion_tokens,
}: Calls): Entry => ({
  day,
  owner: user,
  team,
  name: '',
  endpoint,
  requests,
  prompt_tokens,
  completion_tokens,
  ...noUsage,
})

const noUsage = {
  attempts: 0,
  money: 0,
  cpu_seconds: 0,
  memory_gib_seconds: 0,
  gpu_seconds: 0,
  wasted_gpu_seconds: 0,
  idle_gpu_seconds: 0,
}

/** Yields the usage of running attempts, which the ledger records only when they end. */
function* runningEntries(state: State, now: number): Generator<Entry> {
  for (const task of state.tasks.values()) {
    if (!holdsResources(task.state) || task.saving || task.started_at === null) continue
    const workload = workloadOf(state, task.workload)
    if (!workload) continue
    const parts = usedBy(state, workload, task, now)
    for (const [at, { day, amounts }] of parts.entries())
      yield { ...ledgerKeyOf(workload, day), ...amounts, attempts: at === parts.length - 1 ? 1 : 0 }
    for (const { day, amounts } of leftBy(workload, task, now))
      yield { ...ledgerKeyOf(workload, day), ...noUsage, ...amounts }
  }
}

const nobody = { day: null, month: null, user: null, team: null, workload: null, endpoint: null }
const nothing = {
  attempts: 0,
  gpu_hours: 0,
  cpu_hours: 0,
  memory_gib_hours: 0,
  wasted_gpu_hours: 0,
  idle_gpu_hours: 0,
  suspended_gpu_hours: 0,
  money: 0,
  requests: 0,
  prompt_tokens: 0,
  completion_tokens: 0,
  gpu_starts: 0,
  mean_wait_seconds: null,
  max_wait_seconds: null,
}

function groupOf(
  { day, owner, team, name, endpoint: id = '' }: Entry,
  by: Query['by'],
): Partial<Pick<UsageRow, keyof typeof nobody>> {
  const workload = name || null
  const endpoint = id || null
  if (by === 'detail') return { day, user: owner, team, workload, endpoint }
  if (by === 'endpoint') return { user: owner, endpoint }
  if (by === 'day') return { day }
  if (by === 'month') return { month: day.slice(0, 7) }
  if (by === 'team') return { team }
  return by === 'user' ? { user: owner } : { user: owner, workload }
}

function addTo(row: UsageRow, entry: Entry): void {
  row.attempts += entry.attempts
  row.gpu_hours += entry.gpu_seconds / 3600
  row.cpu_hours += entry.cpu_seconds / 3600
  row.memory_gib_hours += entry.memory_gib_seconds / 3600
  row.wasted_gpu_hours += entry.wasted_gpu_seconds / 3600
  row.idle_gpu_hours += entry.idle_gpu_seconds / 3600
  row.suspended_gpu_hours = (row.suspended_gpu_hours ?? 0) + (entry.suspended_gpu_seconds ?? 0) / 3600
  row.money += entry.money
  row.requests += entry.requests ?? 0
  row.prompt_tokens += entry.prompt_tokens ?? 0
  row.completion_tokens += entry.completion_tokens ?? 0
  if (!entry.gpu_starts) return
  const waited = (row.mean_wait_seconds ?? 0) * row.gpu_starts + (entry.wait_seconds ?? 0)
  row.gpu_starts += entry.gpu_starts
  row.mean_wait_seconds = waited / row.gpu_starts
  row.max_wait_seconds = Math.max(row.max_wait_seconds ?? 0, entry.max_wait_seconds ?? 0)
}

const rounded = (row: UsageRow): UsageRow =>
  Object.fromEntries(
    Object.entries(row).map(([key, value]) => [
      key,
      typeof value === 'number' ? Math.round(value * 1e4) / 1e4 : value,
    ]),
  ) as UsageRow

const columns = [
  'day',
  'user',
  'team',
  'workload',
  'attempts',
  'gpu_hours',
  'cpu_hours',
  'memory_gib_hours',
  'wasted_gpu_hours',
  'idle_gpu_hours',
  'money',
  'endpoint',
  'requests',
  'prompt_tokens',
  'completion_tokens',
  'month',
  'gpu_starts',
  'mean_wait_seconds',
  'max_wait_seconds',
  'suspended_gpu_hours',
] as const satisfies readonly (keyof UsageRow)[]

const csvOf = (rows: readonly UsageRow[]): string =>
  [columns, ...rows.map((row) => columns.map((column) => row[column]))].map(csvRow).join('')
