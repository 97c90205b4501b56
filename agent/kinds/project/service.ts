// A project is shared with its sharer's jobs, and moves to the trash with its runs.
import type { Dependant } from '../../../contract/data/deletion.ts'
import { type Actor, permits, ProblemError } from '../../../contract/index.ts'
import { userOf } from '../../api/access/actors.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { mayForce } from '../../api/deletion/dependants.ts'
import {
  checkPins,
  type DeletionOptions,
  type PlannedDeletion,
  type TrashHandler,
} from '../../api/deletion/plan.ts'
import { planResourceDeletion, resourceTrash } from '../../api/deletion/resources.ts'
import { ResourceService, type WriteOptions } from '../../api/resources.ts'
import { applyDespiteRunning } from '../tracking/deletion.ts'
import { dataOfRuns, mayPurgeRunsOf, purgeNow } from '../tracking/trash.ts'
import { isDefaultProject, type ProjectRow, retainedProject } from '../../state/tracking/projects.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { trackingOf } from '../../state/tracking/rules.ts'
import type { State, TrashRow, WorkloadRow } from '../../state/state.ts'
import { deleteOrphans } from '../../tracking/maintenance.ts'
import { projectTable } from './state.ts'
import type { Project, ProjectSharing } from '../../../contract/kinds/project.ts'
import { authorizeOwn, ownTarget } from '../../api/access/authorize.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { isUnmasked, namesOfProject, projectOfJob } from '../../state/workloads/projects.ts'
import { projectLabel } from '../../store/metadata/archive-search.ts'

/** Throws ProblemError `unsupported` during an upgrade from version 0.5. */
export function checkJobSharesSupported(state: State): void {
  if (!supportsLevel(state, 5))
    throw new ProblemError(
      'unsupported',
      "A project's jobs can be shared or offered only when all nodes are upgraded.",
      {
        hint: 'See /docs/admin/upgrade in the console.',
      },
    )
}

