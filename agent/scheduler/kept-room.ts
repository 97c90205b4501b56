import type { Workload } from '../cluster/workloads.ts'
import type { Take } from './board.ts'
import { type Gang, hasGpus } from './gang.ts'
import { applyingTo, boundsFor, charge, type Hold, within } from './holds.ts'
import type { Leaving } from './leaving.ts'
import type { Bounds } from './place.ts'
import type { Calendar } from './reservations.ts'
import { type Why, why } from './words.ts'

/** Room that one pass keeps: for those who are ahead, for whom others leave, and for reservations. */
export class KeptRoom {
  readonly holds: Hold[] = []
  readonly #calendar: Calendar
  readonly #leaving: Leaving
  readonly #bounds = new Map<string, Bounds>()

  constructor(calendar: Calendar, leaving: Leaving) {
    this.#calendar = calendar
    this.#leaving = leaving
  }

  add(hold: Hold): void {
    this.holds.push(hold)
    this.#bounds.clear()
  }

  /** What a workload that ends at `end` may use beside it. Stands until something is placed or kept. */
  boundsFor(workload: Workload, end: number): Bounds {
    const key = `${this.#against(workload, end)} ${this.#calendar.key(workload)}`
    let known = this.#bounds.get(key)
    if (!known) {
      const beside = boundsFor(this.holds, workload, end, this.#leaving)
      this.#bounds.set(key, (known = within(beside, this.#calendar.boundsFor(workload))))
    }
    return known
  }

  /** Equal for gangs that fit the same places and from which the same is kept, whenever they end. */
  signature({ family, workload }: Gang): string {
    return `${family} | ${this.#against(workload, Infinity)} ${this.#calendar.signature(workload)}`
  }

  placed(workload: Workload, end: number, takes: readonly Take[]): void {
    for (const [key, bounds] of this.#bounds)
      if (takes.some(({ site }) => bounds.has(site.index))) this.#bounds.delete(key)
    charge(this.holds, workload, end, takes)
  }

  /** Why a workload that ends at `end` finds no room beside it; `from`: in so many ms begins the last of what is kept. */
  why(workload: Workload, now: number, end: number): Why & { readonly from: number } {
    const holds = applyingTo(this.holds, workload, end)
    const against = this.#calendar.against(workload)
    const begins = [...holds.map(({ at }) => at), ...against.map((row) => Date.parse(row.starts_at))]
    return why.kept(holds, against, Math.max(...begins) - now)
  }

  /** What was kept ahead since the first `from` holds is only told, not kept, from work without GPUs. */
  openToOthers(from: number): void {
    for (const [at, hold] of this.holds.entries())
      if (at >= from && hold.kind === 'ahead')
        this.holds[at] = { ...hold, isFor: (workload) => hold.isFor(workload) || !hasGpus(workload) }
    this.#bounds.clear()
  }

  /** Which holds are in the way of what ends at `end`: a digit each, some written as one number since every lane asks. */
  #against(workload: Workload, end: number): string {
    let against = ''
    let digits = 1
    for (const hold of this.holds) {
      digits = 2 * digits + (end > hold.at && !hold.isFor(workload) ? 1 : 0)
      if (digits < 2 ** 29) continue
      against += `${digits} `
      digits = 1
    }
    return `${against}${digits}`
  }
}
