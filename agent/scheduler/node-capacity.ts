import type { Gpu, StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { sameMessage } from '../../contract/messages/catalog.ts'
import type { NodeRow, TaskRow } from '../state/state.ts'
import type { Surroundings } from './surroundings.ts'

/** An allocatable GPU or MIG slice. */
export interface Device {
  readonly uuid: string
  readonly gpu: Gpu | undefined
  /** Equal for devices that no need or constraint can tell apart. */
  readonly kind: number
  /** Tasks that have it. More than one only when it is shared. */
  occupants: number
  /** Bytes promised of a shared one. */
  promised: number
  blocked: StoredReason | null
}

/** The resources that a node gains when all evicted tasks have stopped. */
export interface Left {
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  /** By device, how many leave it: one that is shared is free only when the last has. */
  readonly gpus: ReadonlyMap<string, number>
  /** The node's when it was counted. */
  readonly version: number
  /** The tasks chosen in a pass that are counted; undefined where there were none. */
  readonly chosen: readonly string[] | undefined
}

/** The free capacity of a node. CPU is in thousandths; memory and disk are in bytes. */
export interface NodeCapacity {
  readonly index: number
  /** Its row's id, and why its row alone closes it: every pass asks this of all nodes, and reads no row for it. */
  readonly node: string
  closedByRow: StoredReason | null
  row: NodeRow
  cpu: number
  memory: number
  disk: number
  /** Devices that nobody has. */
  gpu: number
  devices: Device[]
  /** Why it takes nothing at all; null when it does. */
  closed: StoredReason | null
  readonly occupants: Map<string, TaskRow>
  /** Grows with each change of its row or of who holds what; what is tried on it does not count. */
  version: number
  /** Some of its devices are blocked. */
  blocked: boolean
  /** What it has more of when all have left who are to, as it was last asked. */
  left: Left | null
}

/** The most that a gang may use of a node on which capacity is held for others. */
export interface Bound {
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  readonly gpu: number
  /** Devices that are kept for others. */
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
  return row.inventory ? null : { code: 'node_unknown', text: message('fit.unreported') }
}

/** Returns the unallocated memory of a shared device, in bytes. It is 0 while a task holds the device exclusively. */
export const shareLeft = ({ gpu, occupants, promised }: Device): number =>
  gpu?.shared && gpu.memory && (occupants === 0 || promised > 0) ? gpu.memory - promised : 0
