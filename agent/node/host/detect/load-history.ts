import type { LoadPoint, LoadSpan, NodeLoad, Usage } from '../../../../contract/index.ts'

const minute = 60
/** The averaging interval and the retention of each series, in seconds. */
const retention = {
  minutes: { every: minute, for: 24 * 60 * minute },
  long: { every: 5 * minute, for: 7 * 24 * 60 * minute },
}
const spans: Readonly<Record<LoadSpan, { readonly from: keyof typeof retention; readonly seconds: number }>> =
  {
    '1h': { from: 'minutes', seconds: 60 * minute },
    '24h': { from: 'minutes', seconds: retention.minutes.for },
    '7d': { from: 'long', seconds: retention.long.for },
  }

/** The host's load since the agent started. It is stored only in memory. */
export class LoadHistory {
  readonly #means = { minutes: new Means(retention.minutes), long: new Means(retention.long) }

  note({ at, cpu_percent, memory_used, memory_total, gpus }: Usage): void {
    const busy = gpus.flatMap(({ utilization_percent }) => utilization_percent ?? [])
    const gpu = busy.length ? busy.reduce((sum, one) => sum + one, 0) / busy.length : null
    const figures = [cpu_percent, (100 * memory_used) / memory_total, gpu] as const
    const seconds = Math.floor(Date.parse(at) / 1000)
    for (const means of Object.values(this.#means)) means.add(seconds, figures)
  }

  read(span: LoadSpan): NodeLoad {
    const { from, seconds } = spans[span]
    const points = this.#means[from].points
    const newest = points.at(-1)?.[0] ?? 0
    return { every_seconds: retention[from].every, points: points.filter(([at]) => at > newest - seconds) }
  }
}

type Figures = readonly [cpu: number, memory: number, gpu: number | null]

class Means {
  readonly points: LoadPoint[] = []
  readonly #every: number
  readonly #most: number
  /** The running sums for the newest point. */
  #sums = [0, 0, 0].map(() => ({ total: 0, count: 0 }))

  constructor(of: { readonly every: number; readonly for: number }) {
    this.#every = of.every
    this.#most = of.for / of.every
  }

  add(seconds: number, figures: Figures): void {
    const at = seconds - (seconds % this.#every)
    if (this.points.at(-1)?.[0] === at) this.points.pop()
    else this.#sums = figures.map(() => ({ total: 0, count: 0 }))
    const [cpu, memory, gpu] = this.#sums.map((sum, which) => {
      const figure = figures[which] ?? null
      if (figure !== null) {
        sum.total += figure
        sum.count++
      }
      return sum.count ? Math.round((10 * sum.total) / sum.count) / 10 : null
    })
    this.points.push([at, cpu ?? 0, memory ?? 0, gpu ?? null])
    if (this.points.length > this.#most) this.points.shift()
  }
}
