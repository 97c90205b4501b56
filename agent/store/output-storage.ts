import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { failedWith, ProblemError } from '../../contract/index.ts'
import { StorageCredentials } from '../../contract/kinds/storage.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { targetsOf } from '../state/storage/output-storage.ts'
import { resourceContext } from '../state/nodes/sealed.ts'
import type { OutputTarget } from '../state/state.ts'
import { credentialsFor } from '../state/storage/storages.ts'
import { openRemote } from '../external-storage/open.ts'
import type { Remote } from '../external-storage/remote.ts'
import type { Range } from './blobs/local-blobs.ts'
import { BlockSums, Damaged, type RawReader } from './blobs/block-sums.ts'
import { streamOf } from './peer-io.ts'
import { Share } from './shares/share.ts'
import { StreamDigest } from './blobs/stream-digest.ts'

type Target = Omit<OutputTarget, 'state'>
type Unseal = (sealed: string, context: string, token?: string) => Promise<string>

/** This file distinguishes the target from an empty NFS mount point. */
const marker = 'README.txt'
const readme =
  'Logs and outputs of a Submarine cluster, by task and SHA-256 digest. Do not change these files.\n'

/** Reads and writes logs and outputs on storages, as `KEY/TASK/SHA256`. Every method throws ProblemError. */
export class OutputStorage {
  readonly #cluster: Pick<Cluster, 'state'>
  readonly #unseal: Unseal
  /** A client keeps its connections open, so it is reused until its settings or credentials change. */
  readonly #clients = new Map<string, { readonly version: string; readonly remote: Remote }>()
  /** The block sums that are not saved yet, by key. */
  readonly #sums = new Map<string, Promise<BlockSums>>()

  constructor(cluster: Pick<Cluster, 'state'>, unseal: Unseal) {
    this.#cluster = cluster
    this.#unseal = unseal
  }

  /** Creates the directory of a target, which also tests the permission to write. `token` is that of the target's user. */
  async prepare(target: Target, token?: string): Promise<void> {
    const remote = await this.client(target, token)
    await remote.write(`${target.key}/${marker}`, Readable.from([Buffer.from(readme)]))
  }

  /** Returns a client, if this node sees the directory that `prepare` has created. */
  async connect(target: Target): Promise<Remote> {
    const remote = await this.client(target)
    const { body } = await remote.read(`${target.key}/${marker}`)
    body.destroy()
    return remote
  }

  /** `holder` comes from `storageHolder`. `range` is inclusive, and `bytes` is the size of the whole file. */
  async open(holder: string, sha256: string, range: Range = { start: 0, end: Infinity }) {
    const { remote, key } = await this.#locate(holder, sha256)
    if (range.unverified) return remote.read(key, range).catch(unavailable)
    const read: RawReader = async function* (start, end) {
      yield* (await remote.read(key, end < Infinity ? { start, end: end - 1 } : undefined).catch(unavailable))
        .body
    }
    const saved = await remote.read(`${key}.sums`).then(
      ({ body }) => buffer(body),
      (error: Error) => (failedWith(error, 'not_found') ? undefined : unavailable(error)),
    )
    const sums = BlockSums.decode(sha256, saved) ?? (await this.#compute(remote, key, sha256, read))
    return { bytes: sums.bytes, body: streamOf(() => sums.verified(read, range.start, range.end + 1)) }
  }

  /** Small files and old ones have no block sums. */
  #compute(remote: Remote, key: string, sha256: string, read: RawReader): Promise<BlockSums> {
    const compute = async () => {
      const sums = await BlockSums.compute(sha256, read(0, Infinity))
      // A read-only storage must stay readable, so its sums are retained in memory.
      await saveSums(remote, key, sums).then(
        () => this.#sums.delete(key),
        () => undefined,
      )
      return sums
    }
    const computing = this.#sums.get(key) ?? compute()
    this.#sums.set(key, computing)
    computing.catch(() => this.#sums.delete(key))
    return computing
  }

  async put(holder: string, sha256: string, body: Readable): Promise<void> {
    const { remote, key } = await this.#locate(holder, sha256)
    using digest = new StreamDigest()
    // An error before the reading begins is reported by it.
    body.on('error', () => undefined)
    await remote.write(
      key,
      streamOf(() => digest.passing(body)),
    )
    const sums = await digest.finish()
    if (sums.sha256 !== sha256) throw new Damaged(`File ${sha256}`)
    await saveSums(remote, key, sums)
  }

  async #locate(holder: string, sha256: string) {
    const [, index, task] = /^storage:(\d+)\/(.+)$/.exec(holder) ?? []
    const target = targetsOf(this.#cluster.state())[Number(index)]
    if (!target) throw new ProblemError('internal', `Unknown location ${holder}.`)
    return { remote: await this.client(target), key: `${target.key}/${task}/${sha256}` }
  }

  /** Returns a client with the credentials of the target's user. A learner needs that user's `token`, except for outputs. */
  async client({ storage, spec, key, user }: Target, token?: string): Promise<Remote> {
    const secret = credentialsFor(this.#cluster.state(), user, spec.url)
    const name = `${spec.url} ${key}`
    const version = JSON.stringify([spec, user, secret?.sealed])
    const known = this.#clients.get(name)
    if (known?.version === version) return known.remote
    const value = secret?.sealed && (await this.#unseal(secret.sealed, resourceContext(secret), token))
    const anonymous = spec.type === 'hdfs' ? { user } : {}
    const credentials = value ? parseCredentials(value) : anonymous
    const connection = { id: storage, ...spec, credentials, isPrivate: true }
    const remote = spec.type === 'nfs' ? new Share(connection) : await openRemote(connection)
    this.#clients.set(name, { version, remote })
    return remote
  }
}

async function saveSums(remote: Remote, key: string, sums: BlockSums): Promise<void> {
  if (sums.isWorthSaving) await remote.write(`${key}.sums`, Readable.from([sums.encoded]))
}

/** The error of JSON.parse would quote the secret. */
function parseCredentials(base64: string): StorageCredentials {
  try {
    return StorageCredentials.parse(JSON.parse(Buffer.from(base64, 'base64').toString()))
  } catch {
    return {}
  }
}

/** Readers treat this like a node that is down. A storage's own hint would ask them to log in, which does not help. */
function unavailable(cause: Error): never {
  throw new ProblemError(
    'node_unreachable',
    `The storage for logs and outputs cannot be read. ${cause.message}`,
    {
      hint: 'Try again, or ask an admin to check `submarine storage outputs`.',
      cause,
    },
  )
}
