import os from 'node:os'
import { withClient } from './client.ts'
import { type Journal, withoutSecrets } from './journal.ts'
import type { Profile, ProfileStore } from './profiles.ts'
import type { Vault } from './vault.ts'

export interface DiagnosticsParts {
  readonly versions: Readonly<Record<string, string | undefined>>
  readonly store: Pick<ProfileStore, 'all' | 'current'>
  readonly vault: Pick<Vault, 'protection'>
  readonly journal: Pick<Journal, 'read'>
}

/** Returns the diagnostics report. It is plain text, so that the user can review it before sharing it. */
export async function diagnostics({ versions, store, vault, journal }: DiagnosticsParts): Promise<string> {
  const connections = await Promise.all(
    store.all.map((profile) => stateOf(profile, profile.id === store.current?.id)),
  )
  const parts = [
    [
      'Submarine Console diagnostics',
      `Created ${new Date().toISOString()}. This file contains no passwords, tokens or keys.`,
    ],
    [
      'Versions',
      Object.entries(versions)
        .map(([name, version]) => `${name} ${version ?? '-'}`)
        .join('\n'),
    ],
    [
      'Computer',
      `${os.type()} ${os.release()} ${os.arch()}, ${os.availableParallelism()} CPUs, ${Math.round(os.totalmem() / 2 ** 30)} GiB`,
    ],
    ['Login token storage', vault.protection],
    ['Clusters', connections.join('\n') || 'none'],
    ['Log', journal.read()],
  ]
  return withoutSecrets(parts.map(([title, text]) => `== ${title}\n${text}\n`).join('\n'))
}

/** Queries each agent separately, because failover would hide an agent that is down. */
async function stateOf(
  { id, name, addresses, ca, ssh, publicOrigin, fingerprint }: Profile,
  isCurrent: boolean,
): Promise<string> {
  const answers = addresses.map(async (address) => {
    const route = { addresses: [address], ca, ssh, publicOrigin, patienceMs: 0 }
    const began = performance.now()
    try {
      const { version } = await withClient(route, (client) => client.call('version.get', {}))
      return `  ${address}: version ${version}, responded in ${Math.round(performance.now() - began)} ms`
    } catch (error) {
      return `  ${address}: ${error instanceof Error ? error.message : String(error)}`
    }
  })
  const title = `${name} (${id})${isCurrent ? ', selected' : ''}, CA fingerprint ${fingerprint ?? 'none'}`
  return [title, ...(await Promise.all(answers))].join('\n')
}
