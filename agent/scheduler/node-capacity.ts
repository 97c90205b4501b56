import type { Gpu, StoredReason } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { sameMessage } from '../../contract/messages/catalog.ts'
import type { NodeRow, TaskRow } from '../state/state.ts'
import type { Surroundings } from './surroundings.ts'

/** A GPU, or a slice of one, that a node may hand out. */
export interface Device {
  readonly uuid: string
  readonly gpu: Gpu | undefined
  /** Equal for devices that no need or constraint can tell apart. */
  readonly kind: number
  /** Tasks that have it. More than one only when it is shared. */
  holders: number
  /** Bytes promised of a shared one. */
  promised: number
  blocked: StoredReason | null
}

/** What a site has more of when all have left who are to. */
export interface Left {
  readonly cpu: number
  readonly memory: number
  readonly disk: number
  /** By device, how many leave it: one that is shared is free only when the last has. */
  readonly gpus: ReadonlyMap<string, number>
  /** The site's when it was counted. */
  readonly version: number
  /** The tasks chosen in a pass that are counted; undefined where there were none. */
  readonly chosen: readonly string[] | undefined
}

/** A node as the planner sees it: what is left of it. Thousandths of a core, bytes. */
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
  /** Of these, the ones that are not shared. */
  whole: number
  devices: Device[]
  /** Why it takes nothing at all; null when it does. */
  closed: StoredReason | null
  readonly holders: Map<string, TaskRow>
  /** Grows with each change of its row or of who holds what; what is tried on it does not count. */
  version: number
  /** Some of its devices are blocked. */
  blocked: boolean
  /** What it has more of when all have left who are to, as it was last asked. */
  left: Left | null
}

/** What of a site a gang may use, where some of it is kept for others. */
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
  const site: NodeCapacity = {
    index,
    row,
    cpu: 0,
    memory: 0,
    disk: 0,
    gpu: 0,
    whole: 0,
    devices: [],
    closed: null,
    holders: new Map(),
    version: 0,
    blocked: false,
    left: null,
    node: row.id,
    closedByRow: null,
  }
  setRow(site, row, kindOf)
  return site
}

export function setRow(site: NodeCapacity, row: NodeRow, kindOf: (gpu: Gpu | undefined) => number): void {
  const { cpu = 0, memory = 0, disk = 0 } = row.allocatable ?? {}
  site.version++
  site.closedByRow = closedByRow(row)
  Object.assign(site, { row, cpu: Math.round(cpu * 1000), memory, disk, gpu: row.gpus.length })
  const known = new Map(row.inventory?.gpus?.map((found) => [found.uuid, found]))
  const blocked = new Map(site.devices.map((device) => [device.uuid, device.blocked]))
  site.devices = row.gpus.map((uuid) => ({
    uuid,
    gpu: known.get(uuid),
    kind: kindOf(known.get(uuid)),
    holders: 0,
    promised: 0,
    blocked: blocked.get(uuid) ?? null,
  }))
  site.whole = site.devices.filter(({ gpu }) => !gpu?.shared).length
  for (const task of site.holders.values()) occupy(site, task, task.gpus, 1)
}

/** Take (1) or give back (-1) what a task holds. */
export function occupy(
  site: NodeCapacity,
  { resources, gpu: need }: Pick<TaskRow, 'resources' | 'gpu'>,
  uuids: readonly string[],
  sign: 1 | -1,
): void {
  site.cpu -= sign * Math.round(resources.cpu * 1000)
  site.memory -= sign * resources.memory
  site.disk -= sign * resources.disk
  for (const device of site.devices)
    if (uuids.includes(device.uuid)) {
      if (device.holders === (sign === 1 ? 0 : 1)) {
        site.gpu -= sign
        if (!device.gpu?.shared) site.whole -= sign
      }
      device.holders += sign
      device.promised += sign * (need?.share ?? 0)
    }
}

/** Answers whether anything about it changed. */
export function refresh(site: NodeCapacity, surroundings: Surroundings): boolean {
  const closed = closedWhy(site, surroundings)
  let changed = !sameMessage(closed?.text, site.closed?.text)
  site.closed = closed
  const blocked = surroundings.blockedGpus(site.node)
  if (!blocked.size && !site.blocked) return changed
  site.blocked = blocked.size > 0
  for (const device of site.devices) {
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

/** Bytes a shared device still has to promise; none while somebody has it alone. */
export const shareLeft = ({ gpu, holders, promised }: Device): number =>
  gpu?.shared && (holders === 0 || promised > 0) ? gpu.memory - promised : 0
