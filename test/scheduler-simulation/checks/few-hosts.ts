import { holdsResources, isFinal, type PriorityClass } from '../../../contract/index.ts'
import { Rng } from '../../../raft/testing/rng.ts'
import type { Job } from '../jobs.ts'
import type { HostSpec, Lab } from '../lab.ts'

export interface Crowd {
  readonly hosts: readonly HostSpec[]
  readonly jobs: readonly Job[]
}

/** Returns two or three small hosts and more jobs than fit. Times are multiples of 30 s, so that events coincide. */
export function crowdOf(
  seed: number,
  { jobs, classes, cpuOnly = 0 }: { jobs: number; classes: readonly PriorityClass[]; cpuOnly?: number },
): Crowd {
  const rng = new Rng(seed)
  const perHost = rng.pick([2, 4, 8])
  const hosts = Array.from({ length: 2 + rng.int(2) }, (_, at) => ({
    name: `host-${at + 1}`,
    cpus: 8 * perHost,
    memoryGib: 64 * perHost,
    gpus: perHost,
    model: 'A100',
    gpuMemoryGib: 40,
  }))
  const job = (_: unknown, at: number): Omit<Job, 'at'> => {
    const gpus = rng.chance(cpuOnly) ? 0 : 1 + rng.int(rng.pick([1, 2, perHost]))
    const seconds = 30 * (1 + rng.int(rng.pick([10, 100, 400])))
    return {
      id: `job-${String(at).padStart(2, '0')}`,
      owner: 'ana',
      team: null,
      priority: rng.pick(classes),
      gpus,
      seconds,
      limit: seconds,
      tasks: gpus && rng.chance(0.2) ? 2 + rng.int(hosts.length - 1) : 1,
      cpus: 1 + rng.int(Math.max(1, gpus) * 8),
      memoryGib: 4,
    }
  }
  const drawn = Array.from({ length: jobs }, job)
  const times = drawn.map(() => 30 * rng.int(jobs * 10)).toSorted((a, b) => a - b)
  return { hosts, jobs: drawn.map((one, at) => ({ ...one, at: times[at] ?? 0 })) }
}

/** Throws if a GPU has two owners, a node is overcommitted, or a gang is partly placed. */
export function checkHeld({ state }: Lab): void {
  const owners = new Map<string, string>()
  const held = new Map<string, { cpu: number; memory: number }>()
  for (const task of state.tasks.values()) {
    if (!holdsResources(task.state) || task.node === null) continue
    for (const uuid of task.gpus) {
      const other = owners.get(uuid)
      if (other !== undefined) throw new Error(`${uuid} is held by ${other} and ${task.id}`)
      owners.set(uuid, task.id)
    }
    const sum = held.get(task.node) ?? { cpu: 0, memory: 0 }
    held.set(task.node, { cpu: sum.cpu + task.resources.cpu, memory: sum.memory + task.resources.memory })
  }
  for (const [node, { cpu, memory }] of held) {
    const { allocatable } = state.nodes.get(node) ?? {}
    if (cpu > (allocatable?.cpu ?? 0) || memory > (allocatable?.memory ?? 0))
      throw new Error(`${node} holds more than it has`)
  }
  for (const { id, tasks } of state.workloads.values()) {
    const rows = tasks.flatMap((task) => state.tasks.get(task) ?? []).filter((task) => !isFinal(task.state))
    const placed = rows.filter((task) => holdsResources(task.state)).length
    if (placed && placed < rows.length && !rows.some((task) => task.evict))
      throw new Error(`${placed} tasks of ${rows.length} of ${id} are placed`)
  }
}
