import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import type { BackupFile } from '../../contract/cluster/backup.ts'
import { type BackupRequest, permits, ProblemError } from '../../contract/index.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { keyId } from '../pki/crypto/envelope.ts'
import { open, seal } from '../pki/crypto/seal.ts'
import { theCluster } from '../state/state.ts'
import { blobsOfItem, inventory } from '../store/upkeep/inventory.ts'
import { chunksOf, discard, living } from '../store/peer-io.ts'
import type { Blobs } from '../store/store.ts'
import { type LocalStreams, streamName } from '../store/streams/local-streams.ts'
import type { TrackingStore } from '../tracking/store.ts'
import { newNonce, writeBackup } from './backup-file.ts'
import { keyForClusterKey } from './passphrase.ts'
import { userOfToken } from '../state/users/secret-access.ts'

/** Returns the encryption context of the cluster key in a backup. */
export const backupKeyContext = (cluster: string) => `backup:${cluster}`
const keyBytes = 32

/** Decrypts the cluster key stored in a backup. */
export const openedKey = (key: Uint8Array, sealed: string, cluster: string): Buffer =>
  Buffer.from(open(key, sealed, backupKeyContext(cluster)), 'base64')

/** An item of the inventory, as a full backup lists it. */
export interface BackupItem extends BackupFile {
  readonly label: string
  /** The digests of all its files, or null if its manifest could not be read. */
  readonly files: readonly string[] | null
}

export interface BackupsOptions {
  readonly cluster: Cluster
  /** Returns a snapshot of the state at the latest applied entry, as JSON lines. */
  readonly image: () => { readonly index: number; readonly data: AsyncIterable<Uint8Array> }
  readonly tracking?: Pick<TrackingStore, 'export' | 'blobs'>
  readonly blobs: Pick<Blobs, 'open'>
  readonly streams: { readonly local: Pick<LocalStreams, 'find'> }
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
      // The body is the key and then an admin's token. A learner must not get the cluster key on its own.
      const body = await buffer(request)
      const user = userOfToken(options.cluster.state(), body.subarray(keyBytes).toString(), Date.now())
      if (!user || !permits(user, 'cluster:admin')) throw new ProblemError('forbidden')
      response.end(this.#sealHere(body.subarray(0, keyBytes)))
    })
  }

  /** Returns a consistent backup that includes every acknowledged write. A learner needs the admin's `token`. */
  async make({ kdf, full, ...request }: BackupRequest, token = ''): Promise<AsyncIterable<Uint8Array>> {
    const { cluster, image, tracking, version } = this.#options
    const key = Buffer.from(request.key, 'base64url')
    await cluster.barrier()
    const wrapping = keyForClusterKey(key)
    const sealedKey = await this.#sealedKey(wrapping, token)
    const row = cluster.state().cluster.get(theCluster)
    const isNow = row?.key === undefined || row.key === keyId(openedKey(wrapping, sealedKey, row.id))
    if (!isNow)
      throw new ProblemError('busy', 'The cluster key was rotated during the backup.', { hint: 'Try again.' })
    if (!row) throw new ProblemError('busy', 'This agent has not received the cluster state yet.')
    const { index, data } = image()
    const items = full ? this.#items() : undefined
    // The first step takes the inventory's snapshot, which must be of the same log entry.
    await items?.next()
    const header = {
      format: 1,
      cluster: { id: row.id, name: row.name },
      index,
      taken_at: new Date().toISOString(),
      agent: version,
      kdf,
      nonce: newNonce(),
    } as const
    return writeBackup(header, key, contentOf(sealedKey, data, tracking, items))
  }

  /** Reads a file from any replica, without storing it on this node. */
  async file({ sha256, holders, stream }: BackupFile): Promise<Readable> {
    const { cluster, blobs, streams } = this.#options
    if (!stream) return (await blobs.open(sha256, holders)).body
    const local = await streams.local.find(stream)
    // A backup tries a failed file again, and then gets another replica or the repaired one.
    if (local?.sealed?.sha256 === sha256 && !local.isDamaged) return Readable.from(local.bytes(0, local.size))
    const request = { method: 'GET', path: `/streams/${streamName(stream)}?from=0&whole=1` } as const
    for (const node of living(
      cluster,
      holders.filter((one) => one !== cluster.self.node),
    )) {
      const response = await cluster.peers.request(node, request).catch(() => undefined)
      if (response?.headers['x-sealed'] === sha256)
        return Readable.from(chunksOf(response.body, 30_000, new AbortController().signal))
      if (response) discard(response)
    }
    throw new ProblemError('node_unreachable', `No reachable agent has stream ${streamName(stream)}.`)
  }

  /** Yields undefined, and then the items on nodes. That excludes what is on a storage, or was lost earlier. */
  async *#items(): AsyncGenerator<BackupItem | undefined> {
    const { cluster, blobs } = this.#options
    const { nodes } = cluster.state()
    let count = 0
    for await (const item of inventory(this.#options)) {
      if (!count++) yield undefined
      const holders = item.holders.filter((node) => nodes.has(node))
      if (!holders.length) continue
      const common = { sha256: item.sha256, holders, label: `${item.category} of ${item.id}` }
      yield item.form === 'stream'
        ? { ...common, stream: item.key, files: [item.sha256] }
        : { ...common, files: await Array.fromAsync(blobsOfItem(blobs, item)).catch(() => null) }
    }
  }

  async #sealedKey(key: Buffer, token: string): Promise<string> {
    const { cluster, clusterKey } = this.#options
    if (clusterKey()) return this.#sealHere(key)
    const { leader } = cluster.status()
    if (!leader) throw new ProblemError('no_leader')
    const { body } = await cluster.peers.request(leader, {
      method: 'POST',
      path: '/backup-key',
      body: Buffer.concat([key, Buffer.from(token)]),
    })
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

/** The last line holds the line count, so that truncated content is detected. */
async function* contentOf(
  sealedKey: string,
  image: AsyncIterable<Uint8Array>,
  tracking: BackupsOptions['tracking'],
  items: AsyncGenerator<BackupItem | undefined> | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    yield line({ cluster_key: sealedKey })
    let lines = 0
    for await (const chunk of image) {
      for (const byte of chunk) if (byte === 0x0a) lines += 1
      yield chunk
    }
    // The database is copied after the state, so it has every batch that the state no longer has.
    for await (const chunk of (await tracking?.export()) ?? []) {
      lines += 1
      yield line({ runs: (chunk as Buffer).toString('base64') })
    }
    for await (const item of items ?? []) {
      lines += 1
      yield line({ item })
    }
    yield line({ end: lines })
  } finally {
    await items?.return(undefined)
  }
}
