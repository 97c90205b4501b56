import type { SpecOf } from '../../contract/kinds/index.ts'
import { resourceOf, resourceRefs } from './references.ts'
import type { ResourceRow, State } from './state.ts'

/** `aliases` are the numbers that isolated nodes gave the project, because they did not know it. */
export type ProjectRow = ResourceRow<SpecOf<'project'>> & {
  readonly status: { readonly number: number; readonly aliases?: readonly number[] }
}

export const allProjects = ({ resources }: State) =>
  resourceRefs.find(resources, 'kind:project') as ProjectRow[]

export const projectByNumber = ({ resources }: State, number: number) =>
  resourceRefs.find(resources, `project-number:${number}`)[0] as ProjectRow | undefined

/** Returns `wanted`, with a number if the user has a project of that name. */
export function unusedProjectName(state: State, owner: string, wanted: string): string {
  let name = wanted
  for (let number = 2; resourceOf(state, 'project', `${owner}/${name}`); number++)
    name = `${wanted.slice(0, 58)}-${number}`
  return name
}

/** Returns the name by which its owner's MLflow clients know a project. */
export const titleOf = ({ id, owner, spec }: ProjectRow): string => spec.title ?? id.slice(owner.length + 1)
