import type { SpecOf } from '../../contract/kinds/index.ts'
import { resourceRefs } from './references.ts'
import type { ResourceRow, State } from './state.ts'

export type ProjectRow = ResourceRow<SpecOf<'project'>> & { readonly status: { readonly number: number } }

export const allProjects = ({ resources }: State) =>
  resourceRefs.find(resources, 'kind:project') as ProjectRow[]

export const projectByNumber = ({ resources }: State, number: number) =>
  resourceRefs.find(resources, `project-number:${number}`)[0] as ProjectRow | undefined

/** Returns the name by which its owner's MLflow clients know a project. */
export const titleOf = ({ id, owner, spec }: ProjectRow): string => spec.title ?? id.slice(owner.length + 1)
