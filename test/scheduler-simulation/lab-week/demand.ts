// The workload of a lab with 8 GPUs. These are assumptions, not measurements; docs/simulate.md lists them.
import { Rng } from '../../../raft/testing/rng.ts'
import type { HostSpec } from '../lab.ts'

export const minute = 60_000
const hour = 60 * minute

export const hosts: HostSpec[] = ['gpu-1', 'gpu-2'].map((name) => ({
  name,
  cpus: 64,
  memoryGib: 256,
  gpus: 4,
  model: 'RTX 4090',
  gpuMemoryGib: 24,
  driver: '580.95.05',
}))

/** The memory that a task really uses, in GiB. */
export interface Footprint {
  readonly hostGib: number
  readonly gpuGib: number
}

/** Times are in ms since the start, which is a Monday at midnight. */
export interface Job extends Footprint {
  readonly at: number
  readonly owner: string
  readonly priority: 'low' | 'normal'
  readonly gpus: number
  readonly ms: number
  /** It saves a checkpoint on SIGTERM. Any other job starts again from the beginning. */
  readonly saves: boolean
}

/** The user of a notebook, or the clients of a model. */
export interface Visitor extends Footprint {
  readonly kind: 'session' | 'replica'
  readonly owner: string
  readonly visits: readonly { readonly at: number; readonly ms: number }[]
}

export function demandOf(seed: number, days: number): { jobs: Job[]; visitors: Visitor[] } {
  const rng = new Rng(seed)
  const between = (least: number, most: number) => least + (most - least) * rng.float()
  const logNormal = (median: number, sigma: number) =>
    median * Math.exp(sigma * Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float()))
  const workdays = Array.from({ length: days }, (_, day) => day).filter((day) => day % 7 < 5)
  const visitsOf = (length: number, gap: number) =>
    workdays.flatMap((day) => {
      const visits = []
      for (let at = between(8, 11) * hour; at < 18 * hour;) {
        const ms = logNormal(length, 0.8)
        visits.push({ at: day * 24 * hour + at, ms })
        at += ms + logNormal(gap, 1.5)
      }
      return visits
    })
  const owners = ['ana', 'ben', 'chen', 'dora']
  const notebooks = owners.map((owner): Visitor => ({
    kind: 'session',
    owner,
    hostGib: between(2, 10),
    gpuGib: between(2, 12),
    visits: visitsOf(15 * minute, 15 * minute),
  }))
  const model: Visitor = {
    kind: 'replica',
    owner: 'ana',
    hostGib: 3,
    gpuGib: 16,
    visits: visitsOf(2 * minute, 30 * minute),
  }
  const jobs = workdays.flatMap((day) =>
    Array.from({ length: 24 }, (_, at): Job => {
      const isLow = at % 3 === 0
      return {
        at: (day * 24 + between(9, 19)) * hour,
        owner: owners[at % owners.length] ?? '',
        priority: isLow ? 'low' : 'normal',
        gpus: !isLow && rng.float() < 0.2 ? 2 : 1,
        ms: logNormal(isLow ? 6 * hour : 45 * minute, 0.8),
        saves: rng.float() < 1 / 3,
        hostGib: between(4, 16),
        gpuGib: between(6, 22),
      }
    }),
  )
  return { jobs: jobs.sort((a, b) => a.at - b.at), visitors: [...notebooks, model] }
}
