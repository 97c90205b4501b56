import { readFileSync } from 'node:fs'
import os from 'node:os'
import type { Usage } from '../../../../contract/index.ts'
import { reasonView, render } from '../../../../contract/messages/cluster.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import type { GpuWatch } from './gpu-watch.ts'

/** Every node receives the usage of all others each second. */
const maxTransfers = 32

export interface UsageOptions {
  /** Returns the node's problems besides those of its GPUs. */
  readonly warnings?: () => readonly Message[]
  readonly gpus: Pick<GpuWatch, 'state' | 'read'>
  /** The space on the data directory's disk, in bytes. */
  readonly space: { free(): number; total(): number; low(): boolean }
  readonly pulls?: () => NonNullable<Usage['pulls']>
  readonly transfers?: () => NonNullable<Usage['transfers']>
  readonly tasks?: () => NonNullable<Usage['tasks']>
}

/**
 * Reads the host's live usage. GPU usage comes from a background reading, because the vendors' tools can take minutes.
 */
export class UsageReader {
  readonly #options: UsageOptions
  #cpu = readCpu()
  #reading: Promise<unknown> | undefined
  #nextReading = 0

  constructor(options: UsageOptions) {
    this.#options = options
  }

  read(): Usage {
    const { gpus, usage } = this.#options.gpus.state
    const warnings = [...this.#options.gpus.state.warnings, ...(this.#options.warnings?.() ?? [])]
    // If no GPUs are known, they are not queried until the next inventory detection.
    if (gpus.length) this.#refreshGpus()
    const { space } = this.#options
    const memory = parseMeminfo(read('/proc/meminfo'))
    const transfers = this.#options.transfers?.().slice(0, maxTransfers)
    const before = this.#cpu
    this.#cpu = readCpu()
    return {
      at: new Date().toISOString(),
      cpu_percent: cpuPercent(before, this.#cpu),
      memory_used: memory.total - memory.available,
      memory_total: memory.total,
      disk_free: space.free(),
      disk_total: space.total(),
      load1: os.loadavg()[0] ?? 0,
      gpus: gpus
        .flatMap(({ uuid }) => usage.get(uuid) ?? [])
        .map((one) => (one.fault ? { ...one, fault: reasonView(one.fault) } : one)),
      disk_low: space.low(),
      ...(this.#options.pulls ? { pulls: this.#options.pulls() } : {}),
      ...(this.#options.tasks ? { tasks: this.#options.tasks() } : {}),
      ...(transfers?.length ? { transfers } : {}),
      ...(warnings.length
        ? { warnings: warnings.map((text) => render(text)), warning_texts: [...warnings] }
        : {}),
    }
  }

  /** Resolves when the GPUs' reading under way, if any, is done. */
  async settled(): Promise<void> {
    await this.#reading
  }

  /**
   * A reading takes CPU time, and locks of the driver that tasks also need. It takes seconds with many GPUs, or without
   * persistence mode, so a slow one is followed by a longer pause.
   */
  #refreshGpus(): void {
    const { gpus } = this.#options
    if (this.#reading || performance.now() < this.#nextReading) return
    const began = performance.now()
    this.#reading = gpus.read().finally(() => {
      const now = performance.now()
      this.#reading = undefined
      this.#nextReading = now + Math.min(Math.max(3_000, 5 * (now - began)), 15_000)
    })
  }
}

/**
 * Reading /proc never waits for a disk, so a synchronous read is cheaper than using the thread pool.
 * Only for UTF-8 does Node read a file in one native call.
 */
const read = (file: string) => readFileSync(file, 'utf8')

/** The time of all CPUs since boot, in kernel ticks. */
export interface CpuTimes {
  readonly idle: number
  readonly total: number
}

const readCpu = () => parseCpu(read('/proc/stat'))

/** Parses the first line of /proc/stat, which sums all CPUs. */
export function parseCpu(text: string): CpuTimes {
  const ticks = /^cpu +([\d ]+)/.exec(text)?.[1]?.split(' ').map(Number) ?? []
  // Guest time is already included in user time.
  const total = ticks.slice(0, 8).reduce((sum, n) => sum + n, 0)
  if (!(total > 0)) throw new Error('unexpected format of /proc/stat')
  return { idle: (ticks[3] ?? 0) + (ticks[4] ?? 0), total }
}

/** Returns the CPU utilization between two samples, from 0 to 100. */
export function cpuPercent(before: CpuTimes, after: CpuTimes): number {
  const passed = after.total - before.total
  if (passed <= 0) return 0
  const busy = 1 - (after.idle - before.idle) / passed
  return Math.round(Math.min(Math.max(busy, 0), 1) * 1000) / 10
}

/** Parses /proc/meminfo into bytes. `available` includes reclaimable caches. */
export function parseMeminfo(text: string): { total: number; available: number } {
  const bytes = (line: RegExp) => Number(line.exec(text)?.[1] ?? NaN) * 1024
  const total = bytes(/^MemTotal:\s+(\d+) kB/m)
  const available = bytes(/^MemAvailable:\s+(\d+) kB/m)
  if (!Number.isFinite(total) || !Number.isFinite(available))
    throw new Error('unexpected format of /proc/meminfo')
  return { total, available }
}
