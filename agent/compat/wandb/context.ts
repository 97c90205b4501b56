// The API that the open-source wandb client (https://github.com/wandb/wandb) logs to. See docs/guide/wandb.md.
import { hash } from 'node:crypto'
import { type Action, type Actor, permits, ProblemError } from '../../../contract/index.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { awaitNewest, type Caller, callerOf, reaches } from '../../api/tracking/caller.ts'
import type { RunFiles } from '../../api/tracking/files.ts'
import { createProject, ensureProject, projectNamed, usualProject } from '../../api/tracking/projects.ts'
import type { RunQueries } from '../../api/tracking/queries.ts'
import type { RunService } from '../../api/tracking/runs.ts'
import { allProjects, type ProjectRow, titleOf } from '../../state/projects.ts'
import { resourceTarget } from '../../state/references.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'

/** The services that wandb's requests are translated to. */
export interface WandbServices {
  readonly deps: ServiceDeps
  readonly runs: RunService
  readonly runQueries: RunQueries
  readonly runFiles: RunFiles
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

/** Returns the caller. Throws ProblemError `forbidden`, or `unsupported` during an upgrade from 0.2. */
export function wandbCaller({ deps }: WandbServices, actor: Actor, action: Action): Caller {
  const caller = callerOf(deps.cluster.state(), actor, action)
  if (supportsLevel(deps.cluster.state(), 2)) return { ...caller, logger: 'wandb' }
  throw unsupported('wandb while a node runs version 0.2', 'Ask an admin to finish the upgrade.')
}

/** A project as the client names it. */
export interface Place {
  readonly entity: string
  readonly project: string
}

/** The client's name for the project of a script that names none. */
const unnamed = 'uncategorized'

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

/** Returns an existing project. The entity can also be another user who has shared it. */
export function findProject({ deps, caller }: Context, { entity, project }: Place): ProjectRow | undefined {
  const state = deps.tracking.state()
  if (project === unnamed) return projectNamed(state, caller, usualProject(caller))
  const named = allProjects(state).filter(
    (row) => titleOf(row) === project && permits(caller.user, 'project:read', resourceTarget(row)),
  )
  const ofEntity = named
    .filter((row) => (isTeamOf(caller, entity) ? row.team : row.owner) === entity)
    .sort((a, b) => a.status.number - b.status.number)
  return ofEntity.find((row) => reaches(caller, row)) ?? projectNamed(state, caller, project)
}

/** Returns the project for a new run, and creates it if needed. */
export async function projectFor(context: Context, place: Place): Promise<ProjectRow> {
  const { deps, caller } = context
  if (place.project === unnamed) return ensureProject(deps, caller)
  const found = findProject(context, place)
  if (found) return found
  if (!isTeamOf(caller, place.entity)) return ensureProject(deps, caller, place.project)
  return createProject(deps, caller, place.project, { team: place.entity }).catch(
    (error: unknown) => findProject(context, place) ?? Promise.reject(error as Error),
  )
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
