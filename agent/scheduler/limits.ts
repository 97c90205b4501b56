import type { StoredReason } from '../../contract/index.ts'
import { hasBudget, overBudget } from '../state/quotas/budget.ts'
import { usageOf, type Use } from '../state/scheduling/allocations.ts'
import { askOf, overLimitsOf, plus, remainingQuota } from '../state/quotas/quota.ts'
import { subjectsOf } from '../state/quotas/billing.ts'
import type { State } from '../state/state.ts'
import { ByOwner } from './by-owner.ts'
import type { Gang } from './gang.ts'
import { overStorage, storageOf } from '../state/storage/storage.ts'

/** Checks quotas as `apply` does, including the placements of the current pass. */
export class QuotaCheck {
  readonly #state: State
  readonly #now: number
  readonly #used = new Map<string, Use>()
  /** Cached, because every lane needs it in every pass. */
  readonly #remainingQuota = new ByOwner((workload) => remainingQuota(this.#state, workload, this.useOf))
  /** Cached, because a monthly budget check reads all running tasks. */
  readonly #budget = new ByOwner((workload) => overBudget(this.#state, workload, this.#now))
  readonly #storage = new ByOwner(({ owner }) => storageOf(this.#state, owner))
  readonly #hasBudgets: boolean
  readonly #subjects = new ByOwner(subjectsOf)
  /** Cached results for workloads without running tasks, by subject and gang family. */
  readonly #verdicts = new Map<string, Map<string, StoredReason | null>>()

  constructor(state: State, now: number) {
    this.#state = state
    this.#now = now
    this.#hasBudgets = state.quotas.some(({ limits }) => hasBudget(limits))
  }

  readonly useOf = (subject: string): Use => {
    let used = this.#used.get(subject)
    if (!used) this.#used.set(subject, (used = usageOf(this.#state, subject)))
    return used
  }

  /** Returns why the gang would exceed a quota or budget. `first` means that its workload has no running tasks. */
  over(gang: Gang, first: boolean): StoredReason | null {
    if (!this.#state.quotas.size) return this.spent(gang)
    const { workload, parts } = gang
    if (!isWithin(this.#remainingQuota.of(workload), parts, first))
      for (const subject of this.#subjects.of(workload)) {
        const over = this.#overOf(subject, gang, first)
        if (over) return over
      }
    return this.spent(gang)
  }

  /** Returns a reason if a monthly budget or the storage quota is exhausted. */
  spent({ workload }: Gang): StoredReason | null {
    const budget = this.#hasBudgets ? this.#budget.of(workload) : null
    return budget ?? overStorage(this.#state, workload.id, () => this.#storage.of(workload))
  }

  #overOf(subject: string, { family, tasks }: Gang, first: boolean): StoredReason | null {
    const judge = () => overLimitsOf(this.#state, subject, askOf(this.#state, tasks, first), this.useOf)
    if (!first) return judge()
    let known = this.#verdicts.get(subject)
    if (!known) this.#verdicts.set(subject, (known = new Map<string, StoredReason | null>()))
    if (!known.has(family)) known.set(family, judge())
    return known.get(family) ?? null
  }

  /** Adds the usage of a gang that this pass has placed. */
  charge({ workload, tasks }: Gang, first: boolean): void {
    const ask = askOf(this.#state, tasks, first)
    for (const subject of this.#subjects.of(workload)) {
      this.#used.set(subject, plus(this.useOf(subject), ask))
      this.#verdicts.delete(subject)
    }
    this.#remainingQuota.forget()
  }
}

/** A fast check. False is not final, because a gang may not request the resource whose limit is exceeded. */
function isWithin(remaining: Use, parts: Gang['parts'], first: boolean): boolean {
  let { gpu, cpu, memory, disk } = remaining
  for (const { shape, tasks } of parts) {
    gpu -= tasks.length * shape.gpu
    cpu -= tasks.length * shape.cpu
    memory -= tasks.length * shape.memory
    disk -= tasks.length * shape.disk
  }
  return gpu >= 0 && cpu >= 0 && memory >= 0 && disk >= 0 && remaining.running >= (first ? 1 : 0)
}
