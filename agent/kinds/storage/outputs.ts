import type { Actor } from '../../../contract/index.ts'
import type { OutputLocation } from '../../../contract/kinds/storage.ts'
import { bearerTokenOf } from '../../api/access/actors.ts'
import { authorize } from '../../api/access/authorize.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { targetOf } from '../../api/data/storage-target.ts'
import { outputsToMove, targetsOf } from '../../state/storage/output-storage.ts'
import { theCluster } from '../../state/state.ts'

/** Lets admins choose where the logs and outputs of ended workloads are stored. */
export class OutputLocationService {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  async get(actor: Actor, consistency: Consistency): Promise<OutputLocation> {
    authorize(actor, 'cluster:admin')
    await awaitConsistency(this.#deps.cluster, consistency)
    const state = this.#deps.cluster.state()
    const active = targetsOf(state).find((one) => one.state === 'active')
    if (!active) return { url: null, storage: null, user: null, pending: 0 }
    const { url, storage, user } = active
    return { url, storage, user, pending: [...outputsToMove(state)].length }
  }

  /** Throws ProblemError `source_failed` if the actor's credentials cannot write there. */
  async set(
    actor: Actor,
    body: { url: string | null; storage?: string | undefined },
  ): Promise<OutputLocation> {
    const { cluster, outputStorage } = this.#deps
    authorize(actor, 'cluster:admin')
    await cluster.barrier()
    const state = cluster.state()
    const target = body.url === null ? null : targetOf(state, actor, body.url, body.storage)
    // Several clusters can share a directory, and each deletes only its own files.
    if (target) target.key = [target.key, state.cluster.get(theCluster)?.id].filter(Boolean).join('/')
    if (target) await outputStorage.prepare(target, bearerTokenOf(actor))
    await cluster.propose({ type: 'outputs.storage', target }, actor)
    return this.get(actor, 'strong')
  }
}
