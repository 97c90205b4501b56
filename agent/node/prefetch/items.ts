// Finds what a pending task will need. The cache entries are those that `prepareFiles` asks for at the start.
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { sandboxImage } from '../../../contract/data/sql.ts'
import type { DatasetMount } from '../../../contract/kinds/dataset.ts'
import { partsOf } from '../../../contract/trees/entry.ts'
import type { Input } from '../../../contract/workload/inputs.ts'
import { localizedName } from '../../sandbox/protocol.ts'
import { cacheKeyOf } from '../../state/scheduling/datasets.ts'
import { bytesOf, hasImage, imageToRun } from '../../state/images/queries.ts'
import { kernelTreeOf } from '../../state/images/kernels.ts'
import { readableVersion } from '../../state/resources/models.ts'
import { upcomingImage } from '../../state/scheduling/prefetch.ts'
import type { StoredTree, TaskRow, WorkloadRow } from '../../state/state.ts'
import { uploadedTree } from '../../state/storage/uploads.ts'
import { wholeFile } from '../../store/trees/large-files.ts'
import { readManifest, type TreeRef } from '../../store/trees/manifest.ts'
import { TreeView } from '../../store/trees/view.ts'
import type { RunnerContext } from '../attempt/context.ts'
import type { TreeSource } from '../host/cache/fetch-tree.ts'
import { checkDataset, scanDataset } from '../inputs/datasets.ts'
import { inheritanceOfPeers } from '../inputs/gang-outputs.ts'
import { readableInput } from '../inputs/inputs.ts'
import { cacheKernel } from '../inputs/kernels/cache.ts'
import { inheritanceOf } from '../inputs/restore.ts'
import type { EngineImages } from '../runtimes/docker/image.ts'
import type { Droppable } from './space.ts'

/** A pull needs space for the compressed layers, and about twice as much to unpack them. */
const imageExpansion = 3
const blockBytes = 4096

export interface ItemContext extends Pick<
  RunnerContext,
  'cluster' | 'blobs' | 'space' | 'trees' | 'folders' | 'log' | 'node' | 'sandbox' | 'secretFor'
> {
  readonly images?: { readonly engine: Pick<EngineImages, 'prefetch'> } | null | undefined
  /** Returns the directory in which the engine stores images. */
  readonly imageDirectory: () => Promise<string | undefined>
}

/** One input of a task. */
export interface Item {
  /** The path of a cache entry's content, or the name of an image. */
  readonly key: string
  /** Its size in bytes, or 0 if that is unknown. */
  readonly bytes: number
  /** The bytes of disk that it needs, and those per downloaded byte beyond `bytes`. */
  readonly diskBytes: number
  readonly expansion?: number
  /** Set for an image. */
  readonly imageDirectory?: string
  /** Returns a value only for an image. */
  fetch(source: TreeSource, signal: AbortSignal): Promise<Droppable | void>
}

interface Search extends ItemContext {
  readonly task: TaskRow
  readonly workload: WorkloadRow
  /** The task will run without a container. */
  readonly isCopy: boolean
  readonly signal: AbortSignal
}

/**
 * Returns a function for each input of a task. It resolves to undefined if there is nothing to fetch, and rejects if the
 * input is gone or the task's owner may not read it.
 */
export function itemFinders(
  context: ItemContext,
  task: TaskRow,
  signal: AbortSignal,
): (() => Promise<Item | undefined>)[] {
  const state = context.cluster.state()
  const workload = state.workloads.get(task.workload)
  if (!workload) return []
  const { inputs = [], models = [], datasets = [], localize_artifacts = [], roles } = workload.spec
  const image = upcomingImage(state, context.node, task)
  const search = { ...context, task, workload, signal, isCopy: !image && !roles[task.role]?.image }
  const earlier = [...inheritanceOfPeers(search, state).newest, ...inheritanceOf(task).slice(0, 1)]
  return [
    ...earlier.map(
      ({ tree }) =>
        async () =>
          earlierOutputs(search, tree),
    ),
    ...inputs.map((input) => () => inputItem(search, input)),
    ...models
      .filter(({ path }) => !path)
      .map(
        ({ model }) =>
          () =>
            modelItem(search, model),
      ),
    ...datasets.map((dataset) => () => datasetItem(search, dataset)),
    ...localize_artifacts.map(
      ({ upload = '' }) =>
        () =>
          uploadItem(search, upload, localizedName),
    ),
    ...(roles[task.role]?.kernels ?? []).map(
      ({ build = '' }) =>
        async () =>
          kernelItem(search, build),
    ),
    async () => (image ? imageItem(search, image) : undefined),
  ]
}

async function inputItem(search: Search, input: Input): Promise<Item> {
  const { view, path, sources } = await readableInput(search, search.workload, input)
  return treeItem(search, view, path, { outputs: sources[0].tree })
}

