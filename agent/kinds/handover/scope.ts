// Decides which objects a handover is about, and who gets each of them.
import type { HandoverRequest } from '../../../contract/data/handover.ts'
import { type Actor, invalidField, permits, ProblemError } from '../../../contract/index.ts'
import { findExperiment } from '../../api/access/authorize.ts'
import { findResource } from '../../api/resources.ts'
import { checkSubjectExists } from '../../api/users/subjects.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { resourceKey } from '../../state/core/references.ts'
import type { Ownership, State } from '../../state/state.ts'
import { userActorOf } from '../../state/users/user-ids.ts'

/** Whether an object is part of a handover. `key` is that of a resource, or the ID of an experiment. */
export type Scope = (object: Ownership, key?: string) => boolean

/** Throws ProblemError `not_found`, or `conflict` for a workload that is no top-level experiment. */
export async function scopeOf(
  cluster: Cluster,
  actor: Actor,
  { kind, ref }: HandoverRequest,
): Promise<Scope> {
  const state = cluster.state()
  if (kind === 'user' || kind === 'team') {
    if (!state.formerNames.has(`${kind}:${ref}`)) checkSubjectExists(state, `${kind}:${ref}`, '/ref')
    return ({ owner, team }) => (kind === 'user' ? owner : team) === ref
  }
  if (kind !== 'experiment') {
    const wanted = resourceKey(findResource(actor, state, kind, ref))
    return (_, key) => key === wanted
  }
  const { row } = await findExperiment(cluster, actor, 'experiment:share', ref, 'strong')
  if (row.parent || row.kind !== 'experiment')
    throw new ProblemError('conflict', `Cannot hand over ${row.id}: it is a session, a step or a trial.`, {
      hint: `Hand over ${row.parent ?? 'its notebooks'} instead.`,
    })
  return (_, key) => key === row.id
}

/** Returns a function that gives an object's new owner and team. Throws ProblemError `invalid_request`. */
export function receiverOf(state: State, request: HandoverRequest): (object: Ownership) => Ownership {
  const { kind, ref, to } = request
  checkSubjectExists(state, to, '/to')
  if (to === `${kind}:${ref}`) throw invalidField('/to', `expected another receiver than ${to}`)
  const name = to.slice(to.indexOf(':') + 1)
  function canOwn(user: string, team: string | null): boolean {
    const actor = userActorOf(state, user)
    return (
      !!actor && permits(actor, 'experiment:create', { team }) && (team === null || state.teams.has(team))
    )
  }
  if (to.startsWith('user:')) {
    if (request.owner) throw invalidField('/owner', 'applies only if the receiver is a team')
    if (!canOwn(name, null)) throw invalidField('/to', `${name} is disabled or a viewer, and cannot own work`)
    return ({ team }) => ({ owner: name, team: kind !== 'team' && canOwn(name, team) ? team : null })
  }
  const roles = state.teams.get(name)?.members ?? {}
  const members = Object.keys(roles)
    .filter((user) => canOwn(user, name) && !(kind === 'user' && user === ref))
    .sort()
  const usual = request.owner ?? members.find((user) => roles[user] === 'admin') ?? members[0]
  if (!usual || !canOwn(usual, name))
    throw invalidField('/owner', `expected an active member of team ${name}, who becomes the owner`)
  return ({ owner }) => ({ owner: !request.owner && members.includes(owner) ? owner : usual, team: name })
}
