import { preemptionBounds } from '../state/scheduling/preemption.ts'
import type { ClusterIndex, Live } from './cluster-index.ts'
import type { VictimGang } from './victim-gangs.ts'

export interface Candidate extends Pick<VictimGang, 'workload' | 'level' | 'tasks'> {
  /** Billed GPU-seconds that would be lost. */
  readonly loss: number
  /** Set if the gang can be preempted only to reclaim borrowed GPUs, and not by priority. */
  readonly lender: boolean
}

/** The number of workloads examined per step. */
const mostAtOnce = 64
/** Returns the start of the window in which preemptions are counted (RFC 3339). */
const countedSince = (now: number) => new Date(now - preemptionBounds.withinMs).toISOString()
const wasOften = ({ preempted }: VictimGang, since: string): boolean =>
  preempted.length > 0 && preempted.filter((at) => at > since).length >= preemptionBounds.most

/** The preemption candidates of one pass, ordered by priority and then by the work that they would lose. */
export class VictimIndex {
  readonly #index: ClusterIndex
  readonly #now: number
  readonly #since: string
  readonly #known = new Map<string, readonly Candidate[]>()

  constructor(index: ClusterIndex, now: number) {
    this.#index = index
    this.#now = now
    this.#since = countedSince(now)
  }

  /** Returns the candidates with a priority below `level`. `reclaims` adds all others, which may have borrowed GPUs. */
  *below(level: number, reclaims: boolean): Generator<void, readonly Candidate[], void> {
    const key = `${level} ${reclaims}`
    const before = this.#known.get(key)
    if (before) return before
    const found: Candidate[] = []
    const all = (reclaims ? this.#index.live : this.#index.preemptible).values()
    while (this.#scanBatch(all, level, reclaims, found)) yield
    yield
    found.sort(order)
    yield
    this.#known.set(key, found)
    return found
  }

  /** Examines one batch, and returns whether more may remain. In the generator, these loops would allocate heavily. */
  #scanBatch(all: MapIterator<Live>, level: number, reclaims: boolean, found: Candidate[]): boolean {
    let scanned = 0
    for (const { victimGangs } of all) {
      for (const one of victimGangs) {
        if (this.#now - one.youngest <= preemptionBounds.youngestMs) continue
        const { workload, level: own, tasks } = one
        const lender = own >= level || !workload.preemptible || !!tasks[0]?.overdue
        if ((lender && !reclaims) || wasOften(one, this.#since)) continue
        const loss = one.billed * (this.#now / 1000) - one.billedSince
        found.push({ workload, level: own, tasks, loss, lender })
      }
      if (++scanned === mostAtOnce) return true
    }
    return false
  }
}

const order = (a: Candidate, b: Candidate): number =>
  a.level - b.level || a.loss - b.loss || ((a.tasks[0]?.id ?? '') < (b.tasks[0]?.id ?? '') ? -1 : 1)
