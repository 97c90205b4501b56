// The part of wandb's GraphQL schema that its clients use for logging and reading. Inputs are JSON that the resolvers
// validate, so a newer client can add fields to them.
import { type GraphQLResolveInfo, Kind } from 'graphql'
import { z } from 'zod'
import { parse } from '../mlflow/route.ts'
import { artifactIdOf, encodeId } from './artifact-store.ts'
import {
  commitArtifact,
  createArtifact,
  createFiles,
  createManifest,
  useArtifact,
} from './artifact-uploads.ts'
import { artifactById, artifactByName } from './artifact-views.ts'
import { type Context, placeOf, type QueryContext, runIdOf } from './context.ts'
import { listProjects, ProjectReader } from './reads.ts'
import { FileNames, projectView, resumeStatus, upsertRun } from './runs.ts'

export const typeDefinitions = `
  scalar JSON
  scalar JSONString
  # Older clients look these up to learn which options they can send.
  input UseArtifactInput { usedAs: String }
  input CreateArtifactInput { clientID: ID, sequenceClientID: ID, tags: JSON }
  input CreateArtifactFileSpecInput { name: String }
  type Query {
    viewer: User
    serverInfo: ServerInfo
    entity(name: String): Entity
    project(name: String, entityName: String): Project
    model(name: String, entityName: String): Project
    models(entityName: String, after: String, first: Int): Projects
    artifact(id: ID!): Artifact
    clientIDMapping(clientID: ID!): ClientIDMapping
  }
  type Mutation {
    upsertBucket(input: JSON): UpsertBucketPayload
    createRunFiles(input: JSON): CreateRunFilesPayload
    markRunFilesUploaded(input: JSON): Success
    notifyScriptableRunAlert(input: JSON): Success
    createArtifact(input: JSON): CreateArtifactPayload
    createArtifactManifest(input: JSON): CreateArtifactManifestPayload
    createArtifactFiles(input: JSON): CreateArtifactFilesPayload
    commitArtifact(input: JSON): CreateArtifactPayload
    useArtifact(input: JSON): CreateArtifactPayload
  }
  type Success { success: Boolean }
  type User {
    id: ID, name: String, username: String, email: String, entity: String, admin: Boolean, flags: JSONString
    deletedAt: String, teams: Teams, apiKeys: ApiKeys
  }
  type Teams { edges: [TeamEdge] }
  type TeamEdge { node: Entity }
  type ApiKeys { edges: [ApiKeyEdge] }
  type ApiKeyEdge { node: ApiKey }
  type ApiKey { id: ID, name: String, description: String }
  type Entity { id: ID, name: String, organization: Organization, xxhashDigestsEnabled: Boolean }
  type Organization { name: String, coreWeaveOrganizationId: String, orgEntity: Named }
  type Named { name: String }
  type ServerInfo { features: [ServerFeature], cliVersionInfo: JSON, latestLocalVersionInfo: VersionInfo }
  type VersionInfo { outOfDate: Boolean, latestVersionString: String, versionOnThisInstanceString: String }
  type ServerFeature { name: String, isEnabled: Boolean }
  type ServerSettings { serverMessages: [ServerMessage] }
  type ServerMessage { utfText: String, plainText: String, htmlText: String, messageType: String, messageLevel: String }
  type Project {
    id: ID, internalId: ID, name: String, entityName: String, entity: Entity, acceptsSummaryDelta: Boolean
    bucket(name: String!, missingOk: Boolean, desc: String): Bucket
    createdAt: String, isBenchmark: Boolean, user: User, readOnly: Boolean, runCount(filters: JSONString): Int
    runs(filters: JSONString, order: String, after: String, first: Int): Runs
    run(name: String!): Run
    artifact(name: String!): Artifact
    artifactType(name: String): ArtifactType
    artifactCollection(name: String!): ArtifactCollection
    artifactCollectionMembership(name: String!): ArtifactCollectionMembership
  }
  type Projects { edges: [ProjectEdge], pageInfo: PageInfo }
  type ProjectEdge { node: Project, cursor: String }
  type Runs { edges: [RunEdge], pageInfo: PageInfo, totalCount: Int }
  type RunEdge { node: Run, cursor: String }
  type Run {
    id: ID, projectId: ID, name: String, displayName: String, state: String, stopped: Boolean, readOnly: Boolean
    tags: [String], group: String, jobType: String, sweepName: String, commit: String, description: String, notes: String
    createdAt: String, heartbeatAt: String, user: User, config: JSONString, summaryMetrics: JSONString
    systemMetrics: JSONString, historyLineCount: Float, historyKeys: JSON, fileCount: Int
    history(samples: Int, minStep: Float, maxStep: Float): JSON
    events(samples: Int): JSON
    sampledHistory(specs: [JSONString]): [JSON]
    parquetHistory(liveKeys: [String]): ParquetHistory
    files(names: [String], pattern: String, after: String, first: Int): Files
    outputArtifacts(after: String, first: Int): Artifacts
  }
  type ParquetHistory { parquetUrls: [String], liveData: JSON }
  type Artifacts { edges: [ArtifactEdge], pageInfo: PageInfo, totalCount: Int }
  type ArtifactEdge { node: Artifact, cursor: String }
  type Bucket {
    id: ID, name: String, displayName: String, description: String, notes: String, sweepName: String, tags: [String]
    config: JSONString, summaryMetrics: JSONString, wandbConfig(keys: [String]): JSONString, project: Project
    historyLineCount: Int, eventsLineCount: Int, logLineCount: Int, historyTail: JSONString, eventsTail: JSONString
    files(names: [String]): Files
  }
  type UpsertBucketPayload { bucket: Bucket, inserted: Boolean, serverSettings: ServerSettings }
  type CreateRunFilesPayload { runID: ID, uploadHeaders: [String], files: [File] }
  type File {
    id: ID, name: String, displayName: String, directUrl: String, storagePath: String, uploadUrl: String, uploadHeaders: [String]
    url(upload: Boolean): String, updatedAt: String, uploadMultipartUrls: Multipart, artifact: Identified
    sizeBytes: Float, mimetype: String, md5: String
  }
  type Identified { id: ID, versionIndex: Int }
  type Multipart { uploadID: String, uploadUrlParts: [UploadPart] }
  type UploadPart { partNumber: Int, uploadUrl: String }
  type Files { uploadHeaders: [String], edges: [FileEdge], pageInfo: PageInfo }
  type FileEdge { node: File, cursor: String }
  type PageInfo { endCursor: String, hasNextPage: Boolean }
  type ClientIDMapping { serverID: ID }
  type CreateArtifactPayload { artifact: Artifact }
  type CreateArtifactManifestPayload { artifactManifest: ArtifactManifest }
  type CreateArtifactFilesPayload { files: Files }
  type ArtifactManifest { id: ID, file: File }
  type ArtifactType { id: ID, name: String, project: Project, artifactCollection(name: String): ArtifactCollection }
  type ArtifactAlias { id: ID, alias: String, artifactCollectionName: String, artifactCollection: ArtifactCollection }
  type Tag { id: ID, name: String }
  interface ArtifactCollection {
    id: ID, name: String, project: Project, artifactMembership(aliasName: String!): ArtifactCollectionMembership
  }
  type ArtifactSequence implements ArtifactCollection {
    id: ID, name: String, project: Project, artifactMembership(aliasName: String!): ArtifactCollectionMembership
    digestAlgorithm: String, latestArtifact: Identified
  }
  type ArtifactCollectionMembership {
    id: ID, versionIndex: Int, createdAt: String, aliases: [ArtifactAlias], artifactCollection: ArtifactCollection
    artifact: Artifact, files(after: String, first: Int): Files
  }
  type Artifact {
    id: ID, artifactSequence: ArtifactSequence, versionIndex: Int, artifactType: ArtifactType, description: String
    metadata: JSONString, ttlDurationSeconds: Int, ttlIsInherited: Boolean, tags: [Tag], historyStep: Int, state: String
    size: Float, digest: String, digestAlgorithm: String, commitHash: String, fileCount: Int, createdAt: String
    updatedAt: String, aliases: [ArtifactAlias], currentManifest: ArtifactManifest, labels: JSONString
    files(after: String, first: Int): Files
  }`

