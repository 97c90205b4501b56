import pLimit from 'p-limit'
import type { Logger } from 'pino'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { theCluster } from '../../state/state.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { ownerOfTrash } from '../../state/volumes/queries.ts'
import type { PathResolver } from '../host/mounts/resolver.ts'
import { SharedVolume } from './shared-volume.ts'

export interface TrashContext {
  readonly cluster: Pick<Cluster, 'state' | 'propose'>
  readonly node: string
  readonly paths: Pick<PathResolver, 'resolve'>
  readonly log: Pick<Logger, 'warn'>
}

/** How long a directory that could not be deleted is left alone. */
const retryMs = 60_000

/** Deletes the directories of deleted volumes from shared storage. A user can suspend `rm`, so users do not wait for each other. */
export class VolumeTrash {
  readonly #context: TrashContext
  /** The users whose directories are being deleted. */
  readonly #busy = new Set<string | undefined>()
  readonly #resting = new Set<string>()
  /** Half of the resolver's command slots stay free for measurements. */
  readonly #slots = pLimit(4)

  constructor(context: TrashContext) {
    this.#context = context
  }

  /** Returns the directories that `empty` would delete now. */
  due(): string[] {
    const state = this.#context.cluster.state()
    const all = state.cluster.get(theCluster)?.volume_trash ?? []
    return all.filter((one) => !this.#resting.has(one) && !this.#busy.has(ownerOfTrash(state, one)))
  }

  /** Deletes the directories that are due. Calls may overlap. Never throws. */
  async empty(signal: AbortSignal): Promise<void> {
    const byOwner = Map.groupBy(this.due(), (one) => ownerOfTrash(this.#context.cluster.state(), one))
    const users = [...byOwner].map(async ([owner, directories]) => {
      this.#busy.add(owner)
      for (const directory of directories) await this.#slots(() => this.#remove(directory, owner, signal))
      this.#busy.delete(owner)
    })
    await Promise.all(users)
  }

  async #remove(directory: string, owner: string | undefined, signal: AbortSignal): Promise<void> {
    const { cluster, node, paths, log } = this.#context
    const state = cluster.state()
    // Only root's private storage can do without the owner.
    const uid = owner ? uidOf(state, owner) : 0
    const group = state.cluster.get(theCluster)?.volume_trash_groups?.[directory]
    try {
      if (await new SharedVolume(directory, uid, paths, () => group).remove(signal))
        await cluster.propose({ type: 'volumes.purged', directories: [directory] }, { kind: 'node', node })
    } catch (err) {
      if (signal.aborted) return
      log.warn({ err }, 'failed to delete a volume; retrying')
      this.#resting.add(directory)
      setTimeout(() => this.#resting.delete(directory), retryMs).unref()
    }
  }
}
