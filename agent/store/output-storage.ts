import { Readable } from 'node:stream'
import { ProblemError } from '../../contract/index.ts'
import { StorageCredentials } from '../../contract/kinds/storage.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { targetsOf } from '../state/output-storage.ts'
import { resourceContext } from '../state/sealed.ts'
import type { OutputTarget } from '../state/state.ts'
import { credentialsFor } from '../state/storages.ts'
import { openRemote } from '../storages/open.ts'
import type { Remote } from '../storages/remote.ts'
import { proven, type Range } from './blobs.ts'
import { streamOf } from './peer-io.ts'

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
    const part = { start: range.start, end: Math.min(range.end, 2 ** 50) }
    const isAll = range.start === 0 && range.end === Infinity
    const file = await remote.read(key, isAll ? undefined : part).catch(unavailable)
    if (range.start > 0 || range.end < file.bytes - 1) return file
    const body = streamOf(() => proven(sha256, file.body))
    return { bytes: file.bytes, body: body.once('close', () => file.body.destroy()) }
  }

  async put(holder: string, sha256: string, body: Readable): Promise<void> {
    const { remote, key } = await this.#locate(holder, sha256)
    await remote.write(key, body)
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
    const [name, version] = [`${spec.url} ${key}`, JSON.stringify([spec, user, secret?.sealed])]
    const known = this.#clients.get(name)
    if (known?.version === version) return known.remote
    const value = secret?.sealed && (await this.#unseal(secret.sealed, resourceContext(secret), token))
    const anonymous = spec.type === 'hdfs' ? { user } : {}
    const credentials = value ? parseCredentials(value) : anonymous
    const remote = await openRemote({ id: storage, ...spec, credentials, isPrivate: true })
    this.#clients.set(name, { version, remote })
    return remote
  }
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
