import { type Actor, counted, ProblemError } from '../../../contract/index.ts'
import { listed } from '../../../contract/messages/format.ts'
import { userOf } from '../../api/access/actors.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { ResourceService, type WriteOptions } from '../../api/resources.ts'
import type { ProjectRow } from '../../state/projects.ts'
import { trackingOf } from '../../state/rules/tracking.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'

export class ProjectService extends ResourceService<'project'> {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    super(deps, 'project')
    this.#deps = deps
  }

  /** Deletes a project with its runs. Throws ProblemError `conflict` while it has runs of other users. */
  override async delete(actor: Actor, ref: string, { ifVersion }: WriteOptions = {}): Promise<void> {
    const { cluster } = this.#deps
    const row = (await this.authorized(actor, ref, 'delete')) as ProjectRow
    const checked = supportsLevel(cluster.state(), 3) && { runs_checked: trackingOf(cluster.state()).last }
    await checkOnlyOwnRuns(this.#deps, actor, row, { isPermanent: true })
    await cluster.propose(
      { type: 'resource.delete', kind: 'project', id: row.id, if_version: ifVersion, ...checked },
      actor,
    )
  }
}

/**
 * Throws ProblemError `conflict` if a project has runs, logged models or artifacts of another user than the actor.
 * A permanent deletion also counts the runs that can still be restored.
 */
export async function checkOnlyOwnRuns(
  { cluster, tracking }: ServiceDeps,
  actor: Actor,
  project: ProjectRow,
  { isPermanent }: { isPermanent: boolean },
): Promise<void> {
  const all = tracking.isUsed ? await tracking.read('runOwners', project.status.number, isPermanent) : []
  // An admin may act for the project's owner if that can be undone, or if that user was deleted.
  const isAdmin = actor.kind === 'user' && actor.role === 'admin'
  const actsForOwner = isAdmin && !(isPermanent && cluster.state().users.has(project.owner))
  const others = all.filter(
    ({ owner }) => owner !== userOf(actor) && !(actsForOwner && owner === project.owner),
  )
  if (!others.length) return
  const whose = listed(
    others.map(({ owner, runs }) => `${counted(runs, 'run')} of ${owner}`),
    5,
  )
  throw new ProblemError('conflict', `Cannot delete project ${project.id}: it has ${whose}.`, {
    hint: `Archive it with \`submarine project set ${project.id} --archived\`. Or first move those runs (such as ${others[0]?.example}) with \`submarine runs move\`, or remove them with \`submarine runs delete --permanent\`.`,
  })
}
