import type { Gpu, GpuProcess, Usage } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'

export type GpuUsage = Usage['gpus'][number]

/** One reading of a device: its description, its usage and its processes. */
export interface GpuReading {
  readonly gpu: Gpu
  readonly usage: GpuUsage
  /** Absent where the device could not be read. */
  readonly processes?: readonly RawProcess[]
  /** The N of its device file `/dev/nvidiaN`. */
  readonly minor?: number
}

/** A process on a device, before its owner is known. */
export type RawProcess = Pick<GpuProcess, 'pid' | 'name' | 'memory' | 'kind'>

/** The readings from one vendor's tool. */
export interface Found {
  readonly readings: readonly GpuReading[]
  /** The driver's error text for each unreachable device, by bus ID. */
  readonly lost: ReadonlyMap<string, string>
  /** The number of GPUs that the tool knows of, readable or not. */
  readonly attached?: number
  /** Whether a query timed out, so that a missing GPU may only be slow. */
  readonly timedOut?: boolean
  readonly warnings?: readonly Message[]
}

/** `00000000:3B:00.0`, `0000:3b:00.0` and a kernel message's `0000:3b:00` are the same device. */
export function busKey(bus: string): string {
  const match = /^(?:([0-9a-f]+):)?([0-9a-f]{2}):([0-9a-f]{2})/i.exec(bus)
  if (!match) return bus.toLowerCase()
  const domain = Number.parseInt(match[1] ?? '0', 16)
    .toString(16)
    .padStart(4, '0')
  return `${domain}:${match[2]}:${match[3]}`.toLowerCase()
}
