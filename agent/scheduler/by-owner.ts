import type { Workload } from '../state/workloads/queries.ts'

type Owned = Pick<Workload, 'owner' | 'team' | 'quota_team'>

/** Memoizes a value per owner and team, without building a key for each lookup. */
export class ByOwner<T> {
  readonly #make: (workload: Owned) => T
  /** A workload that only counts against a team cannot use its reservations, so it has a value of its own. */
  readonly #withNamedTeam = new Map<string, Map<string | null, T>>()
  readonly #others = new Map<string, Map<string | null, T>>()

  constructor(make: (workload: Owned) => T) {
    this.#make = make
  }

  of(workload: Owned): T {
    const cache = workload.team === null ? this.#others : this.#withNamedTeam
    let byTeam = cache.get(workload.owner)
    if (!byTeam) cache.set(workload.owner, (byTeam = new Map<string | null, T>()))
    let one = byTeam.get(workload.quota_team)
    if (one === undefined) byTeam.set(workload.quota_team, (one = this.#make(workload)))
    return one
  }

  forget(): void {
    this.#withNamedTeam.clear()
    this.#others.clear()
  }
}
