import type { MetricSeries } from '../../../contract/index.ts'

type Point = MetricSeries['points'][number]
interface Bucket {
  readonly least: Point
  readonly most: Point
  readonly count: number
}

/**
 * Downsamples a series of unknown length, using memory for about `limit` points. It retains the first and last point,
 * and the minimum and maximum of each bucket, so that no peak disappears from a chart.
 */
export class Downsampler {
  readonly #limit: number
  /** All points, until there are too many. */
  #all: Point[] = []
  #buckets: Bucket[] | undefined
  #width = 1
  #first: Point | undefined
  #last: Point | undefined

  constructor(limit: number) {
    this.#limit = limit
  }

  add(point: Point): void {
    this.#first ??= point
    this.#last = point
    if (!this.#buckets) {
      this.#all.push(point)
      if (this.#all.length <= this.#limit) return
      const all = this.#all
      this.#all = []
      this.#buckets = []
      for (const each of all) this.#put(each)
    } else this.#put(point)
  }

  /** The approximate number of retained points. */
  get size(): number {
    return this.#buckets ? 2 * this.#buckets.length + 2 : this.#all.length
  }

  points(): Point[] {
    if (!this.#buckets) return [...this.#all]
    const inner = this.#buckets.flatMap(({ least, most }) => [least, most])
    const retained = [this.#first, ...inner, this.#last].filter((point) => point !== undefined)
    // The same point can be the first, the minimum and the last.
    return [...new Set(retained)]
  }

  #put(point: Point): void {
    const bucketCount = Math.floor((this.#limit - 2) / 2)
    if (bucketCount === 0) return
    const isOpen = (bucket: Bucket | undefined) => bucket !== undefined && bucket.count < this.#width
    let buckets = this.#buckets ?? []
    if (!isOpen(buckets.at(-1)) && buckets.length >= bucketCount) {
      this.#width *= 2
      buckets = halved(buckets)
    }
    const one = { least: point, most: point, count: 1 }
    const last = buckets.at(-1)
    if (last && isOpen(last)) buckets[buckets.length - 1] = join(last, one)
    else buckets.push(one)
    this.#buckets = buckets
  }
}

function halved(buckets: readonly Bucket[]): Bucket[] {
  const joined: Bucket[] = []
  for (let at = 0; at < buckets.length; at += 2) {
    const a = buckets[at]
    const b = buckets[at + 1]
    if (a) joined.push(b ? join(a, b) : a)
  }
  return joined
}

/** Merges two buckets, keeping the minimum and maximum in their original order. Numbers are preferred to NaN. */
function join(a: Bucket, b: Bucket): Bucket {
  const points = [a.least, a.most, b.least, b.most]
  const numbers = points.filter((point) => !Number.isNaN(Number(point[1])))
  const from = numbers.length ? numbers : points
  const low = from.reduce((least, point) => (Number(point[1]) < Number(least[1]) ? point : least))
  const high = from.reduce((most, point) => (Number(point[1]) > Number(most[1]) ? point : most))
  const [least, most] = points.indexOf(low) <= points.indexOf(high) ? [low, high] : [high, low]
  return { least, most, count: a.count + b.count }
}
