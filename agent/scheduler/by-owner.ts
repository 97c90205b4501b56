import type { Workload } from '../state/workloads.ts'

type Owned = Pick<Workload, 'owner' | 'team'>

/** Memoizes a value per owner and team, without building a key for each lookup. */
export class ByOwner<T> {
  readonly #make: (workload: Owned) => T
  readonly #cache = new Map<string, Map<string | null, T>>()

  constructor(make: (workload: Owned) => T) {
    this.#make = make
  }

  of(workload: Owned): T {
    let byTeam = this.#cache.get(workload.owner)
    if (!byTeam) this.#cache.set(workload.owner, (byTeam = new Map<string | null, T>()))
    let one = byTeam.get(workload.team)
    if (one === undefined) byTeam.set(workload.team, (one = this.#make(workload)))
    return one
  }

  forget(): void {
    this.#cache.clear()
  }
}
