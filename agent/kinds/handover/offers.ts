// An owner offers a project with their jobs, and the receiver's acceptance carries out the handover.
import type { HandoverPlan, OfferAcceptance, OfferRequest } from '../../../contract/data/handover.ts'
import { type Actor, invalidField, permits, ProblemError } from '../../../contract/index.ts'
import { userOf } from '../../api/access/actors.ts'
import { authorize, authorizeOwn } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { findResource } from '../../api/resources.ts'
import { resourceTarget } from '../../state/core/references.ts'
import { isDefaultProject, offerOf, type ProjectRow } from '../../state/tracking/projects.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { notOwner } from '../project/rules.ts'
import { checkJobSharesSupported } from '../project/service.ts'
import type { HandoverService } from './service.ts'

export class OfferService {
  readonly #cluster: ServiceDeps['cluster']
  readonly #handovers: HandoverService

  constructor({ cluster }: ServiceDeps, handovers: HandoverService) {
    this.#cluster = cluster
    this.#handovers = handovers
  }

  /** Replaces an earlier offer. Throws ProblemError `forbidden` unless the actor owns the project. */
  async make(actor: Actor, ref: string, { to, jobs, dry_run, digest }: OfferRequest): Promise<HandoverPlan> {
    authorizeOwn(actor, 'project:share')
    const row = await this.#find(actor, ref)
    authorize(actor, 'project:share', resourceTarget(row))
    if (row.owner !== userOf(actor)) throw notOwner(row)
    authorizeOwn(actor, 'experiment:share')
    checkJobSharesSupported(this.#cluster.state())
    if (to === row.owner) throw invalidField('/to', `expected another user than ${to}`)
    if (!jobs && isDefaultProject(row))
      throw new ProblemError('invalid_request', `Project ${row.id} has all your jobs that name no project.`, {
        hint: 'Use --jobs to offer them too, or --no-jobs to keep them.',
      })
    const offer = { to, jobs: jobs ?? 'masked' }
    this.#checkTeam(row, to)
    const plan = await this.#handovers.preview(actor, requestFor(row, to, { digest }), offer.jobs)
    if (!dry_run) await this.#cluster.propose({ type: 'project.offer', id: row.id, offer }, actor)
    return plan
  }

  /** Withdraws or declines an offer. The receiver keeps their share of the project. */
  async cancel(actor: Actor, ref: string): Promise<void> {
    authorizeOwn(actor, 'project:share')
    const row = await this.#find(actor, ref)
    if (offerOf(row)?.to !== userOf(actor)) authorize(actor, 'project:share', resourceTarget(row))
    if (offerOf(row)) await this.#cluster.propose({ type: 'project.offer', id: row.id, offer: null }, actor)
  }

  /** Throws ProblemError `conflict` unless the project is offered to the actor, and what an admin's handover throws. */
  async accept(actor: Actor, ref: string, options: OfferAcceptance): Promise<HandoverPlan> {
    authorize(actor, 'project:create')
    const row = await this.#find(actor, ref)
    authorize(actor, 'experiment:create')
    const offer = offerOf(row)
    if (offer?.to !== userOf(actor))
      throw new ProblemError('conflict', `Project ${row.id} is not offered to you.`, {
        hint: `Its owner can offer it with \`submarine project share ${row.id} --offer-to USER\`.`,
      })
    const owner = userActorOf(this.#cluster.state(), row.owner)
    if (!owner || !permits(owner, 'project:share', resourceTarget(row)))
      throw new ProblemError('conflict', `${row.owner} can no longer give away project ${row.id}.`, {
        hint: 'Ask an admin to hand it over.',
      })
    this.#checkTeam(row, offer.to)
    return this.#handovers.carryOut(actor, requestFor(row, offer.to, options), offer.jobs)
  }

  async #find(actor: Actor, ref: string): Promise<ProjectRow> {
    await this.#cluster.barrier()
    return findResource(actor, this.#cluster.state(), 'project', ref) as ProjectRow
  }

  /** Only an admin can take a project away from its team. */
  #checkTeam({ id, team }: ProjectRow, to: string): void {
    const receiver = userActorOf(this.#cluster.state(), to)
    if (team && receiver && !permits(receiver, 'project:create', { team }))
      throw new ProblemError(
        'conflict',
        `Project ${id} belongs to team ${team}, and ${to} is not a member.`,
        {
          hint: 'Ask a team admin to add the user, or a cluster admin to hand the project over.',
        },
      )
  }
}

const requestFor = ({ id }: ProjectRow, to: string, options: Partial<OfferAcceptance>) =>
  ({ kind: 'project', ref: id, to: `user:${to}`, force: false, dry_run: false, ...options }) as const
