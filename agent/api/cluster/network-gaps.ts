import type { Usage } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { policyOf } from '../../state/settings/policy.ts'
import type { NodeRow, State } from '../../state/state.ts'

/** Returns the cases in which a node does not enforce the network rules. `usage` is its latest heartbeat. */
export function networkGaps(state: State, { inventory }: NodeRow, usage: Usage | null): Message[] {
  const gaps = inventory?.runtimes.includes('process') ? [message('network.process_runtime')] : []
  if (!inventory?.runtimes.includes('docker')) return gaps
  const { host_network, root, capabilities } = policyOf(state)
  const cause =
    usage && (usage.firewall_fault === undefined ? message('network.old_agent') : usage.firewall_fault)
  if (cause) gaps.push(message('network.no_firewall', { cause }))
  if (host_network.length) gaps.push(message('network.host_network'))
  if (root.length && (cause || host_network.length))
    for (const { name } of capabilities)
      if (name.startsWith('NET_')) gaps.push(message('network.capability', { name }))
  return gaps
}
