// The API that the open-source wandb client (https://github.com/wandb/wandb) logs to. See docs/guide/wandb.md.
import { hash } from 'node:crypto'
import { type Action, type Actor, failedWith, ProblemError } from '../../../contract/index.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { mayKnowResource } from '../../api/access/authorize.ts'
import { awaitNewest, type Caller, callerOf } from '../../kinds/tracking/caller.ts'
import type { RunFiles } from '../../kinds/tracking/files.ts'
import {
  createProject,
  ensureProject,
  projectNamed,
  projectTitled,
  slugOf,
  usualProject,
} from '../../kinds/tracking/projects.ts'
import type { RunQueries } from '../../kinds/tracking/queries.ts'
import type { RunService } from '../../kinds/tracking/runs.ts'
import {
  allProjects,
  projectByNumber,
  type ProjectRow,
  titleOf,
  ownProject,
} from '../../state/tracking/projects.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import type { Manifests } from './manifests.ts'
import type { RunLists } from './run-lists.ts'
import { isOrWasUser } from '../../state/users/user-ids.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { defaultProject } from '../../../contract/kinds/project-jobs.ts'
import { ownershipsOf } from '../../state/resources/ownership.ts'

/** The services that wandb's requests are translated to. */
export interface WandbServices {
  readonly deps: ServiceDeps
  readonly runs: RunService
  readonly runQueries: RunQueries
  readonly runFiles: RunFiles
  readonly manifests: Manifests
  readonly runLists: RunLists
  readonly alerts: { raise(input: unknown, context: Context): Promise<void> }
}

export interface Context extends WandbServices {
  readonly actor: Actor
  readonly caller: Caller
  /** Where and how the client transfers a file of a run. */
  readonly links: {
    readonly uploadHeaders: readonly string[]
    readonly upload: (run: string, path: string) => string
    readonly download: (run: string, path: string) => string
  }
}

/** The context of a GraphQL request. */
export interface QueryContext extends Context {
  /** Returns a placeholder that becomes this JSON in the response, which the main thread then need not parse. */
  readonly embed: (json: string) => string
  /** Whether the client accepts a bare NaN or Infinity in the response. */
  readonly readsNaN: boolean
}

/** Returns the caller. Throws ProblemError `forbidden`. */
export function wandbCaller({ deps }: WandbServices, actor: Actor, action: Action): Caller {
  return { ...callerOf(deps.cluster.state(), actor, action), logger: 'wandb' }
}

/** A project as the client names it. */
export interface Place {
  readonly entity: string
  readonly project: string
}

/** The client's name for the project of a script that names none. */
export const unnamed = 'uncategorized'

const isTeamOf = ({ user }: Caller, entity: string) =>
  entity !== user.name && Object.hasOwn(user.teams ?? {}, entity)

/** Public code often names its author's entity. Unless that is one of the user's teams, the user takes its place. */
export function placeOf(caller: Caller, entity?: string | null, project?: string | null): Place {
  return {
    entity: entity && isTeamOf(caller, entity) ? entity : caller.user.name,
    project: project || unnamed,
  }
}

/** Returns our ID for a run. It depends only on the names in the client's links and requests. */
export const runIdOf = ({ entity, project }: Place, name: string): string =>
  hash('sha256', JSON.stringify(['wandb', entity, project, name])).slice(0, 32)

/** A team's project has the first title, unless its creator already had a project with that one. */
const teamTitles = ({ entity, project }: Place) => [project, `${entity}/${project}`]

/**
 * Returns the project of a place, which the caller may not be allowed to see. The entity can be any user or team. A
 * team's project is the oldest with that name. Its title and sharing can change, and would let a member redirect others.
 */
