import type { Resources } from '../../contract/index.ts'
import { mayTake } from '../state/rules/nominations.ts'
import type { State } from '../state/state.ts'
import { type Workload, workloadOf } from '../state/workloads.ts'
import type { ClusterIndex } from './cluster-index.ts'
import type { Leaving } from './leaving.ts'
import type { Bound, NodeCapacity } from './node-capacity.ts'
import type { Hold, Promised } from './hold.ts'

interface Place {
  readonly site: NodeCapacity | undefined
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
  for (const { site, resources, gpus } of places) {
    if (!site) continue
    const { cpu, memory, disk, gpu, without } = promised.get(site) ?? nothing
    promised.set(site, {
      cpu: cpu + Math.round(resources.cpu * 1000),
      memory: memory + resources.memory,
      disk: disk + resources.disk,
      gpu: gpu + resources.gpu,
      without: new Set([...without, ...gpus]),
    })
  }
  return { owner, kind: 'nominated', at, certain: true, isFor, kept: new Map(), promised }
}

/**
 * What others were made to leave for somebody is kept for it, as `apply` keeps it; and longer where they have not left
 * yet: what a task holds is free only when its output is kept, and nobody else is to leave meanwhile.
 */
export function nominationHolds(index: ClusterIndex, state: State, now: number): Hold[] {
  const holds: Hold[] = []
  for (const id of [...index.nominated].toSorted()) {
    const nominated = state.workloads.get(id)?.nominated
    const workload = workloadOf(state, id)
    if (!nominated || !workload) continue
    const places = nominated.places.map((place) => ({ ...place, site: index.board.site(place.node) }))
    if (Date.parse(nominated.until) <= now && !places.some(isBeingLeft)) continue
    holds.push(nominationHold(workload, places, now, (other) => mayTake(other, workload, nominated)))
  }
  return holds
}

/** Nothing is awaited of a node that does not answer. */
function isBeingLeft({ site, gpus }: Place): boolean {
  if (!site || site.closed) return false
  return [...site.holders.values()].some(
    (task) => task.evict && (!gpus.length || task.gpus.some((uuid) => gpus.includes(uuid))),
  )
}

/** What a site has beside all who are to come, when those who were asked to leave have left. */
export function besideNominated(
  holds: readonly Pick<Hold, 'promised'>[],
  leaving: Leaving,
): Map<number, Bound> {
  const bounds = new Map<number, Bound>()
  for (const { promised = [] } of holds)
    for (const [site, { cpu, memory, disk, gpu, without }] of promised) {
      const left = bounds.get(site.index) ?? afterLeaving(site, leaving)
      bounds.set(site.index, {
        cpu: left.cpu - cpu,
        memory: left.memory - memory,
        disk: left.disk - disk,
        gpu: left.gpu - gpu,
        without: left.without.size ? new Set([...left.without, ...without]) : without,
      })
    }
  return bounds
}

function afterLeaving(site: NodeCapacity, leaving: Leaving): Bound {
  const { cpu, memory, disk, gpus } = leaving.from(site)
  let { gpu } = site
  if (gpus.size) for (const { uuid, holders } of site.devices) if (gpus.get(uuid) === holders) gpu++
  return {
    cpu: site.cpu + cpu,
    memory: site.memory + memory,
    disk: site.disk + disk,
    gpu,
    without: nothing.without,
  }
}
