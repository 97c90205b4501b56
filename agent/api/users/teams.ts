import {
  type Actor,
  type MembershipInput,
  Name,
  permits,
  ProblemError,
  type Team,
  type TeamInput,
} from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { hasComputeQuota } from '../../state/quotas/quota-team.ts'
import type { TeamRow } from '../../state/state.ts'
import { authorize } from '../access/authorize.ts'
import { awaitConsistency, type ReadQuery, type ServiceDeps } from '../context.ts'
import { type Page, pageOf, type PageQuery } from '../paging.ts'
import { checkPathParameter } from '../path-parameter.ts'
import { present } from '../present.ts'
import { planAccountDeletion } from './deletion.ts'
import { applyPlan } from '../deletion/plan.ts'

export function createTeams(deps: ServiceDeps) {
  const { cluster } = deps
  const need = (name: string): TeamRow => {
    const row = cluster.state().teams.get(name)
    if (!row)
      throw new ProblemError('not_found', `Team ${name} not found.`, {
        hint: 'Run `submarine team list` to see all teams.',
      })
    return row
  }
  return {
    async list(actor: Actor, query: PageQuery & ReadQuery): Promise<Page<Team>> {
      authorize(actor, 'team:read')
      await awaitConsistency(cluster, query.consistency)
      const rows = cluster.state().teams.values()
      const view = (row: TeamRow) => teamView(row, actor)
      return pageOf(rows, query, 'ascending', ({ name }) => name, view, cluster.status().applied)
    },
    async get(actor: Actor, name: string, { consistency }: ReadQuery): Promise<Team> {
      authorize(actor, 'team:read')
      await awaitConsistency(cluster, consistency)
      return teamView(need(name), actor)
    },
    async put(actor: Actor, name: string, input: TeamInput, ifVersion?: number): Promise<Team> {
      authorize(actor, 'team:edit', { team: name })
      await cluster.barrier()
      const row = cluster.state().teams.get(name)
      // Groups add members automatically, and a GID gives access to files, so only an admin may set them.
      if (!row || input.groups !== undefined || input.gid !== undefined)
        authorize(actor, 'team:admin', { team: name })
      if (!row) checkPathParameter(Name, name, 'team')
      await cluster.propose({ type: 'team.put', name, change: present(input), if_version: ifVersion }, actor)
      return teamView(need(name), actor)
    },
    async delete(actor: Actor, name: string): Promise<void> {
      await applyPlan(await planAccountDeletion(deps, actor, 'team', name, {}))
    },
    async setMember(actor: Actor, team: string, user: string, { role }: MembershipInput): Promise<Team> {
      authorize(actor, 'team:edit', { team })
      if (role === 'viewer') await checkStaysBound(cluster, actor, team, user)
      await cluster.propose({ type: 'team.member', team, user, role }, actor)
      return teamView(need(team), actor)
    },
    async removeMember(actor: Actor, team: string, user: string): Promise<void> {
      const leaves = actor.kind === 'user' && actor.name === user
      authorize(actor, leaves ? 'team:leave' : 'team:edit', { team })
      await checkStaysBound(cluster, actor, team, user)
      await cluster.propose({ type: 'team.member', team, user, role: null }, actor)
    },
  }
}

/** Throws ProblemError `forbidden` if users would free themselves from a team's quota. */
async function checkStaysBound(cluster: Cluster, actor: Actor, team: string, user: string): Promise<void> {
  if (actor.kind !== 'user' || actor.name !== user || permits(actor, 'team:admin')) return
  await cluster.barrier()
  const role = cluster.state().teams.get(team)?.members[user] ?? 'viewer'
  if (role !== 'viewer' && hasComputeQuota(cluster.state(), team))
    throw new ProblemError(
      'forbidden',
      `You cannot leave the team ${team} or become its viewer, because its quota applies to your work.`,
      {
        hint: `Ask an admin of the cluster or another admin of the team to run \`submarine team remove ${team} ${user}\`.`,
      },
    )
}

/** Only admins see a team's directory groups, which can reveal the structure of an organization. */
function teamView({ members, groups, ...row }: TeamRow, actor: Actor): Team {
  const list = Object.entries(members).map(([user, role]) => ({ user, role }))
  return {
    ...row,
    members: list.toSorted((a, b) => (a.user < b.user ? -1 : 1)),
    groups: permits(actor, 'team:admin') ? [...groups] : [],
  }
}
