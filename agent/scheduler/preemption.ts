import { message } from '../../contract/messages/cluster.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { publicName } from '../state/settings/public-name.ts'
import { isBorrowed, isGuaranteed, isSameTeam } from '../state/scheduling/guarantees.ts'
import type { Use } from '../state/scheduling/allocations.ts'
import { askOf } from '../state/quotas/quota.ts'
import { gpusOf } from '../state/quotas/billing.ts'
import type { State, TaskRow } from '../state/state.ts'
import type { Take } from './capacity-view.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { type Gang, leastGpus, liesAnywhere } from './gang.ts'
import type { Hold } from './hold.ts'
import { priorityOf } from './lanes.ts'
import type { Candidate, VictimIndex } from './victims.ts'
import type { Leaving } from './leaving.ts'
import { nominationHold } from './nominations.ts'
import { type Bounds, type PlaceContext, placeGang } from './place.ts'
import { CapacityWatch } from './capacity-watch.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { CommandOf } from '../state/commands.ts'

export type Preemption = Omit<CommandOf<'workload.preempt'>, 'type'>

export interface Victims {
  readonly preemption: Preemption
  readonly hold: Hold
  readonly tasks: readonly string[]
  /** The display names of the victims. */
  readonly names: readonly (string | Message)[]
}

export interface PreemptionRequest {
  readonly context: PlaceContext
  readonly index: ClusterIndex
  readonly state: State
  readonly gang: Gang
  readonly bounds: Bounds
  /** Recomputes a node's bound, which grows as victims are removed. */
  readonly boundNow: (nodeCap: NodeCapacity) => Bound | undefined
  readonly now: number
  readonly leaving: Leaving
  readonly victimIndex: VictimIndex
  /** Returns a subject's usage, including this pass's placements. */
  readonly useOf: (subject: string) => Use
}

/** Limits the number of candidates, so that the search does not stall the agent. */
const mostTried = 400

/**
 * Chooses gangs to preempt: those of lower priority, or those that borrowed guaranteed GPUs. It takes the lowest
 * priority and the least lost work first, then spares unnecessary victims, the most costly first.
 */
export function* findVictims(input: PreemptionRequest): Generator<void, Victims | undefined, void> {
  const bounds = new Map(input.bounds)
  const request = { ...input, bounds }
  const candidates = yield* candidatesFor(request)
  yield
  const { view } = request.index
  const useful = usefulNodes(request, candidates)
  yield
  if (!useful.size) return undefined
  const mark = view.mark()
  const gone = new Set<Candidate>()
  const loans = new Loans(request)
  const capacity = new CapacityWatch(view, request.gang, bounds)
  const pretend = (candidate: Candidate, ended: 1 | -1) => {
    loans.lose(candidate, ended)
    for (const task of candidate.tasks) {
      view.pretend(task, ended)
      const nodeCap = view.nodeCap(task.node ?? '')
      if (!nodeCap) continue
      const bound = bounds.has(nodeCap.index) ? request.boundNow(nodeCap) : undefined
      if (bound) bounds.set(nodeCap.index, bound)
      capacity.changed(nodeCap)
    }
  }
  const leave = (candidate: Candidate) => {
    gone.add(candidate)
    pretend(candidate, 1)
  }
  const stay = (candidate: Candidate) => {
    gone.delete(candidate)
    pretend(candidate, -1)
  }
  let found = false
  for (const candidate of candidates) {
    if (!loans.mayLose(candidate)) continue
    // Skip the simulation for this candidate, but still count its GPUs against its owner's guarantee.
    if (!candidate.tasks.some(({ node }) => useful.has(node ?? ''))) {
      loans.lose(candidate, 1)
      continue
    }
    leave(candidate)
    found = fits(request, capacity)
    if (found) break
    yield
  }
  for (const candidate of found ? [...gone].reverse() : []) {
    stay(candidate)
    if (!fits(request, capacity)) leave(candidate)
    yield
  }
  const place = found ? placeFor(request) : undefined
  for (const candidate of [...gone].reverse()) pretend(candidate, -1)
  view.rewind(mark)
  return place && describe(request, place, [...gone])
}

const fits = (request: PreemptionRequest, capacity: CapacityWatch): boolean =>
  capacity.hasRoom() && (liesAnywhere(request.gang) || placeFor(request) !== undefined)

/** Returns where the gang would be placed without the current victims. */
function placeFor({ context, gang, bounds }: PreemptionRequest): Take[] | undefined {
  const takes = placeGang(context, gang, bounds)
  for (const take of takes?.toReversed() ?? []) context.view.giveBack(take)
  return takes
}

