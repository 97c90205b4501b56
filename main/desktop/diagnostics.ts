import os from 'node:os'
import { clientOf } from './client.ts'
import { type Journal, withoutSecrets } from './journal.ts'
import type { Profile, ProfileStore } from './profiles.ts'
import { Upstream } from './upstream.ts'
import type { Vault } from './vault.ts'

export interface DiagnosticsParts {
  readonly versions: Readonly<Record<string, string | undefined>>
  readonly store: Pick<ProfileStore, 'all' | 'current'>
  readonly vault: Pick<Vault, 'protection'>
  readonly journal: Pick<Journal, 'read'>
}

/** One file of plain text, so that its owner can read what it tells before it is sent to anybody. */
export async function diagnostics({ versions, store, vault, journal }: DiagnosticsParts): Promise<string> {
  const connections = await Promise.all(
    store.all.map((profile) => stateOf(profile, profile.id === store.current?.id)),
  )
  const parts = [
    [
      'Diagnostics of Submarine Console',
      `made ${new Date().toISOString()}. Passwords, tokens and keys are not in it.`,
    ],
    [
      'Versions',
      Object.entries(versions)
        .map(([name, version]) => `${name} ${version ?? '-'}`)
        .join('\n'),
    ],
    [
      'Computer',
      `${os.type()} ${os.release()} ${os.arch()}, ${os.availableParallelism()} cores, ${Math.round(os.totalmem() / 2 ** 30)} GiB`,
    ],
    ['Sign-ins are kept by', vault.protection],
    ['Clusters', connections.join('\n') || 'none'],
    ['Log', journal.read()],
  ]
  return withoutSecrets(parts.map(([title, text]) => `== ${title}\n${text}\n`).join('\n'))
}

/** Every agent's answer for itself: a cluster of which one is gone still answers as a whole. */
async function stateOf(
  { id, name, addresses, ca, fingerprint }: Profile,
  isCurrent: boolean,
): Promise<string> {
  const answers = addresses.map(async (address) => {
    const upstream = new Upstream({ addresses: [address], ca }, { patienceMs: 0 })
    const began = performance.now()
    try {
      const { version } = await clientOf(upstream).call('version.get', {})
      return `  ${address}: version ${version} after ${Math.round(performance.now() - began)} ms`
    } catch (error) {
      return `  ${address}: ${error instanceof Error ? error.message : String(error)}`
    } finally {
      await upstream.close()
    }
  })
  const title = `${name} (${id})${isCurrent ? ', shown now' : ''}, authority ${fingerprint ?? 'none'}`
  return [title, ...(await Promise.all(answers))].join('\n')
}
