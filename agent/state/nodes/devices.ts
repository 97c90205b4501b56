import type { Gpu, Inventory } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { memoize } from '../core/memoize.ts'
import type { NodeRow, State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { occupantsOf } from '../scheduling/allocations.ts'

/** A device that a node reported and another owns. */
export interface Refused {
  readonly uuid: string
  /** The name of the node that owns the device. */
  readonly owner: string
  /** A task that still uses the device, although the owning node has released it. */
  readonly task?: string
}

type Tables = Pick<State, 'nodes' | 'tasks' | 'workloads'>

/**
 * Splits the devices that a node reports into owned and refused ones. A device belongs to the node that reported it
 * first, until that node's tasks have left it.
 */
export function ownedOf(
  { state }: { readonly state: Tables },
  node: string,
  gpus: readonly string[],
): { owned: string[]; refused: Refused[] } {
  const refused = gpus.flatMap((uuid) => {
    const owner = ownersIn(state.nodes)
      .get(uuid)
      ?.find(({ id }) => id !== node)
    return owner ? [{ uuid, owner: owner.name }] : (heldElsewhere(state, node, uuid) ?? [])
  })
  const others = new Set(refused.map(({ uuid }) => uuid))
  return { owned: gpus.filter((uuid) => !others.has(uuid)), refused }
}

function heldElsewhere(state: Tables, node: string, uuid: string): Refused | undefined {
  for (const { id, name } of state.nodes.values()) {
    const task = id === node ? undefined : occupantsOf(state, id).find(({ gpus }) => gpus.includes(uuid))
    if (task) return { uuid, owner: name, task: task.id }
  }
  return undefined
}

/** Maps each GPU's UUID to the nodes that own it. */
const ownersIn = memoize((nodes: State['nodes']) => {
  const nodesByGpu = new Map<string, NodeRow[]>()
  for (const row of nodes.values())
    for (const uuid of row.gpus) nodesByGpu.set(uuid, [...(nodesByGpu.get(uuid) ?? []), row])
  return nodesByGpu
})

/** Records an event for each device that became refused, faulty or healthy. */
export function recordDeviceEvents(
  tx: Transaction,
  before: NodeRow,
  inventory: Inventory,
  refused: readonly Refused[],
): void {
  const { name } = before
  const subject = { kind: 'node', id: before.id } as const
  for (const { uuid, owner } of refused)
    if (!before.refused_gpus?.includes(uuid)) tx.record('node.gpu_refused', subject, { name, uuid, owner })
  const earlier = new Map(before.inventory?.gpus.map((gpu) => [gpu.uuid, gpu]))
  for (const gpu of inventory.gpus) {
    const was = earlier.get(gpu.uuid)?.fault ?? null
    const fault = gpu.fault ?? null
    if (fault && was?.code !== fault.code)
      tx.event(
        'node.gpu_fault',
        subject,
        message('node.gpu_fault', { name, gpu: nameOf(gpu), cause: fault.text }),
        fault,
      )
    if (was && !fault) tx.record('node.gpu_well', subject, { name, gpu: nameOf(gpu) })
  }
}

export const nameOf = ({ uuid, index, model }: Pick<Gpu, 'uuid' | 'index' | 'model'>): string =>
  `GPU ${index} (${model}, ${uuid})`

/** Returns a sentence for each faulty or refused device of a node. */
export function deviceFaults(state: Tables, row: NodeRow): Message[] {
  const gpus = row.inventory?.gpus ?? []
  const isInherited = ({ mig }: Gpu) => gpus.some(({ uuid, fault }) => uuid === mig?.parent && fault)
  const faulty = gpus.flatMap((gpu) => (gpu.fault && !isInherited(gpu) ? [{ gpu, fault: gpu.fault }] : []))
  // A fault of the container toolkit affects many GPUs alike.
  const alike = Map.groupBy(faulty, ({ gpu, fault }) =>
    fault.code === 'gpu_not_attachable' ? JSON.stringify(fault.text) : gpu.uuid,
  )
  const sick = [...alike.values()].flatMap(([first, ...others]) => {
    if (!first) return []
    const indexes = new Set([first, ...others].map(({ gpu }) => gpu.index))
    const gpu = others.length ? `GPU ${[...indexes].join(', ')}` : nameOf(first.gpu)
    return [message('gpu.fault', { gpu, cause: first.fault.text })]
  })
  const { refused } = ownedOf({ state }, row.id, row.refused_gpus ?? [])
  return [
    ...sick,
    ...refused.map(({ uuid, owner, task }) =>
      message(task === undefined ? 'gpu.owned' : 'gpu.busy', { uuid, owner }),
    ),
  ]
}
