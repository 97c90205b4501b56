import type { StoredReason } from '../../../../contract/index.ts'
import { fatalXids } from '../../../../contract/messages/devices.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { KernelMessages } from '../kernel-messages.ts'
import { busKey } from './reading.ts'

/**
 * Matches a GPU reset, which clears its fault. Drivers since version 565 log that no recovery action is needed. With
 * older drivers, the admin writes a line to the kernel log, where it survives a restart of the agent.
 */
const wasReset = new RegExp(
  [
    String.raw`^NVRM: Xid \(PCI:([0-9a-f:.]+)\): 154,.* to 0x0 \(None\)\s*$`,
    String.raw`^submarine: reset ([0-9a-f:.]+)`,
  ].join('|'),
  'i',
)

/** If the driver has contained a memory error, it ends only the processes that the error has hit. */
const memoryXid = 48
const containedXid = 94

/**
 * Reads the Xid errors that the NVIDIA driver has written to the kernel log since it was loaded. Older versions of
 * nvidia-smi do not report them.
 */
export class KernelLog {
  readonly #messages: KernelMessages
  /** The relevant Xids of each GPU since its last reset, by bus key. */
  readonly #xids = new Map<string, Set<number>>()

  constructor(path?: string) {
    this.#messages = new KernelMessages(path)
  }

  /** Faults by bus key, with everything written so far. Empty where the log may not be read. */
  faults(): ReadonlyMap<string, StoredReason> {
    for (const line of this.#messages.newLines()) this.#take(line)
    return new Map(
      [...this.#xids].flatMap(([bus, xids]) => {
        const fatal = [...xids].filter((xid) => xid in fatalXids)
        const ending = fatal.findLast((xid) => xid !== memoryXid || !xids.has(containedXid))
        const xid = ending ?? fatal[0]
        const code = ending ? 'gpu_failed' : 'gpu_repair_pending'
        return xid ? [[bus, { code, text: message('gpu.xid', { xid, bus }) }] as const] : []
      }),
    )
  }

  close(): void {
    this.#messages.close()
  }

  #take(line: string): void {
    // A driver loaded anew starts with healthy devices.
    if (line.startsWith('NVRM: loading NVIDIA')) return this.#xids.clear()
    const reset = wasReset.exec(line)?.slice(1).find(Boolean)
    if (reset) return void this.#xids.delete(busKey(reset))
    const match = /^NVRM: Xid \(PCI:([0-9a-f:.]+)\): (\d+)/i.exec(line)
    const xid = Number(match?.[2])
    if (!match?.[1] || !(xid in fatalXids || xid === containedXid)) return
    const bus = busKey(match[1])
    this.#xids.set(bus, (this.#xids.get(bus) ?? new Set<number>()).add(xid))
  }
}
