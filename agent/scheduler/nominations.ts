import { isFinal, type Resources } from '../../contract/index.ts'
import { mayTake } from '../state/scheduling/nominations.ts'
import type { State } from '../state/state.ts'
import { type Workload, workloadOf } from '../state/workloads/queries.ts'
import type { ClusterIndex } from './cluster-index.ts'
import type { Leaving } from './leaving.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { Hold, Promised } from './hold.ts'

interface Place {
  readonly nodeCap: NodeCapacity | undefined
  readonly resources: Resources
  readonly gpus: readonly string[]
}

const nothing: Bound = { cpu: 0, memory: 0, disk: 0, gpu: 0, without: new Set() }

export function nominationHold(
  owner: Workload,
  places: readonly Place[],
  at: number,
  isFor: Hold['isFor'],
): Hold {
  const promised: Promised = new Map()
  for (const { nodeCap, resources, gpus } of places) {
    if (!nodeCap) continue
    const { cpu, memory, disk, gpu, without } = promised.get(nodeCap) ?? nothing
    promised.set(nodeCap, {
      cpu: cpu + Math.round(resources.cpu * 1000),
      memory: memory + resources.memory,
      disk: disk + resources.disk,
      gpu: gpu + resources.gpu,
      without: new Set([...without, ...gpus]),
    })
  }
  return { owner, kind: 'nominated', at, certain: true, isFor, remaining: new Map(), promised }
}

/**
 * Returns holds for the capacity that preemption freed, as `apply` enforces them. A hold outlasts its nomination while
 * victims are still stopping, so that no further jobs are preempted.
 */
export function nominationHolds(index: ClusterIndex, state: State, now: number): Hold[] {
  const holds: Hold[] = []
  for (const id of [...index.nominated].toSorted()) {
    const nominated = state.workloads.get(id)?.nominated
    const workload = workloadOf(state, id)
    if (!nominated || !workload) continue
    const places = nominated.places.map((place) => ({ ...place, nodeCap: index.view.nodeCap(place.node) }))
    if (Date.parse(nominated.until) <= now && (isFinal(workload.state) || !places.some(isBeingLeft))) continue
    holds.push(nominationHold(workload, places, now, (other) => mayTake(other, workload, nominated)))
  }
  return holds
}

/** Whether victims are still stopping at this place. Nodes that accept no tasks are ignored. */
function isBeingLeft({ nodeCap, gpus }: Place): boolean {
  if (!nodeCap || nodeCap.closed) return false
  return [...nodeCap.occupants.values()].some(
    (task) => task.evict && (!gpus.length || task.gpus.some((uuid) => gpus.includes(uuid))),
  )
}

/** Returns the capacity of each node once the evicted tasks have left and the nominees have arrived. */
export function besideNominated(
  holds: readonly Pick<Hold, 'promised'>[],
  leaving: Leaving,
): Map<number, Bound> {
  const bounds = new Map<number, Bound>()
  for (const { promised = [] } of holds)
    for (const [nodeCap, { cpu, memory, disk, gpu, without }] of promised) {
      const left = bounds.get(nodeCap.index) ?? afterLeaving(nodeCap, leaving)
      bounds.set(nodeCap.index, {
        cpu: left.cpu - cpu,
        memory: left.memory - memory,
        disk: left.disk - disk,
        gpu: left.gpu - gpu,
        without: left.without.size ? new Set([...left.without, ...without]) : without,
      })
    }
  return bounds
}

function afterLeaving(nodeCap: NodeCapacity, leaving: Leaving): Bound {
  const { cpu, memory, disk, gpus } = leaving.from(nodeCap)
  let { gpu } = nodeCap
  if (gpus.size) for (const { uuid, occupants } of nodeCap.devices) if (gpus.get(uuid) === occupants) gpu++
  return {
    cpu: nodeCap.cpu + cpu,
    memory: nodeCap.memory + memory,
    disk: nodeCap.disk + disk,
    gpu,
    without: nothing.without,
  }
}
