import type { SpecOf } from '../../../contract/kinds/index.ts'
import { resourceOf, resourceRefs, trashRefs } from '../core/references.ts'
import type { ResourceRow, State, TrashRow } from '../state.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { isNamedBy, isReserved, resolveId } from '../resources/ownership.ts'
import type { JobScope } from '../../../contract/kinds/project.ts'
import { isDefaultProject as isDefault } from '../../../contract/kinds/project-jobs.ts'

export type ProjectRow = ResourceRow<SpecOf<'project'>> & { readonly status: ProjectStatus }

interface ProjectStatus {
  readonly number: number
  /** The numbers that isolated nodes gave the project, because they did not know it. */
  readonly aliases?: readonly number[]
  /** Read them with `jobSharesOf`. Needs state level 5. */
  readonly job_shares?: readonly JobShare[]
  /** Read it with `offerOf`. Needs state level 5. */
  readonly offer?: { readonly to: string; readonly jobs: JobScope }
}

/** Lets `with`, a subject of the project's shares, read the jobs of `owner`, who has made this share. */
export interface JobShare {
  readonly owner: string
  readonly with: string
  readonly jobs: 'masked' | 'all'
  /** The project's names at that time. A name that it gets later may be that of other jobs. */
  readonly names: readonly string[]
  /** The index of the entry that made the share. */
  readonly since: number
}

/** Returns the open offer of a project. It ends with the receiver's share. */
export const offerOf = ({ status: { offer }, sharing }: ProjectRow): ProjectStatus['offer'] =>
  sharing.shares.some((one) => one.with === `user:${offer?.to}`) ? offer : undefined

export const isDefaultProject = ({ id, spec }: ProjectRow): boolean =>
  isDefault({ name: resourceName(id), title: spec.title })

/** Returns a project without its offer, and without the job shares of `owner` or of all users. */
export function withoutJobShares(row: ProjectRow, owner?: string): ProjectRow {
  const { offer: _, job_shares = [], ...status } = row.status
  const kept = job_shares.filter((share) => owner !== undefined && share.owner !== owner)
  return { ...row, status: { ...status, ...(kept.length > 0 && { job_shares: kept }) } }
}

export const allProjects = ({ resources }: State) =>
  resourceRefs.find(resources, 'kind:project') as ProjectRow[]

export const projectByNumber = ({ resources }: State, number: number) =>
  resourceRefs.find(resources, `project-number:${number}`)[0] as ProjectRow | undefined

export const trashedProjects = ({ trash }: State) =>
  trashRefs.find(trash, 'kind:project') as TrashRow<ProjectRow>[]

export const trashedProject = ({ trash }: State, number: number) =>
  trashRefs.find(trash, `project-number:${number}`)[0] as TrashRow<ProjectRow> | undefined

/** Like `projectByNumber`, but also finds a project in the trash. */
export const retainedProject = (state: State, number: number): ProjectRow | undefined =>
  projectByNumber(state, number) ?? trashedProject(state, number)?.content

/** Returns `wanted`, with a number if the user has or has handed over a project of that name. */
export function unusedProjectName(state: State, owner: string, wanted: string): string {
  let name = wanted
  for (
    let number = 2;
    isReserved(state, 'project', `${owner}/${name}`, owner) ||
    resourceOf(state, 'project', resolveId(state, 'project', `${owner}/${name}`, owner));
    number++
  )
    name = `${wanted.slice(0, 58)}-${number}`
  return name
}

/** Returns the name by which its owner's MLflow clients know a project. */
export const titleOf = ({ id, spec }: ProjectRow): string => spec.title ?? resourceName(id)

export const ownProject = (state: State, owner: string, title: string): ProjectRow | undefined =>
  allProjects(state).find((row) => isNamedBy(row, owner) && titleOf(row) === title)
