import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { z } from 'zod'
import {
  type Actor,
  invalidField,
  limits,
  permits,
  ProblemError,
  type TreeEntry,
} from '../../../contract/index.ts'
import { locationOf } from '../../../contract/data/url.ts'
import {
  type DatasetFiles,
  type DatasetInput,
  type DatasetLineage,
  isTableFile,
  type TablePreview,
} from '../../../contract/kinds/dataset.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import { userOf } from '../../api/access/actors.ts'
import { authorize, authorizeOwn, mayRead } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { isOwnTree } from '../../api/data/downloads.ts'
import { findVersion, type PutRequest, ResourceService } from '../../api/resources.ts'
import { type Download, fileDownload, listTree } from '../../api/tree-files.ts'
import { findOutput, outputsHint } from '../../api/workloads/inputs.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { copyForPreview } from '../../sandbox/preview-copy.ts'
import { sourceOf } from '../../sandbox/sources.ts'
import { readToken, writeToken } from '../../api/paging.ts'
import { archiveOrder } from '../../store/metadata/archive-table.ts'
import { allModels } from '../../state/resources/models.ts'
import { resourceRefs, resourceTarget } from '../../state/core/references.ts'
import type { ResourceRow, WorkloadRow } from '../../state/state.ts'
import { readableStorage, storageFor } from '../../state/storage/storages.ts'
import { uploadedTree } from '../../state/storage/uploads.ts'
import { TreeView } from '../../store/trees/view.ts'
import { treeFromOutputs } from './from-outputs.ts'
import { namedStorage } from '../../api/data/named-storage.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

type Spec = SpecOf<'dataset'>
const experimentsPerPage = 200
const LineagePosition = z.strictObject({ before: z.string() })
/** Storages and host paths have no common cursor. */
const SourcePosition = z.strictObject({ skip: z.int().min(0) })

