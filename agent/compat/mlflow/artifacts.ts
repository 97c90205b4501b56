import { z } from 'zod'
import { limits } from '../../../contract/index.ts'
import { comparePaths, nameOf } from '../../../contract/trees/path.ts'
import { fileDownload } from '../../api/tree-files.ts'
import { checkStored } from '../../kinds/model/host-path.ts'
import { existing } from '../../kinds/model/state.ts'
import { TreeView } from '../../store/trees/view.ts'
import { invalid, notFound } from './errors.ts'
import { ModelId } from './fields.ts'
import { locate, type Location, Path } from './locations.ts'
import { findModel } from './registered-models.ts'
import { type Context, route } from './route.ts'
import { artifactUri } from './run-views.ts'
import { runRoute } from './runs.ts'

const Located = z.string().max(2000).transform(locate)
const file = { '*': Located }

const openVersion = (context: Context, { model, version }: { model: string; version: string }) =>
  TreeView.open(context.deps.blobs, checkStored(existing(findModel(context, model), version)).tree)

async function childrenOf(context: Context, at: Location) {
  // Clients do not ask for a second page.
  const query = { path: at.path, list: 'children', page_size: limits.runFiles } as const
  if ('run' in at) return (await context.runFiles.list(context.actor, at.run, query)).items
  const found = await Array.fromAsync((await openVersion(context, at)).list(at.path, { childrenOnly: true }))
  return found.map(({ entry }) => entry).filter(({ path }) => path !== at.path)
}

const listFiles = async (context: Context, at: Location) =>
  (await childrenOf(context, at))
    .map(({ path, type, bytes }) =>
      type === 'directory' ? { path, is_dir: true } : { path, is_dir: false, file_size: bytes },
    )
    .sort((a, b) => comparePaths(a.path, b.path))

const listRun = async (context: Context, run: string, path: string) => ({
  root_uri: artifactUri(await context.runs.find(context.caller, run, 'read')),
  files: await listFiles(context, { run, path }),
})

function writableRun(at: Location): string {
  if ('run' in at) return at.run
  throw invalid('The files of a model version cannot be changed.', 'Register a new version.')
}

/** The route that returns a `Download`. */
export const downloadRoute = route('self:read', file, async ({ '*': at }, context) => {
  if ('run' in at) return context.runFiles.download(context.actor, at.run, at.path)
  const view = await openVersion(context, at)
  const entry = await view.find(at.path)
  if (entry?.type !== 'file') throw notFound(`File ${at.path}`)
  return fileDownload(view, entry)
})

/** Reading through the proxy needs `project:read` or `model:read`, depending on the location. */
export const artifactRoutes = {
  'GET mlflow-artifacts/artifacts/*': downloadRoute,

  'GET mlflow-artifacts/artifacts': route('self:read', { path: Located }, async ({ path }, context) => ({
    files: (await listFiles(context, path)).map((one) => ({ ...one, path: nameOf(one.path) })),
  })),

  'PUT mlflow-artifacts/artifacts/*': route('project:log', file, ({ '*': at }, { runFiles, actor, body }) => {
    if (!at.path) throw invalid('The file has no name.', 'Add its path to the URL.')
    return runFiles.upload(actor, writableRun(at), at.path, body)
  }),

  'DELETE mlflow-artifacts/artifacts/*': route('project:log', file, ({ '*': at }, { runFiles, actor }) =>
    runFiles.delete(actor, writableRun(at), at.path),
  ),

  'GET mlflow/artifacts/list': runRoute('project:read', { path: Path }, (id, { path }, context) =>
    listRun(context, id, path),
  ),

  'GET mlflow/logged-models/:model_id/artifacts/directories': route(
    'project:read',
    { model_id: ModelId, artifact_directory_path: Path },
    (input, context) => listRun(context, input.model_id, input.artifact_directory_path),
  ),
}