const RunFiles = z.object({
  entityName: z.string(),
  projectName: z.string(),
  runName: z.string(),
  files: FileNames,
})

type Input = { input: unknown }
type Named = { name: string }

/** Returns the names that a query selects directly below a field. A fragment has the name "". */
const selected = ({ fieldNodes }: GraphQLResolveInfo) =>
  fieldNodes
    .flatMap((node) => node.selectionSet?.selections ?? [])
    .map((one) => (one.kind === Kind.FIELD ? one.name.value : ''))

async function project(
  { name, entityName }: { name?: string | null; entityName?: string | null },
  context: QueryContext,
  info: GraphQLResolveInfo,
) {
  const own = placeOf(context.caller, entityName, name)
  const reader = new ProjectReader(context, entityName, own.project)
  // Scripts catch the error that the client raises for a missing project. Logging asks before the project exists.
  if (selected(info).includes('runs') && !(await reader.find())) return null
  // Artifacts can also be read from a project that another user has shared.
  const artifact = (ref: string) => artifactByName(context, { ...own, entity: entityName || own.entity }, ref)
  return {
    ...projectView(own),
    acceptsSummaryDelta: false,
    bucket: (run: Named) => resumeStatus(own, run.name, context),
    isBenchmark: false,
    createdAt: async () => (await reader.details()).createdAt,
    user: async () => (await reader.details()).user,
    runs: (search: unknown) => reader.runs(search),
    runCount: (search: object) => reader.count(search),
    // A client that logs asks this every few seconds, also without a leader or the permission to read.
    run: (run: Named, _: Context, field: GraphQLResolveInfo) =>
      selected(field).join() === 'stopped' ? { stopped: false } : reader.run(run.name),
    artifact: (ref: Named) => artifact(ref.name),
    artifactCollectionMembership: (ref: Named) => artifact(ref.name),
    artifactCollection: (collection: Named) => ({
      __typename: 'ArtifactSequence',
      artifactMembership: ({ aliasName }: { aliasName: string }) =>
        artifact(`${collection.name}:${aliasName}`),
    }),
  }
}

