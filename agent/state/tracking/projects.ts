import type { SpecOf } from '../../../contract/kinds/index.ts'
import { resourceOf, resourceRefs, trashRefs } from '../core/references.ts'
import type { ResourceRow, State, TrashRow } from '../state.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { isNamedBy, isReserved, resolveId } from '../resources/ownership.ts'

/** `aliases` are the numbers that isolated nodes gave the project, because they did not know it. */
export type ProjectRow = ResourceRow<SpecOf<'project'>> & {
  readonly status: { readonly number: number; readonly aliases?: readonly number[] }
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
