import { type Explanation, holdsResources, isFinal, type StoredReason } from '../../contract/index.ts'
import { reasonView, render } from '../../contract/messages/cluster.ts'
import { wholeGpusAsked } from '../state/quotas/prices.ts'
import type { State, TaskRow } from '../state/state.ts'
import { isHeldBack, type Workload, workloadOf } from '../state/workloads/queries.ts'
import type { Take } from './capacity-view.ts'
import { ClusterIndex } from './cluster-index.ts'
import { estimate } from './estimate.ts'
import type { Gang } from './gang.ts'
import { suggestionsFor, imagesToPull } from './suggestions.ts'
import type { HeldCapacity } from './held-capacity.ts'
import { QuotaCheck } from './limits.ts'
import type { Entry } from './lanes.ts'
import { Pass, type Plan, type Trace } from './pass.ts'
import { placementsOf } from './placements.ts'
import type { Shape } from './shape.ts'
import { shareTable } from './fair-share.ts'
import type { NodeCapacity } from './node-capacity.ts'
import type { Surroundings } from './surroundings.ts'
import { FairShareQueue } from './fair-share-queue.ts'
import { reasonsOn, type Verdict, verdicts } from './pending-reasons.ts'
import { planRemote } from './remote.ts'

/** The maximum number of workloads ahead, and of tasks per node, that are listed. */
const mostNamed = 10
/** Whether the node has enough free CPU, memory and disk for this many tasks. */
const hasOther = (nodeCap: NodeCapacity, { cpu, memory, disk }: Shape, tasks: number): boolean =>
  cpu * tasks <= nodeCap.cpu && memory * tasks <= nodeCap.memory && disk * tasks <= nodeCap.disk

/**
 * Explains why a workload is pending and what would help, by tracing a real planning pass. It yields between steps,
 * because it examines the whole state.
 */
export function* explainSteps(
  state: State,
  surroundings: Surroundings,
  id: string,
): Generator<void, Explanation, void> {
  const workload = workloadOf(state, id)
  if (!workload) throw new Error(`Workload ${id} not found.`)
  if (workload.cluster) return yield* explainRemote(state, surroundings, workload)
  const index = yield* ClusterIndex.build(state)
  const entry = index.lanes.entry(id)
  if (!entry) return settled(state, workload)
  const seen = new ExplainTrace(index, state, surroundings, entry)
  const pass = new Pass(index, state, surroundings, { trace: seen, updateReasons: 'nothing' })
  let plan: Plan
  try {
    plan = yield* pass.run()
  } finally {
    pass.undo()
  }
  const { position, before } = yield* standing(index, state, surroundings, entry)
  const placeable = seen.placements.length > 0
  const first = new Set(before.slice(-mostNamed))
  // A preemptor gets the capacity that was freed for it, even if it is further back in the queue.
  if (seen.rules.some(({ code }) => code === 'behind'))
    for (const { kind, isFor, owner } of plan.holds) {
      const awaited = index.lanes.entry(owner.id)
      if (kind === 'nominated' && !isFor(workload) && awaited) first.add(awaited)
    }
  const quotaAgainst = (gang: Gang) => pass.quotaAgainst(gang, entry.running === 0)
  const expected_start = placeable
    ? { at: new Date(surroundings.now).toISOString(), confidence: 'high' as const }
    : yield* estimate(index, { state, plan, surroundings, entry, before, rules: seen.rules })
  const help = [
    ...(placeable
      ? []
      : suggestionsFor(index, surroundings, { state, entry, plan, rules: seen.rules, quotaAgainst })),
    ...imagesToPull(index, state, surroundings, entry),
  ]
  const whyAhead = ({ workload: other }: Entry) =>
    reasonView(seen.verdicts.get(other.id)?.reason(workload))?.message.slice(0, 500) ?? 'Placed first.'
  return {
    workload: id,
    placeable,
    reason: placeable ? null : reasonView(seen.rules[0]),
    position,
    ahead: [...first].map((other) => ({
      workload: other.workload.id,
      name: other.workload.name,
      owner: other.workload.owner,
      why: whyAhead(other),
    })),
    rules: placeable ? [] : seen.rules.map((rule) => reasonView(rule)),
    nodes: seen.nodes,
    placements: seen.placements,
    victims: victimsOf(plan, state, id),
    expected_start,
    help: help.map((text) => render(text)),
    help_texts: help,
  }
}

