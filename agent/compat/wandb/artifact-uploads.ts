// The client creates an artifact, uploads its files and then its manifest, and commits it.
import { randomUUID } from 'node:crypto'
import { z } from 'zod'
import { ArtifactPath, line, ProblemError } from '../../../contract/index.ts'
import { labelsTag } from '../../../contract/tracking/run.ts'
import { projectByNumber } from '../../state/tracking/projects.ts'
import { checkStorage } from '../../state/storage/storage.ts'
import type { Field } from '../../state/state.ts'
import { parse } from '../mlflow/route.ts'
import {
  type Artifact,
  artifactIdOf,
  type Description,
  encodeId,
  loadArtifact,
  newestVersion,
  tableDirectory,
} from './artifact-store.ts'
import { type Context, loadIfExists, now, placeOf, projectFor, runIdOf, unsupported } from './context.ts'
import { type ManifestEntry, manifestName } from './manifests.ts'

const Names = z.object({ entityName: line(200), projectName: line(200), runName: line(200).nullish() })
const Aliases = z.array(z.object({ alias: line(200) })).max(100)
const NewArtifact = Names.extend({
  artifactTypeName: line(200),
  artifactCollectionName: z
    .string()
    .regex(/^(?!\.+$)[\w.-]{1,200}$/, 'expected letters, digits, ".", "_" and "-"'),
  // Clients before 0.11 send none.
  clientID: line(200).default(() => randomUUID()),
  digest: line(200),
  description: z.string().max(8000).nullish(),
  metadata: z.string().max(100_000).nullish(),
  aliases: Aliases.nullish(),
  tags: z
    .array(z.object({ tagName: line(200) }))
    .max(100)
    .nullish(),
  distributedID: z.string().nullish(),
})
const ById = z.object({ artifactID: z.string() })
const NewFiles = z.object({ artifactFiles: z.array(ById.extend({ name: ArtifactPath.max(800) })).max(2000) })

const inParts = () =>
  unsupported('incremental or distributed artifacts', 'Log the whole artifact from one run.')

type Input = { input: unknown }

/** Has no content, because a token that may log cannot always read. */
const payloadOf = ({ row }: Artifact) => ({
  artifact: {
    id: encodeId(row.id),
    state: row.status === 'READY' ? 'COMMITTED' : 'PENDING',
    artifactSequence: {},
    aliases: [],
  },
})

/** Every call makes a new version, so that no run depends on the files of another. Equal files are stored once. */
export async function createArtifact({ input }: Input, context: Context) {
  const { runs, caller } = context
  // The client's older Python backend sends the name in a list.
  const { artifactCollectionNames } = parse(
    z.object({ artifactCollectionNames: z.array(z.string()).nullish() }),
    input,
  )
  const artifactCollectionName = artifactCollectionNames?.[0]
  const given = parse(NewArtifact, { artifactCollectionName, ...(input as object) })
  if (given.distributedID) throw inParts()
  const id = artifactIdOf(caller.user.name, given.clientID)
  if (!(await loadIfExists(context, id))) await startArtifact(context, id, given)
  const artifact = await loadArtifact(context, encodeId(id), 'write')
  const { files, row } = artifact
  if (files.run.startsWith('m-') && !(await loadIfExists(context, files.run))) {
    const project = projectByNumber(context.deps.tracking.state(), row.project)
    const start = {
      id: files.run,
      kind: 'model',
      name: row.name,
      status: 'PENDING',
      source_run: row.source_run,
    } as const
    if (project)
      await runs.start(caller, project, start, [
        [
          'tag',
          labelsTag,
          [`v${artifact.version}`, ...artifact.aliases.filter((one) => one !== 'latest')]
            .join(' ')
            .slice(0, 500),
        ],
      ])
  }
  return payloadOf(artifact)
}

async function startArtifact(context: Context, id: string, given: z.output<typeof NewArtifact>) {
  const { deps, runs, caller } = context
  const { artifactCollectionName: name, artifactTypeName: type, runName } = given
  const place = placeOf(caller, given.entityName, given.projectName)
  const source = runName ? await runs.find(caller, runIdOf(place, runName), 'write') : undefined
  const project =
    (source && projectByNumber(deps.tracking.state(), source.project)) ?? (await projectFor(context, place))
  // A version in the trash retains its number, because it can be restored.
  const version =
    ((await newestVersion(context, [project], name, [], { withTrash: true }))?.version ?? -1) + 1
  const directory =
    type === 'run_table' ? tableDirectory(caller.user.name, given.clientID) : `artifacts/${name}/v${version}`
  const description: Description = {
    ...place,
    type,
    version,
    digest: given.digest,
    description: given.description ?? null,
    metadata: given.metadata ?? null,
    aliases: given.aliases?.map(({ alias }) => alias) ?? [],
    tags: given.tags?.map(({ tagName }) => tagName) ?? [],
    files: /^model/i.test(type)
      ? { run: id.replace('a-', 'm-'), prefix: '' }
      : { run: source?.id ?? id, prefix: `${directory}/` },
  }
  await runs.start(
    caller,
    project,
    { id, kind: 'artifact', name, status: 'PENDING', source_run: source?.id },
    [
      ['attribute', 'wandb.artifact', JSON.stringify(description)],
      ['param', 'version', String(version)],
      ['tag', 'origin', `${place.entity}/${place.project}`],
      ...description.aliases.map((alias): Field => ['tag', `alias.${alias}`, 'true']),
    ],
  )
}

