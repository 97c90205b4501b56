import type { Gpu, StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { sameMessage } from '../../contract/messages/catalog.ts'
import type { NodeRow, TaskRow } from '../state/state.ts'
import type { Surroundings } from './surroundings.ts'
import { unhealthyCode, unhealthyText } from '../state/nodes/node-health.ts'

/** An allocatable GPU or MIG slice. */
export interface Device {
  readonly uuid: string
  readonly gpu: Gpu | undefined
  /** Equal for devices that no need or constraint can tell apart. */
  readonly kind: number
  /** The number of tasks that use the device. Only a shared device has more than one. */
  occupants: number
  /** The allocated bytes of a shared device. */
  promised: number
  blocked: StoredReason | null
}

/** The resources that a node gains when all evicted tasks have stopped. */
export interface Left {
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  /** The number of evicted tasks on each device. A shared device is free only after its last task has left. */
  readonly gpus: ReadonlyMap<string, number>
  /** The node's `version` when this was computed. */
  readonly version: number
  /** The included tasks that the pass chose to evict, if any. */
  readonly chosen: readonly string[] | undefined
}

/** The free capacity of a node. CPU is in thousandths; memory and disk are in bytes. */
export interface NodeCapacity {
  readonly index: number
  /** The node's ID and the row's reason to be unschedulable are copied here, because every pass reads them. */
  readonly node: string
  closedByRow: StoredReason | null
  row: NodeRow
  cpu: number
  memory: number
  disk: number
  /** The number of unallocated devices. */
  gpu: number
  devices: Device[]
  /** Why the node accepts no tasks, or null. */
  closed: StoredReason | null
  readonly occupants: Map<string, TaskRow>
  /** Increases when the node's row or allocations change. Tentative placements do not count. */
  version: number
  /** Some of its devices are blocked. */
  blocked: boolean
  /** The cached result of `Leaving.from`. */
  left: Left | null
}

/** The most that a gang may use of a node on which capacity is held for others. */
export interface Bound {
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  readonly gpu: number
  /** The devices that are held for other workloads. */
  readonly without: ReadonlySet<string>
}

export function newNodeCapacity(
  index: number,
  row: NodeRow,
  kindOf: (gpu: Gpu | undefined) => number,
): NodeCapacity {
  const nodeCap: NodeCapacity = {
    index,
    row,
    cpu: 0,
    memory: 0,
    disk: 0,
    gpu: 0,
    devices: [],
    closed: null,
    occupants: new Map(),
    version: 0,
    blocked: false,
    left: null,
    node: row.id,
    closedByRow: null,
  }
  setRow(nodeCap, row, kindOf)
  return nodeCap
}

export function setRow(nodeCap: NodeCapacity, row: NodeRow, kindOf: (gpu: Gpu | undefined) => number): void {
  const { cpu = 0, memory = 0, disk = 0 } = row.allocatable ?? {}
  nodeCap.version++
  nodeCap.closedByRow = closedByRow(row)
  Object.assign(nodeCap, { row, cpu: Math.round(cpu * 1000), memory, disk, gpu: row.gpus.length })
  const known = new Map(row.inventory?.gpus?.map((found) => [found.uuid, found]))
  const blocked = new Map(nodeCap.devices.map((device) => [device.uuid, device.blocked]))
  nodeCap.devices = row.gpus.map((uuid) => ({
    uuid,
    gpu: known.get(uuid),
    kind: kindOf(known.get(uuid)),
    occupants: 0,
    promised: 0,
    blocked: blocked.get(uuid) ?? null,
  }))
  for (const task of nodeCap.occupants.values()) occupy(nodeCap, task, task.gpus, 1)
}

/** Takes (1) or releases (-1) the resources of a task. */
export function occupy(
  nodeCap: NodeCapacity,
  { resources, gpu: need }: Pick<TaskRow, 'resources' | 'gpu'>,
  uuids: readonly string[],
  sign: 1 | -1,
): void {
  nodeCap.cpu -= sign * Math.round(resources.cpu * 1000)
  nodeCap.memory -= sign * resources.memory
  nodeCap.disk -= sign * resources.disk
  for (const device of nodeCap.devices)
    if (uuids.includes(device.uuid)) {
      if (device.occupants === (sign === 1 ? 0 : 1)) nodeCap.gpu -= sign
      device.occupants += sign
      device.promised += sign * (need?.share ?? 0)
    }
}

/** Updates which of a node and its devices are unavailable. Returns whether anything changed. */
export function refresh(nodeCap: NodeCapacity, surroundings: Surroundings): boolean {
  const closed = closedWhy(nodeCap, surroundings)
  let changed = !sameMessage(closed?.text, nodeCap.closed?.text)
  nodeCap.closed = closed
  const blocked = surroundings.blockedGpus(nodeCap.node)
  if (!blocked.size && !nodeCap.blocked) return changed
  nodeCap.blocked = blocked.size > 0
  for (const device of nodeCap.devices) {
    const why = blocked.get(device.uuid) ?? null
    changed ||= !sameMessage(why?.text, device.blocked?.text)
    device.blocked = why
  }
  return changed
}

function closedWhy(
  { node, closedByRow }: NodeCapacity,
  { liveness, diskLow }: Surroundings,
): StoredReason | null {
  const life = liveness(node)
  if (life !== 'ready') return { code: 'node_silent', text: message(`fit.${life}`) }
  return closedByRow ?? (diskLow(node) ? { code: 'disk_low', text: message('fit.disk_low') } : null)
}

function closedByRow(row: NodeRow): StoredReason | null {
  if (row.cordon) {
    const { by, reason, drain } = row.cordon
    const text = message('fit.cordoned', { who: by, note: reason, drain: drain !== null })
    return { code: 'node_cordoned', text }
  }
  if (unhealthyText(row)) return { code: unhealthyCode, text: message('health.pending') }
  return row.inventory ? null : { code: 'node_unknown', text: message('fit.unreported') }
}

/** Returns the unallocated memory of a shared device, in bytes. It is 0 while a task holds the device exclusively. */
export const shareLeft = ({ gpu, occupants, promised }: Device): number =>
  gpu?.shared && gpu.memory && (occupants === 0 || promised > 0) ? gpu.memory - promised : 0
