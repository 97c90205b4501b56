import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import type { GpuLink } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { byGpu, parseAmd } from './amd.ts'
import { parseCapabilities } from './compute-capability.ts'
import { hasSlices, parseNvidia } from './nvidia.ts'
import { parseTopology, type Topology } from './nvidia-topology.ts'
import { kfdProcesses } from './kfd.ts'
import { attachedGpus } from './pci.ts'
import { indexes, outputIf, queryEach } from './query-each.ts'
import type { Found, GpuReading } from './reading.ts'
import { parseRocm } from './rocm.ts'
import { ask, failureOf, isThere } from '../tool.ts'

export interface Tools {
  readonly nvidiaSmi?: string
  readonly amdSmi?: string
  readonly rocmSmi?: string
  readonly timeoutMs?: number
  /** Where the kernel describes its devices. */
  readonly sysfs?: string
  /** Where NVIDIA's kernel driver lists its devices by bus id. */
  readonly driver?: string
  /** The root under which WSL2, Jetson and ROCm have their files. */
  readonly root?: string
}

/** Runs a vendor's tool. */
type Smi = (...words: string[]) => Promise<string>

/** Reads the GPUs of one vendor. Resolves to undefined if the vendor's driver is not installed. */
export type Vendor = () => Promise<Found | undefined>

/**
 * Reads NVIDIA GPUs. The topology is cached while the devices stay the same, because querying it takes seconds on
 * large hosts.
 */
export function nvidia(tools: Tools = {}): Vendor {
  let known: { of: string; topology: Topology; capabilities: Map<string, string> } | undefined
  let listing = ''
  return async () => {
    const { nvidiaSmi = 'nvidia-smi', root = '', timeoutMs } = tools
    const wsl = `${root}/usr/lib/wsl/lib/nvidia-smi`
    const program = await installed(nvidiaSmi, wsl)
    if (!program) return existsSync(`${root}/etc/nv_tegra_release`) ? jetson : undefined
    const smi = async (...words: string[]) => (await ask(program, words, timeoutMs)) ?? ''
    // A failed GPU can cut the list short. The last complete list still names the other GPUs' MIG slices.
    const list = () =>
      smi('-L').then(
        (output) => (listing = output),
        (error: unknown) => `${failureOf(error).stdout}\n${listing}`,
      )
    const found = await readNvidia(smi, list, tools)
    const { readings, lost, warnings = [] } = found
    const of = readings.map(({ gpu }) => gpu.uuid).join()
    if (known?.of !== of) {
      // The topology is optional. Without it, all sets of devices rank equally.
      const optional = (...words: string[]) =>
        readings.length && !lost.size ? smi(...words).catch(() => '') : ''
      const topology = parseTopology(await optional('topo', '-m'))
      const csv = await optional('--query-gpu=uuid,compute_cap', '--format=csv,noheader')
      known = { of, topology, capabilities: parseCapabilities(csv) }
    }
    const { topology, capabilities } = known
    const described = readings.map(({ gpu, ...reading }) => {
      const capability = capabilities.get(gpu.mig?.parent ?? gpu.uuid)
      return { ...reading, gpu: capability ? { ...gpu, compute_capability: capability } : gpu }
    })
    return {
      ...found,
      readings: await placed(described, topology, tools.sysfs),
      warnings: readings.length > 1 && existsSync(wsl) ? [...warnings, message('gpu.wsl')] : warnings,
    }
  }
}

/** JetPack 5 and older have no nvidia-smi. */
const jetson: Found = {
  readings: [],
  lost: new Map(),
  warnings: [message('gpu.fault', { gpu: 'GPU 0', cause: message('gpu.jetson') })],
}

/** Returns the first program that exists. WSL2 and ROCm install theirs outside the PATH of a service. */
async function installed(...programs: string[]): Promise<string | undefined> {
  for (const program of programs) if (await isThere(program)) return program
  return undefined
}

async function readNvidia(
  smi: Smi,
  list: () => Promise<string>,
  { driver = '/proc/driver/nvidia/gpus' }: Tools,
): Promise<Found> {
  const parse = async (xml: string) => parseNvidia(xml, hasSlices(xml) ? await list() : '')
  try {
    return await parse(await smi('-q', '-x'))
  } catch (error) {
    // WSL2 has no kernel driver that lists the GPUs.
    const ids = await readdir(driver).then(
      (buses) => buses.toSorted(),
      async () => indexes(new Set((await list()).match(/^\S.*/gm)).size),
    )
    const found = await queryEach(ids, (id) =>
      smi('-q', '-x', '-i', id)
        .catch(outputIf(/<\/nvidia_smi_log>/))
        .then(parse),
    )
    // If no GPU responds, the driver may be at fault, and running tasks must not be stopped.
    if (found.readings.length || /No devices were found|device handle/.test(String(error))) return found
    throw error
  }
}

