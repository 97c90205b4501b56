import { overBudget } from '../state/quotas/budget.ts'
import { isGuaranteed } from '../state/scheduling/guarantees.ts'
import { nothingUsed, type Use } from '../state/scheduling/allocations.ts'
import { askOf, overLimitsOf, plus } from '../state/quotas/quota.ts'
import { gpusOf, sharersOf, subjectsOf } from '../state/quotas/billing.ts'
import type { State, TaskRow } from '../state/state.ts'
import type { CapacityView } from './capacity-view.ts'
import type { ClusterIndex } from './cluster-index.ts'
import { endOf, type Gang, type Part } from './gang.ts'
import { type Blocked, type Verdict, verdicts } from './pending-reasons.ts'

interface Claim extends Blocked {
  readonly ask: Use
  /** The earliest time at which capacity is available, in ms. */
  readonly earliest: number
  /** Computed only when another workload needs the held quota. */
  start?: Start
}

interface Start {
  /** The claimant's start time, in ms. Workloads that end by then may use the held quota. */
  readonly at: number
  /** The change in quota usage by that time, including the claimant. */
  readonly change: Use
}

/**
 * The quota that one pass holds for workloads that have waited long. Otherwise small jobs would take each GPU of a
 * quota as it frees up, and large ones would starve.
 */
export class HeldQuota {
  /** The claims that have delayed another workload. */
  readonly awaited = new Set<Blocked>()
  /** The first claim on each subject's quota. */
  readonly #claims = new Map<string, Claim>()
  readonly #index: ClusterIndex
  readonly #state: State
  readonly #useOf: (subject: string) => Use
  readonly #now: number

  constructor(index: ClusterIndex, state: State, useOf: (subject: string) => Use, now: number) {
    this.#index = index
    this.#state = state
    this.#useOf = useOf
    this.#now = now
  }

  /** Holds the narrowest quota that blocks the gang, so that a user at their own limit does not block their team. */
  holdFor(blocked: Blocked): void {
    const { workload, tasks, parts } = blocked.gang
    const ask = askOf(this.#state, tasks, false)
    const subjects = [...sharersOf(workload), 'cluster']
    const subject = subjects.find((one) => this.#isOver(one, ask, this.#useOf(one)))
    if (!subject || this.#claims.has(subject)) return
    const isHopeless =
      subjects.some((one) => this.#isOver(one, ask, nothingUsed)) ||
      overBudget(this.#state, workload, this.#now) !== null ||
      !parts.every((part) => hasNodes(this.#index.view, part))
    if (!isHopeless) this.#claims.set(subject, { ...blocked, ask, earliest: this.#now })
  }

  /** Holds all quotas of a gang for which capacity is held from `earliest` (ms). */
  holdFrom(blocked: Blocked, earliest: number): void {
    if (!this.#state.quotas.size) return
    const ask = askOf(this.#state, blocked.gang.tasks, false)
    for (const subject of subjectsOf(blocked.gang.workload))
      if (!this.#claims.has(subject)) this.#claims.set(subject, { ...blocked, ask, earliest })
  }

  /** Returns a verdict if the gang needs quota that is held for another workload. */
  why({ workload, tasks }: Gang): Verdict | undefined {
    if (!this.#claims.size) return undefined
    for (const subject of subjectsOf(workload)) {
      const claim = this.#claims.get(subject)
      if (!claim || claim.gang.workload.id === workload.id) continue
      const ask = askOf(this.#state, tasks, false)
      const use = this.#useOf(subject)
      if (!this.#isOver(subject, ask, plus(use, claim.ask))) continue
      if (subject === 'cluster' && ask.gpu && isGuaranteed(this.#state, workload, ask.gpu, this.#useOf))
        continue
      const { at, change } = (claim.start ??= this.#startOf(subject, claim))
      if (endOf(workload, this.#now) <= at || !this.#isOver(subject, ask, plus(use, change))) continue
      this.awaited.add(claim)
      return verdicts.quotaHeld(subject, claim.gang.workload, at - this.#now)
    }
    return undefined
  }

  /** Estimates the claim's start if all tasks run to their limits. This pass's placements are assumed not to end. */
  #startOf(subject: string, { ask, earliest }: Claim): Start {
    let at = earliest
    let change = nothingUsed
    for (const { task, at: end, certain } of this.#index.releases.from(this.#now)) {
      const workload = this.#index.live.get(task.workload)?.workload
      if (!workload || !subjectsOf(workload).includes(subject)) continue
      // Tasks without a time limit do not end together, so they leave no spare quota.
      if ((end > at || !certain) && !this.#isOver(subject, ask, plus(this.#useOf(subject), change))) break
      at = Math.max(at, end)
      change = plus(change, givenBack(task))
    }
    return { at, change: plus(change, ask) }
  }

  #isOver(subject: string, ask: Use, use: Use): boolean {
    return overLimitsOf(this.#state, subject, ask, () => use) !== null
  }
}

function givenBack(task: TaskRow): Use {
  const { cpu, memory, disk } = task.resources
  return { gpu: -gpusOf(task), cpu: -Math.round(cpu * 1000), memory: -memory, disk: -disk, running: 0 }
}

/** Whether the tasks would fit on the schedulable nodes if those were empty. */
function hasNodes(view: CapacityView, { shape, tasks }: Part): boolean {
  const kinds = (['gpu', 'cpu', 'memory', 'disk'] as const).filter((kind) => shape.resources[kind] > 0)
  let fitCount = 0
  return view.nodeCaps.some((nodeCap) => {
    const { allocatable } = nodeCap.row
    if (allocatable && !nodeCap.closed && view.able(shape, nodeCap))
      fitCount += Math.floor(Math.min(...kinds.map((kind) => allocatable[kind] / shape.resources[kind])))
    return fitCount >= tasks.length
  })
}
