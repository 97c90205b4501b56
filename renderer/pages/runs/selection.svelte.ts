import type { Run } from '../../../contract/tracking/run.ts'
import type { Router } from '../../app/router.svelte.ts'
import { listed } from '../compare/chosen.ts'

/** The end of an ID tells a project's runs apart, and keeps the address short. */
const shortId = ({ id }: Run) => id.slice(-10)

/** Holds the selected runs of a project in the URL. After a reload, runs of other pages count once their page was shown. */
export class RunSelection {
  readonly #router: Router
  readonly #page: () => readonly Run[]
  readonly #seen = new Map<string, Run>()

  constructor(router: Router, page: () => readonly Run[]) {
    this.#router = router
    this.#page = page
  }

  get runs(): readonly Run[] {
    for (const run of this.#page()) this.#seen.set(shortId(run), run)
    return listed(this.#router.query('selected')).flatMap((id) => this.#seen.get(id) ?? [])
  }
  set runs(runs: readonly Run[]) {
    this.#router.setQuery({ selected: runs.map(shortId).join() })
  }
}
