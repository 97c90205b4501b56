// Finds and deletes the logs, outputs, metrics and run artifacts that exceed the retention rules.
import { isDeepStrictEqual } from 'node:util'
import type { Logger } from 'pino'
import {
  type Expiry,
  type Retention,
  retentionKinds,
  workloadDataKinds,
} from '../../../contract/cluster/retention.ts'
import { type Chore, startChore } from '../../cluster/leader-chore.ts'
import { recall } from '../../cluster/recall.ts'
import { system } from '../../state/commands.ts'
import { allModels } from '../../state/models.ts'
import { isOnStorage } from '../../state/output-storage.ts'
import { workloadRefs } from '../../state/references.ts'
import { itemsOfTask } from '../../state/replicated-content.ts'
import { isProtected, isRetained, retentionOf } from '../../state/rules/retention.ts'
import type { State } from '../../state/state.ts'
import { period } from '../../time/time-scale.ts'
import { allWorkloads } from '../metadata/archive.ts'
import { ClockJumps } from './clock-jumps.ts'
import { type DataSources, publishTeamUsage } from './disk-usage.ts'
import type { ContentSources } from '../quota/content-index.ts'
import { publishUserUsage } from '../quota/measure.ts'

/** `ended` is in ms since 1970. */
type Candidate = Expiry & { readonly workload: string | null; readonly ended: number }
type Planned = Candidate & { readonly lineage: readonly string[] }
type Summary = { id: string; name: string; parent: string | undefined; ended: number; isRetained: boolean }

const dayMs = 24 * 3600_000
const categories = { logs: 'logs', outputs: 'outputs', metrics: 'usage' } as const
const runQueries = [
  ['metrics', 'expirableHistories'],
  ['run_artifacts', 'expirableFiles'],
] as const
/** Keeps a pass short, so that its plan stays current. */
const itemsPerPass = 1000

/** Starts the leader's work on retention, the trash and storage quotas. */
export function startRetention(
  sources: DataSources & ContentSources,
  trash: { expire(now: number, since: number): Promise<void> },
  log: Logger,
): Chore[] {
  const jumps = new ClockJumps(Date.now, () => performance.now())
  // However much is stored, the scans take a fiftieth of the time.
  const spacingMs = (tookMs: number) => Math.min(3600_000, 50 * tookMs)
  const repeat = (failure: string, work: () => Promise<void>) =>
    startChore(sources.cluster, log, { everyMs: period(10_000), spacingMs, failure, work })
  return [
    startChore(sources.cluster, log, {
      everyMs: 2000,
      // A first measurement reads all manifests, and must not delay the next one for long.
      spacingMs: (tookMs) => tookMs + Math.min(60_000, 50 * tookMs),
      failure: 'failed to measure the storage of users; retrying',
      expectsRefusals: true,
      work: () => publishUserUsage(sources),
    }),
    repeat('failed to measure the storage of teams; retrying', () => publishTeamUsage(sources)),
    repeat('failed to apply the retention rules; retrying', async () => {
      // A clock that was set ahead makes everything look old.
      if (jumps.sinceLast() >= dayMs) await applyRetention(sources, Date.now())
    }),
    repeat('failed to purge expired entries of the trash; retrying', async () => {
      // A host can boot with its clock far ahead, so entries that look long overdue wait until it may have been corrected.
      const since = performance.now() < dayMs / 2 ? Date.now() - 3600_000 : 0
      if (jumps.sinceLast() >= dayMs) await trash.expire(Date.now(), since)
    }),
  ]
}

/** Deletes the data that has expired at `now` (ms). One item that fails does not hold up the others. */
export async function applyRetention(sources: DataSources, now: number): Promise<void> {
  const { cluster } = sources
  const rules = retentionOf(cluster.state())
  let failure: unknown
  for (const item of (await planRetention(sources, rules, now)).slice(0, itemsPerPass)) {
    if (!cluster.status().isLeader || !isDeepStrictEqual(rules, retentionOf(cluster.state()))) break
    await expire(sources, item).catch((error: unknown) => (failure ??= error))
  }
  if (failure) throw failure as Error
}