/** Reads and writes datasets. `ref` is `[OWNER/]NAME[@VERSION]`. */
export class DatasetService extends ResourceService<'dataset'> {
  readonly #deps: ServiceDeps
  readonly #registrations = new UserSlots(1, 'registrations of outputs in progress on one agent', 8)
  readonly #buffered = new UserSlots(
    limits.previewBytesPerUser,
    'bytes of dataset downloads open on one agent',
  )

  constructor(deps: ServiceDeps) {
    super(deps, 'dataset')
    this.#deps = deps
  }

  async files(actor: Actor, ref: string, path = '', page_token?: string): Promise<DatasetFiles> {
    const { view, source } = await this.#open(actor, ref)
    if (source) {
      const skip = readToken(SourcePosition, page_token)?.skip ?? 0
      const page = await this.#deps.sandboxes.query(actor, 'list', { source, path, skip })
      return {
        ...page,
        next_page_token: page.truncated ? writeToken({ skip: skip + page.items.length }) : null,
      }
    }
    const query = { path, list: 'children', page_size: limits.previewEntries, page_token } as const
    const { items: entries, next_page_token } = await listTree(view, query)
    const items = entries.map(({ path, type, bytes }) => ({
      path,
      bytes,
      type: type === 'directory' ? type : ('file' as const),
    }))
    return { items, truncated: !!next_page_token, next_page_token }
  }

  async preview(actor: Actor, ref: string, path: string): Promise<TablePreview> {
    const { view, source, encoding } = await this.#open(actor, ref)
    if (!isTableFile(path))
      throw new ProblemError('invalid_request', `${path.slice(0, 200)} is not a table.`, {
        hint: 'Choose a .csv, .tsv, .jsonl or .parquet file.',
      })
    if (source) return this.#deps.sandboxes.query(actor, 'preview', { source, path, encoding })
    const entry = await fileIn(view, path)
    const copy = (to: string) => copyForPreview(entry, (range) => view.content.read(entry, range), to)
    return this.#deps.sandboxes.query(actor, 'preview', { path, encoding }, copy)
  }

  async download(actor: Actor, ref: string, path: string): Promise<Download> {
    const { view, source } = await this.#open(actor, ref)
    if (view) return fileDownload(view, await fileIn(view, path))
    const content = Buffer.from(
      (await this.#deps.sandboxes.query(actor, 'read', { source, path })).base64,
      'base64',
    )
    return {
      name: nameOf(path),
      bytes: content.length,
      etag: hash('sha256', content),
      open: async (range) => {
        const release = this.#buffered.take(actor, content.length)
        const part = range ? content.subarray(range.start, range.end + 1) : content
        return Readable.from(piecesOf(part)).once('close', release)
      },
    }
  }

  async lineage(
    actor: Actor,
    ref: string,
    consistency: Consistency,
    page_token?: string,
  ): Promise<DatasetLineage> {
    const { cluster } = this.#deps
    const { id, version, created_at: since } = await this.#find(actor, ref, consistency)
    const before = readToken(LineagePosition, page_token)?.before ?? '\uffff'
    const versionIn = ({ spec }: WorkloadRow) =>
      spec.datasets
        ?.filter(({ dataset }) => dataset.startsWith(`${id}@`))
        .map(({ dataset }) => Number(dataset.slice(id.length + 1)))
        .find((used) => !ref.includes('@') || used === version)
    const isListed = (row: WorkloadRow) =>
      row.kind === 'experiment' &&
      !!versionIn(row) &&
      row.created_at >= since &&
      archiveOrder(row) < before &&
      mayRead(cluster.state(), actor, row)
    // The live rows are read first, so that a job that is archived meanwhile is not missed.
    const state = cluster.state()
    const live = [...state.workloads.values()].filter(isListed)
    const archived: WorkloadRow[] = []
    for (let bound: string | undefined = before; bound && archived.length <= experimentsPerPage;) {
      const some: WorkloadRow[] = (
        await cluster.archive().find('dataset', id, experimentsPerPage, bound)
      ).map(({ workload }) => workload)
      archived.push(...some.filter((row) => isListed(row) && !state.workloads.has(row.id)))
      bound = some.map(archiveOrder).at(-1)
    }
    const rows = [...live, ...archived].sort((a, b) => (archiveOrder(a) < archiveOrder(b) ? 1 : -1))
    const last = rows.length > experimentsPerPage && rows[experimentsPerPage - 1]
    const experiments = rows.slice(0, experimentsPerPage).map((row) => {
      const { name, owner, created_at } = row
      return { id: row.id, name, owner, state: row.state, created_at, version: versionIn(row) ?? version }
    })
    const isResult = (source: object | undefined) =>
      experiments.some((one) => source && 'experiment' in source && source.experiment === one.id)
    const isVisible = (row: ResourceRow) => permits(actor, `${row.kind}:read`, resourceTarget(row))
    const datasets = resourceRefs.find(state.resources, 'kind:dataset') as ResourceRow<Spec>[]
    const results = (model: string, versions: readonly { version: number; source?: object | undefined }[]) =>
      versions.filter(({ source }) => isResult(source)).map((one) => `${model}@${one.version}`)
    return {
      experiments,
      next_page_token: last ? writeToken({ before: archiveOrder(last) }) : null,
      models: allModels(state)
        .filter(isVisible)
        .flatMap((row) => results(row.id, row.status.versions))
        .sort(),
      datasets: datasets
        .filter(isVisible)
        .flatMap((row) =>
          results(
            row.id,
            [row, ...row.past].map((one) => ({ ...one.spec, version: one.version })),
          ),
        )
        .sort(),
    }
  }

  protected override async prepare(actor: Actor, { fields, before }: PutRequest<'dataset'>) {
    const { url, upload, from, storage, encoding, tags = before?.spec.tags ?? [] } = fields
    const given = [url, upload, from].filter(Boolean).length
    if (given > 1 || (!given && !before) || (storage && !url))
      throw invalidField('/url', 'expected one of url, upload and from')
    if (encoding && !supportsLevel(this.#deps.cluster.state(), 5))
      throw new ProblemError(
        'unsupported',
        'A dataset can have an encoding only when all nodes are upgraded.',
        { hint: 'See /docs/admin/upgrade in the console.' },
      )
    const location = url
      ? this.#onStorage(actor, url, storage)
      : from
        ? await this.#registrations.run(actor, () => this.#fromOutputs(actor, from))
        : upload
          ? await this.#uploaded(actor, upload)
          : before?.spec
    return { spec: { ...location, ...(encoding && { encoding }), tags } }
  }

  #onStorage(actor: Actor, url: string, storage: string | undefined): Partial<Spec> {
    const state = this.#deps.cluster.state()
    if (['http', 'path'].includes(locationOf(url).type)) return { url }
    const named = storage ? [namedStorage(actor, state, storage)] : []
    return { url, storage: storageFor(state, userOf(actor), url, named).id }
  }

  async #uploaded(actor: Actor, upload: string): Promise<Partial<Spec>> {
    if (!(await isOwnTree(this.#deps, actor, upload)))
      throw new ProblemError('not_found', `Tree ${upload} not found among your uploads.`, {
        hint: 'Unused uploads are deleted after a day. Upload the files again.',
      })
    return { upload, bytes: this.#deps.cluster.state().blobs.get(upload)?.tree?.bytes }
  }

  async #fromOutputs(actor: Actor, from: NonNullable<DatasetInput['from']>): Promise<Partial<Spec>> {
    const refuse = (text: string) =>
      new ProblemError('not_found', `${text.replace(/^e/, 'E').slice(0, 400)}.`, { hint: outputsHint })
    const output = await findOutput(this.#deps, actor, from, refuse)
    const { row } = output
    authorize(actor, 'experiment:read', workloadTarget(this.#deps.cluster.state(), row))
    const { sha256, bytes, warnings } = await treeFromOutputs(this.#deps, actor, output)
    const source = { experiment: row.id, name: row.name, path: from.path ?? null }
    return { upload: sha256, bytes, source: { ...source, ...(warnings && { warnings }) } }
  }

  async #find(actor: Actor, ref: string, consistency: Consistency = 'strong') {
    authorizeOwn(actor, 'dataset:read')
    await awaitConsistency(this.#deps.cluster, consistency)
    return findVersion(actor, this.#deps.cluster.state(), 'dataset', ref)
  }

  /** Data that the cluster does not store is read with the actor's own rights, as in one of their tasks. */
  async #open(actor: Actor, ref: string) {
    const { url, storage, upload = '', encoding } = (await this.#find(actor, ref)).spec
    const reader = this.#deps.sandboxes.readerFor(actor)
    if (!url)
      return { encoding, view: await TreeView.open(this.#deps.blobs, uploadedTree(reader.state, upload)) }
    authorize(actor, 'experiment:create')
    return {
      encoding,
      source: await sourceOf(
        reader,
        url,
        storage ? readableStorage(reader.state, reader.user, storage) : undefined,
      ),
    }
  }
}

/** Small pieces keep a stream open until its client has read them. They are copies, so the last does not retain the file. */
function* piecesOf(content: Buffer): Generator<Buffer> {
  const size = 64 * 1024
  for (let at = 0; at < content.length; at += size) yield Buffer.from(content.subarray(at, at + size))
}

async function fileIn(view: TreeView, path: string): Promise<TreeEntry> {
  const entry = await view.find(path)
  if (entry?.type !== 'file')
    throw new ProblemError('not_found', `File ${path.slice(0, 200)} not found in the dataset.`, {
      hint: 'Specify one file, not a directory. List the files with `submarine dataset files NAME [DIRECTORY]`.',
    })
  return entry
}
