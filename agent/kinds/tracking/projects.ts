import { hash, randomInt } from 'node:crypto'
import { failedWith, Name, ProblemError, permits } from '../../../contract/index.ts'
import type { InputOf } from '../../../contract/kinds/index.ts'
import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
import {
  allProjects,
  projectByNumber,
  type ProjectRow,
  unusedProjectName,
  ownProject,
} from '../../state/tracking/projects.ts'
import { resourceOf, resourceTarget } from '../../state/core/references.ts'
import type { State, TrackingWrite } from '../../state/state.ts'
import { authorize, mayKnowResource } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { ResourceService } from '../../api/resources.ts'
import { awaitNewest, type Caller, spooledSender } from './caller.ts'
import { isOrWasUser } from '../../state/users/user-ids.ts'
import { maxResources } from '../../state/resources/rules.ts'
import { resolveId } from '../../state/resources/ownership.ts'

/** Converts any text to a resource name. A digest is added if more than spaces had to change. */
export function slugOf(text: string): string {
  const dashed = text.replaceAll(' ', '-')
  if (Name.safeParse(dashed).success) return dashed
  const words = (text.match(/[A-Za-z0-9]+/g) ?? []).join('-').slice(0, 54)
  return [words, hash('sha256', text).slice(0, 8)].filter(Boolean).join('-')
}

const byId = (state: State, id: string) =>
  resourceOf(state, 'project', resolveId(state, 'project', id)) as ProjectRow | undefined

/** Looks up one of the caller's projects by its title, or any that the user can see as OWNER/NAME. */
export function projectTitled(state: State, { user }: Caller, title: string): ProjectRow | undefined {
  const own = ownProject(state, user.name, title)
  return [own, byId(state, title)].find((row) => row && mayKnowResource(user, row))
}

/** Like `projectTitled`, but a resource name comes first. */
export function projectNamed(state: State, caller: Caller, ref: string): ProjectRow | undefined {
  const own = byId(state, `${caller.user.name}/${ref}`)
  // A user who has handed over a project, and can no longer log to it, gets a new one.
  const isUsable =
    own && (own.owner === caller.user.name || permits(caller.user, 'project:log', resourceTarget(own)))
  const row = byId(state, ref) ?? (isUsable ? own : undefined)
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
  const { cluster, tracking } = deps
  const exists = new ProblemError('already_exists', `Project ${title} already exists.`)
  await awaitNewest(deps, caller)
  if (projectTitled(tracking.state(), caller, title)) throw exists
  const owner = caller.user.name
  const name = unusedProjectName(tracking.state(), owner, slugOf(title))
  const commit = async () => {
    const { id } = await new ResourceService(deps, 'project')
      .put(caller.user, name, { ...input, ...(name !== title && { title }) }, { ifVersion: 0 })
      .catch((error: unknown) => {
        throw projectTitled(cluster.state(), caller, title) ? exists : error
      })
    return byId(cluster.state(), id) as ProjectRow
  }
  return commitOrSpool(deps, caller, commit, () => {
    authorize(caller.user, 'project:create', { team: null })
    const most = maxResources(tracking.state(), 'project')
    if (allProjects(tracking.state()).filter((row) => row.owner === owner).length >= most)
      throw new ProblemError('limit_exceeded', `A user can have at most ${most} projects.`)
    // Other projects are numbered by their log entry, so this range is unused.
    return { number: randomInt(2 ** 47, 2 ** 48 - 1), create: { owner, name, title }, tags: input.tags ?? {} }
  })
}

/**
 * Changes a project through the leader with `commit`. If the leader does not respond to a task of this node, the change
 * that `spooled` returns goes to the spool instead.
 */
export async function commitOrSpool(
  deps: ServiceDeps,
  caller: Caller,
  commit: () => Promise<ProjectRow>,
  spooled: () => Omit<Extract<TrackingWrite, { type: 'project' }>, 'type'>,
): Promise<ProjectRow> {
  const { tracking } = deps
  const sender = spooledSender(deps, caller)
  if (!sender || !tracking.spool.isStalled)
    try {
      return await commit()
    } catch (error) {
      if (!sender || !failedWith(error, 'no_leader', 'outcome_unknown')) throw error
    }
  const write = { type: 'project', ...spooled(), sender } as const
  await tracking.spool.write(caller.user.name, write)
  return projectByNumber(tracking.state(), write.number) as ProjectRow
}

/** Returns a project, and creates it if it would be the caller's own. Throws ProblemError `not_found`. */
export async function ensureProject(deps: ServiceDeps, caller: Caller, ref = usualProject(caller)) {
  const find = () => projectNamed(deps.tracking.state(), caller, ref)
  if (!find()) await awaitNewest(deps, caller)
  const found = find()
  if (found) return found
  const [, owner = '', name = ref] = /^([^/]+)\/(.+)$/.exec(ref) ?? []
  const isOwn = owner === caller.user.name
  if (!isOwn && isOrWasUser(deps.cluster.state(), owner)) throw projectNotFound(ref)
  // The tasks of an array all create their project at the same moment.
  return createProject(deps, caller, isOwn ? name : ref).catch(
    (error: unknown) => find() ?? Promise.reject(error as Error),
  )
}
