import { isFinal, limits } from '../../../contract/index.ts'
import type { Actor, Experiment, ExperimentPatch, ExperimentSummary } from '../../../contract/index.ts'
import { sizeOfSpec } from '../../state/workloads/limits.ts'
import { authorize, authorizeOwn, experimentFor, findExperiment } from '../access/authorize.ts'
import { nameConflict } from '../access/namesakes.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { hasChanges } from '../../../contract/workload/changes.ts'
import { edit, preferActive } from './edit.ts'
import { extend } from './extension.ts'
import { type ExperimentFilter, listExperiments } from './list.ts'
import type { Page, PageQuery } from '../paging.ts'
import { UserSlots } from '../access/user-slots.ts'
import { experimentView } from '../views.ts'
import { continuation } from './resume/continuation.ts'
import { lineage } from './resume/lineage.ts'
import { formOf } from '../../../contract/flows/document.ts'
import { create, readSpec, viewOf } from './submit.ts'
import { applyPlan } from '../deletion/plan.ts'
import { planExperimentDeletion } from './deletion.ts'
import type { Rerun } from '../../../contract/api/routes/resume.ts'
import { rerunDocument } from './rerun/document.ts'
import { stopUnusedBuilds } from './unused-builds.ts'

export type ExperimentService = ReturnType<typeof createExperiments>

export function createExperiments(deps: ServiceDeps) {
  const { cluster } = deps
  const costly = new UserSlots(
    1,
    'large submissions and dry runs in progress on one agent',
    limits.requestsPerUser,
  )
  // A list holds several archived records, and goes on after its client has disconnected.
  const lists = new UserSlots(
    2,
    'lists of experiments in progress on one agent',
    limits.waitingRequestsPerUser,
  )
  /** Submits a spec, a pipeline, a sweep or the call of a template. `input` is the raw request body. */
  async function submitInput(
    actor: Actor,
    input: unknown,
    options: { dryRun: boolean; idempotencyKey?: string | undefined },
  ): Promise<Experiment> {
    authorize(actor, 'experiment:create')
    if (formOf(input) !== 'spec')
      return costly.run(actor, () => deps.features.submitDocument(deps, actor, input, options))
    const spec = await readSpec(cluster, actor, input)
    const { tasks, bytes } = sizeOfSpec(spec)
    const submit = () => create(deps, actor, spec, { ...options, input })
    // These take long to plan, apply or copy. One at a time, they leave time for heartbeats and for other users.
    return options.dryRun || tasks > 16 || bytes > 16 * 1024 ? costly.run(actor, submit) : submit()
  }
  return {
    create: submitInput,
    rerun: async (actor: Actor, ref: string, request: Rerun, idempotencyKey?: string): Promise<Experiment> =>
      submitInput(actor, await rerunDocument(cluster, actor, ref, request), {
        dryRun: false,
        idempotencyKey,
      }),
    continuation: continuation.bind(null, cluster),
    lineage: lineage.bind(null, cluster),
    async list(
      actor: Actor,
      query: PageQuery & ExperimentFilter & ReadQuery,
    ): Promise<Page<ExperimentSummary>> {
      authorizeOwn(actor, 'experiment:read')
      await awaitConsistency(cluster, query.consistency)
      return lists.run(actor, () => listExperiments(cluster, actor, query))
    },
    async get(actor: Actor, ref: string, { consistency }: ReadQuery): Promise<Experiment> {
      await awaitConsistency(cluster, consistency)
      const found = await findExperiment(cluster, actor, 'experiment:read', ref, consistency)
      const { row, state, namesakes } = found
      const active = namesakes.filter((job) => job.id !== row.id && !isFinal(job.state)).map(({ id }) => id)
      const name_conflict = nameConflict(found)
      return {
        ...experimentView(state, row, cluster.peers.liveness()),
        ...(active.length > 0 && { active_namesakes: active.toReversed() }),
        ...(name_conflict && { name_conflict }),
      }
    },
    async edit(actor: Actor, ref: string, patch: ExperimentPatch, ifVersion?: number): Promise<Experiment> {
      const update = () => edit(deps, actor, ref, patch, ifVersion)
      return hasChanges(patch) ? costly.run(actor, update) : update()
    },
    /** Adds `seconds` to the time limit. */
    async extend(actor: Actor, ref: string, seconds: number): Promise<Experiment> {
      // The new total is computed from the current limit, so the state must not be stale.
      await cluster.barrier()
      const row = await experimentFor(
        cluster,
        actor,
        'experiment:edit',
        await preferActive(cluster, actor, ref),
      )
      return extend(deps, actor, row, seconds)
    },
    async stop(
      actor: Actor,
      ref: string,
      { force }: { force: boolean } = { force: false },
    ): Promise<Experiment> {
      const { id, state, stop_requested } = await experimentFor(cluster, actor, 'experiment:stop', ref)
      // A repeated stop has no effect, because the client may be retrying after a lost response.
      if (!stop_requested || (force && !isFinal(state)))
        await cluster.propose({ type: 'workload.stop', id, ...(force ? { force } : {}) }, actor)
      await stopUnusedBuilds(cluster, actor, id)
      return viewOf(cluster.state(), id)
    },
    async delete(actor: Actor, ref: string, ifVersion?: number): Promise<void> {
      await cluster.barrier()
      await applyPlan(await planExperimentDeletion(deps, actor, ref, { ifVersion }))
    },
  }
}
