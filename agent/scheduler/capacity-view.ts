import type { Gpu } from '../../contract/index.ts'
import { meets, usableGpu } from '../state/scheduling/constraints.ts'
import type { NodeRow, TaskRow } from '../state/state.ts'
import { chooseDevices } from './devices.ts'
import { runtimeFor } from './fit.ts'
import type { Shape } from './shape.ts'
import {
  type Bound,
  type Device,
  newNodeCapacity,
  occupy,
  refresh,
  setRow,
  shareLeft,
  type NodeCapacity,
} from './node-capacity.ts'
import type { Surroundings } from './surroundings.ts'

/** How many tasks of a shape each node could take, kept up to date as nodes change. */
interface Capacity {
  readonly of: number[]
  total: number
  /** Each node's score for the shape. Callers fill it in, and a change of the node clears it. */
  readonly suits: (number | undefined)[]
  /** The position in the change list up to which the counts are current. */
  seen: number
  /** The nodes that must be recounted because `rewind` has dropped their changes. */
  readonly stale: Set<number>
  /** The cached result of `able` for each node, with the row that it was computed from. */
  readonly able: { row: NodeRow; able: boolean }[]
}

/** A tentative placement of one task on a node. */
export interface Take {
  readonly nodeCap: NodeCapacity
  readonly shape: Shape
  readonly gpus: readonly string[]
  /** How many of these GPUs were unallocated before. A share can go to a GPU that is already in use. */
  readonly opened: number
}

/** The change list is cleared at this length. Counts that are behind are then recomputed in full. */
const mostChanges = 100_000
const mostOfOne = 2_000

/**
 * The free capacity of every node. It follows the replicated state, and the planner tries placements on it. Every take
 * must be given back before the next update.
 */
export class CapacityView {
  readonly nodeCaps: NodeCapacity[] = []
  readonly #byId = new Map<string, NodeCapacity>()
  readonly #nodeOfTask = new Map<string, NodeCapacity>()
  readonly #capacities = new Map<Shape, Capacity>()
  readonly #kinds = new Map<string, number>()
  readonly #usable = new Map<Shape, (boolean | undefined)[] | null>()
  #changes: number[] = []
  #forgotten = 0

  setNode(id: string, row: NodeRow | undefined): void {
    const nodeCap = this.#byId.get(id)
    if (!row) {
      if (nodeCap) this.#remove(nodeCap)
    } else if (nodeCap) {
      setRow(nodeCap, row, this.#kindOf)
      this.#touch(nodeCap)
    } else this.#add(row)
  }

  /** Adds a node. Nodes are sorted by join order, regardless of the order of the calls. */
  #add(row: NodeRow): void {
    const nodeCap = newNodeCapacity(this.nodeCaps.length, row, this.#kindOf)
    this.#byId.set(row.id, nodeCap)
    this.nodeCaps.push(nodeCap)
    const last = this.nodeCaps[this.nodeCaps.length - 2]
    if (last && last.row.member > row.member) this.#reorder()
    this.#touch(nodeCap)
  }

  #remove(nodeCap: NodeCapacity): void {
    this.#byId.delete(nodeCap.row.id)
    for (const task of nodeCap.occupants.keys()) this.#nodeOfTask.delete(task)
    this.nodeCaps.splice(nodeCap.index, 1)
    this.#reorder()
  }

