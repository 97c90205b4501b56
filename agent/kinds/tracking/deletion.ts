import { randomBytes } from 'node:crypto'
import type { Dependant } from '../../../contract/data/deletion.ts'
import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { projectByNumber } from '../../state/tracking/projects.ts'
import type { TrackingWrite } from '../../state/state.ts'
import { deletedRunMs } from '../../tracking/maintenance.ts'
import type { RunHeader } from '../../tracking/sqlite/runs.ts'
import type { AuditService } from '../../api/cluster/audit.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { applyPlan, checkPins, type DeletionOptions, type PlannedDeletion } from '../../api/deletion/plan.ts'
import { type Caller, spooledSender } from './caller.ts'
import { checkPurge, dataOfRuns, managesProject, purgeNow } from './trash.ts'

interface RunAccess {
  find(caller: Caller, ref: string, access: 'write'): Promise<RunHeader>
  write(caller: Caller, write: TrackingWrite): Promise<void>
}

/**
 * Applies a plan for a client that has no `force`. MLflow's `create_run` leaves a run running, and its server deletes
 * such runs. They therefore block only a caller who could not override them.
 */
export function applyDespiteRunning(
  plan: PlannedDeletion,
  options?: DeletionOptions,
): Promise<readonly string[]> {
  const isWaived = ({ kind, reason, can_force }: Dependant) =>
    kind === 'run' && reason === 'active' && can_force
  return applyPlan({ ...plan, dependants: plan.dependants.filter((one) => !isWaived(one)) }, options)
}

/** Deletes single runs, logged models and their files. */
export class RunDeletion {
  readonly #deps: ServiceDeps
  readonly #audit: AuditService
  readonly #runs: RunAccess

  constructor(deps: ServiceDeps, audit: AuditService, runs: RunAccess) {
    this.#deps = deps
    this.#audit = audit
    this.#runs = runs
  }

  /** Throws ProblemError `not_found` or `forbidden`. A run that is in the trash already stays as it is, unless `permanent` is set. */
  async plan(caller: Caller, ref: string, options: DeletionOptions = {}): Promise<PlannedDeletion> {
    const { permanent } = options
    if (permanent && caller.job)
      throw new ProblemError('forbidden', 'Permission denied: a task cannot permanently delete runs.')
    const run = await this.#runs.find(caller, ref, 'write')
    const { id, name, owner } = run
    if (permanent) checkPurge(caller.user, run)
    const [size] = await this.#deps.tracking.read('sizesOfRuns', [id])
    const bytes = size ? size.bytes + size.file_bytes : 0
    const action = permanent ? 'delete' : run.deleted_at === null ? 'trash' : 'keep'
    return {
      objects: [{ kind: 'run', id, name, owner, count: 1, bytes, action }],
      dependants: await this.#dependants(caller, run),
      fingerprint: String(run.project),
      restorableFor: deletedRunMs / 1000,
      isIndependent: true,
      released: () => dataOfRuns(this.#deps, [id]),
      apply: async () => {
        checkPins(await this.#dependants(caller, run), options)
        if (action === 'delete') await this.#purge(caller, run)
        if (action === 'trash') await this.#moveToTrash(caller, run)
        return action === 'trash' ? [id] : []
      },
    }
  }

  /** Deletes a run without showing the plan. See `applyDespiteRunning`. */
  async delete(caller: Caller, ref: string, options?: DeletionOptions): Promise<void> {
    await applyDespiteRunning(await this.plan(caller, ref, options))
  }

  /** Moves a file or a directory to the trash. Throws ProblemError `conflict` if the run is pinned. */
  async deleteFiles(caller: Caller, ref: string, path: string): Promise<void> {
    const run = await this.#runs.find(caller, ref, 'write')
    const { id } = run
    // A job that rotates its own checkpoints must neither fail because of a pin nor flood the audit log.
    const isOwnJob = !!caller.job && caller.job.workload.id === run.job?.experiment
    if (!isOwnJob && (await this.#dependants(caller, run)).some(({ reason }) => reason === 'pinned'))
      throw new ProblemError('conflict', `Cannot delete the files: run ${run.name} is pinned.`, {
        hint: 'Unpin the run or its experiment first.',
      })
    const trash = { id: `f-${randomBytes(16).toString('hex')}`, by: caller.user.name }
    const text = message('audit.run_files_deleted', { id, path: path.slice(0, 200) })
    if (!isOwnJob)
      await this.#audit.note(caller.user, { action: 'run.delete_files', object: { kind: 'run', id }, text })
    await this.#runs.write(caller, { type: 'delete_files', id, path, trash })
  }

  async #dependants({ user }: Caller, run: RunHeader): Promise<Dependant[]> {
    const { tracking } = this.#deps
    const workload = tracking.state().workloads.get(run.job?.experiment ?? '')
    const project = projectByNumber(tracking.state(), run.project)
    const can_force = run.owner === user.name || (!!project && managesProject(user, project))
    const found = await tracking.read('protectedRuns', run.id, workload?.pinned ? [workload.id] : [])
    return found.map((one) => ({ ...one, target: run.name, kind: 'run', blocks: true, can_force }))
  }

  async #moveToTrash(caller: Caller, run: RunHeader): Promise<void> {
    // Without a leader, the spool takes a deletion even if its audit record is refused.
    const isSpooled = spooledSender(this.#deps, caller)
    if (isSpooled) await this.#note(caller, 'run.delete', run)
    await this.#runs.write(caller, {
      type: 'edit',
      id: run.id,
      change: { deleted: true, deleted_by: caller.user.name },
    })
    if (!isSpooled) await this.#note(caller, 'run.delete', run)
  }

  async #purge(caller: Caller, run: RunHeader): Promise<void> {
    await purgeNow(this.#deps, [{ id: run.id }])
    await this.#note(caller, 'run.purge', run)
  }

  #note({ user }: Caller, action: string, { id, name }: RunHeader): Promise<void> {
    return this.#audit.note(user, {
      action,
      object: { kind: 'run', id },
      text: message('audit.run_deleted', { id, name: name.slice(0, 200) }),
    })
  }
}
