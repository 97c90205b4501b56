import type { GpuProcess, StoredReason, Usage } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'

const unseen: StoredReason = { code: 'gpu_unseen', text: message('gpu.unseen') }

/**
 * Returns the devices of a node that must not be allocated now, with the reasons. A device without usage data is
 * blocked, because a process outside the cluster may be using it.
 */
export function blockedGpus(gpus: readonly string[], usage: Usage | null): ReadonlyMap<string, StoredReason> {
  const blocked = new Map<string, StoredReason>()
  if (!gpus.length) return blocked
  const seen = new Map(usage?.gpus.map((gpu) => [gpu.uuid, gpu]))
  for (const uuid of gpus) {
    const reason = whyBlocked(seen.get(uuid))
    if (reason) blocked.set(uuid, reason)
  }
  return blocked
}

function whyBlocked(seen: Usage['gpus'][number] | undefined): StoredReason | null {
  if (!seen) return unseen
  const foreign = (seen.processes ?? []).filter((process) => process.blocking)
  return seen.fault ?? (foreign.length ? outside(foreign) : null)
}

function outside(processes: readonly GpuProcess[]): StoredReason {
  const each = processes.map(({ pid, user, name, memory }) =>
    message('gpu.process', { name, pid, user, memory }),
  )
  return { code: 'gpu_in_use', text: message('gpu.in_use', { processes: each }) }
}