async function placed(
  readings: readonly GpuReading[],
  { links, numa }: Topology,
  sysfs: string | undefined,
): Promise<GpuReading[]> {
  const whole = new Map(readings.flatMap(({ gpu }) => (gpu.mig ? [] : [[gpu.index, gpu.uuid]])))
  return Promise.all(
    readings.map(async (reading) => {
      const { gpu } = reading
      const node = numa.get(gpu.index) ?? (await numaOf(gpu.bus_id, sysfs))
      const to = gpu.mig ? new Map<number, GpuLink>() : (links.get(gpu.index) ?? new Map<number, GpuLink>())
      const named = [...to].flatMap(([index, link]) => {
        const uuid = whole.get(index)
        return uuid ? [[uuid, link] as const] : []
      })
      return {
        ...reading,
        gpu: {
          ...gpu,
          ...(node === undefined ? {} : { numa: node }),
          ...(named.length ? { links: Object.fromEntries(named) } : {}),
        },
      }
    }),
  )
}

/** Reads AMD GPUs with amd-smi, or with rocm-smi on older hosts. */
export function amd({
  amdSmi = 'amd-smi',
  rocmSmi = 'rocm-smi',
  root = '',
  timeoutMs,
  sysfs,
}: Tools = {}): Vendor {
  return async () => {
    const newer = await installed(amdSmi, `${root}/opt/rocm/bin/amd-smi`)
    const program = newer ?? (await installed(rocmSmi, `${root}/opt/rocm/bin/rocm-smi`))
    if (!program) return undefined
    const smi = async (...words: string[]) => {
      const output = ask(program, [...words, '--json'], timeoutMs)
      // rocm-smi exits with an error if any one value is unavailable.
      return (await output.catch(outputIf(words.includes('-g') ? /"gpu":/ : /"card\d+":/))) ?? ''
    }
    const query = newer ? (id?: string) => readAmd(smi, id) : (id?: string) => readRocm(smi, id, sysfs)
    const found = await query().catch(async (error: unknown) => {
      const listed = newer
        ? await smi('list')
            .then((list) => byGpu(list).size)
            .catch(() => 0)
        : 0
      const each = await queryEach(indexes(listed || (await attachedGpus('amd', sysfs)).length), query)
      if (!each.readings.length) throw error
      return each
    })
    // The tools still list a failed GPU, but without any measurement.
    const alive = found.readings.filter(
      ({ gpu, usage }) => (gpu.memory ?? usage.temperature_c ?? usage.utilization_percent) !== null,
    )
    const readings = alive.map(async (reading) => {
      const device = await renderNode(reading.gpu.bus_id, sysfs)
      return device ? { ...reading, gpu: { ...reading.gpu, device } } : reading
    })
    return { attached: found.readings.length, ...found, readings: await Promise.all(readings) }
  }
}

async function readAmd(smi: Smi, id: string | undefined): Promise<Found> {
  const verb = (name: string) => smi(name, ...(id ? ['-g', id] : []))
  const list = await verb('list')
  const fixed = await verb('static')
  const metric = await verb('metric')
  const topology = id ? undefined : await verb('topology').catch(() => undefined)
  const process = await verb('process').catch(() => undefined)
  return parseAmd({ list, static: fixed, metric, topology, process })
}

async function readRocm(smi: Smi, id: string | undefined, sysfs: string | undefined): Promise<Found> {
  // --showallinfo includes neither the memory size nor the topology.
  const output = await smi('--showallinfo', '--showmeminfo', 'vram', ...(id ? ['-d', id] : ['--showtopo']))
  return parseRocm(output, await kfdProcesses(sysfs))
}

/** Returns the sysfs directory of a device. Vendors format bus IDs differently. */
function directoryOf(bus: string, sysfs = '/sys'): string {
  const [domain = '', ...rest] = bus.toLowerCase().split(':')
  return path.join(sysfs, 'bus/pci/devices', [domain.slice(-4), ...rest].join(':'))
}

async function numaOf(bus: string | undefined, sysfs: string | undefined): Promise<number | undefined> {
  if (bus === undefined) return undefined
  const text = await readFile(path.join(directoryOf(bus, sysfs), 'numa_node'), 'utf8').catch(() => '')
  const node = Number.parseInt(text, 10)
  // -1 means that the host has a single NUMA node, or that its firmware does not report one.
  return node >= 0 ? node : undefined
}

async function renderNode(bus: string | undefined, sysfs: string | undefined): Promise<string | undefined> {
  if (bus === undefined) return undefined
  const names = await readdir(path.join(directoryOf(bus, sysfs), 'drm')).catch((): string[] => [])
  const node = names.find((name) => /^renderD\d+$/.test(name))
  return node && `/dev/dri/${node}`
}
