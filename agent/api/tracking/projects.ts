import { hash } from 'node:crypto'
import { Name, ProblemError } from '../../../contract/index.ts'
import type { InputOf } from '../../../contract/kinds/index.ts'
import { defaultProject } from '../../../contract/kinds/project.ts'
import { allProjects, type ProjectRow, titleOf } from '../../state/projects.ts'
import { resourceOf } from '../../state/references.ts'
import type { State } from '../../state/state.ts'
import { mayKnowResource } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { ResourceService } from '../resources.ts'
import type { Caller } from './caller.ts'

/** Converts any text to a resource name. A digest is added if more than spaces had to change. */
export function slugOf(text: string): string {
  const dashed = text.replaceAll(' ', '-')
  if (Name.safeParse(dashed).success) return dashed
  const words = (text.match(/[A-Za-z0-9]+/g) ?? []).join('-').slice(0, 54)
  return [words, hash('sha256', text).slice(0, 8)].filter(Boolean).join('-')
}

const byId = (state: State, id: string) => resourceOf(state, 'project', id) as ProjectRow | undefined

/** Looks up one of the caller's projects by its title, or any that the user can see as OWNER/NAME. */
export function projectTitled(state: State, { user }: Caller, title: string): ProjectRow | undefined {
  const own = allProjects(state).find((row) => row.owner === user.name && titleOf(row) === title)
  return [own, byId(state, title)].find((row) => row && mayKnowResource(user, row))
}

/** Like `projectTitled`, but a resource name comes first. */
export function projectNamed(state: State, caller: Caller, ref: string): ProjectRow | undefined {
  const row = byId(state, ref) ?? byId(state, `${caller.user.name}/${ref}`)
  return row && mayKnowResource(caller.user, row) ? row : projectTitled(state, caller, ref)
}

export const projectNotFound = (ref: string) =>
  new ProblemError('not_found', `Project ${ref} not found.`, {
    hint: "Run `submarine project list`. Write another user's project as OWNER/NAME.",
  })

/** Returns the name of the project that gets the caller's runs unless they choose one. */
export const usualProject = ({ job }: Caller): string => job?.workload.spec.project ?? defaultProject

/** Creates a private project with any title. Throws ProblemError `already_exists`. */
export async function createProject(
  deps: ServiceDeps,
  caller: Caller,
  title: string,
  input: InputOf<'project'> = {},
): Promise<ProjectRow> {
  const { cluster } = deps
  const exists = new ProblemError('already_exists', `Project ${title} already exists.`)
  await cluster.barrier()
  if (projectTitled(cluster.state(), caller, title)) throw exists
  let name = slugOf(title)
  for (let number = 2; byId(cluster.state(), `${caller.user.name}/${name}`); number++)
    name = `${slugOf(title).slice(0, 58)}-${number}`
  const { id } = await new ResourceService(deps, 'project')
    .put(caller.user, name, { ...input, ...(name !== title && { title }) }, { ifVersion: 0 })
    .catch((error: unknown) => {
      throw projectTitled(cluster.state(), caller, title) ? exists : error
    })
  return byId(cluster.state(), id) as ProjectRow
}

/** Returns a project, and creates it if it would be the caller's own. Throws ProblemError `not_found`. */
export async function ensureProject(deps: ServiceDeps, caller: Caller, ref = usualProject(caller)) {
  const find = () => projectNamed(deps.cluster.state(), caller, ref)
  if (!find()) await deps.cluster.barrier()
  const found = find()
  if (found) return found
  const [, owner = '', name = ref] = /^([^/]+)\/(.+)$/.exec(ref) ?? []
  const isOwn = owner === caller.user.name
  if (!isOwn && deps.cluster.state().users.has(owner)) throw projectNotFound(ref)
  // The tasks of an array all create their project at the same moment.
  return createProject(deps, caller, isOwn ? name : ref).catch(
    (error: unknown) => find() ?? Promise.reject(error as Error),
  )
}
