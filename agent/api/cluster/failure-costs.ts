import type { Cluster as ClusterView } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'

type Member = Pick<ClusterView['members'][number], 'name' | 'role' | 'reachable' | 'tie_breaker'>

/**
 * Describes the effects of the failure of each reachable node. Nodes with the same effects share a message. `waived` returns
 * the number of a node's tasks that have no lease because they were started in a smaller cluster.
 */
export function failureCosts(members: readonly Member[], waived = (_name: string) => 0): Message[] {
  const up = members.filter(({ reachable }) => reachable !== false)
  const isVoter = ({ role }: Member) => role === 'voter'
  const voters = members.filter(isVoter).length
  const spare = up.filter(isVoter).length - (Math.floor(voters / 2) + 1)
  const servers = up.filter(({ tie_breaker }) => !tie_breaker).length
  const effectsOf = (member: Member): Message[] => {
    if (!member.tie_breaker && servers === 1) return [message('failure.last_server')]
    const own = member.tie_breaker ? [] : [message('failure.own_tasks')]
    if (isVoter(member) && spare < 1)
      return [...own, message(voters < 3 ? 'failure.no_voter' : 'failure.no_majority')]
    if (member.tie_breaker) return [message('failure.nothing')]
    return [
      message(voters < 3 ? 'failure.tasks_wait' : 'failure.tasks_move'),
      ...(voters >= 3 && waived(member.name)
        ? [message('failure.waived', { count: waived(member.name) })]
        : []),
      ...(servers === 2 ? [message('failure.one_replica')] : []),
    ]
  }
  return [...Map.groupBy(up, (member) => JSON.stringify(effectsOf(member))).values()].map((group) =>
    message('failure.cost', {
      nodes: group.map(({ name }) => name),
      effects: group.slice(0, 1).flatMap(effectsOf),
    }),
  )
}