export class ProjectService extends ResourceService<'project'> {
  override readonly trash: TrashHandler
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    super(deps, 'project')
    this.#deps = deps
    const entries = resourceTrash(deps.cluster)
    const projectIn = ({ content, owner }: TrashRow) => ({ ...(content as ProjectRow), owner })
    this.trash = {
      ...entries,
      released: async (some, actor) => {
        const ids = await Promise.all(some.map((entry) => this.#runsToPurge(actor, projectIn(entry))))
        return dataOfRuns(deps, ids.flat())
      },
      purge: async (actor, some) => {
        for (const entry of some)
          await this.#destroy(actor, projectIn(entry), () => entries.purge(actor, [entry]))
      },
    }
  }

  /** Also gives new shares the actor's own jobs in the project, and returns their number. */
  override async share(
    actor: Actor,
    ref: string,
    { jobs = {}, ...sharing }: ProjectSharing,
    options: WriteOptions = {},
  ): Promise<Project> {
    const { cluster } = this.#deps
    const row = (await this.authorized(actor, ref, 'share')) as ProjectRow
    if (Object.values(jobs).some((scope) => scope !== 'none')) {
      authorizeOwn(actor, 'experiment:share')
      checkJobSharesSupported(cluster.state())
    }
    if (!supportsLevel(cluster.state(), 5)) return super.share(actor, ref, sharing, options)
    // A token for tracking has all scopes of projects, and must not open logs.
    const mayShareJobs = permits(actor, 'experiment:share', ownTarget(actor))
    const default_jobs = mayShareJobs && !isDefaultProject(row) ? 'masked' : 'none'
    await cluster.propose(
      { type: 'project.share', id: row.id, sharing, jobs, default_jobs, if_version: options.ifVersion },
      actor,
    )
    const own_jobs = mayShareJobs && (await this.#countJobs(userOf(actor), row))
    return { ...this.written(actor, row.id), ...(own_jobs && { own_jobs }) }
  }

  async #countJobs(owner: string, project: ProjectRow): Promise<Project['own_jobs']> {
    const { cluster } = this.#deps
    const state = cluster.state()
    const names = namesOfProject(state, project)
    const counts = { masked: 0, all: 0 }
    function count(row: WorkloadRow): void {
      if (
        row.kind !== 'experiment' ||
        row.trashed ||
        row.owner !== owner ||
        !names.includes(projectOfJob(row))
      )
        return
      counts.all++
      if (!isUnmasked(row)) counts.masked++
    }
    for (const row of state.workloads.values()) count(row)
    const labels = [[`user:${owner}`], names.map(projectLabel)]
    for await (const { workload } of cluster.archive().newestFirst(undefined, { labels })) count(workload)
    return counts
  }

  override async delete(actor: Actor, ref: string, options: DeletionOptions = {}): Promise<void> {
    await applyDespiteRunning(await this.planDeletion(actor, ref, options), options)
  }

  /** Lists the runs by owner. Only those of the project's owner are ever deleted permanently with the project. */
  override async planDeletion(actor: Actor, ref: string, options: DeletionOptions): Promise<PlannedDeletion> {
    const { cluster, tracking } = this.#deps
    const row = (await this.authorized(actor, ref, 'delete')) as ProjectRow
    // A teammate who creates runs all the time must not be able to prevent an override.
    const isForced = options.force && mayForce(actor, resourceTarget(row))
    const checked = !isForced && { runs_checked: trackingOf(cluster.state()).last }
    const owners = tracking.isUsed ? await tracking.read('runOwners', row.status.number) : []
    const total = owners.reduce((sum, { bytes }) => sum + bytes, 0)
    const plan = planResourceDeletion(cluster, actor, row, projectTable, options, {
      ...checked,
      bytes: total,
    })
    const isPermanent = plan.objects[0]?.action === 'delete'
    const actionFor = (owner: string) =>
      isPermanent && owner === row.owner && mayPurgeRunsOf(actor, owner) ? 'delete' : 'trash'
    const runs = owners.map(
      ({ owner, runs: count, bytes }) =>
        ({ kind: 'run', id: null, name: null, owner, count, bytes, action: actionFor(owner) }) as const,
    )
    return {
      ...plan,
      objects: [...plan.objects, ...runs],
      dependants: [...(await this.#dependants(actor, row, owners)), ...plan.dependants],
      released: async () => dataOfRuns(this.#deps, await this.#runsToPurge(actor, row)),
      apply: async () => {
        checkPins(await this.#dependants(actor, row, owners), options)
        return isPermanent ? this.#destroy(actor, row, () => plan.apply()) : plan.apply()
      },
    }
  }

  async #dependants(
    actor: Actor,
    row: ProjectRow,
    owners: readonly { owner: string }[],
  ): Promise<Dependant[]> {
    if (!owners.length) return []
    const state = this.#deps.cluster.state()
    const can_force = mayForce(actor, resourceTarget(row))
    const common = { target: `project ${row.id}`, kind: 'run', blocks: true, can_force }
    // An admin acts for the project's owner.
    const actsForOwner = mayPurgeRunsOf(actor, row.owner)
    const others = owners
      .filter(({ owner }) => !(actsForOwner && owner === row.owner) && owner !== userOf(actor))
      .map(({ owner }): Dependant => ({
        ...common,
        reason: 'uses',
        kind: 'user',
        name: owner,
        owner,
      }))
    const pinned = [...state.workloads.values()].filter((one) => one.pinned).map(({ id }) => id)
    const runs = await this.#deps.tracking.read('protectedRuns', row.status.number, pinned)
    return [...others, ...runs.map((run) => ({ ...common, ...run }))]
  }

  async #runsToPurge(actor: Actor, { owner, status }: ProjectRow): Promise<string[]> {
    const { tracking } = this.#deps
    return tracking.isUsed && mayPurgeRunsOf(actor, owner)
      ? tracking.read('runsOfOwner', status.number, owner)
      : []
  }

  /** The project goes first, so that it is never restored with half of its runs. A crash leaves the rest in the trash. */
  async #destroy<T>(actor: Actor, row: ProjectRow, removeProject: () => Promise<T>): Promise<T> {
    const { cluster, tracking } = this.#deps
    const project = row.status.number
    const ids = await this.#runsToPurge(actor, row)
    const result = await removeProject()
    if (!tracking.isUsed || retainedProject(cluster.state(), project)) return result
    await purgeNow(
      this.#deps,
      ids.map((id) => ({ id, only_if: { project, deleted: false } })),
    )
    await deleteOrphans(tracking, project)
    return result
  }
}
