import { hash } from 'node:crypto'
import { envelopeKey, rewrapped } from '../../pki/crypto/envelope.ts'
import type { Rewrapped } from './commands.ts'
import { type ResourceRow, type SealedPlace, type State, theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'

/** The encryption context of the CA key. It prevents substitution by another sealed text. */
export const caKeyContext = (cluster: string): string => `ca-key:${cluster}`

/** The encryption context of the passphrase of full backups. */
export const backupContext = 'backup:passphrase'

/** The encryption context of a registry's credentials. */
export const credentialsContext = (host: string): string => `registry:${host}`

/** The encryption context of an identity provider's secret. */
export const providerContext = (name: string): string => `identity-provider:${name}`

/** The encryption context of the SMTP password. */
export const smtpContext = 'smtp:password'

/** The encryption context of the private key of the site's TLS certificate. */
export const siteKeyContext = 'tls:key'

/** Binds a resource's sealed text to its kind, ID and version, so that it cannot be opened in place of another. */
export const resourceContext = ({
  kind,
  id,
  version,
}: Pick<ResourceRow, 'kind' | 'id' | 'version'>): string => `resource:${kind}:${id}@${version}`

type SealedTables = Pick<State, SealedPlace['table']>

export interface SealedText extends SealedPlace {
  readonly context: string
  readonly sealed: string
}

/** Yields every text that is encrypted with the cluster key. Key rotation makes any unlisted text unreadable. */
export function* sealedIn(state: SealedTables): Generator<SealedText> {
  const own = state.cluster.get(theCluster)
  if (own)
    yield { table: 'cluster', id: theCluster, context: caKeyContext(own.id), sealed: own.sealed_ca_key }
  for (const [id, { sealed }] of state.backups)
    if (sealed !== null) yield { table: 'backups', id, context: backupContext, sealed }
  for (const { host, sealed } of state.registries.values())
    if (sealed !== null) yield { table: 'registries', id: host, context: credentialsContext(host), sealed }
  for (const { name, sealed } of state.identityProviders.values())
    if (sealed !== null)
      yield { table: 'identityProviders', id: name, context: providerContext(name), sealed }
  for (const [id, { sealed }] of state.notificationSettings)
    if (sealed !== null) yield { table: 'notificationSettings', id, context: smtpContext, sealed }
  for (const [id, { sealed }] of state.publicAccess)
    if (sealed !== null) yield { table: 'publicAccess', id, context: siteKeyContext, sealed }
  for (const [id, row] of state.resources)
    if (row.sealed) yield { table: 'resources', id, context: resourceContext(row), sealed: row.sealed }
}

/** Returns a short digest for detecting that a sealed text has changed. */
export const sealedDigest = (sealed: string): string => hash('sha256', sealed).slice(0, 32)

/** Re-wraps a sealed text with a new key. Returns false if the text has changed in the meantime. */
export function rewrapIn(tx: Transaction, key: string, rewrap: Rewrapped): boolean {
  const { table, id } = rewrap
  const before = textAt(tx.state, rewrap)
  if (!before || sealedDigest(before) !== rewrap.from) return false
  const sealed = rewrapped(before, key, rewrap)
  if (table === 'cluster')
    tx.put(table, id, { ...tx.getOrThrow(table, id, 'cluster'), sealed_ca_key: sealed })
  else if (table === 'backups') tx.put(table, id, { ...tx.getOrThrow(table, id, 'backup'), sealed })
  else if (table === 'registries') tx.put(table, id, { ...tx.getOrThrow(table, id, 'registry'), sealed })
  else if (table === 'resources') tx.put(table, id, { ...tx.getOrThrow(table, id, 'resource'), sealed })
  else if (table === 'notificationSettings' || table === 'publicAccess')
    tx.put(table, id, { ...tx.getOrThrow(table, id, 'settings'), sealed })
  else tx.put(table, id, { ...tx.getOrThrow(table, id, 'identity provider'), sealed })
  return true
}

const textAt = (state: SealedTables, { table, id }: SealedPlace) =>
  table === 'cluster' ? state.cluster.get(id)?.sealed_ca_key : state[table].get(id)?.sealed

/** Returns the location of a text that is not encrypted with this key, if there is one. */
export function otherThan(state: SealedTables, key: string): SealedPlace | undefined {
  for (const text of sealedIn(state)) if (envelopeKey(text.sealed) !== key) return text
  return undefined
}
