import { setImmediate } from 'node:timers/promises'
import type { z } from 'zod'
import {
  maxTimelineDays,
  meanLoad,
  type Timeline,
  type TimelineBar,
  type TimelineNode,
  type TimelineQuery,
} from '../../../../contract/cluster/timeline.ts'
import { parseSince } from '../../../../contract/grammar/since.ts'
import {
  type AccessTarget,
  type Actor,
  eventsKeptDays,
  invalidField,
  type NodeLoad,
  permits,
  ProblemError,
} from '../../../../contract/index.ts'
import type { Cluster } from '../../../cluster-interface/cluster.ts'
import { inSlices } from '../../../plan-loop/slices.ts'
import { surroundingsOf } from '../../../scheduler/surroundings.ts'
import { usableCompute } from '../../../state/scheduling/computes.ts'
import { dayMs, type Period } from '../../../state/quotas/gpu-allocations.ts'
import { reservationsOf } from '../../../state/scheduling/reserved.ts'
import type { State } from '../../../state/state.ts'
import { authorize, mayRead } from '../../access/authorize.ts'
import { UserSlots } from '../../access/user-slots.ts'
import type { ServiceDeps } from '../../context.ts'
import type { createNodes } from '../nodes.ts'
import { maySee } from '../usage.ts'
import { announcedSteps, dayRange, readAllocations, type ShownAllocation } from './allocations.ts'
import type { Bar } from './bars.ts'
import { Grid, naturalOrder, type Place } from './grid.ts'

type Query = z.output<typeof TimelineQuery>

const loadSteps = 300

/** Returns the function that reads the GPU timeline. It throws ProblemError for an invalid period. */
export function createTimeline(
  { cluster, now: clock = Date.now }: ServiceDeps,
  nodes: Pick<ReturnType<typeof createNodes>, 'load'>,
) {
  const slots = new UserSlots(1, 'timeline requests in progress', 8)

  /** Returns undefined if the node does not answer, which the timeline then shows. */
  async function loadOf(actor: Actor, { node }: Place, period: Period): Promise<NodeLoad | undefined> {
    if (!node || cluster.peers.liveness().get(node.id)?.liveness === 'unreachable') return undefined
    const range = { from: Math.floor(period.start / 1000), to: Math.ceil(period.end / 1000) }
    try {
      return await nodes.load(actor, node.id, { span: '1h', ...range })
    } catch (error) {
      if (error instanceof ProblemError) return undefined
      throw error
    }
  }

  async function read(actor: Actor, query: Query): Promise<Timeline> {
    await cluster.barrier()
    const now = clock()
    const period = periodOf(query, now)
    const state = cluster.state()
    const grid = new Grid(state, period)
    const add = (one: ShownAllocation) => {
      if (maySee(actor, state, one)) grid.add(one, one.owner)
      else if (one.node || usableCompute(state, actor, one.place)) grid.add(one, null)
    }
    for (const one of await inSlices(
      announcedSteps(
        state,
        surroundingsOf(cluster, () => now),
        period,
      ),
    ))
      add(one)
    const missingMs = await readAllocations(cluster, period, now, add)
    const places = grid.places()
    const [readable, loads] = await Promise.all([
      readableJobs(cluster, actor, places, period),
      Promise.all(places.map((place) => loadOf(actor, place, period))),
    ])
    const views: TimelineNode[] = []
    for (const [at, place] of places.entries()) {
      views.push({
        ...placeView(place, loads[at], period, readable),
        reservations: reservationsOn(state, place, period),
      })
      await setImmediate()
    }
    return {
      from: period.start / 1000,
      to: period.end / 1000,
      now: now / 1000,
      load_step_seconds: stepSeconds(period),
      gpu_hours: totalHours(grid.usage),
      missing_gpu_hours: hours(missingMs),
      users: largestFirst(grid.usage).map(([user, ms]) => ({ user, gpu_hours: hours(ms) })),
      nodes: views,
    }
  }

  return async (actor: Actor, query: Query): Promise<Timeline> => {
    for (const action of ['usage:read', 'node:read', 'queue:read'] as const) authorize(actor, action)
    return slots.run(actor, () => read(actor, query))
  }
}

function periodOf({ from, to }: Query, now: number): Period {
  const timeOf = (text: string) => Date.parse(parseSince(text, now) ?? '')
  const start = timeOf(from)
  const end = to ? timeOf(to) : now
  if (!(Math.abs(start - now) <= eventsKeptDays * dayMs))
    throw invalidField('/query/from', `expected a time within ${eventsKeptDays} days of now`)
  if (!(start < end && end - start <= maxTimelineDays * dayMs))
    throw invalidField('/query/from', `expected a start before the end, by at most ${maxTimelineDays} days`)
  return { start, end }
}