async function expire({ cluster, tracking }: DataSources, { source, id, kind, lineage }: Planned) {
  if (isProtected(cluster.state(), lineage, kind)) return
  if (kind === 'run_artifacts') return tracking.write({ type: 'expire_files', id })
  if (source === 'run') return tracking.write({ type: 'expire', id })
  const wasArchived = !cluster.state().workloads.has(id)
  await recall(cluster, id)
  await cluster.propose({ type: 'workload.expire', id, kind, lineage }, system)
  if (wasArchived && !cluster.state().workloads.get(id)?.pinned)
    await cluster.propose({ type: 'workloads.archive', ids: [id] }, system)
}

/** Returns the data that these rules would delete at `now` (ms), the oldest first. */
export async function planRetention(sources: DataSources, rules: Retention, now: number): Promise<Planned[]> {
  if (!retentionKinds.map((kind) => rules[kind]).some(({ max_age, max_size }) => max_age ?? max_size))
    return []
  await sources.cluster.barrier()
  const totals = { logs: 0, outputs: 0, metrics: 0, run_artifacts: 0 }
  return (await unprotected(sources))
    .sort((a, b) => b.ended - a.ended)
    .filter(({ kind, bytes, ended }) => {
      const { max_age, max_size } = rules[kind]
      const limit = max_size ?? Infinity
      // An item that can never fit must not push out everybody's older data.
      if (bytes <= limit) totals[kind] += bytes
      // Users get a day to download or pin a result, however large it is.
      const isSurplus = Math.max(bytes, totals[kind]) > limit && now - ended > dayMs
      return isSurplus || now - ended > (max_age ?? Infinity) * 1000
    })
    .reverse()
}

async function unprotected(sources: DataSources): Promise<Planned[]> {
  const summaries = new Map<string, Summary>()
  const candidates = await Array.fromAsync(candidatesOf(sources, summaries))
  const familyOf = (id: string | null | undefined): Summary[] => {
    const one = summaries.get(id ?? '')
    return one ? [one, ...familyOf(one.parent)] : []
  }
  const state = sources.cluster.state()
  const awaited = inputsOfFlows(state)
  const registered = new Set(
    allModels(state).flatMap(({ status }) =>
      status.versions.map(({ source }) => source.kind === 'run' && source.logged_model),
    ),
  )
  return candidates.flatMap((item) => {
    if (registered.has(item.id)) return []
    const family = familyOf(item.workload)
    const lineage = family.map(({ id }) => id)
    if (family.some((one) => one.isRetained) || isProtected(state, lineage, item.kind)) return []
    if (item.kind === 'outputs' && family.some(({ id, name }) => awaited.has(id) || awaited.has(name)))
      return []
    // The first trials of a long sweep must not expire at the moment when the sweep ends.
    return { ...item, lineage, ended: Math.max(item.ended, ...family.map(({ ended }) => ended)) }
  })
}

/** Also fills `summaries` with every workload. */
async function* candidatesOf(
  { cluster, tracking }: DataSources,
  summaries: Map<string, Summary>,
): AsyncGenerator<Candidate> {
  for await (const { workload, tasks } of allWorkloads(cluster)) {
    const { id, name, owner, parent, finished_at, created_at } = workload
    const ended = Date.parse(finished_at ?? created_at)
    summaries.set(id, { id, name, parent, ended, isRetained: isRetained(workload) })
    const stored = tasks.flatMap((task) => [...itemsOfTask(task, workload)])
    for (const kind of workloadDataKinds) {
      const items = stored.filter(({ category, isFallback }) => category === categories[kind] && !isFallback)
      const bytes = items.reduce((sum, item) => sum + item.bytes, 0)
      if (bytes && !items.some(isOnStorage))
        yield { source: 'experiment', kind, id, name, owner, bytes, workload: id, ended }
    }
  }
  for (const [kind, query] of tracking.isUsed ? runQueries : [])
    for (let after = 0, runs; (runs = await tracking.read(query, after)).length;)
      for (const { n, ...run } of runs) {
        after = n
        yield { source: 'run', kind, ...run }
      }
}

/** Returns the names and IDs in the inputs of active pipelines and sweeps, whose later steps are not workloads yet. */
function inputsOfFlows({ workloads }: State): Set<string> {
  const namesIn = (value: unknown, isInput: boolean): string[] => {
    if (typeof value === 'string') return isInput ? value.split(/[/:]/, 1) : []
    return Object.entries(value ?? {}).flatMap(([key, inner]) => namesIn(inner, isInput || key === 'inputs'))
  }
  return new Set(
    workloadRefs.find(workloads, 'flow:active').flatMap(({ flow }) => namesIn(flow?.document, false)),
  )
}
