import { isDeepStrictEqual } from 'node:util'
import type { Gpu, GpuProcess, StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import type { Vendor } from './gpus.ts'
import { worstOf } from './nvidia-health.ts'
import type { AttachedGpu } from './pci.ts'
import { busKey, type Found, type GpuReading, type GpuUsage, type RawProcess } from './reading.ts'

/** The detected devices of the node's host. */
export interface HostDevices {
  readonly gpus: readonly Gpu[]
  /** The N of `/dev/nvidiaN`, by UUID. */
  readonly minors: ReadonlyMap<string, number>
}

/** The node's report on its GPUs in containers. */
export interface AttachmentReport {
  /** The GPUs that containers cannot use, by UUID. */
  readonly faults: ReadonlyMap<string, StoredReason>
  readonly warnings: readonly Message[]
}

export interface GpuWatchOptions {
  readonly vendors: Readonly<Partial<Record<Gpu['vendor'], Vendor>>>
  /** Counts the GPUs on the PCI bus. Called once per vendor. */
  readonly attached?: (vendor: Gpu['vendor']) => Promise<readonly AttachedGpu[]>
  /** Finds the owners of each device's processes. */
  readonly owners: (devices: readonly (readonly RawProcess[])[]) => Promise<GpuProcess[][]>
  /** By bus key. */
  readonly kernelFaults?: () => ReadonlyMap<string, StoredReason>
  /** Tries the GPUs in containers. Must not throw. */
  readonly attachment?: { check(devices: HostDevices): Promise<AttachmentReport> } | undefined
  /** UUIDs or indexes of the GPUs that tasks may share, or `all`. */
  readonly shared?: readonly string[]
  /** Called when a device appears, disappears, fails or recovers. Not called for the first reading. */
  readonly onChange?: () => void
}

/** The host's devices as last read. */
export interface GpuState {
  readonly gpus: readonly Gpu[]
  readonly usage: ReadonlyMap<string, GpuUsage>
  /** The N of `/dev/nvidiaN`, by UUID. */
  readonly minors: ReadonlyMap<string, number>
  /** The vendors whose driver listed its devices. */
  readonly answered: ReadonlySet<Gpu['vendor']>
  /** One sentence for each value that could not be read. */
  readonly warnings: readonly Message[]
}

const nothing: GpuState = {
  gpus: [],
  usage: new Map(),
  minors: new Map(),
  answered: new Set(),
  warnings: [],
}

const driverDown: StoredReason = { code: 'driver_silent', text: message('gpu.driver_down') }

interface VendorResult {
  readonly vendor: Gpu['vendor']
  readonly answered: boolean
  readonly readings: readonly GpuReading[]
  readonly warnings: readonly Message[]
}

/**
 * Tracks the host's GPUs. A device that disappears is listed as lost until the agent restarts. While a driver is not
 * responding, its devices stay listed but are not allocatable.
 */
export class GpuWatch {
  readonly #options: GpuWatchOptions
  /** Indexes are replaced with UUIDs when first seen, because they shift when a GPU falls off the bus. */
  #shared: readonly string[]
  readonly #attached: Partial<Record<Gpu['vendor'], readonly AttachedGpu[]>> = {}
  #state: GpuState | undefined
  #reading: Promise<GpuState> | undefined

  constructor(options: GpuWatchOptions) {
    this.#options = options
    this.#shared = options.shared ?? []
  }

  /** The last reading. It is empty before the first one. */
  get state(): GpuState {
    return this.#state ?? nothing
  }

  gpu(uuid: string): Gpu | undefined {
    return this.state.gpus.find((gpu) => gpu.uuid === uuid)
  }

  /** Starts a reading, or joins the one in progress, because the vendors' tools can take minutes. Never throws. */
  read(): Promise<GpuState> {
    this.#reading ??= this.#read().finally(() => (this.#reading = undefined))
    return this.#reading
  }

  async #read(): Promise<GpuState> {
    const before = this.#state
    const vendors = Object.entries(this.#options.vendors) as [Gpu['vendor'], Vendor][]
    const results = await Promise.all(vendors.map(([vendor, ask]) => this.#ask(vendor, ask)))
    const detected = results.flatMap((one) => one.readings)
    const minors = new Map(
      detected.flatMap(({ gpu, minor }) => (minor === undefined ? [] : [[gpu.uuid, minor]])),
    )
    const attached = await this.#options.attachment?.check({ gpus: detected.map(({ gpu }) => gpu), minors })
    const readings = detected.map((reading) => withFault(reading, attached?.faults.get(reading.gpu.uuid)))
    const processes = await this.#options.owners(readings.map((one) => one.processes ?? []))
    const state: GpuState = {
      gpus: readings.map(({ gpu }) => gpu),
      usage: new Map(
        readings.map(({ usage, processes: seen }, at) => [
          usage.uuid,
          { ...usage, ...(seen && { processes: processes[at] ?? [] }) },
        ]),
      ),
      minors,
      answered: new Set(results.flatMap(({ vendor, answered }) => (answered ? [vendor] : []))),
      warnings: [
        ...results.flatMap(({ warnings }) => warnings),
        ...(attached?.warnings ?? []),
        ...this.#unknownShares(readings),
        ...readings.flatMap(({ gpu }) =>
          gpu.shared && gpu.memory === null ? message('gpu.share_unsized', { uuid: gpu.uuid }) : [],
        ),
      ],
    }
    this.#state = state
    if (before && !isDeepStrictEqual(before.gpus, state.gpus)) this.#options.onChange?.()
    return state
  }

  async #ask(vendor: Gpu['vendor'], ask: Vendor): Promise<VendorResult> {
    const known = this.state.gpus.filter((gpu) => gpu.vendor === vendor)
    try {
      const found = await ask()
      if (!found && known.length) throw new Error("the driver's management tool is no longer installed")
      const readings = found ? this.#judged(found, known) : []
      const onBus = (this.#attached[vendor] ??= (await this.#options.attached?.(vendor)) ?? [])
      const warnings = [...(found?.warnings ?? []), ...shortfall(vendor, found, onBus)]
      return { vendor, answered: found !== undefined && !found.timedOut, readings, warnings }
    } catch (error) {
      const warning = message('gpu.unreadable', { cause: (error as Error).message })
      const readings = known.map((gpu) => unread(gpu, gpu.fault ?? driverDown, this.#minor(gpu)))
      return { vendor, answered: false, readings, warnings: [warning] }
    }
  }

  #judged(found: Found, known: readonly Gpu[]): GpuReading[] {
    const { readings } = found
    const faults = this.#options.kernelFaults?.() ?? new Map<string, StoredReason>()
    this.#shared = this.#shared.map((given) => uuidAt(given, readings) ?? given)
    const present = readings.map((reading) =>
      withFault(this.#withShare(reading), faults.get(busKey(reading.gpu.bus_id ?? ''))),
    )
    const here = new Set(present.map(({ gpu }) => gpu.uuid))
    // A missing MIG slice whose parent is still present was removed by an admin, so it does not count as lost.
    const gone = known.filter(({ uuid, mig }) => !here.has(uuid) && !(mig && here.has(mig.parent)))
    return [...present, ...gone.map((gpu) => unread(gpu, lossOf(gpu, found), this.#minor(gpu)))]
  }

  #withShare(reading: GpuReading): GpuReading {
    const { gpu } = reading
    if (gpu.mig_mode || !this.#shared.some((given) => given === 'all' || isGpu(given, gpu))) return reading
    return { ...reading, gpu: { ...gpu, shared: true } }
  }

  #unknownShares(readings: readonly GpuReading[]): Message[] {
    return this.#shared
      .filter((given) => given !== 'all' && readings.length && !readings.some(({ gpu }) => isGpu(given, gpu)))
      .map((given) => message('gpu.unknown_share', { given }))
  }

  #minor({ uuid }: Gpu): number | undefined {
    return this.state.minors.get(uuid)
  }
}

/**
 * Returns whether `given` names the GPU, by UUID, UUID prefix or index. A slice also matches the UUID of its parent.
 */
export function isGpu(given: string, gpu: Gpu): boolean {
  if (given === gpu.uuid || (given.length >= 8 && gpu.uuid.startsWith(given))) return true
  return given === String(gpu.index) || given === gpu.mig?.parent
}

/** Adds a fault to a device, unless it has one that is as serious. */
function withFault(reading: GpuReading, added: StoredReason | undefined): GpuReading {
  const { gpu, usage } = reading
  const fault = worstOf(gpu.fault ?? undefined, added)
  return fault ? { ...reading, gpu: { ...gpu, fault }, usage: { ...usage, fault } } : reading
}

function uuidAt(index: string, readings: readonly GpuReading[]): string | undefined {
  const gpu = readings.find((one) => String(one.gpu.index) === index)?.gpu
  return gpu?.mig?.parent ?? gpu?.uuid
}

/** Warns if fewer GPUs were read than are attached. This includes GPUs that failed before the agent started. */
function shortfall(
  vendor: Gpu['vendor'],
  found: Found | undefined,
  onBus: readonly AttachedGpu[],
): Message[] {
  // Integrated graphics is never missing. If it was read, it counts, so that it does not hide a missing card.
  const listed = new Set(found?.readings.map(({ gpu }) => busKey(gpu.bus_id ?? '')))
  const expected = onBus.filter(({ bus, isForDisplay }) => !isForDisplay || listed.has(bus)).length
  const read = found?.readings.filter(({ gpu }) => !gpu.mig).length ?? 0
  const reports = [...(found?.lost ?? [])].map(([id, report]) => `${id}: ${report}`)
  const attached = Math.max(expected, found?.attached ?? 0, read + reports.length)
  return read < attached
    ? [message('gpu.fewer', { vendor, read, attached, reports: reports.join('; ') })]
    : []
}

function lossOf(gpu: Gpu, { lost, timedOut }: Found): StoredReason {
  const report = gpu.bus_id === undefined ? undefined : lost.get(busKey(gpu.bus_id))
  if (timedOut && report === undefined) return gpu.fault ?? driverDown
  return { code: 'gpu_lost', text: message('gpu.lost', { report }) }
}

function unread(gpu: Gpu, fault: StoredReason, minor: number | undefined): GpuReading {
  const { uuid } = gpu
  return {
    gpu: { ...gpu, fault },
    usage: { uuid, utilization_percent: null, memory_used: null, temperature_c: null, power_w: null, fault },
    ...(minor === undefined ? {} : { minor }),
  }
}
