import { allocationsOf } from '../state/scheduling/allocations.ts'
import { gpusOf, subjectsOf } from '../state/quotas/billing.ts'
import type { State, TaskRow } from '../state/state.ts'
import { type Workload, workloadOf } from '../state/workloads/queries.ts'
import { ByOwner } from './by-owner.ts'
import type { Left, NodeCapacity } from './node-capacity.ts'

/** The tasks that are being evicted, including those that the current pass chose. */
export class Leaving {
  readonly #state: State
  readonly #chosen = new Set<string>()
  /** The arrays are never modified, because `from` compares them by identity. */
  readonly #byNode = new Map<string, readonly string[]>()
  readonly #subjects = new ByOwner(subjectsOf)
  #lost: Map<string, number> | undefined

  constructor(state: State) {
    this.#state = state
  }

  add(tasks: readonly string[]): void {
    for (const id of tasks) {
      const task = this.#state.tasks.get(id)
      if (this.#chosen.has(id) || !task) continue
      this.#chosen.add(id)
      const node = task.node ?? ''
      this.#byNode.set(node, [...(this.#byNode.get(node) ?? []), id])
      if (this.#lost && !allocationsOf(this.#state).leaving.has(id)) this.#count(this.#lost, task)
    }
  }

  /** Whether this pass chose to evict the task. */
  has(task: string): boolean {
    return this.#chosen.has(task)
  }

  /** The GPUs that each quota subject loses through all evictions. */
  get lost(): ReadonlyMap<string, number> {
    if (this.#lost) return this.#lost
    const lost = new Map<string, number>()
    const { leaving } = allocationsOf(this.#state)
    for (const task of leaving.values()) this.#count(lost, task)
    for (const id of this.#chosen) {
      const task = leaving.has(id) ? undefined : this.#state.tasks.get(id)
      if (task) this.#count(lost, task)
    }
    return (this.#lost = lost)
  }

  subjectsOf(workload: Workload): readonly string[] {
    return this.#subjects.of(workload)
  }

  /** Returns the resources that evictions free on a node. Cached until the node or its evictions change. */
  from(nodeCap: NodeCapacity): Left {
    const chosen = this.#byNode.get(nodeCap.row.id)
    if (nodeCap.left?.version !== nodeCap.version || nodeCap.left.chosen !== chosen)
      nodeCap.left = this.#sum(nodeCap, chosen)
    return nodeCap.left
  }

  #sum({ occupants, version }: NodeCapacity, chosen: Left['chosen']): Left {
    let cpu = 0
    let memory = 0
    let disk = 0
    const gpus = new Map<string, number>()
    for (const task of occupants.values()) {
      if (!task.evict && !chosen?.includes(task.id)) continue
      cpu += Math.round(task.resources.cpu * 1000)
      memory += task.resources.memory
      disk += task.resources.disk
      for (const uuid of task.gpus) gpus.set(uuid, (gpus.get(uuid) ?? 0) + 1)
    }
    return { cpu, memory, disk, gpus, version, chosen }
  }

  #count(lost: Map<string, number>, task: TaskRow): void {
    const workload = workloadOf(this.#state, task.workload)
    const gpus = workload ? gpusOf(task) : 0
    if (!workload || !gpus) return
    for (const subject of this.subjectsOf(workload)) lost.set(subject, (lost.get(subject) ?? 0) + gpus)
  }
}
