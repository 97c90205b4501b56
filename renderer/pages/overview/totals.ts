import type { UserActor } from '../../../contract/api/permission.ts'
import { gpuGroups } from '../../../contract/cluster/gpu-use.ts'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { Reservation } from '../../../contract/workload/scheduling.ts'
import { words } from '../../messages/words.ts'
import { bytes, cores, share, unknown } from '../../ui/format.ts'

export interface Total {
  readonly name: string
  readonly reserved: string
  readonly of: string
  readonly value: number | null
}

/** Sums the allocated and allocatable resources of all reachable nodes. */
export function totals(nodes: readonly Node[]): Total[] {
  const there = nodes.filter((node) => node.allocatable && node.liveness !== 'unreachable')
  const sum = (of: (node: Node) => number) => there.reduce((all, node) => all + of(node), 0)
  const total = (name: string, show: (value: number) => string, key: 'cpu' | 'memory'): Total => {
    if (!there.length) return { name, reserved: unknown, of: unknown, value: null }
    const reserved = sum((node) => node.allocated[key])
    const whole = sum((node) => node.allocatable?.[key] ?? 0)
    return { name, reserved: show(reserved), of: show(whole), value: share(reserved, whole) }
  }
  return [total(words.cpu, cores, 'cpu'), total(words.memory, bytes, 'memory')]
}

/** Returns the IDs of the nodes that are entirely reserved for other users at `now` (ms). */
export function reservedForOthers(
  reservations: readonly Reservation[],
  user: Pick<UserActor, 'name' | 'teams'> | undefined,
  now: number,
): string[] {
  const own = [`user:${user?.name}`, ...Object.keys(user?.teams ?? {}).map((team) => `team:${team}`)]
  return reservations
    .filter(
      ({ gpus, starts_at, ends_at }) => !gpus && Date.parse(starts_at) <= now && now < Date.parse(ends_at),
    )
    .flatMap(({ holders, nodes }) => (holders.some((holder) => own.includes(holder)) ? [] : nodes))
}

/** Counts the free GPUs, in all and by model. The `reserved` nodes have none. */
export function freeGpus(nodes: readonly Node[], reserved: readonly string[]) {
  const groups = nodes.flatMap((node) => gpuGroups(node).map((group) => ({ ...group, node })))
  const open = groups.filter(({ state, node }) => state === 'free' && !reserved.includes(node.id))
  const count = (some: typeof groups) => new Set(some.flatMap(({ gpus }) => gpus)).size
  const models = [...Map.groupBy(open, ({ model }) => model)].map(([model, some]) => ({
    model,
    free: count(some),
    nodes: some.sort((a, b) => b.gpus.length - a.gpus.length).map(({ node }) => node.name),
  }))
  return { all: count(groups), free: count(open), models }
}
