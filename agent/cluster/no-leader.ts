import { formatDuration, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'

/** Returns the error for a request that needs a leader. It names the missing voters, and the ways out. */
export function noLeader(
  cluster: Pick<Cluster, 'self' | 'state' | 'status' | 'peers'>,
  { forMs, cause }: { forMs?: number; cause?: unknown },
): ProblemError {
  const { voters } = cluster.status()
  if (!voters.length)
    return new ProblemError('no_leader', 'This agent has had no contact with the cluster since it joined.', {
      hint: 'Make sure that the other nodes can reach the address it joined with. Run `submarine node list` on another node to see that address.',
    })
  const liveness = cluster.peers.liveness()
  const missing = [...cluster.state().nodes.values()]
    .filter(({ id, member }) => voters.includes(member) && id !== cluster.self.node)
    // Voters are probed only once the leader is known to be gone.
    .filter(({ id }) => voters.length === 1 || (forMs !== undefined && !liveness.get(id)?.answers))
    .map(({ name }) => name)
  const lack = `The cluster ${forMs === undefined ? 'has no leader' : `has had no leader for ${formatDuration(forMs / 1000)}`}`
  const quorum = `${Math.floor(voters.length / 2) + 1} of the ${voters.length} voters must be able to reach each other.`
  if (!missing.length)
    return new ProblemError('no_leader', voters.length > 1 ? `${lack}: ${quorum}` : `${lack}.`, { cause })
  const names = missing.join(', ')
  // The console finds the names in this sentence, to translate it.
  const unreachable = `${names} ${missing.length > 1 ? 'are' : 'is'} unreachable`
  const waysOut = [
    `Start ${names} again, or repair the network.`,
    'After a permanent loss, an admin can run `submarine cluster recover --from-data DIR` on a surviving node.',
    voters.length < 3 &&
      'Next time, run `submarine node promote NODE` before a planned reboot, or add a third machine with `submarine cluster join --tie-breaker HOST`.',
  ]
  return new ProblemError(
    'no_leader',
    `${lack}, because ${unreachable}. Changes and new logins need a leader${voters.length > 1 ? `: ${quorum}` : '.'}`,
    { hint: waysOut.filter(Boolean).join(' '), cause },
  )
}
