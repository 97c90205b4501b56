import type { StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { child, type Element, number, text } from './nvidia-xml.ts'

/** Returns the most serious fault of a device in the output of `nvidia-smi -q -x`. */
export function faultOf(gpu: Element): StoredReason | undefined {
  if (/\(nvgpu\)|\bThor\b/.test(text(gpu['product_name']) ?? ''))
    return fault('gpu_unsupported', message('gpu.jetson'))
  return worstOf(needsReset(gpu), brokenMemory(gpu), memoryErrors(gpu), waitsForRepair(gpu))
}

/** Returns the first fault that ends tasks, or else the first one. */
export function worstOf(...faults: (StoredReason | undefined)[]): StoredReason | undefined {
  return faults.find((one) => one && endsTasks(one)) ?? faults.find(Boolean)
}

/** Drivers since version 565 report a recovery action. Older ones only report whether a reset is required. */
function needsReset(gpu: Element): StoredReason | undefined {
  const action = text(gpu['gpu_recovery_action'])
  const old = text(child(gpu, 'gpu_reset_status')?.['reset_required'])
  // The driver asks for the reset only after the running work has finished.
  if (action === 'Drain and Reset') return fault('gpu_repair_pending', message('gpu.recovery', { action }))
  if (action !== undefined && action !== 'None')
    return fault('gpu_needs_reset', message('gpu.recovery', { action }))
  if (old === 'Yes') return fault('gpu_needs_reset', message('gpu.needs_reset'))
  return undefined
}

function brokenMemory(gpu: Element): StoredReason | undefined {
  const rows = child(gpu, 'remapped_rows')
  const broken = text(rows?.['remapped_row_failure']) === 'Yes'
  const unrepairable = text(child(gpu, 'ecc_errors')?.['unrepairable_memory']) === 'Yes'
  if (!broken && !unrepairable) return undefined
  return fault('gpu_memory_broken', message('gpu.memory_broken'))
}

/**
 * Counted since the driver was loaded or the device was reset. The GPUs that support MIG contain an error in their DRAM: the
 * driver ends only the processes that it has hit, and otherwise reports Xid 95 and requires a reset.
 * Source: https://docs.nvidia.com/deploy/a100-gpu-mem-error-mgmt/
 */
function memoryErrors(gpu: Element): StoredReason | undefined {
  const now = child(child(gpu, 'ecc_errors'), 'volatile')
  const older = child(now, 'double_bit')
  const counts = [
    now?.['dram_uncorrectable'],
    now?.['sram_uncorrectable'],
    now?.['sram_uncorrectable_parity'],
    now?.['sram_uncorrectable_secded'],
    older?.['total'],
  ]
  const errors = counts.reduce<number>((sum, count) => sum + (number(count) ?? 0), 0)
  if (!errors) return undefined
  const supportsMig = text(child(gpu, 'mig_mode')?.['current_mig']) !== undefined
  const isContained = supportsMig && errors === number(now?.['dram_uncorrectable'])
  return fault(isContained ? 'gpu_repair_pending' : 'gpu_memory_errors', message('gpu.ecc', { errors }))
}

function waitsForRepair(gpu: Element): StoredReason | undefined {
  const rows = text(child(gpu, 'remapped_rows')?.['remapped_row_pending'])
  const retired = child(gpu, 'retired_pages')
  const pages = text(retired?.['pending_retirement']) ?? text(retired?.['pending_blacklist'])
  if (rows !== 'Yes' && pages !== 'Yes') return undefined
  return fault('gpu_repair_pending', message('gpu.repair_pending'))
}

const fault = (code: string, words: Message): StoredReason => ({ code, text: words })

/** Running tasks continue under these faults, because the device still works or its state is unknown. */
const survivable = new Set(['gpu_repair_pending', 'gpu_memory_broken', 'driver_silent', 'gpu_not_attachable'])

/** Returns whether a fault is fatal for the tasks on the device. */
export const endsTasks = ({ code }: StoredReason): boolean => !survivable.has(code)