async function modelItem(search: Search, model: string): Promise<Item> {
  const { owner } = search.workload
  const version = readableVersion(search.cluster.state(), owner, model)
  if (!version) throw new Error(`The model ${model} was deleted, or ${owner} cannot read it.`)
  return treeItem(search, await TreeView.open(search.blobs, version.tree), '')
}

async function datasetItem(search: Search, dataset: DatasetMount): Promise<Item | undefined> {
  checkDataset(search.cluster.state(), search.workload.owner, dataset)
  if (dataset.upload) return uploadItem(search, dataset.upload, '', cacheKeyOf(dataset))
  if (!dataset.url) return undefined
  const { entry, bytes, fill } = await scanDataset(search, search, { ...dataset, url: dataset.url }, search)
  return { key: entry, bytes, diskBytes: bytes, expansion: 1, fetch: fill }
}

async function uploadItem(search: Search, upload: string, inside: string, dataset?: string): Promise<Item> {
  const view = await TreeView.open(search.blobs, uploadedTree(search.cluster.state(), upload))
  return treeItem(search, view, inside, { dataset })
}

async function treeItem(
  search: Search,
  view: TreeView,
  inside: string,
  { dataset, outputs }: { dataset?: string | undefined; outputs?: TreeRef } = {},
): Promise<Item> {
  const { trees, blobs, isCopy } = search
  const key = dataset
    ? trees.datasetPath(dataset, view.tree.sha256, isCopy)
    : trees.pathOf(view, inside, isCopy)
  const fetch: Item['fetch'] = (source, signal) => trees.fill(view, inside, source, signal, key, outputs)
  const item = { key, bytes: 0, diskBytes: 0, fetch }
  const seen = new Set<string>()
  for await (const { entry } of view.list(inside, { selfContained: true })) {
    search.signal.throwIfAborted()
    const linked = isCopy ? undefined : wholeFile(entry)
    // A second file with the same content usually has another mtime, and is then a copy.
    const isStored = linked && !seen.has(linked.sha256) && (await blobs.size(linked.sha256)) !== undefined
    if (linked) seen.add(linked.sha256)
    item.bytes += entry.bytes
    item.diskBytes += isStored ? 0 : blockBytes * Math.ceil((entry.bytes || 1) / blockBytes)
  }
  return item
}

function kernelItem(search: Search, build: string): Item | undefined {
  const tree = kernelTreeOf(search.cluster.state(), build)
  if (!tree) return undefined
  return {
    key: search.trees.kernelPath(build, tree),
    bytes: tree.bytes,
    diskBytes: tree.bytes + tree.files * blockBytes,
    fetch: (source, signal) => cacheKernel({ build, tree }, search, source, signal),
  }
}

/** A retry needs writable copies. Its entry only has links to the blobs, which keep them on this node until then. */
function earlierOutputs({ trees, node }: Search, tree: StoredTree): Item | undefined {
  if (tree.holders.includes(node)) return undefined
  const key = trees.blobsPath(tree)
  const bytes = tree.stored || tree.bytes
  const fetch: Item['fetch'] = (source, signal) =>
    trees.produce(key, (content) => linkBlobs(tree, content, source, signal), signal, tree.sha256)
  return { key, bytes, diskBytes: bytes, fetch }
}

async function linkBlobs(tree: StoredTree, directory: string, source: TreeSource, signal: AbortSignal) {
  const { blobs } = source
  const seen = new Set<string>()
  let done = 0
  const onProgress = (more: number) => source.onProgress?.((done += more))
  const pack = async (sha256: string) => {
    const { bytes, body } = await blobs.open(sha256, tree.holders, { start: 0, end: 0 })
    await body.toArray()
    return { sha256, bytes, mode: 0o644, mtime_us: Date.now() * 1000 }
  }
  await mkdir(directory)
  for await (const entry of readManifest(blobs, tree))
    for (const [sha256] of partsOf(entry)) {
      if (seen.has(sha256)) continue
      seen.add(sha256)
      const to = Buffer.from(path.join(directory, sha256))
      await blobs.files?.link(wholeFile(entry) ?? (await pack(sha256)), to, tree.holders, {
        signal,
        onProgress,
      })
    }
}

async function imageItem(search: Search, name: string): Promise<Item | undefined> {
  const { cluster, images, node } = search
  // The node creates this image itself, and a pull would ask Docker Hub for it.
  if (name === sandboxImage) return undefined
  if (!images || hasImage(cluster.state(), node, name.replace(/^.*@/, ''))) return undefined
  const imageDirectory = await search.imageDirectory()
  if (!imageDirectory) throw new Error('The free space of the Docker Engine is unknown.')
  const row = imageToRun(cluster.state(), name)
  const bytes = row ? bytesOf(row) : 0
  return {
    key: name,
    bytes,
    diskBytes: imageExpansion * bytes,
    expansion: imageExpansion,
    imageDirectory,
    fetch: ({ onProgress }, signal) =>
      images.engine.prefetch(name, { signal, onPull: (now) => onProgress?.(now.bytes) }),
  }
}
