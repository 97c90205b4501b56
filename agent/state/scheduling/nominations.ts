import { priorityClasses, type PriorityClass } from '../../../contract/index.ts'
import type { NodeRow, Nomination, State, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { type Workload, workloadOf } from '../workloads/queries.ts'
import { add, type Free, freeOf, nothing } from './capacity.ts'
import { nominatedIn } from './allocations.ts'
import { isSameTeam } from './guarantees.ts'

export const priorityOf = (priority: PriorityClass): number => priorityClasses.indexOf(priority)

type NominatedCapacity = Pick<Free, 'resources' | 'gpus'>
/** The capacity on each node that preemption freed for other workloads. */
export type Nominated = ReadonlyMap<string, NominatedCapacity>

/**
 * Returns whether a workload may take capacity that was freed for `nominee`. A higher priority may, unless the
 * capacity is guaranteed to another team.
 */
export function mayTake(
  workload: Workload,
  nominee: Workload,
  { guaranteed, exclusive }: Pick<Nomination, 'guaranteed' | 'exclusive'>,
): boolean {
  if (workload.id === nominee.id) return true
  if (exclusive || priorityOf(workload.priority) <= priorityOf(nominee.priority)) return false
  return !guaranteed || isSameTeam(nominee, workload)
}

/** Returns the nominated capacity that a workload may not use at the given time. */
export function nominatedAgainst(state: State, workload: Workload, at: string): Nominated {
  const byNode = new Map<string, NominatedCapacity>()
  for (const id of [...nominatedIn(state)].toSorted()) {
    const nominated = state.workloads.get(id)?.nominated
    const nominee = workloadOf(state, id)
    if (!nominated || !nominee || nominated.until <= at || mayTake(workload, nominee, nominated)) continue
    for (const { node, gpus, resources } of nominated.places) {
      const before = byNode.get(node) ?? { resources: nothing, gpus: [] }
      byNode.set(node, { resources: add(before.resources, resources), gpus: [...before.gpus, ...gpus] })
    }
  }
  return byNode
}

/**
 * Returns a node's free capacity, limited to what remains once the evicted tasks have left and the nominees have
 * arrived.
 */
export function besideNominated(
  node: NodeRow,
  occupants: readonly TaskRow[],
  free: Free,
  nominated: NominatedCapacity,
): Free {
  const staying = freeOf(
    node,
    occupants.filter((task) => !task.evict),
  ).resources
  const least = (kind: keyof Free['resources']) =>
    Math.min(free.resources[kind], Math.round((staying[kind] - nominated.resources[kind]) * 1000) / 1000)
  return {
    resources: { cpu: least('cpu'), memory: least('memory'), gpu: least('gpu'), disk: least('disk') },
    gpus: free.gpus.filter((uuid) => !nominated.gpus.includes(uuid)),
    shares: new Map([...free.shares].filter(([uuid]) => !nominated.gpus.includes(uuid))),
  }
}

/** Returns a function that limits a node's free capacity to what the workload may use despite nominations. */
export function leftBesideNominations(tx: Transaction, workload: Workload) {
  const nominated = nominatedAgainst(tx.state, workload, tx.at)
  return (node: NodeRow, occupants: readonly TaskRow[], free: Free): Free => {
    const here = nominated.get(node.id)
    return here ? besideNominated(node, occupants, free, here) : free
  }
}
