import { type Actor, invalidField } from '../../../contract/index.ts'
import type { ComputeCheck, ComputeDefault } from '../../../contract/kinds/compute.ts'
import { bearerTokenOf, userOf } from '../../api/access/actors.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { PolledJobs } from '../../api/polled-jobs.ts'
import { type PutRequest, ResourceService, findResource } from '../../api/resources.ts'
import { within } from '../../node/host/deadline.ts'
import { orphansAmong } from '../../node/runtimes/remote/jobs.ts'
import { computeName, type ComputeRow, isLocal } from '../../state/scheduling/computes.ts'
import type { Finding } from '../../../contract/submitter.ts'
import { credentialsOf } from '../../submitters/processes.ts'
import { authorize, authorizeOwn } from '../../api/access/authorize.ts'
import type { DeletionOptions, PlannedDeletion } from '../../api/deletion/plan.ts'

export class ComputeService extends ResourceService<'compute'> {
  readonly #deps: ServiceDeps
  readonly #checks = new PolledJobs<{ step: string }, Finding[]>(15_000)
  readonly #slots = new UserSlots(4, 'checks of compute clusters in progress on one agent')

  constructor(deps: ServiceDeps) {
    super(deps, 'compute')
    this.#deps = deps
  }

  /** A check that its client abandons still runs to its end, so that it can delete its test job. */
  async check(actor: Actor, ref: string): Promise<ComputeCheck> {
    const row = (await this.authorized(actor, ref, 'edit')) as ComputeRow
    const { open, submitters } = this.#deps
    const progress = { step: 'Checking the connection' }
    const [{ step }, findings] = await this.#checks.poll(`${row.id}@${row.resource_version}`, progress, () =>
      this.#slots.run(actor, async () =>
        submitters
          .check(
            row.spec,
            await credentialsOf(row, open, bearerTokenOf(actor)),
            (now) => (progress.step = now),
          )
          .catch((error: Error): Finding[] => [
            { name: 'Submitter', status: 'failed', detail: error.message },
          ]),
      ),
    )
    return { step, findings }
  }

  /** Also deletes what is left of ended jobs. An engine that no longer responds does not prevent the deletion. */
  override async planDeletion(actor: Actor, ref: string, options: DeletionOptions): Promise<PlannedDeletion> {
    const row = (await this.authorized(actor, ref, 'delete')) as ComputeRow
    const { cluster, open, submitters } = this.#deps
    const plan = await super.planDeletion(actor, row.id, options)
    async function apply() {
      const credentials = await credentialsOf(row, open, bearerTokenOf(actor)).catch(() => ({}))
      await plan.apply()
      const sweep = submitters.sweep(row.spec, credentials, (jobs) => orphansAmong(jobs, cluster))
      await within(15_000, sweep, row.id).catch(() => undefined)
      return []
    }
    return { ...plan, apply }
  }

  async getDefault(actor: Actor): Promise<ComputeDefault> {
    authorizeOwn(actor, 'compute:read')
    const { cluster } = this.#deps
    await cluster.barrier()
    return { cluster: cluster.state().users.get(userOf(actor))?.default_compute ?? 'local' }
  }

  /** It affects all of a user's jobs, so it needs the same permissions as the default environment. */
  async setDefault(actor: Actor, ref: string): Promise<ComputeDefault> {
    authorize(actor, 'environment:create')
    authorizeOwn(actor, 'environment:edit')
    const { cluster } = this.#deps
    await cluster.barrier()
    const name = isLocal(ref) ? 'local' : computeName(findResource(actor, cluster.state(), 'compute', ref))
    await cluster.propose({ type: 'compute.select', name, for_user: userOf(actor) }, actor)
    return { cluster: name }
  }

  protected override async prepare(actor: Actor, { fields, before }: PutRequest<'compute'>) {
    const { open, submitters } = this.#deps
    const { credentials: given, ...rest } = fields
    if (before && before.spec.submitter !== rest.submitter)
      throw invalidField('/submitter', 'cannot be changed; add another compute cluster')
    const credentials = given ?? (before ? await credentialsOf(before, open, bearerTokenOf(actor)) : {})
    const spec = { ...rest, credential_names: Object.keys(credentials).sort() }
    await this.#slots.run(actor, () => submitters.validate(spec, credentials))
    return { spec, seal: JSON.stringify(credentials), data: {} }
  }
}
