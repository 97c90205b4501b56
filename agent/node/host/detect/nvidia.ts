import type { Gpu } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { capabilityOfGeneration } from './compute-capability.ts'
import { faultOf } from './nvidia-health.ts'
import { cutIntoSlices } from './nvidia-mig.ts'
import { bytes, child, children, type Element, number, parseLog, processesOf, text } from './nvidia-xml.ts'
import { busKey, type Found, type GpuReading } from './reading.ts'

/**
 * Parses the output of `nvidia-smi -q -x`. `listing` is the output of `nvidia-smi -L`, which has the UUIDs of MIG
 * slices. Throws on any other output.
 */
export function parseNvidia(xml: string, listing = ''): Found {
  const log = parseLog(xml)
  const readings: GpuReading[] = []
  const lost = new Map<string, string>()
  for (const [index, gpu] of children(log, 'gpu').entries()) {
    const reading = readingOf(gpu, index, log)
    if (reading) readings.push(...cutIntoSlices(gpu, reading, listing))
    else lost.set(busKey(busOf(gpu)), lostWords(gpu))
  }
  const warnings = children(log, 'gpu').flatMap((gpu) => {
    const product = child(gpu, 'vgpu_software_licensed_product') ?? child(gpu, 'grid_licensed_product')
    const isUnlicensed = text(product?.['license_status'])?.startsWith('Unlicensed')
    return isUnlicensed ? message('gpu.unlicensed', { bus: busOf(gpu) }) : []
  })
  return { readings, lost, attached: number(log['attached_gpus']) ?? 0, warnings }
}

/** Returns whether any device has MIG slices, whose UUIDs need a separate query. */
export function hasSlices(xml: string): boolean {
  return xml.includes('<mig_device>')
}

const busOf = (gpu: Element): string => text(child(gpu, 'pci')?.['pci_bus_id']) ?? text(gpu['@id']) ?? ''

/** Returns the error text that the driver prints instead of the values of an unreachable device. */
function lostWords(gpu: Element): string {
  const words = [gpu['uuid'], child(gpu, 'fb_memory_usage')?.['total']].find(isError)
  return typeof words === 'string' ? words.replace(/[[\]]/g, '') : 'not readable'
}

/** A size or a UUID has a digit or a dash. Other text is an error, unless it says that the value does not apply. */
const isError = (value: unknown) =>
  typeof value === 'string' && !/[\d-]|N\/A|Not Supported|Insufficient Permissions/i.test(value)

/** Returns undefined for a failed GPU. A GPU with unified memory reports no size, but is healthy. */
function readingOf(gpu: Element, index: number, log: Element): GpuReading | undefined {
  const uuid = text(gpu['uuid'])
  const memory = child(gpu, 'fb_memory_usage')
  const total = bytes(memory?.['total'])
  if (!uuid || isError(uuid) || isError(memory?.['total'])) return undefined
  // Driver 610 has renamed both.
  const driver = text(log['kmd_version']) ?? text(log['driver_version'])
  const cuda = text(log['cuda_umd_version']) ?? text(log['cuda_version'])
  const bus = busOf(gpu)
  const fault = faultOf(gpu)
  const minor = number(gpu['minor_number'])
  const model = text(gpu['product_name']) ?? 'NVIDIA GPU'
  const capability = capabilityOfGeneration(text(gpu['product_architecture']) ?? '', model)
  const description: Gpu = {
    uuid,
    index,
    vendor: 'nvidia',
    model,
    memory: total,
    ...(driver ? { driver } : {}),
    ...(cuda ? { cuda } : {}),
    ...(capability ? { compute_capability: capability } : {}),
    ...(bus ? { bus_id: bus } : {}),
    ...(fault ? { fault } : {}),
  }
  return {
    gpu: description,
    usage: { uuid, ...figuresOf(gpu, memory), ...(fault ? { fault } : {}) },
    processes: processesOf(gpu),
    ...(minor === null ? {} : { minor }),
  }
}

function figuresOf(gpu: Element, memory: Element | undefined) {
  // The names differ between driver versions. The newest comes first.
  const power = child(gpu, 'gpu_power_readings') ?? child(gpu, 'power_readings')
  return {
    utilization_percent: number(child(gpu, 'utilization')?.['gpu_util']),
    memory_used: bytes(memory?.['used']),
    temperature_c: number(child(gpu, 'temperature')?.['gpu_temp']),
    power_w:
      number(power?.['instant_power_draw']) ??
      number(power?.['average_power_draw']) ??
      number(power?.['power_draw']),
  }
}
