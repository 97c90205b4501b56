import { formatDuration, ProblemError } from '../../../contract/index.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import type { NodeRow } from '../../state/state.ts'
import { livenessOf } from '../views.ts'

/** Throws ProblemError `conflict` if the cluster would lose quorum without this node. */
export function checkQuorumWithout(cluster: Cluster, id: string): void {
  const { voters, learners } = cluster.status()
  const rows = [...cluster.state().nodes.values()]
  const leaving = rows.find((row) => row.id === id)
  if (!leaving || rows.length === 1 || !voters.includes(leaving.member)) return
  const answers = (row: NodeRow) => ['ready', 'suspect'].includes(livenessOf(cluster, row.id).liveness)
  const others = rows.filter((row) => row !== leaving && voters.includes(row.member))
  if (voters.length === 1) {
    if (rows.some((row) => learners.includes(row.member) && !row.tie_breaker && answers(row))) return
    throw new ProblemError(
      'conflict',
      `Node ${leaving.name} is the only voter, and no other node is reachable.`,
      {
        hint: 'Start the agent on another node first, so that it can take over.',
      },
    )
  }
  const need = Math.floor(voters.length / 2) + 1
  const left = others.filter(answers)
  if (left.length >= need) return
  const unreachable = others.filter((row) => !answers(row))
  const missing = unreachable.map((row) => row.name + sinceOf(cluster, row)).join(', ')
  throw new ProblemError(
    'conflict',
    `The cluster would lose quorum without ${leaving.name}: ${left.length} of ${voters.length} voters would be reachable, and ${need} are required.` +
      (missing && ` Unreachable: ${missing}.`),
    {
      hint: unreachable.length
        ? `Start the agent on ${unreachable[0]?.name} first. If that node is permanently lost, remove it instead.`
        : 'Add another node first, and wait until it becomes a voter.',
    },
  )
}

function sinceOf(cluster: Cluster, { id }: NodeRow): string {
  const { silent_ms } = livenessOf(cluster, id)
  return silent_ms === null ? '' : ` for ${formatDuration(Math.round(silent_ms / 1000))}`
}
