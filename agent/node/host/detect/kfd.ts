import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { busKey, type RawProcess } from './reading.ts'

/**
 * Returns the compute processes on AMD GPUs, by bus key. In the kernel's KFD driver, `proc/PID/vram_GPU` is the memory
 * of a process, and `topology/nodes` identifies the GPU.
 */
export async function kfdProcesses(sysfs = '/sys'): Promise<ReadonlyMap<string, readonly RawProcess[]>> {
  const kfd = path.join(sysfs, 'class/kfd/kfd')
  const buses = await busesById(path.join(kfd, 'topology/nodes'))
  const found = new Map<string, RawProcess[]>()
  for (const pid of await list(path.join(kfd, 'proc')))
    for (const file of await list(path.join(kfd, 'proc', pid))) {
      const bus = buses.get(/^vram_(\d+)$/.exec(file)?.[1] ?? '')
      const memory = bus === undefined ? 0 : Number(await read(path.join(kfd, 'proc', pid, file)))
      // A process opens all visible GPUs, but may use only some of them.
      if (bus === undefined || !(memory > 0)) continue
      found.set(bus, [...(found.get(bus) ?? []), { pid: Number(pid), name: '', memory, kind: 'compute' }])
    }
  return found
}

async function busesById(nodes: string): Promise<Map<string, string>> {
  const buses = new Map<string, string>()
  for (const node of await list(nodes)) {
    const id = await read(path.join(nodes, node, 'gpu_id'))
    // The topology also lists CPUs, which have no GPU ID.
    if (!id || id === '0') continue
    const properties = await read(path.join(nodes, node, 'properties'))
    const value = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(properties)?.[1] ?? 0)
    const hex = (number: number) => number.toString(16).padStart(2, '0')
    const place = value('location_id')
    buses.set(id, busKey(`${hex(value('domain'))}:${hex((place >> 8) & 0xff)}:${hex((place >> 3) & 0x1f)}`))
  }
  return buses
}

/** A process may exit while its files are being read. */
const list = (directory: string): Promise<string[]> => readdir(directory).catch(() => [])
const read = async (file: string) => (await readFile(file, 'utf8').catch(() => '')).trim()
