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

/**
 * Reads the Xid errors that the NVIDIA driver has written to the kernel log since it was loaded. Older versions of
 * nvidia-smi do not report them.
 */
export class KernelLog {
  readonly #messages: KernelMessages
  readonly #faults = new Map<string, StoredReason>()

  constructor(path?: string) {
    this.#messages = new KernelMessages(path)
  }

  /** Faults by bus key, with everything written so far. Empty where the log may not be read. */
  faults(): ReadonlyMap<string, StoredReason> {
    for (const line of this.#messages.newLines()) this.#take(line)
    return this.#faults
  }

  close(): void {
    this.#messages.close()
  }

  #take(line: string): void {
    // A driver loaded anew starts with healthy devices.
    if (line.startsWith('NVRM: loading NVIDIA')) return this.#faults.clear()
    const reset = wasReset.exec(line)?.slice(1).find(Boolean)
    if (reset) return void this.#faults.delete(busKey(reset))
    const match = /^NVRM: Xid \(PCI:([0-9a-f:.]+)\): (\d+)/i.exec(line)
    const xid = Number(match?.[2])
    if (!match?.[1] || !(xid in fatalXids)) return
    const bus = busKey(match[1])
    const text = message('gpu.xid', { xid, bus })
    this.#faults.set(bus, { code: 'gpu_failed', text })
  }
}
