// Decides which jobs are handed over with a project.
import type { JobScope } from '../../../contract/kinds/project.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import type { ProjectRow } from '../../state/tracking/projects.ts'
import { hasNoProject, isUnmasked, namesOfProject, projectOfJob } from '../../state/workloads/projects.ts'
import { isMovable } from './rules/workloads.ts'

export class ProjectJobs {
  /** Whether an owner has offered the project. The receiver then sees the plan, and must not see the jobs that stay. */
  readonly isOffer: boolean
  readonly owner: string
  readonly #state: State
  readonly #names: readonly string[]
  readonly #withRuns: ReadonlySet<string>
  readonly #scope: JobScope

  /** `withRuns` are the IDs of the jobs that have runs in the project. `offered` is undefined for an admin's handover. */
  constructor(state: State, project: ProjectRow, withRuns: readonly string[], offered: JobScope | undefined) {
    this.isOffer = !!offered
    this.#state = state
    this.owner = project.owner
    this.#names = namesOfProject(state, project)
    this.#withRuns = new Set(withRuns)
    this.#scope = offered ?? 'all'
  }

  /** Whether the plan must account for a job of the owner, because it is in the project or has runs there. */
  concerns(row: WorkloadRow): boolean {
    return this.#isIn(row) || this.#withRuns.has(row.id)
  }

  /** Returns why a top-level job stays, although the plan concerns it or one of its children. */
  whyStays(root: WorkloadRow) {
    // Other users can move runs into a project, so only an admin's handover follows runs to their jobs.
    if (!this.#isIn(root) && (this.isOffer || !hasNoProject(root))) return 'other_project'
    if (this.#scope === 'none') return 'not_offered'
    if (this.#scope === 'masked' && isUnmasked(root)) return 'unmasked'
    return isMovable(this.#state, root) ? undefined : 'active_job'
  }

  #isIn(row: WorkloadRow): boolean {
    return this.#names.includes(projectOfJob(row))
  }
}