function* candidatesFor(request: PreemptionRequest): Generator<void, Candidate[], void> {
  const { index, state, gang, leaving, victimIndex, useOf } = request
  const { workload } = gang
  if (workload.kind === 'check') return []
  const level = priorityOf(workload)
  const gpus = askOf(state, gang.tasks, false).gpu
  const reclaims = state.quotas.size > 0 && gpus > 0 && isGuaranteed(state, workload, gpus, useOf)
  if (level === 0 && !reclaims) return []
  const found: Candidate[] = []
  for (const candidate of yield* victimIndex.below(level, reclaims)) {
    if (candidate.lender && isSameTeam(workload, candidate.workload)) continue
    if (candidate.tasks.some(({ id }) => leaving.has(id)) || !helps(index, gang, candidate.tasks)) continue
    if (found.push(candidate) >= mostTried) break
  }
  return found
}

/** Returns the nodes that would have enough GPUs for one task of the gang if all candidates were preempted. */
function usefulNodes(
  { index, gang }: PreemptionRequest,
  candidates: readonly Candidate[],
): ReadonlySet<string> {
  const least = leastGpus(gang)
  const gpus = new Map<string, number>()
  const useful = new Set<string>()
  for (const { tasks } of candidates)
    for (const { node, gpus: held } of tasks) {
      const nodeCap = index.view.nodeCap(node ?? '')
      if (!nodeCap) continue
      const most = (gpus.get(nodeCap.row.id) ?? nodeCap.gpu) + held.length
      gpus.set(nodeCap.row.id, most)
      if (most >= least) useful.add(nodeCap.row.id)
    }
  return useful
}

/** Counts the GPUs that each subject loses, so that preemption takes none below its guarantee. */
class Loans {
  readonly #request: PreemptionRequest
  readonly #lost: Map<string, number>

  constructor(request: PreemptionRequest) {
    this.#request = request
    this.#lost = new Map(request.state.quotas.size ? request.leaving.lost : [])
  }

  lose({ workload, tasks }: Pick<Candidate, 'workload' | 'tasks'>, sign: 1 | -1): void {
    const gpus = sign * tasks.reduce((sum, task) => sum + gpusOf(task), 0)
    for (const subject of gpus ? this.#request.leaving.subjectsOf(workload) : [])
      this.#lost.set(subject, (this.#lost.get(subject) ?? 0) + gpus)
  }

  /** Whether guarantees allow preempting the candidate. Within a team, only priority matters. */
  mayLose(candidate: Candidate): boolean {
    const { state, useOf, gang } = this.#request
    if (!state.quotas.size) return true
    const losesGpus = candidate.tasks.some(({ resources }) => resources.gpu > 0)
    if (!candidate.lender && (!losesGpus || isSameTeam(candidate.workload, gang.workload))) return true
    this.lose(candidate, 1)
    const borrowed = isBorrowed(state, candidate.workload, (subject) => this.#lost.get(subject) ?? 0, useOf)
    this.lose(candidate, -1)
    return borrowed
  }
}

/** Whether any of these tasks is on a node that could run a part of the gang. */
function helps({ view }: ClusterIndex, gang: Gang, tasks: readonly TaskRow[]): boolean {
  return tasks.some((task) => {
    const nodeCap = view.nodeCap(task.node ?? '')
    return nodeCap && !nodeCap.closed && gang.parts.some(({ shape }) => view.canEver(shape, nodeCap))
  })
}

function describe(
  { gang, now }: PreemptionRequest,
  takes: readonly Take[],
  gone: readonly Candidate[],
): Victims {
  const { id, priority } = gang.workload
  const name = publicName(gang.workload)
  const victims = [...Map.groupBy(gone, ({ workload }) => workload)].map(([workload, parts]) =>
    workload.array_limit === null
      ? { workload: workload.id }
      : { workload: workload.id, tasks: parts.flatMap(({ tasks }) => tasks.map((task) => task.id)) },
  )
  const nominate = gang.tasks.map((task, at) => ({
    task: task.id,
    node: takes[at]?.nodeCap.row.id ?? '',
    gpus: takes[at]?.gpus ?? [],
  }))
  const places = takes.map(({ nodeCap, shape, gpus }) => ({ nodeCap, resources: shape.resources, gpus }))
  const reason = gone.some(({ lender }) => lender)
    ? { code: 'reclaimed', text: message('evict.reclaimed', { name }) }
    : { code: 'preempted', text: message('evict.preempted', { name, priority }) }
  return {
    preemption: { id, victims, reason, nominate },
    hold: nominationHold(gang.workload, places, now, (other) => other.id === id),
    tasks: gone.flatMap(({ tasks }) => tasks.map((task) => task.id)),
    names: gone.map(({ workload }) => publicName(workload)),
  }
}