  #reorder(): void {
    this.nodeCaps.sort((a, b) => a.row.member - b.row.member)
    this.nodeCaps.forEach((nodeCap, index) => ((nodeCap as { index: number }).index = index))
    this.#capacities.clear()
    this.#changes = []
  }

  nodeCap(node: string): NodeCapacity | undefined {
    return this.#byId.get(node)
  }

  /** Updates a task's allocation. `task` is undefined if it holds no resources. */
  setTask(id: string, task: TaskRow | undefined): void {
    const before = this.#nodeOfTask.get(id)
    const held = before?.occupants.get(id)
    const nodeCap = task?.node ? this.#byId.get(task.node) : undefined
    if (before && held) {
      if (before === nodeCap && task && isSameHold(held, task)) {
        before.version++
        return void before.occupants.set(id, task)
      }
      before.occupants.delete(id)
      before.version++
      this.#nodeOfTask.delete(id)
      occupy(before, held, held.gpus, -1)
      this.#touch(before)
    }
    if (!task || !nodeCap) return
    nodeCap.occupants.set(id, task)
    nodeCap.version++
    this.#nodeOfTask.set(id, nodeCap)
    occupy(nodeCap, task, task.gpus, 1)
    this.#touch(nodeCap)
  }

  /** Returns the current position in the change list, for `rewind`. */
  mark(): number {
    return this.#forgotten + this.#changes.length
  }

  /** Drops the change list after `mark`. The caller must already have undone those changes. */
  rewind(mark: number): void {
    if (mark < this.#forgotten) return
    const touched = new Set(this.#changes.slice(mark - this.#forgotten))
    this.#changes.length = mark - this.#forgotten
    for (const known of this.#capacities.values()) {
      if (known.seen <= mark) continue
      known.seen = mark
      for (const index of touched) known.stale.add(index)
    }
  }

  refresh(surroundings: Surroundings): void {
    for (const nodeCap of this.nodeCaps) if (refresh(nodeCap, surroundings)) this.#touch(nodeCap)
  }

  /** Returns how many tasks of the shape fit, by node index and in total. */
  capacity(shape: Shape): Pick<Capacity, 'suits' | 'total'> & { readonly of: readonly number[] } {
    let known = this.#capacities.get(shape)
    if (!known)
      this.#capacities.set(
        shape,
        (known = { of: [], total: 0, suits: [], seen: -1, stale: new Set(), able: [] }),
      )
    const end = this.#forgotten + this.#changes.length
    if (known.seen < 0 || known.seen < this.#forgotten || known.of.length !== this.nodeCaps.length)
      this.#countAll(shape, known)
    else if (end - known.seen > this.nodeCaps.length) this.#countAll(shape, known)
    else {
      for (const index of known.stale) this.#count(shape, known, index)
      for (let at = known.seen; at < end; at++)
        this.#count(shape, known, this.#changes[at - this.#forgotten] ?? 0)
    }
    // Clearing a Set allocates a new table, even if it is empty.
    if (known.stale.size) known.stale.clear()
    known.seen = end
    return known
  }

  /** Returns how many tasks of the shape fit on one node within a bound. */
  capacityWithin(shape: Shape, nodeCap: NodeCapacity, bound: Bound): number {
    return (this.capacity(shape).of[nodeCap.index] ?? 0) === 0 ? 0 : this.#taskCapacity(shape, nodeCap, bound)
  }

  /** Tentatively allocates a task's resources. Returns undefined if it does not fit. */
  take(shape: Shape, nodeCap: NodeCapacity, bound?: Bound): Take | undefined {
    if (this.#taskCapacity(shape, nodeCap, bound) < 1) return undefined
    const gpus = this.#devices(shape, nodeCap, bound)
    const before = nodeCap.gpu
    occupy(nodeCap, { resources: shape.resources, ...(shape.need && { gpu: shape.need }) }, gpus, 1)
    this.#touch(nodeCap)
    return { nodeCap, shape, gpus, opened: before - nodeCap.gpu }
  }

  giveBack({ nodeCap, shape, gpus }: Take): void {
    occupy(nodeCap, { resources: shape.resources, ...(shape.need && { gpu: shape.need }) }, gpus, -1)
    this.#touch(nodeCap)
  }

  /** Reverts `giveBack`. */
  takeAgain({ nodeCap, shape, gpus }: Take): void {
    occupy(nodeCap, { resources: shape.resources, ...(shape.need && { gpu: shape.need }) }, gpus, 1)
    this.#touch(nodeCap)
  }

  /** Simulates the end of a task (1), or reverts that (-1). */
  pretend(task: TaskRow, ended: 1 | -1): void {
    const nodeCap = this.#nodeOfTask.get(task.id)
    if (!nodeCap) return
    occupy(nodeCap, task, task.gpus, ended === 1 ? -1 : 1)
    this.#touch(nodeCap)
  }

  /** A cached version of `able`. */
  canEver(shape: Shape, nodeCap: NodeCapacity): boolean {
    this.capacity(shape)
    return this.#capacities.get(shape)?.able[nodeCap.index]?.able ?? false
  }

  /** Whether the node could run the shape if it were empty. */
  able(shape: Shape, nodeCap: NodeCapacity): boolean {
    const { row } = nodeCap
    const { resources } = shape
    const { allocatable } = row
    if (!allocatable || !runtimeFor(row, shape)) return false
    if (resources.cpu > allocatable.cpu || resources.memory > allocatable.memory) return false
    if (resources.disk > allocatable.disk) return false
    if (!shape.constraints.every((constraint) => meets(row, constraint))) return false
    if (shape.gpu === 0) return true
    return nodeCap.devices.filter((device) => this.#isUsable(shape, device)).length >= shape.gpu
  }

  /** Returns the devices that match the shape, grouped by availability. */
  devicesFor(shape: Shape, nodeCap: NodeCapacity): { free: Device[]; held: Device[]; blocked: Device[] } {
    const usable = nodeCap.devices.filter((device) => this.#isUsable(shape, device))
    const isFree = (device: Device) =>
      shape.need?.share === undefined ? device.occupants === 0 : shareLeft(device) >= shape.need.share
    return {
      blocked: usable.filter((device) => device.blocked),
      free: usable.filter((device) => !device.blocked && isFree(device)),
      held: usable.filter((device) => !device.blocked && !isFree(device)),
    }
  }

  readonly #kindOf = (gpu: Gpu | undefined): number => {
    const { model, memory, driver, cuda, compute_capability, mig, shared } = gpu ?? {}
    const key = JSON.stringify([model, memory, driver, cuda, compute_capability, mig?.profile, shared])
    const known = this.#kinds.get(key) ?? this.#kinds.size
    this.#kinds.set(key, known)
    return known
  }

  #touch(nodeCap: NodeCapacity): void {
    this.#changes.push(nodeCap.index)
    if (this.#changes.length <= mostChanges) return
    this.#forgotten += this.#changes.length
    this.#changes = []
  }

  #countAll(shape: Shape, known: Capacity): void {
    known.of.length = this.nodeCaps.length
    known.of.fill(0)
    known.total = 0
    for (let index = 0; index < this.nodeCaps.length; index++) this.#count(shape, known, index)
  }

  #count(shape: Shape, known: Capacity, index: number): void {
    const nodeCap = this.nodeCaps[index]
    if (!nodeCap) return
    const judged = known.able[index]
    if (judged?.row !== nodeCap.row) known.able[index] = { row: nodeCap.row, able: this.able(shape, nodeCap) }
    const fitCount = known.able[index]?.able ? this.#taskCapacity(shape, nodeCap) : 0
    known.total += fitCount - (known.of[index] ?? 0)
    known.of[index] = fitCount
    known.suits[index] = undefined
  }

  #taskCapacity(shape: Shape, nodeCap: NodeCapacity, bound?: Bound): number {
    return nodeCap.closed || shape.backlogged?.includes(nodeCap.node)
      ? 0
      : this.roomIfOpen(shape, nodeCap, bound)
  }

  /** Returns how many tasks of the shape fit on the node, even if it accepts no tasks now. */
  roomIfOpen(shape: Shape, nodeCap: NodeCapacity, bound?: Bound): number {
    const cpu = bound ? Math.min(bound.cpu, nodeCap.cpu) : nodeCap.cpu
    const memory = bound ? Math.min(bound.memory, nodeCap.memory) : nodeCap.memory
    let fitCount = Math.min(mostOfOne, Math.floor(cpu / shape.cpu))
    if (shape.memory > 0) fitCount = Math.min(fitCount, Math.floor(memory / shape.memory))
    const disk = bound ? Math.min(bound.disk, nodeCap.disk) : nodeCap.disk
    if (shape.disk > 0) fitCount = Math.min(fitCount, Math.floor(disk / shape.disk))
    if (fitCount <= 0) return 0
    if (shape.gpu > 0 || shape.need?.share)
      fitCount = Math.min(fitCount, this.#gpuCapacity(shape, nodeCap, bound))
    return Math.max(0, fitCount)
  }

  #gpuCapacity(shape: Shape, nodeCap: NodeCapacity, bound?: Bound): number {
    const share = shape.need?.share
    let count = 0
    let idle = bound?.gpu ?? Infinity
    for (const device of nodeCap.devices) {
      if (device.blocked || (share === undefined && device.occupants > 0)) continue
      if (bound?.without.has(device.uuid) || !this.#isUsable(shape, device)) continue
      if (share !== undefined && device.occupants === 0 && idle-- < 1) continue
      count += share === undefined ? 1 : Math.floor(shareLeft(device) / share)
    }
    if (share !== undefined) return Math.floor(count / Math.max(1, shape.gpu))
    return Math.floor(Math.min(count, nodeCap.gpu, bound?.gpu ?? Infinity) / shape.gpu)
  }

  /** Whether a device matches the shape. Cached per kind of device. */
  #isUsable(shape: Shape, device: Device): boolean {
    let known = this.#usable.get(shape)
    if (known === undefined) {
      // A UUID tells devices of one kind apart.
      known = shape.constraints.some(({ attribute }) => attribute === 'gpu.uuid') ? null : []
      this.#usable.set(shape, known)
    }
    if (!known) return usableGpu(device.gpu, shape.need, shape.constraints)
    return (known[device.kind] ??= usableGpu(device.gpu, shape.need, shape.constraints))
  }

  #devices(shape: Shape, nodeCap: NodeCapacity, bound: Bound | undefined): string[] {
    if (shape.gpu === 0 && !shape.need?.share) return []
    const mayOpen = shape.need?.share === undefined || !bound || bound.gpu >= 1
    const open = this.devicesFor(shape, nodeCap).free.filter(
      ({ uuid, occupants }) => !bound?.without.has(uuid) && (mayOpen || occupants > 0),
    )
    const count = Math.max(1, shape.gpu)
    const free = count === 1 && open.length > 1 ? sparingSuspended(open, nodeCap) : open
    // Fill the fullest shared GPU first, so that an empty one stays for a larger share.
    if (shape.need?.share !== undefined)
      return free
        .toSorted((a, b) => shareLeft(a) - shareLeft(b))
        .slice(0, count)
        .map((device) => device.uuid)
    // Shareable GPUs come last for exclusive use.
    free.sort((a, b) => Number(a.gpu?.shared ?? false) - Number(b.gpu?.shared ?? false))
    const chosen = chooseDevices(
      free.map((device) => device.gpu),
      count,
    )
    return chosen.map((at) => free[at]?.uuid ?? '')
  }
}

/** Leaves out the GPUs to which a suspended task may return, unless there is no other. */
function sparingSuspended(devices: Device[], { occupants }: NodeCapacity): Device[] {
  let others = devices
  for (const { suspension } of occupants.values())
    if (suspension) others = others.filter(({ uuid }) => uuid !== suspension.gpu)
  return others.length ? others : devices
}

const isSameHold = (a: TaskRow, b: TaskRow) =>
  a.resources === b.resources && a.gpu === b.gpu && a.gpus === b.gpus && a.attempt === b.attempt
