import { buffer } from 'node:stream/consumers'
import { ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { keyId } from '../pki/crypto/envelope.ts'
import { open, seal } from '../pki/crypto/seal.ts'
import { theCluster } from '../state/state.ts'
import { type Kdf, newNonce, writeBackup } from './backup-file.ts'
import { keyForClusterKey } from './passphrase.ts'

/** Returns the encryption context of the cluster key in a backup. */
export const backupKeyContext = (cluster: string) => `backup:${cluster}`
const keyBytes = 32

/** Decrypts the cluster key stored in a backup. */
export const openedKey = (key: Uint8Array, sealed: string, cluster: string): Buffer =>
  Buffer.from(open(key, sealed, backupKeyContext(cluster)), 'base64')

export interface BackupsOptions {
  readonly cluster: Cluster
  /** Returns a snapshot of the state at the latest applied entry, as JSON lines. */
  readonly image: () => { readonly index: number; readonly data: AsyncIterable<Uint8Array> }
  /** Returns the run database as a file, if the cluster has runs. */
  readonly runs?: () => Promise<AsyncIterable<Buffer> | undefined>
  /** Returns the cluster key, which only voters have. */
  readonly clusterKey: () => Buffer | undefined
  readonly version: string
}

/** Creates backups on any agent. A voter supplies the cluster key, encrypted with the passphrase key. */
export class Backups {
  readonly #options: BackupsOptions

  constructor(options: BackupsOptions) {
    this.#options = options
    options.cluster.peers.serve('/backup-key', async (_from, request, response) => {
      response.end(this.#sealHere(await buffer(request)))
    })
  }

  /** Returns a consistent backup that includes every acknowledged write. */
  async make({ key, kdf }: { key: Uint8Array; kdf: Kdf }): Promise<AsyncIterable<Uint8Array>> {
    const { cluster, image, runs, version } = this.#options
    await cluster.barrier()
    const wrapping = keyForClusterKey(key)
    const sealedKey = await this.#sealedKey(wrapping)
    const row = cluster.state().cluster.get(theCluster)
    const isNow = row?.key === undefined || row.key === keyId(openedKey(wrapping, sealedKey, row.id))
    if (!isNow)
      throw new ProblemError('busy', 'The cluster key was rotated during the backup.', { hint: 'Try again.' })
    if (!row) throw new ProblemError('busy', 'This agent has not received the cluster state yet.')
    const { index, data } = image()
    const header = {
      format: 1,
      cluster: { id: row.id, name: row.name },
      index,
      taken_at: new Date().toISOString(),
      agent: version,
      kdf,
      nonce: newNonce(),
    } as const
    return writeBackup(header, key, contentOf(sealedKey, data, runs))
  }

  async #sealedKey(key: Buffer): Promise<string> {
    const { cluster, clusterKey } = this.#options
    if (clusterKey()) return this.#sealHere(key)
    const { leader } = cluster.status()
    if (!leader) throw new ProblemError('no_leader')
    const { body } = await cluster.peers.request(leader, { method: 'POST', path: '/backup-key', body: key })
    return (await buffer(body)).toString()
  }

  #sealHere(key: Buffer): string {
    const { cluster, clusterKey } = this.#options
    const row = cluster.state().cluster.get(theCluster)
    const secret = clusterKey()
    if (!row || !secret) throw new ProblemError('no_leader', 'This agent has no cluster key.')
    if (key.length !== keyBytes)
      throw new ProblemError('invalid_request', `The key must be ${keyBytes} bytes long.`)
    return seal(key, secret.toString('base64'), backupKeyContext(row.id))
  }
}

const line = (value: object) => Buffer.from(JSON.stringify(value) + '\n')

/** The last line says how many there are, so that a half of the content is never taken for the whole. */
async function* contentOf(
  sealedKey: string,
  image: AsyncIterable<Uint8Array>,
  runs: BackupsOptions['runs'],
): AsyncGenerator<Uint8Array> {
  yield line({ cluster_key: sealedKey })
  let lines = 0
  for await (const chunk of image) {
    for (const byte of chunk) if (byte === 0x0a) lines += 1
    yield chunk
  }
  // The database is copied after the state, so it has every batch that the state no longer has.
  for await (const chunk of (await runs?.()) ?? []) {
    lines += 1
    yield line({ runs: chunk.toString('base64') })
  }
  yield line({ end: lines })
}
