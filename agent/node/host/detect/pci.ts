import { readdir, readFile, readlink } from 'node:fs/promises'
import path from 'node:path'
import type { Gpu } from '../../../../contract/index.ts'

const vendorIds = { nvidia: '0x10de', amd: '0x1002' }

/** Counts a vendor's GPUs on the PCI bus, except those that are reserved for virtual machines. */
export async function attachedGpus(vendor: Gpu['vendor'], sysfs = '/sys'): Promise<number> {
  const root = path.join(sysfs, 'bus/pci/devices')
  let count = 0
  for (const bus of await readdir(root).catch(() => [])) {
    const read = (name: string) => readFile(path.join(root, bus, name), 'utf8').catch(() => '')
    const link = (name: string) => readlink(path.join(root, bus, name)).catch(() => '')
    // The classes are display controller and processing accelerator.
    if ((await read('vendor')).trim() !== vendorIds[vendor] || !/^0x(03|12)/.test(await read('class')))
      continue
    if (!/vfio|pci-stub/.test(await link('driver')) && !(await link('physfn'))) count++
  }
  return count
}
