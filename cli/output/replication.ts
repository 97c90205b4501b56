import type { Client } from '../../contract/api/client.ts'
import { formatAmount, type Replication } from '../../contract/cluster/data.ts'
import { counted } from '../../contract/grammar/counted.ts'
import type { Terminal } from '../terminal.ts'
import { plain } from './table.ts'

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

/** Prints and returns whether all data is known to stay available without a node. */
export async function checkDataSafety(
  terminal: Pick<Terminal, 'err'>,
  client: Client,
  id: string,
  action: 'remove' | 'power off',
): Promise<boolean> {
  const found = await client.call('nodes.data_at_risk', { params: { node: id } }).catch(() => undefined)
  const warnings = found?.risks.map(({ message }) => `Not safe to ${action}: ${plain(message)}`) ?? []
  if (!found) warnings.push("Could not check whether this node's data has other replicas.")
  else if (!found.complete)
    warnings.push('The node does not respond, so it may have data that the cluster has not received.')
  for (const warning of warnings) terminal.err(`warning: ${warning}\n`)
  if (found?.risks.some(({ code }) => code === 'only_replica'))
    terminal.err(
      'Make sure that another node is running, and wait until `submarine cluster status` shows full replication.\n',
    )
  if (!warnings.length)
    terminal.err('Stored data is safe: everything on this node has a replica on another reachable node.\n')
  return !warnings.length
}