/** A compute cluster does not say when it will start a job, so there is no estimate. */
function* explainRemote(
  state: State,
  surroundings: Surroundings,
  workload: Workload,
): Generator<void, Explanation, void> {
  const base = { ...settled(state, workload), nodes: [], placements: [], cluster: workload.cluster }
  for (const step of planRemote(state, surroundings)) {
    yield
    if (step.type === 'task.adopt' || step.id !== workload.id) continue
    if (step.type === 'workload.place') return { ...base, placeable: true }
    return { ...base, reason: reasonView(step.reason), rules: [reasonView(step.reason)] }
  }
  const starting = workload.tasks
    .map((id) => state.tasks.get(id))
    .find((task) => task?.state === 'Starting' && task.reason)
  return { ...base, reason: base.reason ?? reasonView(starting?.reason) }
}

/** Explains a workload that is not in the queue: it runs, has ended, or waits for a build or another job. */
function settled(state: State, { id, tasks }: Workload): Explanation {
  const rows = tasks.flatMap((task) => state.tasks.get(task) ?? [])
  const placements = rows
    .filter((task) => holdsResources(task.state))
    .flatMap(({ id: task, node, gpus }) => (node === null ? [] : [{ task, node, gpus: [...gpus] }]))
  const reason =
    isHeldBack(state.workloads.get(id)) || rows.every((task) => isFinal(task.state))
      ? reasonView(state.workloads.get(id)?.reason)
      : null
  const nodes = [...new Set(placements.map(({ node }) => node))].map((node) => ({
    node,
    name: state.nodes.get(node)?.name ?? node,
    fits: true,
    reasons: [],
    holders: [],
  }))
  return {
    workload: id,
    placeable: false,
    reason,
    position: null,
    ahead: [],
    rules: [],
    nodes,
    placements,
    victims: [],
    expected_start: null,
    help: [],
  }
}

/** Returns the entry's queue position within its pool, and the entries ahead of it. */
function* standing(
  { lanes }: ClusterIndex,
  state: State,
  { now }: Surroundings,
  entry: Entry,
): Generator<void, { position: number; before: Entry[] }, void> {
  const own = (entry.gangs[0]?.gpus ?? 0) > 0 ? 'gpu' : 'cpu'
  const same = [...lanes.byKey.values()].filter(({ pool }) => pool === own)
  const turns = new FairShareQueue(same, shareTable(state, lanes, now), now)
  const before: Entry[] = []
  for (let turn = turns.next(); turn && turn.head !== entry; turn = turns.next()) {
    before.push(turn.head)
    turns.skip(turn)
    yield
  }
  return { position: before.length + 1, before }
}

function victimsOf({ preempt }: Plan, state: State, id: string): Explanation['victims'] {
  const victims = preempt.find((one) => one.id === id)?.victims ?? []
  return victims.flatMap((victim) => {
    const workload = workloadOf(state, victim.workload)
    return workload ? [{ workload: workload.id, name: workload.name, owner: workload.owner }] : []
  })
}

/** Traces a pass, and records the nodes as they were when the target workload was examined. */
class ExplainTrace implements Trace {
  readonly verdicts = new Map<string, Verdict>()
  rules: StoredReason[] = []
  nodes: Explanation['nodes'] = []
  placements: Explanation['placements'] = []
  readonly #index: ClusterIndex
  readonly #state: State
  readonly #surroundings: Surroundings
  readonly #target: Entry
  /** The tasks that this pass placed before the target. */
  readonly #goes = new Map<NodeCapacity, TaskRow[]>()

  constructor(index: ClusterIndex, state: State, surroundings: Surroundings, target: Entry) {
    this.#index = index
    this.#state = state
    this.#surroundings = surroundings
    this.#target = target
  }

