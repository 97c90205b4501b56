// Artifacts in the shapes of wandb's schema, for `use_artifact`, `wait` and `download`.
import { ProblemError } from '../../../contract/index.ts'
import { awaitNewest, callerOf } from '../../api/tracking/caller.ts'
import type { Download } from '../../api/tree-files.ts'
import {
  type Artifact,
  encodeId,
  findArtifact,
  loadArtifact,
  manifestName,
  readManifest,
} from './artifact-store.ts'
import { type Context, fieldOf, type Place } from './context.ts'
import { projectView } from './runs.ts'

const filesPerPage = 5000

const checkReader = ({ deps, actor }: Context) => void callerOf(deps.cluster.state(), actor, 'project:read')

function artifactView(context: Context, artifact: Artifact) {
  const { row, files } = artifact
  const [id, createdAt] = [encodeId(row.id), new Date(row.start_time).toISOString()]
  const collection = { __typename: 'ArtifactSequence', id, name: row.name, project: projectView(artifact) }
  const aliases = [...artifact.aliases, `v${artifact.version}`].map((alias) => ({
    id: alias,
    alias,
    artifactCollection: collection,
  }))
  const fileView = (name: string) => ({
    node: { name, directUrl: context.links.download(files.run, files.prefix + name) },
  })
  return {
    ...{ id, createdAt, updatedAt: createdAt, aliases },
    ...{ description: artifact.description, metadata: artifact.metadata },
    ...{ digest: artifact.digest, digestAlgorithm: 'MANIFEST_MD5', commitHash: row.id.slice(2, 22) },
    ...{ ttlDurationSeconds: -2, ttlIsInherited: false },
    artifactSequence: collection,
    artifactCollection: collection,
    versionIndex: artifact.version,
    artifactType: { name: artifact.type },
    tags: artifact.tags.map((name) => ({ id: name, name })),
    state: row.status === 'READY' ? 'COMMITTED' : 'PENDING',
    size: Number(fieldOf(row, 'attribute', 'size') ?? 0),
    fileCount: Number(fieldOf(row, 'attribute', 'files') ?? 0),
    currentManifest: () => ({ file: { directUrl: context.links.download(row.id, manifestName) } }),
    async files({ after, first }: { after?: string | null; first?: number | null }) {
      const entries = await readManifest(context, artifact)
      const start = Number(after) || 0
      const end = start + Math.min(first || filesPerPage, filesPerPage)
      const edges = entries.slice(start, end).map(({ name }) => fileView(name))
      return { edges, pageInfo: { endCursor: String(end), hasNextPage: end < entries.length } }
    },
  }
}

export async function artifactById({ id }: { id: string }, context: Context) {
  checkReader(context)
  return artifactView(context, await loadArtifact(context, id, 'read'))
}

/** Returns NAME:ALIAS as an artifact that is also its own membership in a collection, or null. */
export async function artifactByName(context: Context, place: Place, ref: string) {
  checkReader(context)
  await awaitNewest(context.deps, context.caller)
  const found = await findArtifact(context, place, ref)
  if (!found) return null
  // The run that logged it may have been moved since.
  const view = artifactView(context, { ...found, ...place })
  return { ...view, artifact: view }
}

/** The client asks for a single file by the version that it was uploaded to, and its MD5 in hex. */
export async function artifactFile(context: Context, path: string): Promise<Download> {
  const [, id = '', md5 = ''] = /\/([^/]+)\/([0-9a-f]{32})(?:\/[^/]*)?$/.exec(path) ?? []
  const artifact = await loadArtifact(context, id, 'read')
  const digest = Buffer.from(md5, 'hex').toString('base64')
  const entry = (await readManifest(context, artifact)).find(
    (one) => one.digest === digest && !one.isReference,
  )
  if (!entry) throw new ProblemError('not_found', `File not found in artifact ${artifact.row.name}.`)
  return context.runFiles.download(context.actor, artifact.files.run, artifact.files.prefix + entry.name)
}