export function findProject({ deps, caller }: Context, place: Place): ProjectRow | undefined {
  const state = deps.tracking.state()
  const { entity, project } = place
  const isOwn = entity === caller.user.name || isTeamOf(caller, entity)
  const isOtherUser = !isOwn && isOrWasUser(state, entity)
  const isOtherTeam = !isOwn && !isOtherUser && state.teams.has(entity)
  if (project === unnamed && !isOtherTeam)
    return isOtherUser
      ? ownProject(state, entity, defaultProject)
      : projectNamed(state, caller, usualProject(caller))
  if (isOtherTeam || isTeamOf(caller, entity))
    return allProjects(state)
      .filter(
        ({ id, team }) =>
          team === entity && teamTitles(place).some((title) => resourceName(id) === slugOf(title)),
      )
      .sort(
        (a, b) =>
          Number(isNewTo(entity, a)) - Number(isNewTo(entity, b)) || a.status.number - b.status.number,
      )[0]
  if (!isOtherUser) return projectNamed(state, caller, project)
  return (
    ownProject(state, entity, project) ??
    allProjects(state).find((row) => row.id.startsWith(`${entity}/`) && titleOf(row) === project)
  )
}

/** A project that was handed over to a team must not take the runs of the team's own. */
const isNewTo = (team: string, row: ProjectRow) => ownershipsOf(row).some((one) => one.team !== team)

/** Returns the project for a new run, and creates it if needed. */
export async function projectFor(context: Context, place: Place): Promise<ProjectRow> {
  const { deps, caller } = context
  if (place.project === unnamed) return ensureProject(deps, caller)
  if (!isTeamOf(caller, place.entity)) return ensureProject(deps, caller, place.project)
  const found = findProject(context, place)
  if (found && mayKnowResource(caller.user, found)) return found
  if (found)
    throw new ProblemError('conflict', `The project ${place.project} of team ${place.entity} is private.`, {
      hint: 'Choose another project, or ask its owner to share it with the team.',
    })
  const own = (title: string) => projectTitled(deps.tracking.state(), caller, title)
  const title = own(place.project) ? `${place.entity}/${place.project}` : place.project
  // Without a leader, a task can create only a project of its owner.
  return createProject(deps, caller, title, { team: place.entity }).catch(
    (error: unknown) => findProject(context, place) ?? own(title) ?? Promise.reject(error as Error),
  )
}

/** Returns the run that a client names, if it exists. Throws ProblemError `conflict` if it is not the caller's to continue. */
export async function existingRun(
  context: Context,
  place: Place,
  name: string,
): Promise<StoredRun | undefined> {
  const isTaken = new ProblemError(
    'conflict',
    `The run ID ${name.slice(0, 200)} is taken by a run that you cannot continue.`,
    {
      hint: 'Choose another ID. If the run or its project is in the trash, restore it or run `submarine trash empty`.',
    },
  )
  const run = await loadIfExists(context, runIdOf(place, name)).catch((error: unknown) => {
    throw failedWith(error, 'not_found') ? isTaken : error
  })
  const team = run && projectByNumber(context.deps.tracking.state(), run.project)?.team
  if (run && run.owner !== context.caller.user.name && team !== place.entity) throw isTaken
  return run
}

/** Returns a run if it exists. Unlike `RunService.load`, this needs no leader to tell a task that it does not. */
export async function loadIfExists(context: Context, id: string): Promise<StoredRun | undefined> {
  const { deps, runs, caller } = context
  if (!(await deps.tracking.read('header', id))) await awaitNewest(deps, caller)
  return (await deps.tracking.read('header', id)) && runs.load(caller, id)
}

export const fieldOf = (run: StoredRun | undefined, kind: 'tag' | 'param' | 'attribute', key: string) =>
  run?.fields.find((field) => field.kind === kind && field.key === key)?.value

export const now = ({ deps }: Pick<Context, 'deps'>): number => (deps.now ?? Date.now)()

export const unsupported = (what: string, hint: string) =>
  new ProblemError('unsupported', `This cluster does not support ${what}.`, { hint })
