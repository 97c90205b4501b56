import { Rng } from '../../raft/testing/rng.ts'
import { generate, hostsFor, type Mix, specOf } from './jobs.ts'
import { Lab } from './lab.ts'
import type { Policy } from './policies.ts'

/**
 * Returns the fraction of shared GPUs that is allocated when the requests reach the cluster's capacity. Single tasks
 * arrive one by one and never end, and a task that does not fit is dropped (Weng et al., USENIX ATC 2023).
 */
export function allocatedAtFullDemand(mix: Mix, policy: Policy): number {
  const rng = new Rng(mix.seed, 1)
  const lab = new Lab(hostsFor(mix.gpus).map((host) => ({ ...host, shared: true })))
  let requested = 0
  let allocated = 0
  for (const job of generate({ ...mix, days: 1, load: 1 })) {
    if (requested >= mix.gpus) break
    if (job.tasks > 1) continue
    const part = job.gpus === 1 && rng.float() < 0.6 ? rng.between(1, 8) / 10 : 1
    const resources = { gpus: job.gpus * part, cpus: job.cpus * part, memoryGib: job.memoryGib * part }
    lab.submit(job.id, specOf({ ...job, ...resources, priority: 'normal' }), job.owner)
    const placement = policy(lab).find(({ type }) => type === 'workload.place')
    lab.must(placement ?? { type: 'workload.stop', id: job.id })
    requested += resources.gpus
    if (placement) allocated += resources.gpus
  }
  return allocated / mix.gpus
}