  visited(
    entry: Entry,
    gang: Gang,
    verdict: Verdict | null,
    takes: readonly Take[],
    held: HeldCapacity,
  ): void {
    if (verdict && !this.verdicts.has(entry.workload.id)) this.verdicts.set(entry.workload.id, verdict)
    if (entry !== this.#target) {
      for (const [at, { nodeCap, gpus }] of takes.entries()) {
        const task = gang.tasks[at]
        if (task) this.#goes.set(nodeCap, [...(this.#goes.get(nodeCap) ?? []), { ...task, gpus }])
      }
      return
    }
    if (!verdict) this.#placed(gang, takes)
    else if (!this.rules.length) this.#inspect(gang, verdict, held)
  }

  #placed(gang: Gang, takes: readonly Take[]): void {
    for (const { task, node, gpus } of placementsOf(gang, takes))
      this.placements.push({ task, node, gpus: [...gpus] })
    for (const { row } of new Set(takes.map(({ nodeCap }) => nodeCap)))
      this.nodes.push({ node: row.id, name: row.name, fits: true, reasons: [], holders: [] })
  }

  #inspect(gang: Gang, verdict: Verdict, held: HeldCapacity): void {
    const first = verdict.reason(gang.workload)
    this.rules = [first, ...this.#others(gang).filter(({ code }) => code !== first.code)]
    const { view } = this.#index
    const part =
      gang.parts.find(({ shape, tasks }) => view.capacity(shape).total < tasks.length) ?? gang.parts[0]
    if (!part) return
    this.nodes = view.nodeCaps.map((nodeCap) => {
      const reasons = reasonsOn(view, part.shape, nodeCap)
      const fitCount = view.capacity(part.shape).of[nodeCap.index] ?? 0
      // If only GPUs are insufficient, tasks without GPUs are not listed.
      const lacksGpus = gang.gpus > 0 && hasOther(nodeCap, part.shape, fitCount + 1)
      // List no tasks for a node that could not run the workload even when empty.
      const isOut = !view.able(part.shape, nodeCap) || reasons.some(({ code }) => code === 'node_cordoned')
      // A node that fits only some of the tasks can still be what blocks the gang.
      const holders =
        !isOut && (reasons.length || fitCount < part.tasks.length)
          ? [...nodeCap.occupants.values(), ...(this.#goes.get(nodeCap) ?? [])]
              .filter((task) => !lacksGpus || task.gpus.length)
              .toSorted((a, b) => b.gpus.length - a.gpus.length)
          : []
      if (!reasons.length)
        reasons.push(...held.reasonsOn(gang.workload, part.shape, nodeCap, this.#surroundings.now))
      return {
        node: nodeCap.row.id,
        name: nodeCap.row.name,
        fits: !reasons.length,
        reasons: reasons.map((reason) => reasonView(reason)),
        holders: holders.slice(0, mostNamed).map((task) => this.#holder(task)),
      }
    })
  }

  /** Returns further reasons that block the gang. A pass reports only the first. */
  #others(gang: Gang): StoredReason[] {
    const { view } = this.#index
    const rules: StoredReason[] = []
    if (gang.notBefore > this.#surroundings.now)
      rules.push(verdicts.notBefore(gang.notBefore).reason(gang.workload))
    const quota = new QuotaCheck(this.#state, this.#surroundings.now).over(gang, this.#target.running === 0)
    if (quota) rules.push(quota)
    const isShort = gang.parts.some(({ shape, tasks }) => view.capacity(shape).total < tasks.length)
    if (isShort) rules.push(verdicts.noRoom(view, gang).reason(gang.workload))
    return rules
  }

  #holder(task: TaskRow): Explanation['nodes'][number]['holders'][number] {
    const { name = '', owner = '' } = workloadOf(this.#state, task.workload) ?? {}
    const { id, workload, resources, whole_gpus = wholeGpusAsked(this.#state, task) } = task
    return { task: id, workload, name, owner, resources, ...(whole_gpus !== resources.gpu && { whole_gpus }) }
  }
}
