import { createHash, hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import {
  type Actor,
  actorName,
  formatBytes,
  limits,
  pinnedImage,
  ProblemError,
  type TreeEntry,
} from '../../../contract/index.ts'
import { systemPackagesOf } from '../../state/images/image-builds.ts'
import type {
  ModelRegistration,
  ModelSource,
  ModelVersion,
  ModelVersionFields,
} from '../../../contract/kinds/model.ts'
import { authorize, mayUseUpload } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { jobsOf, manifestLine, OutputsCopy } from '../../api/data/job-files.ts'
import { authorizePut, findResource } from '../../api/resources.ts'
import { findOutput, outputsHint } from '../../api/workloads/inputs.ts'
import { recall } from '../../cluster-interface/recall.ts'
import { type ModelRow, type VersionContent, versionView } from '../../state/resources/models.ts'
import { idempotencyKeyOf } from '../../state/core/idempotency.ts'
import type { TaskRow, WorkloadRow } from '../../state/state.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import type { Writer } from '../../api/blobs.ts'
import { userOf } from '../../api/access/actors.ts'
import { detectFormat, type ModelView } from './format.ts'
import { contentOnHost, openVersion } from './host-path.ts'
import { existing } from './state.ts'
import { paidBytes } from '../../store/quota/measure.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

type From = Exclude<ModelRegistration['from'], { run: string }>

/**
 * Adds a version to the model `NAME` or `OWNER/NAME`, and creates the model if needed. It checks the actor's access to the
 * model; the caller checks their access to the files. Throws ProblemError, such as `invalid_request` for unusable files.
 */
export async function addVersion(
  {
    cluster,
    blobs,
    tracking,
    hostModels,
    now = Date.now,
  }: Pick<ServiceDeps, 'cluster' | 'hostModels' | 'blobs' | 'tracking' | 'now'>,
  actor: Actor,
  ref: string,
  { tree, source, outputs, is_ungated, hub, reuses_tree, recheckRun }: VersionContent,
  fields: ModelVersionFields = {},
  idempotencyKey?: string,
): Promise<ModelVersion> {
  const { id, before } = await authorizePut(cluster, actor, 'model', ref, fields.team ?? null)
  const view = await openVersion({ cluster, blobs, hostModels }, userOf(actor), { tree, source })
  const { digest, ...size } = await summaryOf(readManifest(blobs, tree))
  const whole = { ...tree, ...size, as_of: new Date(now()).toISOString() }
  const system_packages = 'experiment' in source && systemPackagesOf(cluster.state(), source.experiment ?? '')
  const lineage = { ...source, ...(system_packages && { system_packages }) }
  const content = {
    tree: whole,
    source: lineage,
    // The manifest of a host path has times in place of the content.
    digest: source.kind === 'host' ? hash('sha256', source.path + tree.sha256) : digest,
    ...(is_ungated && { is_ungated }),
    ...(hub && { hub }),
    ...(await detectFormat(view)),
  }
  const idempotency =
    idempotencyKey === undefined
      ? undefined
      : {
          key: idempotencyKeyOf(actorName(actor).replace(/^user:/, ''), idempotencyKey),
          request_sha256: hash('sha256', JSON.stringify([id, source, outputs ? null : digest, fields])),
        }
  const readme = await readmeOf(view)
  const paid = await paidBytes(
    { cluster, blobs, tracking },
    before?.owner ?? id.slice(0, id.indexOf('/')),
    tree,
  )
  const run = await recheckRun?.()
  const checks = { outputs, reuses_tree, run }
  const { version } = await cluster.propose(
    {
      type: 'model.register',
      id,
      content,
      fields,
      readme,
      ...checks,
      idempotency,
      ...(paid > 0 && { paid }),
    },
    actor,
  )
  const row = findResource(actor, cluster.state(), 'model', id) as ModelRow
  return versionView(row, existing(row, version))
}

/** Returns the files of an upload, a host path or an experiment's outputs, if the actor may read them. */
export const contentOf = (deps: ServiceDeps & Writer, actor: Actor, from: From): Promise<VersionContent> =>
  'upload' in from
    ? contentOfUpload(deps, actor, from.upload)
    : 'url' in from
      ? contentOnHost(deps, actor, from.url)
      : fromExperiment(deps, actor, from)

/** Returns the files of an uploaded tree. Throws ProblemError `not_found` unless the actor may use it. */
export async function contentOfUpload({ cluster }: ServiceDeps, actor: Actor, sha256: string) {
  const { blobs } = cluster.state()
  const { tree } = blobs.get(sha256) ?? {}
  if (!tree || !(await mayUseUpload(cluster, actor, sha256)))
    throw new ProblemError('not_found', `Tree ${sha256} not found among your uploads.`, {
      hint: 'Unused uploads are deleted after a day. Upload the files again.',
    })
  return {
    tree: { sha256, ...storageOf(cluster, [sha256, ...tree.blobs]) },
    source: { kind: 'upload' as const },
    reuses_tree: true,
  }
}

/** Returns the nodes to record for a tree that consists of these uploaded blobs, and their size in bytes. */
export function storageOf(cluster: ServiceDeps['cluster'], blobs: Iterable<string>) {
  const rows = [...blobs].flatMap((blob) => cluster.state().blobs.get(blob) ?? [])
  const common = rows.reduce<readonly string[]>(
    (nodes, { holders }) => nodes.filter((node) => holders.includes(node)),
    [...cluster.state().nodes.keys()],
  )
  // Every blob has two replicas already. If they are on different nodes, the repair loop collects them on two.
  const holders = common.length ? common.toSorted() : [cluster.self.node]
  return { holders, stored: rows.reduce((sum, { bytes }) => sum + bytes, 0) }
}

async function fromExperiment(
  deps: ServiceDeps & Writer,
  actor: Actor,
  from: Extract<From, { experiment: string }>,
) {
  const refuse = (text: string) =>
    new ProblemError('not_found', `${text.replace(/^e/, 'E').slice(0, 400)}.`, { hint: outputsHint })
  const { row, ...files } = await findOutput(deps, actor, from, refuse)
  authorize(actor, 'experiment:read', workloadTarget(deps.cluster.state(), row))
  const copy = new OutputsCopy(deps, files)
  const lines = await Array.fromAsync(bounded(copy.entries()), manifestLine)
  const manifest = await deps.lease.put(Readable.from([Buffer.from(lines.join(''))]))
  const stored = manifest.bytes + (await copy.storedBytes())
  const holders = await copy.place(deps.lease, manifest)
  await recall(deps.cluster, ...jobsOf(files))
  return {
    tree: { sha256: manifest.sha256, holders, stored },
    source: { ...lineageOf(row, files.sources[0].task, from.path), ...copy.warnings() },
    outputs: copy.sourceOutputs(),
  }
}

function lineageOf({ id, name, spec }: WorkloadRow, task: TaskRow, path: string | undefined): ModelSource {
  const { image, image_digest } = spec.roles[task.role] ?? {}
  return {
    kind: 'experiment',
    experiment: id,
    name,
    path: path ?? null,
    git: spec.code?.git ?? null,
    image: image && image_digest ? pinnedImage(image, image_digest) : (image ?? null),
    inputs: (spec.inputs ?? [])
      .map((input) => [input.experiment, input.path].filter(Boolean).join('/'))
      .concat(spec.resume ?? []),
    models: (spec.models ?? []).map(({ model }) => model),
    ...(spec.datasets && { datasets: spec.datasets.map(({ dataset }) => dataset) }),
  }
}

/** Passes entries on. Throws ProblemError `too_large` when there are too many for a model. */
async function* bounded(entries: AsyncIterable<TreeEntry>): AsyncGenerator<TreeEntry> {
  let count = 0
  let bytes = 0
  for await (const entry of entries) {
    bytes += JSON.stringify(entry).length
    if (++count > limits.modelEntries || bytes > limits.modelManifestBytes)
      throw new ProblemError(
        'too_large',
        `A model can have at most ${limits.modelEntries} files and directories, and a manifest of ${formatBytes(limits.modelManifestBytes)}.`,
        { hint: 'Register only the file or directory that holds the model.' },
      )
    yield entry
  }
}

/** Counts the files, and computes a digest that depends only on their names and content. */
async function summaryOf(entries: AsyncIterable<TreeEntry>) {
  const digest = createHash('sha256')
  let files = 0
  let bytes = 0
  for await (const { path, type, mode, sha256, target, bytes: size } of bounded(entries)) {
    digest.update(JSON.stringify([path, type, sha256, target, type === 'file' && mode & 0o100]))
    if (type === 'file') files++
    bytes += size
  }
  return { digest: digest.digest('hex'), files, bytes }
}

async function readmeOf(view: ModelView): Promise<string | undefined> {
  const entry = await view.find('README.md')
  if (entry?.type !== 'file' || !entry.bytes) return undefined
  const end = Math.min(entry.bytes, limits.modelCard) - 1
  const content = await buffer(view.content.read(entry, { start: 0, end }))
  return content.toString().replace(/[^\P{Cc}\t\n]/gu, '')
}
