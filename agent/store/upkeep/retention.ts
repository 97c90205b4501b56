// Finds and deletes the logs, outputs, metrics and run artifacts that exceed the retention rules.
import { isDeepStrictEqual } from 'node:util'
import type { Logger } from 'pino'
import {
  type Expiry,
  type Retention,
  retentionKinds,
  type RetentionKind,
  type WorkloadDataKind,
} from '../../../contract/cluster/retention.ts'
import { mayExpire } from '../../cluster-interface/clock-check.ts'
import { type Chore, startChore } from '../../cluster-interface/leader-chore.ts'
import { recall } from '../../cluster-interface/recall.ts'
import { system } from '../../state/commands.ts'
import { allModels } from '../../state/resources/models.ts'
import { isOnStorage } from '../../state/storage/output-storage.ts'
import { workloadRefs } from '../../state/core/references.ts'
import { isProtected, isRetained, retentionOf } from '../../state/deletion/retention.ts'
import type { Archived, State, WorkloadRow } from '../../state/state.ts'
import { period } from '../../time/time-scale.ts'
import { itemsOfRecord } from '../metadata/archive-indexes.ts'
import { forEachInSlices } from '../quota/blob-lists.ts'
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
const runQueries = { metrics: 'expirableHistories', run_artifacts: 'expirableFiles' } as const
const endOfTime = Date.UTC(9999, 0)
/** Keeps a pass short, so that its plan stays current. */
const itemsPerPass = 1000

/** Starts the leader's work on retention, the trash and storage quotas. */
export function startRetention(
  sources: DataSources & ContentSources,
  trash: { expire(now: number, since: number): Promise<void> },
  log: Logger,
): Chore[] {
  const jumps = new ClockJumps(Date.now, () => performance.now())
  // A clock that was set ahead makes everything look old.
  const isClockTrusted = () => jumps.sinceLast() >= dayMs && mayExpire(sources.cluster)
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
      if (isClockTrusted()) await applyRetention(sources, Date.now())
    }),
    repeat('failed to purge expired entries of the trash; retrying', async () => {
      // A host can boot with its clock far ahead, so entries that look long overdue wait until it may have been corrected.
      const since = performance.now() < dayMs / 2 ? Date.now() - 3600_000 : 0
      if (isClockTrusted()) await trash.expire(Date.now(), since)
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
  return (await unprotected(sources, rules, now))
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

async function unprotected(sources: DataSources, rules: Retention, now: number): Promise<Planned[]> {
  const summaries = new Map<string, Summary | undefined>()
  let candidates: Candidate[] = []
  for (const kind of retentionKinds)
    candidates = candidates.concat(await candidatesOf(sources, kind, rules[kind], now, summaries))
  for (const { workload } of candidates)
    for (let id = workload ?? undefined; id; id = summaries.get(id)?.parent)
      if (!summaries.has(id)) summaries.set(id, await findSummary(sources, id))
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

/**
 * Returns the data that a rule may delete, and adds the archived workloads among it to `summaries`. Unless the size limit is
 * exceeded, only data beyond the age limit is read from the archive.
 */
async function candidatesOf(
  sources: DataSources,
  kind: RetentionKind,
  { max_age, max_size }: Retention[RetentionKind],
  now: number,
  summaries: Map<string, Summary | undefined>,
): Promise<Candidate[]> {
  if (max_age === null && max_size === null) return []
  const { cluster } = sources
  const found = await Array.fromAsync(runCandidates(sources, kind))
  const cutoffWith = (archivedBytes: number) =>
    found.reduce((sum, { bytes }) => sum + bytes, archivedBytes) > (max_size ?? Infinity)
      ? endOfTime
      : Math.max(0, now - (max_age ?? Infinity) * 1000)
  const endedBefore = (cutoff: number) => found.filter(({ ended }) => ended < cutoff)
  if (kind === 'run_artifacts') return endedBefore(cutoffWith(0))
  const { workloads, tasks } = cluster.state()
  await forEachInSlices(workloads.values(), (workload) =>
    found.push(
      ...workloadCandidates({ workload, tasks: workload.tasks.flatMap((id) => tasks.get(id) ?? []) }, kind),
    ),
  )
  const totals = (await cluster.archive().totals('teams')).filter(
    ({ category }) => category === categories[kind],
  )
  const cutoff = cutoffWith(totals.reduce((sum, { bytes }) => sum + bytes, 0))
  const from = `${categories[kind]} `
  for await (const record of cluster
    .archive()
    .select('expiry', { from, to: from + new Date(cutoff).toISOString() })) {
    // A workload that was archived meanwhile must not count twice against the size limit.
    if (workloads.has(record.workload.id)) continue
    summaries.set(record.workload.id, summaryOf(record.workload))
    found.push(...workloadCandidates(record, kind))
  }
  return endedBefore(cutoff)
}

function workloadCandidates(record: Archived, kind: WorkloadDataKind): Candidate[] {
  const { id, name, ended } = summaryOf(record.workload)
  const items = itemsOfRecord(record).filter(
    ({ category, isFallback }) => category === categories[kind] && !isFallback,
  )
  const bytes = items.reduce((sum, item) => sum + item.bytes, 0)
  if (!bytes || items.some(isOnStorage)) return []
  return [{ source: 'experiment', kind, id, name, owner: record.workload.owner, bytes, workload: id, ended }]
}

async function* runCandidates({ tracking }: DataSources, kind: RetentionKind): AsyncGenerator<Candidate> {
  if (!tracking.isUsed || (kind !== 'metrics' && kind !== 'run_artifacts')) return
  for (let after = 0, runs; (runs = await tracking.read(runQueries[kind], after)).length;)
    for (const { n, ...run } of runs) {
      after = n
      yield { source: 'run', kind, ...run }
    }
}

function summaryOf(row: WorkloadRow): Summary {
  const { id, name, parent, finished_at, created_at } = row
  return { id, name, parent, ended: Date.parse(finished_at ?? created_at), isRetained: isRetained(row) }
}

async function findSummary({ cluster }: DataSources, id: string): Promise<Summary | undefined> {
  const live = () => cluster.state().workloads.get(id)
  // The workload can leave the archive during the lookup.
  const row = live() ?? (await cluster.archive().find('id', id))[0]?.workload ?? live()
  return row && summaryOf(row)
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
