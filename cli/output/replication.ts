import type { Client } from '../../contract/api/client.ts'
import { formatAmount, type Replication } from '../../contract/cluster/data.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Terminal } from '../terminal.ts'

export function replicationText(status: Replication | null): string {
  if (!status) return 'replication unknown'
  const { total, unavailable, under_replicated, target_replicas } = status
  if (status.state === 'replicated')
    return `${formatAmount(total)}, ${target_replicas > 1 ? 'fully replicated' : 'not replicated (single node)'}`
  const parts = [
    unavailable.items && `${formatAmount(unavailable)} unavailable`,
    under_replicated.items && `${formatAmount(under_replicated)} under-replicated`,
  ]
  return `${parts.filter(Boolean).join(', ')}, of ${counted(total.items, 'item')}`
}

/** Prints and returns whether all stored data stays available without a node. */
export async function checkDataSafety(
  terminal: Pick<Terminal, 'err'>,
  client: Client,
  id: string,
  action: 'remove' | 'power off',
): Promise<boolean> {
  const nodes = (await client.call('cluster.replication', {}).catch(() => undefined))?.nodes
  const only = nodes?.find((node) => node.id === id)?.only_replica
  const advice = nodes?.every((node) => node.reachable === (node.id === id))
    ? 'Start or add another node first.'
    : 'Wait until `submarine cluster status` shows full replication.'
  if (!nodes) terminal.err(`warning: Could not check whether this node's data has other replicas.\n`)
  else if (only?.items)
    terminal.err(
      `warning: Not safe to ${action}: no other reachable node has ${formatAmount(only)} of this node's data. ${advice}\n`,
    )
  else terminal.err('Stored data is safe: everything on this node has a replica on another reachable node.\n')
  return !!nodes && !only?.items
}
