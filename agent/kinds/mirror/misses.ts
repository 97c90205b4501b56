import { hash } from 'node:crypto'
import { limits } from '../../../contract/index.ts'
import type { MirrorMiss, MirrorMissInput } from '../../../contract/mirror/mirror.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'

type Miss = Omit<MirrorMiss, 'owner' | 'time'>

interface Batch {
  readonly misses: Map<string, Miss>
  readonly saved: Promise<unknown>
}

/** Saves misses in the cluster state. Installers ask for dozens of packages at once, so each user's misses are batched. */
export class MissRecorder {
  readonly #cluster: Cluster
  /** By user: the batch that is not proposed yet, and the end of the last one. */
  readonly #open = new Map<string, Batch>()
  readonly #last = new Map<string, Promise<unknown>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Rejects with ProblemError, such as `no_leader`. */
  async record(owner: string, workload: string | null, inputs: readonly MirrorMissInput[]): Promise<void> {
    const state = this.#cluster.state()
    const misses = inputs
      .map((input) => ({ id: idOf(owner, input), ...input, workload }))
      .filter(({ id }) => state.mirrorMisses.get(id)?.workload !== workload)
    if (!misses.length) return
    const batch = this.#open.get(owner) ?? this.#begin(owner)
    for (const miss of misses) if (batch.misses.size < limits.mirrorMisses) batch.misses.set(miss.id, miss)
    await batch.saved
  }

  #begin(owner: string): Batch {
    const misses = new Map<string, Miss>()
    const saved = Promise.allSettled([this.#last.get(owner)]).then(() => {
      this.#open.delete(owner)
      const command = { type: 'mirror.miss', owner, misses: [...misses.values()] } as const
      return this.#cluster.propose(command, { kind: 'node', node: this.#cluster.self.node })
    })
    this.#open.set(owner, { misses, saved })
    this.#last.set(owner, saved)
    return { misses, saved }
  }
}

const idOf = (owner: string, { type, name, python, arch, as_of = '' }: MirrorMissInput) =>
  `miss-${hash('sha256', JSON.stringify([owner, type, name, python, arch]) + as_of).slice(0, 20)}`
