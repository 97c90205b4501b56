import { memberOrigins } from '../../client/address.ts'
import type { Terminal } from '../terminal.ts'
import { loadConfig, saveConfig } from './config.ts'
import type { Connection } from './open.ts'

/**
 * Updates the saved context with the current members' addresses, starting with the agent that responded. The
 * previous first and last addresses stay as fallbacks, because they may be a DNS name or a tunnel that the user
 * chose.
 */
export async function refreshMembers(terminal: Terminal, { client, transport }: Connection): Promise<void> {
  const config = await loadConfig(terminal)
  const [used] = transport.addresses
  const context = config.contexts.find((c) => used !== undefined && c.addresses[0] === used)
  if (!context?.ca) return
  const members = await memberOrigins(client)
  const { addresses } = context
  const order = [transport.answering, context.public_origin, ...members, addresses[0], addresses.at(-1)]
  const fresh = [...new Set(order.filter((address) => address !== undefined))]
  if (fresh.join() === addresses.join()) return
  context.addresses = fresh
  await saveConfig(terminal, config)
}
