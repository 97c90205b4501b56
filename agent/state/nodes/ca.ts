import { ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../commands.ts'
import { fingerprint } from '../../pki/crypto/ca.ts'
import { type ClusterRow, type State, theCluster } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { checkKey } from './cluster-key.ts'

/** A client or node that misses more CA rotations than this must log in or join again. */
const mostLinks = 4

/** Returns the names of the nodes that have not reported a certificate from the current CA. */
export function withoutCertificate({ cluster, nodes }: Pick<State, 'cluster' | 'nodes'>): string[] {
  const row = cluster.get(theCluster)
  if (!row) return []
  const ca = fingerprint(row.ca)
  const late = [...nodes.values()].filter(({ certificate }) => certificate?.ca !== ca)
  return late.map(({ name }) => name)
}

/** Installs a new CA. Both CAs are trusted while the certificates are renewed, so that no node is cut off. */
export function rotate(
  tx: Transaction,
  { from, ca, sealed_ca_key, link }: CommandOf<'authority.rotate'>,
): void {
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  if (row.former_ca !== undefined) throw underWay(tx)
  if (fingerprint(row.ca) !== from)
    throw new ProblemError('conflict', 'The CA was already rotated by another request.', {
      hint: 'No further action is needed.',
    })
  checkKey(tx, sealed_ca_key)
  const ca_links = [link, ...(row.ca_links ?? [])].slice(0, mostLinks)
  tx.put('cluster', theCluster, { ...row, ca, sealed_ca_key, former_ca: row.ca, ca_links })
  // Join tokens pin the old CA, so they no longer work.
  for (const key of tx.state.joinTokens.keys()) tx.delete('joinTokens', key)
  tx.record('cluster.ca_replaced', { kind: 'cluster', id: row.id }, { who: tx.who })
}

export function finish(tx: Transaction): void {
  const row = tx.getOrThrow('cluster', theCluster, 'cluster')
  if (row.former_ca === undefined)
    throw new ProblemError('conflict', 'No CA rotation is in progress.', {
      hint: 'Start one with `submarine cluster rotate-ca`.',
    })
  retire(tx, row, withoutCertificate(tx.state))
}

export function certificate(tx: Transaction, { node, key, ca }: CommandOf<'node.certificate'>): void {
  const row = tx.getOrThrow('nodes', node, 'node')
  // The key identifies the node even when its certificate is no longer valid.
  if (row.certificate && row.certificate.key !== key)
    throw new ProblemError('conflict', `${row.name} presented a different key than the one it registered.`)
  tx.put('nodes', node, { ...row, certificate: { key, ca } })
  retireIfDone(tx)
}

/** Retires the old CA once all nodes have certificates from the new one. */
export function retireIfDone(tx: Transaction): void {
  const row = tx.get('cluster', theCluster)
  if (row?.former_ca !== undefined && withoutCertificate(tx.state).length === 0) retire(tx, row, [])
}

function retire(tx: Transaction, row: ClusterRow, late: readonly string[]): void {
  const { former_ca: _, ...rest } = row
  tx.put('cluster', theCluster, rest)
  const text = late.length
    ? message('cluster.ca_retired_early', { who: tx.who, nodes: late })
    : message('cluster.ca_retired')
  tx.event('cluster.ca_retired', { kind: 'cluster', id: row.id }, text)
}

function underWay(tx: Transaction): ProblemError {
  const late = withoutCertificate(tx.state)
  return new ProblemError(
    'conflict',
    `A CA rotation is in progress: ${late.join(', ')} ${late.length > 1 ? 'have' : 'has'} no new certificate yet.`,
    {
      hint: 'The rotation finishes when all nodes have one. To finish it now, run `submarine cluster rotate-ca --finish`; offline nodes get their certificates when they return.',
    },
  )
}