/** The resolvers of the fields of `Query` and `Mutation`. They are called with the arguments and the context. */
export const rootValue = {
  viewer(_: unknown, { caller: { user } }: Context) {
    const edges = Object.keys(user.teams ?? {}).map((name) => ({ node: { name } }))
    const { name } = user
    return {
      id: name,
      name,
      username: name,
      entity: name,
      admin: false,
      flags: '{}',
      teams: { edges },
      apiKeys: { edges: [] },
    }
  },
  // Older clients leave out the file names of image lists unless the server names a recent version.
  serverInfo: {
    features: [],
    cliVersionInfo: { max_cli_version: '0.19.1' },
    // Older clients crash in `finish` if a version is null.
    latestLocalVersionInfo: { outOfDate: false, latestVersionString: '', versionOnThisInstanceString: '' },
  },
  entity: ({ name }: Named) => ({ id: name, name, xxhashDigestsEnabled: false }),
  project,
  model: project,
  models: listProjects,
  artifact: artifactById,
  clientIDMapping: ({ clientID }: { clientID: string }, { caller }: Context) => ({
    serverID: encodeId(artifactIdOf(caller.user.name, clientID)),
  }),

  upsertBucket: upsertRun,
  async createRunFiles({ input }: Input, { runs, caller, links }: Context) {
    const { entityName, projectName, runName, files } = parse(RunFiles, input)
    const { id } = await runs.find(
      caller,
      runIdOf(placeOf(caller, entityName, projectName), runName),
      'write',
    )
    const { upload, uploadHeaders } = links
    return { runID: id, uploadHeaders, files: files.map((name) => ({ name, uploadUrl: upload(id, name) })) }
  },
  markRunFilesUploaded: { success: true },
  notifyScriptableRunAlert: ({ input }: Input, context: Context) =>
    context.alerts.raise(input, context).then(() => ({ success: true })),
  createArtifact,
  createArtifactManifest: createManifest,
  createArtifactFiles: createFiles,
  commitArtifact,
  useArtifact,
}
