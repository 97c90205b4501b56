// Models and datasets share the blobs of the outputs that they are made from.
import { posix } from 'node:path'
import { buffer } from 'node:stream/consumers'
import pMap from 'p-map'
import { ProblemError, type Reason, type TreeEntry } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { partsOf } from '../../../contract/trees/entry.ts'
import { parentOf } from '../../../contract/trees/path.ts'
import type { SourceOutputs } from '../../state/workloads/rows.ts'
import { isStorageHolder } from '../../state/storage/output-storage.ts'
import { intactHolders, targetReplicas } from '../../state/storage/replication.ts'
import { contentsOf, type JobFiles, type TaskOutputs } from '../../store/trees/inputs.ts'
import { replicateTree } from '../../store/trees/replicate.ts'
import type { UnionEntry } from '../../store/trees/union.ts'
import type { Lease, Stored } from '../../store/store.ts'
import { isAlone, placeManifest } from '../blobs.ts'
import type { ServiceDeps } from '../context.ts'
import { noteView } from '../views.ts'

const maxNamedLinks = 3
/** How long a second node may fail to take a file, in ms. */
const copyTimeoutMs = 30_000

/** A file or directory of a job's outputs that becomes a tree of its own. The other methods describe what `entries` has yielded. */
export class OutputsCopy {
  readonly #deps: ServiceDeps
  readonly #files: JobFiles
  /** The size of each blob in bytes, or undefined for a pack, and the outputs that have it. */
  readonly #blobs = new Map<string, { bytes: number | undefined; source: TaskOutputs }>()
  readonly #outsideLinks = { names: [] as string[], count: 0 }

  constructor(deps: ServiceDeps, files: JobFiles) {
    this.#deps = deps
    this.#files = files
  }

  /** Yields the entries in tree order. A symlink to a file becomes that file. `holders` must not be stored with them. */
  async *entries(): AsyncGenerator<TreeEntry> {
    const { view, path, sources } = this.#files
    for await (const listed of contentsOf(view, path)) {
      const isLink = listed.type === 'symlink'
      const target = isLink ? await view.find(posix.join(path, listed.path)) : listed
      if (isLink && target?.type !== 'file' && (!target || leavesTree(listed))) this.#noteLink(listed)
      const found = (target?.type === 'file' ? target : listed) as Partial<UnionEntry> & TreeEntry
      const { type, mode, mtime_us, bytes, sha256, parts, holders, task = 0 } = found
      const source = sources[task] ?? sources[0]
      for (const [blob] of partsOf(found)) this.#blobs.set(blob, { bytes: parts ? undefined : bytes, source })
      yield { path: listed.path, type, mode, mtime_us, bytes, target: found.target, sha256, parts, holders }
    }
  }

  #noteLink({ path, target }: TreeEntry): void {
    if (this.#outsideLinks.count++ < maxNamedLinks)
      this.#outsideLinks.names.push(`${path.slice(0, 100)} -> ${target?.slice(0, 100)}`.toWellFormed())
  }

  /** Returns a field for the lineage that says where the files may differ from what the user expects. */
  warnings(): { warnings?: Reason[] } {
    const links = this.#outsideLinks.count ? [message('input.outside_links', this.#outsideLinks)] : []
    const warnings = [...(this.#files.warnings ?? []), ...links].map(noteView)
    return warnings.length ? { warnings } : {}
  }

  /** Returns the bytes of the blobs. A pack counts in full, also if only a part of it is used. */
  async storedBytes(): Promise<number> {
    const sizes = await pMap(this.#blobs, ([blob, one]) => one.bytes ?? this.#sizeOf(blob, one.source), {
      concurrency: 8,
    })
    return sizes.reduce((sum, size) => sum + size, 0)
  }

  async #sizeOf(blob: string, { tree }: TaskOutputs): Promise<number> {
    const { bytes, body } = await this.#deps.blobs.open(blob, tree.holders, { start: 0, end: 0 })
    await buffer(body)
    return bytes
  }

  #sources(): readonly [TaskOutputs, ...TaskOutputs[]] {
    const [first = this.#files.sources[0], ...others] = new Set(
      this.#blobs.values().map(({ source }) => source),
    )
    return [first, ...others]
  }

  /** Returns the outputs that keep the blobs from being collected. The command that names the tree must check them. */
  sourceOutputs(): SourceOutputs {
    const idOf = ({ task, tree }: TaskOutputs) => ({ task: task.id, sha256: tree.sha256 })
    const [first, ...others] = this.#sources()
    return { ...idOf(first), ...(others.length > 0 && { others: others.map(idOf) }) }
  }

  /**
   * Brings the tree's manifest, which is on this node, together with its blobs. Returns the holders that have all of it.
   * Content is copied only if several tasks have stored it in different places. Throws ProblemError.
   */
  async place(lease: Lease, { sha256, bytes }: Stored): Promise<readonly string[]> {
    const { blobs, cluster, outputStorage } = this.#deps
    const sources = this.#sources()
    const { tree } = sources[0]
    const holders = tree.holders.filter((node) => sources.every((one) => one.tree.holders.includes(node)))
    const state = cluster.state()
    if (sources.length > 1 && intactHolders(state, { ...tree, holders }).length < targetReplicas(state))
      return this.#collect(lease, sha256)
    const placed = await placeManifest({ cluster, lease }, { sha256, bytes }, holders)
    const storage = holders.find(isStorageHolder)
    if (storage) await outputStorage.put(storage, sha256, blobs.read(sha256))
    return placed
  }

  /** Copies all blobs to this node and to a second one. */
  async #collect(blobs: Lease, sha256: string): Promise<readonly string[]> {
    const { cluster } = this.#deps
    await pMap(this.#blobs, ([blob, { source }]) => blobs.fetch(blob, source.tree.holders), {
      concurrency: 4,
    })
    const { task } = this.#sources()[0]
    // The tasks of a job send their outputs to the same second node, which then has most blobs already.
    const holders = await replicateTree(
      { sha256 },
      { blobs, key: task.workload, patienceMs: copyTimeoutMs, signal: new AbortController().signal },
    )
    // With one copy, the files would be less safe than they are as outputs.
    if (holders.length < 2 && !isAlone(cluster))
      throw new ProblemError('node_unreachable', 'Could not copy the files of all tasks to a second node.')
    return holders
  }
}

/** Returns the IDs of the jobs that have the files. Those of a sweep are in its trials. */
export const jobsOf = ({ sources }: JobFiles): Set<string> =>
  new Set(sources.map(({ task }) => task.workload))

function leavesTree({ path, target = '' }: TreeEntry): boolean {
  return target.startsWith('/') || posix.join(parentOf(path), target).split('/')[0] === '..'
}

/** Returns an entry as a line of a manifest. */
export const manifestLine = (entry: TreeEntry): string =>
  `${JSON.stringify({ ...entry, holders: undefined })}\n`
