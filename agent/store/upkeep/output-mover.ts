import { addAbortSignal } from 'node:stream'
import pMap from 'p-map'
import type { Logger } from 'pino'
import { ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { outputsToMove, storageHolder, targetsOf } from '../../state/storage/output-storage.ts'
import { treesOfResource } from '../../state/storage/replicated-content.ts'
import type { OutputTarget, StoredOutput } from '../../state/state.ts'
import { archivedTask } from '../metadata/archive.ts'
import { proven } from '../blobs/local-blobs.ts'
import type { OutputStorage } from '../output-storage.ts'
import { pause, streamOf } from '../peer-io.ts'
import type { ReplicatedBlobs } from '../blobs/replicated-blobs.ts'
import type { ReplicatedStreams } from '../streams/replicated-streams.ts'
import type { StreamKey } from '../store.ts'
import { blobsOfTree } from '../trees/manifest.ts'
import { intactHolders } from '../../state/storage/replication.ts'
import { DeletedOutputs, isBorrowed } from './deleted-outputs.ts'

export interface OutputMoverOptions {
  readonly cluster: Pick<Cluster, 'self' | 'state' | 'status' | 'archive' | 'propose' | 'barrier'>
  readonly blobs: ReplicatedBlobs
  readonly streams: ReplicatedStreams
  readonly outputStorage: OutputStorage
  readonly log: Logger
}

const everyMs = 5000
const retryMs = 60_000

/** Moves the logs and outputs of ended workloads to a storage, and deletes those of deleted workloads from it. */
export class OutputMover {
  readonly #options: OutputMoverOptions
  readonly #stopped = new AbortController()
  readonly #deleted: DeletedOutputs
  readonly #running: Promise<unknown>

  constructor(options: OutputMoverOptions) {
    this.#options = options
    this.#deleted = new DeletedOutputs(options.cluster, options.blobs)
    this.#running = Promise.all([
      this.#repeat('failed to move outputs to the storage', 0, () => this.#moveAll()),
      // However much is stored, listing it takes a hundredth of the time.
      this.#repeat('failed to delete unused outputs from the storage', 100, () => this.#collect()),
    ])
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    // A storage that does not answer must not delay the end of the agent.
    await Promise.race([this.#running, pause(1000, new AbortController().signal)])
  }

  async #repeat(failure: string, idleFactor: number, work: () => Promise<void>): Promise<void> {
    for (let wait = everyMs; await pause(wait, this.#stopped.signal);) {
      const began = performance.now()
      try {
        await work()
        wait = Math.min(3_600_000, everyMs + idleFactor * (performance.now() - began))
      } catch (err) {
        if (!this.#stopped.signal.aborted) this.#options.log.warn({ err }, failure)
        wait = retryMs
      }
    }
  }

  /** The first reachable replica node moves an item. One that fails does not hold up the others. */
  async #moveAll(): Promise<void> {
    const { cluster, outputStorage } = this.#options
    const state = cluster.state()
    const index = targetsOf(state).findIndex((one) => one.state === 'active')
    const target = targetsOf(state)[index]
    if (!target) return
    const { node } = cluster.self
    const own = outputsToMove(state).filter(
      ({ output }) =>
        intactHolders(state, output).find((id) => !state.nodes.get(id)?.unreachable_since) === node,
    )
    let failure: unknown
    for (const { task, attempt, kind, output } of own) {
      if (this.#stopped.signal.aborted || targetsOf(cluster.state())[index]?.state !== 'active') break
      await outputStorage.connect(target)
      const holder = storageHolder(index, task)
      try {
        await (kind === 'log'
          ? this.#putLog(holder, { task, attempt, kind }, output)
          : this.#putTree(holder, output))
        await cluster.propose(
          { type: 'task.moved', task, sha256: output.sha256, target: index },
          { kind: 'node', node },
        )
      } catch (error) {
        if (cluster.state().tasks.has(task)) failure ??= error
      }
    }
    if (failure) throw failure as Error
  }

  async #putTree(holder: string, tree: StoredOutput): Promise<void> {
    const { blobs, outputStorage } = this.#options
    const put = async (sha256: string) => {
      const { body } = await blobs.open(sha256, tree.holders)
      await outputStorage
        .put(holder, sha256, addAbortSignal(this.#stopped.signal, body))
        .finally(() => body.destroy())
    }
    await pMap(blobsOfTree(blobs, tree), ([blob]) => put(blob), { concurrency: 2 })
    await put(tree.sha256)
  }

  async #putLog(holder: string, key: StreamKey, log: StoredOutput): Promise<void> {
    const { streams, outputStorage } = this.#options
    await streams.fetch(key, log, this.#stopped.signal)
    const file = await streams.local.find(key)
    if (!file) throw new ProblemError('not_found', `The log of ${key.task} is not on this node.`)
    await outputStorage.put(
      holder,
      log.sha256,
      streamOf(() => proven(log.sha256, file.bytes(0, log.bytes))),
    )
  }

  /** The leader deletes the directory of a task that neither exists nor is the source of a model or of files in the trash. */
  async #collect(): Promise<void> {
    const { cluster } = this.#options
    if (!cluster.status().isLeader) return
    for (const [index, target] of targetsOf(cluster.state()).entries())
      if (target.state !== 'frozen') await this.#collectOn(index, target)
  }

  async #collectOn(index: number, target: OutputTarget): Promise<void> {
    const { cluster, outputStorage } = this.#options
    const remote = await outputStorage.connect(target)
    const directories = await Array.fromAsync(remote.children(target.key))
    // Every listed task was created before this point, so one that is missing afterwards has been deleted.
    await cluster.barrier()
    for (const { name, type } of directories) {
      this.#stopped.signal.throwIfAborted()
      if (type !== 'directory') continue
      await this.#deleted
        .collect(name, storageHolder(index, name), (file) => remote.delete(`${target.key}/${name}/${file}`))
        .catch((err: unknown) =>
          this.#options.log.warn({ err, task: name }, 'failed to free deleted outputs'),
        )
      if (await this.#isUsed(index, name)) continue
      for (const { key } of await Array.fromAsync(remote.list(`${target.key}/${name}`)))
        await remote.delete(key)
      // File systems have an empty directory left.
      await remote.delete(`${target.key}/${name}`).catch(() => undefined)
    }
  }

  async #isUsed(target: number, task: string): Promise<boolean> {
    const { cluster } = this.#options
    const before = cluster.state()
    if (before.tasks.has(task) || (await archivedTask(cluster.archive(), task))) return true
    if (await isBorrowed(cluster, storageHolder(target, task))) return true
    const { tasks, resources, archive, trash } = cluster.state()
    // The lookup misses a workload that enters or leaves the archive at that moment.
    if (tasks.has(task) || archive !== before.archive) return true
    const holder = storageHolder(target, task)
    const isThere = ({ holders }: StoredOutput) => holders.includes(holder)
    return (
      resources.some((row) => treesOfResource(row).some(isThere)) ||
      trash.some(({ trees }) => trees.some(isThere))
    )
  }
}
