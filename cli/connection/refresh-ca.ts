import type { Terminal } from '../terminal.ts'
import { loadConfig, saveConfig } from './config.ts'
import type { Connection } from './open.ts'
import { fetchRotatedCa, readCa } from '../../client/trust.ts'

/**
 * Saves the cluster's new CA certificate after a rotation, in every context of that cluster. The new certificate
 * is fetched over a connection that the old one verified.
 */
export async function refreshCa(terminal: Terminal, { client, transport }: Connection): Promise<void> {
  const { ca: known, replacedBy } = transport
  if (known === undefined || replacedBy === undefined) return
  const held = readCa(known, 'the known CA')
  const rotated = await fetchRotatedCa(client, held, replacedBy)
  if (!rotated) return
  const config = await loadConfig(terminal)
  const contexts = config.contexts.filter(
    ({ ca, addresses, public_origin }) =>
      // A public server has not proven that it belongs to the cluster of other contexts.
      (!transport.publicOrigin || transport.publicOrigin === public_origin) &&
      ca !== undefined &&
      readCa(ca, 'a context').sha256 === held.sha256 &&
      addresses.some((address) => transport.addresses.includes(address)),
  )
  if (contexts.length === 0) return
  for (const context of contexts) context.ca = rotated.pem
  await saveConfig(terminal, config)
}
