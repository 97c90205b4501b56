import { readdir, readFile, readlink } from 'node:fs/promises'
import path from 'node:path'
import type { Gpu } from '../../../../contract/index.ts'
import { busKey } from './reading.ts'

const vendorIds = { nvidia: '0x10de', amd: '0x1002' }
/** AMD's processors have another vendor ID than its graphics. */
const amdProcessor = '0x1022'
/** The ATI ES1000 is the console of many older servers. */
const es1000 = '0x515e'

export interface AttachedGpu {
  /** As `busKey` returns it. */
  readonly bus: string
  /** Set for a processor's integrated graphics, and for AMD chips that are too old for ROCm. */
  readonly isForDisplay: boolean
}

/** Lists a vendor's GPUs on the PCI bus, except those that are reserved for virtual machines. */
export async function attachedGpus(vendor: Gpu['vendor'], sysfs = '/sys'): Promise<AttachedGpu[]> {
  const root = path.join(sysfs, 'bus/pci/devices')
  const read = async (bus: string, name: string) =>
    (await readFile(path.join(root, bus, name), 'utf8').catch(() => '')).trim()
  const all = await readdir(root).catch(() => [])
  const found: AttachedGpu[] = []
  for (const bus of all) {
    const link = (name: string) => readlink(path.join(root, bus, name)).catch(() => '')
    const kind = await read(bus, 'class')
    // The classes are display controller and processing accelerator.
    if ((await read(bus, 'vendor')) !== vendorIds[vendor] || !/^0x(03|12)/.test(kind)) continue
    const driver = await link('driver')
    if (/vfio|pci-stub/.test(driver) || (await link('physfn'))) continue
    // A Ryzen's graphics is one function of a device whose others, such as USB, are the processor's. This needs no driver.
    const functions = all.filter((other) => busKey(other) === busKey(bus))
    const vendors = await Promise.all(functions.map((other) => read(other, 'vendor')))
    const isIntegrated = kind.startsWith('0x03') && vendors.includes(amdProcessor)
    const isOld = driver.endsWith('/radeon') || (await read(bus, 'device')) === es1000
    found.push({ bus: busKey(bus), isForDisplay: vendor === 'amd' && (isIntegrated || isOld) })
  }
  return found
}
