// An MLflow experiment is a project. Its ID is the project's number, and deleting it archives the project.
import { ProblemError } from '../../../contract/index.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { projectKind } from '../../../contract/kinds/project.ts'
import { authorize, mayKnowResource } from '../../api/access/authorize.ts'
import { ResourceService } from '../../api/resources.ts'
import { type Caller, callerMay, confinedError, reaches } from '../../api/tracking/caller.ts'
import {
  commitOrSpool,
  createProject,
  ensureProject,
  projectNamed,
  projectTitled,
  usualProject,
} from '../../api/tracking/projects.ts'
import { allProjects, projectByNumber, type ProjectRow, titleOf } from '../../state/projects.ts'
import { resourceTarget } from '../../state/references.ts'
import { notFound } from './errors.ts'
import { ExperimentId, Key, list, searchFields, Tag, Title, toPairs, toRecord, View } from './fields.ts'
import { type Context, parse, retrying, route } from './route.ts'
import { search, searchRoute } from './search.ts'
import { checkOnlyOwnRuns } from '../../kinds/project/service.ts'

/** Looks up a project that the caller can see. ID 0 is the task's project, or else the caller's default project. */
export function visibleProject({ deps, caller }: Context, id: number): ProjectRow | undefined {
  const state = deps.tracking.state()
  const row = id ? projectByNumber(state, id) : projectNamed(state, caller, usualProject(caller))
  return row && mayKnowResource(caller.user, row) ? row : undefined
}

/** Like `visibleProject`, but creates project 0 if needed. Throws ProblemError `not_found`. */
export async function findProject(context: Context, id: number): Promise<ProjectRow> {
  if (id === 0) return ensureProject(context.deps, context.caller)
  const row =
    visibleProject(context, id) ??
    (await context.deps.cluster.barrier().then(() => visibleProject(context, id)))
  if (!row) throw notFound(`Experiment ${id}`)
  return row
}

const experimentView = (caller: Caller, row: ProjectRow) => ({
  experiment_id: String(row.status.number),
  name: row.owner === caller.user.name ? titleOf(row) : row.id,
  artifact_location: `mlflow-artifacts:/${row.status.number}`,
  lifecycle_stage: row.spec.archived ? 'deleted' : 'active',
  creation_time: Date.parse(row.created_at),
  last_update_time: Date.parse(row.updated_at),
  tags: reaches(caller, row) ? toPairs(row.spec.tags) : [],
  workspace: 'default',
})

async function editable(context: Context, id: number): Promise<ProjectRow> {
  const row = await findProject(context, id)
  if (!reaches(context.caller, row)) throw confinedError(`project ${row.id}`)
  authorize(context.caller.user, 'project:edit', resourceTarget(row))
  return row
}

/** The workers of one job often set tags at the same moment. */
const update = (context: Context, id: number, change: (row: ProjectRow) => SpecOf<'project'>) =>
  retrying('precondition_failed', async () => {
    const { deps, caller } = context
    const row = await editable(context, id)
    const input = parse(projectKind.input, change(row))
    await new ResourceService(deps, 'project').put(caller.user, row.id, input, {
      ifVersion: row.resource_version,
    })
  })

async function setTags(context: Context, id: number, tags: Record<string, string>): Promise<void> {
  const row = await editable(context, id)
  // Scripts set the same tags at every start.
  const isSet = Object.entries(tags).every(([key, value]) => row.spec.tags?.[key] === value)
  if (isSet && context.deps.tracking.spool.isStalled) return
  const change = ({ spec }: ProjectRow) => ({ tags: { ...spec.tags, ...tags } })
  parse(projectKind.input, change(row))
  const commit = () => update(context, id, change).then(() => row)
  await commitOrSpool(context.deps, context.caller, commit, () => ({ number: row.status.number, tags }))
}

const id = { experiment_id: ExperimentId }

const setArchived = (archived: boolean) =>
  route('project:edit', id, async ({ experiment_id }, context) => {
    const { deps, caller } = context
    if (archived)
      await checkOnlyOwnRuns(deps, caller.user, await editable(context, experiment_id), {
        isPermanent: false,
      })
    await update(context, experiment_id, ({ spec }) => {
      if (!!spec.archived === archived)
        throw notFound(`${archived ? 'Active' : 'Deleted'} experiment ${experiment_id}`)
      return { archived }
    })
  })

const searchExperiments = searchRoute(
  'project:read',
  { ...searchFields, view_type: View },
  (query, { deps, caller }) => {
    const all = allProjects(deps.tracking.state())
      .filter((row) => callerMay(caller, 'project:read', row))
      .map((row) => experimentView(caller, row))
      .filter(({ lifecycle_stage }) => ['all', lifecycle_stage].includes(query.view_type))
    const { items, next_page_token } = search(
      all,
      query,
      {
        name: (one) => one.name,
        experiment_id: (one) => Number(one.experiment_id),
        creation_time: (one) => one.creation_time,
        last_update_time: (one) => one.last_update_time,
      },
      ['experiment_id DESC'],
    )
    return { experiments: items, next_page_token }
  },
)

export const experimentRoutes = {
  'POST mlflow/experiments/create': route(
    'project:create',
    { name: Title, tags: list(Tag, 100) },
    async ({ name, tags }, { deps, caller }) => {
      const row = await createProject(deps, caller, name, parse(projectKind.input, { tags: toRecord(tags) }))
      return { experiment_id: String(row.status.number) }
    },
  ),

  'GET mlflow/experiments/get': route('project:read', id, async ({ experiment_id }, context) => ({
    experiment: experimentView(context.caller, await findProject(context, experiment_id)),
  })),

  'GET mlflow/experiments/get-by-name': route(
    'project:read',
    { experiment_name: Title },
    async ({ experiment_name: name }, { deps, caller }) => {
      const row = projectTitled(deps.tracking.state(), caller, name)
      if (!row && name !== 'Default') throw notFound(`Experiment ${name}`)
      return { experiment: experimentView(caller, row ?? (await ensureProject(deps, caller))) }
    },
  ),

  'GET mlflow/experiments/search': searchExperiments,
  'POST mlflow/experiments/search': searchExperiments,
  'POST mlflow/experiments/delete': setArchived(true),
  'POST mlflow/experiments/restore': setArchived(false),

  'POST mlflow/experiments/update': route(
    'project:edit',
    { ...id, new_name: Title },
    ({ experiment_id, new_name: title }, context) =>
      update(context, experiment_id, (row) => {
        if (context.caller.isConfined)
          throw new ProblemError(
            'forbidden',
            'Permission denied: a shared or team job cannot rename a project.',
          )
        const other = projectTitled(context.deps.tracking.state(), context.caller, title)
        if (other && other.id !== row.id)
          throw new ProblemError('already_exists', `Experiment ${title} already exists.`)
        return { title }
      }),
  ),

  'POST mlflow/experiments/set-experiment-tag': route(
    'project:edit',
    { ...id, ...Tag.shape },
    ({ experiment_id, key, value }, context) => setTags(context, experiment_id, { [key]: value }),
  ),

  'POST mlflow/experiments/delete-experiment-tag': route(
    'project:edit',
    { ...id, key: Key },
    ({ experiment_id, key }, context) =>
      update(context, experiment_id, ({ spec }) => {
        const { [key]: removed, ...tags } = spec.tags ?? {}
        if (removed === undefined) throw notFound(`Tag ${key}`)
        return { tags }
      }),
  ),
}