/** Returns the IDs of the jobs in the bars that exist, and that the actor may read with their present sharing. */
async function readableJobs(
  cluster: Cluster,
  actor: Actor,
  places: Place[],
  period: Period,
): Promise<Set<string>> {
  const { workloads } = cluster.state()
  const bars = places.flatMap(({ gpus }) => [...gpus.values()]).flatMap(({ row }) => row.bars())
  const readable = new Set<string>()
  const sought = new Set<string>()
  for (const id of new Set(bars.flatMap(({ source }) => source?.job.id ?? []))) {
    const row = workloads.get(id)
    if (!row) sought.add(id)
    else if (mayRead(cluster.state(), actor, row)) readable.add(id)
  }
  if (!sought.size) return readable
  for await (const { value } of cluster.archive().entries('gpuDay', dayRange(period))) {
    const target = value as AccessTarget & { workload: string }
    if (sought.delete(target.workload) && permits(actor, 'experiment:read', target))
      readable.add(target.workload)
  }
  return readable
}

function placeView(
  { name, node, isCompute, gpus }: Place,
  load: NodeLoad | undefined,
  period: Period,
  readable: ReadonlySet<string>,
): Omit<TimelineNode, 'reservations'> {
  const rows = [...gpus].map(([uuid, { label, row }]) => ({
    uuid,
    label,
    bars: row.bars().map((bar) => barView(bar, readable)),
    load: load ? resampled(load, uuid, period) : [],
  }))
  return {
    name,
    state: node ? (load ? 'ready' : 'unreachable') : isCompute ? 'compute' : 'removed',
    models: [...new Set(node?.inventory?.gpus.map(({ model }) => model))],
    gpus: rows.sort((a, b) => naturalOrder(a.label, b.label)),
  }
}

/**
 * Reveals no more than other reads do. The usage report has the owners and names of jobs. Nodes and pending reasons name
 * the owners of running and pending jobs, except on compute clusters.
 */
function barView({ start, end, attempts, source, usage }: Bar, readable: ReadonlySet<string>): TimelineBar {
  const isReadable = !!source && readable.has(source.job.id)
  const user = largestFirst(usage)[0]?.[0] ?? null
  return {
    state: source?.state ?? (source?.suspended ? 'suspended' : 'ended'),
    start: Math.round(start / 1000),
    end: Math.round(end / 1000),
    ...(source?.limit && { limit: Math.round(source.limit / 1000) }),
    gpu_hours: totalHours(usage),
    attempts,
    user: user ?? (isReadable || (source?.state && source.node) ? source.owner : null),
    ...(usage.size > 1 && { mixed: true }),
    ...(source &&
      (isReadable || !usage.has(null)) && { job: { ...source.job, id: isReadable ? source.job.id : null } }),
  }
}

/** Returns a GPU's load in the timeline's steps, which can be longer or shorter than the node's. */
function resampled(
  { points, every_seconds, gpus }: NodeLoad,
  uuid: string,
  period: Period,
): (number | null)[] {
  const stepOf = (seconds: number) => Math.round((seconds - period.start / 1000) / stepSeconds(period))
  const steps: (number | null)[][] = []
  for (const [at, value] of (gpus?.[uuid] ?? []).entries()) {
    const time = points[at]?.[0] ?? 0
    const middle = stepOf(time + (every_seconds - stepSeconds(period)) / 2)
    const end = Math.min(loadSteps, Math.max(middle + 1, stepOf(time + every_seconds)))
    for (let step = Math.max(0, Math.min(middle, stepOf(time))); step < end; step++)
      (steps[step] ??= []).push(value)
  }
  return Array.from(steps, (values = []) => meanLoad(values)).map((mean) => mean && Math.round(mean))
}

function reservationsOn(state: State, { node }: Place, period: Period): TimelineNode['reservations'] {
  return reservationsOf(state)
    .filter(({ nodes }) => node && nodes.includes(node.id))
    .map(({ name, holders, gpus, starts_at, ends_at }) => ({
      name,
      holders: [...holders],
      gpus,
      start: Date.parse(starts_at) / 1000,
      end: Date.parse(ends_at) / 1000,
    }))
    .filter(({ start, end }) => start * 1000 < period.end && end * 1000 > period.start)
    .sort((a, b) => a.start - b.start)
}

const stepSeconds = ({ start, end }: Period) => (end - start) / 1000 / loadSteps
/** Rounds as the usage report does. */
const hours = (ms: number) => Math.round(ms / 360) / 1e4
const totalHours = (usage: Bar['usage']) => hours(usage.values().reduce((sum, ms) => sum + ms, 0))
const largestFirst = (usage: Bar['usage']) => [...usage].sort((a, b) => b[1] - a[1])
