// Decides which project a job is in. See docs/design/credentials.md#jobs-in-shared-projects.
import { permits } from '../../../contract/index.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
import { resourceOf, resourceTarget } from '../core/references.ts'
import type { Transaction } from '../core/transaction.ts'
import { supportsLevel } from '../nodes/upgrade.ts'
import { isNamedBy, resolveId } from '../resources/ownership.ts'
import type { State, WorkloadRow } from '../state.ts'
import { type ProjectRow, titleOf } from '../tracking/projects.ts'
import { userActorOf } from '../users/user-ids.ts'

type Job = Pick<WorkloadRow, 'project' | 'owner' | 'handed_over_from' | 'spec'>
export type ProjectTables = Pick<State, 'resources' | 'users' | 'teams'>

/** Returns the project of a job as `OWNER/NAME`. It need not exist, because only the first run creates it. */
export const projectOfJob = ({ project, owner, handed_over_from = owner, spec }: Job): string =>
  project ?? resourceId(handed_over_from, spec.project ?? defaultProject)

/** Whether a job is from before version 0.6, so that its log may show secrets. */
export const isUnmasked = (row: Pick<WorkloadRow, 'project'>): boolean => row.project === undefined

/** Whether neither the spec nor the script of a job has chosen its project. */
export const hasNoProject = (row: Job): boolean =>
  !row.spec.project && projectOfJob(row) === resourceId(row.handed_over_from ?? row.owner, defaultProject)

/** Returns the `project` field of a new job. A sampler or a skipped step has no project in its own spec. */
export function projectMark(state: State, row: Job & Pick<WorkloadRow, 'parent'>): Pick<Job, 'project'> {
  if (!supportsLevel(state, 5)) return {}
  const parent = state.workloads.get(row.parent ?? '')
  return { project: projectOfJob(!row.spec.project && parent?.spec.project ? parent : row) }
}

/** Puts a job that has no project into the one that its script logs to. A sweep follows its first trial. */
export function joinProject(tx: Transaction, id: string | undefined, project: ProjectRow): void {
  const row = tx.get('workloads', id ?? '')
  if (!row || isUnmasked(row) || !hasNoProject(row) || row.project === project.id) return
  tx.put('workloads', row.id, { ...row, project: project.id })
  if (tx.get('workloads', row.parent ?? '')?.spec.sweep) joinProject(tx, row.parent, project)
}

/** Returns the values of `projectOfJob` that mean a project: its ID, its aliases, and the title that its owner uses. */
export function namesOfProject(state: ProjectTables, project: ProjectRow): string[] {
  const { id, owner, aliases = [] } = project
  const named = (name: string) => resourceOf(state, 'project', resolveId(state, 'project', name))
  const names = [id, ...aliases.filter((alias) => named(alias)?.id === id)]
  const title = `${owner}/${titleOf(project)}`
  if (names.includes(title) || !isNamedBy(project, owner)) return names
  // As for runs, a name comes before a title, unless its project was handed over and is closed to the former owner.
  const other = named(title)
  const user = userActorOf(state, owner)
  const isTaken =
    other && (other.owner === owner || !user || permits(user, 'project:log', resourceTarget(other)))
  return isTaken ? names : [...names, title]
}