export async function createManifest({ input }: Input, context: Context) {
  const { artifactID, type } = parse(ById.extend({ type: z.string().nullish() }), input)
  if (type && type !== 'FULL') throw inParts()
  const { row } = await loadArtifact(context, artifactID, 'write')
  const { upload, uploadHeaders } = context.links
  const file = { id: artifactID, uploadUrl: upload(row.id, manifestName), uploadHeaders }
  return { artifactManifest: { id: artifactID, file } }
}

export async function createFiles({ input }: Input, context: Context) {
  const { artifactFiles } = parse(NewFiles, input)
  const id = artifactFiles[0]?.artifactID ?? ''
  const { files } = await loadArtifact(context, id, 'write')
  const { upload, uploadHeaders } = context.links
  const edges = artifactFiles.map(({ name }) => ({
    node: {
      name,
      displayName: name,
      uploadUrl: upload(files.run, files.prefix + name),
      uploadHeaders,
      artifact: { id },
    },
  }))
  return { files: { edges } }
}

const sizeOf = (entries: readonly ManifestEntry[]) => entries.reduce((sum, { size }) => sum + size, 0)

export async function commitArtifact({ input }: Input, context: Context) {
  const { runs, caller } = context
  const { artifactID } = parse(ById, input)
  const artifact = await loadArtifact(context, artifactID, 'write')
  const entries = await context.manifests.read(context.caller.user, artifact.row)
  // A draft of an earlier version uploads only the files that it adds.
  const inherited = entries.filter(
    ({ uploadedTo, isReference }) => !isReference && uploadedTo && uploadedTo !== artifactID,
  )
  if (inherited.length) checkStorage(context.deps.cluster.state(), artifact.row.owner, sizeOf(inherited))
  for (const [id = '', some] of Map.groupBy(inherited, ({ uploadedTo }) => uploadedTo)) {
    const from = await loadArtifact(context, id, 'read')
    for (const { name } of some) await copyFile(context, from, artifact, parse(ArtifactPath.max(800), name))
  }
  await runs.append(
    caller,
    artifact.row.id,
    [],
    [
      ['attribute', 'size', String(sizeOf(entries))],
      ['attribute', 'files', String(entries.length)],
    ],
  )
  for (const id of [artifact.files.run].filter((one) => one.startsWith('m-')).concat(artifact.row.id))
    await runs.change(caller, id, { status: 'READY', end_time: now(context) })
  return payloadOf(artifact)
}

async function copyFile({ deps, runs, caller }: Context, from: Artifact, to: Artifact, name: string) {
  const source = await runs.find(caller, from.files.run, 'read')
  const { id } = await runs.find(caller, to.files.run, 'write')
  const file = await deps.tracking.read('file', source.id, from.files.prefix + name)
  if (!file)
    throw new ProblemError(
      'not_found',
      `File ${name} not found in artifact ${from.row.name}:v${from.version}.`,
    )
  await runs.write(caller, { type: 'put_file', id, file: { ...file, path: to.files.prefix + name } })
}

/** Records an artifact as a dataset of the run that uses it. */
export async function useArtifact({ input }: Input, context: Context) {
  const { runs, caller } = context
  const { artifactID, entityName, projectName, runName } = parse(Names.extend(ById.shape), input)
  const artifact = await loadArtifact(context, artifactID, 'read')
  const { row, version, digest, entity, project } = artifact
  const name = `${row.name}:v${version}`
  const dataset = {
    name,
    digest,
    source_type: 'wandb',
    source: `${entity}/${project}/${name}`,
    context: artifact.type,
  }
  const run = runIdOf(placeOf(caller, entityName, projectName), runName ?? '')
  await runs.append(caller, run, [], [['dataset', `${name}@${digest}`, JSON.stringify(dataset)]])
  return payloadOf(artifact)
}
