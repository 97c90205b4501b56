// A version of an artifact is a row of kind `artifact` with its manifest. Its files are where users look for them: those
// of a model in a logged model, and others in a directory of the run that logged them.
import { hash } from 'node:crypto'
import { ProblemError } from '../../../contract/index.ts'
import { allProjects, type ProjectRow } from '../../state/tracking/projects.ts'
import type { Condition } from '../../tracking/filter.ts'
import type { StoredRun } from '../../tracking/sqlite/runs.ts'
import { type Context, fieldOf, findProject, type Place } from './context.ts'

/** The metadata of an artifact version, stored in the attribute `wandb.artifact`. */
export interface Description extends Place {
  readonly type: string
  readonly version: number
  readonly digest: string
  readonly description: string | null
  /** JSON. */
  readonly metadata: string | null
  readonly aliases: readonly string[]
  readonly tags: readonly string[]
  /** The row that has the files, and the text that their paths start with. */
  readonly files: { readonly run: string; readonly prefix: string }
}

export interface Artifact extends Description {
  readonly row: StoredRun
}

/** The client refers to an artifact by a random ID of its own before the server has heard of it. */
export const artifactIdOf = (user: string, clientId: string): string =>
  `a-${hash('sha256', JSON.stringify([user, clientId])).slice(0, 32)}`

/** The client logs each table as an artifact too, with the media of its cells. */
export const tableDirectory = (user: string, clientId: string): string =>
  `media/table/${artifactIdOf(user, clientId)}`

/** Clients convert an artifact's ID from base64 to hex and back. */
export const encodeId = (id: string): string => btoa(id)
export const decodeId = (id: string): string => Buffer.from(id.slice(0, 100), 'base64').toString('latin1')

const notFound = (what: string) => new ProblemError('not_found', `Artifact ${what.slice(0, 200)} not found.`)

export const artifactOf = (row: StoredRun): Artifact => ({
  ...(JSON.parse(fieldOf(row, 'attribute', 'wandb.artifact') ?? '{}') as Description),
  row,
})

/** Throws ProblemError `not_found`, or `forbidden` if the caller wants to write and may not. */
export async function loadArtifact({ runs, caller }: Context, encodedId: string, access: 'read' | 'write') {
  const id = decodeId(encodedId)
  if (!id.startsWith('a-')) throw notFound(encodedId)
  await runs.find(caller, id, access)
  return artifactOf(await runs.load(caller, id))
}

/** Returns the newest version of an artifact that meets the conditions. */
export async function newestVersion(
  context: Context,
  projects: readonly ProjectRow[],
  name: string,
  filter: Condition[],
  { withTrash = false } = {},
) {
  const { runs } = await context.runQueries.searchIn(context.caller, projects, {
    kind: 'artifact',
    view: withTrash ? 'all' : 'active',
    ...(withTrash && { restorer: undefined }),
    filter: [{ kind: 'attribute', key: 'name', operator: '=', value: name }, ...filter],
    order: [{ kind: 'param', key: 'version', descending: true }],
    numericParams: true,
    limit: 1,
  })
  return runs[0] && artifactOf(runs[0])
}

/** Looks up NAME:ALIAS or NAME:vN among the complete versions. An alias means the newest version that was given it. */
export async function findArtifact(context: Context, place: Place, ref: string) {
  const [name = '', alias = 'latest'] = ref.split(':')
  const version = /^v(\d+)$/.exec(alias)?.[1]
  const filter: Condition[] = [{ kind: 'attribute', key: 'status', operator: '=', value: 'READY' }]
  if (version) filter.push({ kind: 'param', key: 'version', operator: '=', value: version })
  else if (alias !== 'latest')
    filter.push({ kind: 'tag', key: `alias.${alias}`, operator: '=', value: 'true' })
  const project = findProject(context, place)
  const found = project && (await newestVersion(context, [project], name, filter))
  // A script goes on naming the project in which its run began, also after the run was moved.
  const moved: Condition[] = [
    { kind: 'tag', key: 'origin', operator: '=', value: `${place.entity}/${place.project}` },
    { kind: 'attribute', key: 'user_id', operator: '=', value: context.caller.user.name },
  ]
  const elsewhere = await newestVersion(context, allProjects(context.deps.tracking.state()), name, [
    ...filter,
    ...moved,
  ])
  return found && (!elsewhere || found.row.start_time >= elsewhere.row.start_time) ? found : elsewhere
}
