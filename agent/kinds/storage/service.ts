import { type Actor, ProblemError } from '../../../contract/index.ts'
import {
  credentialSets,
  type StorageCheck,
  type StorageCredentials,
  storageSecretName,
} from '../../../contract/kinds/storage.ts'
import { authorize, authorizeOwn } from '../../api/access/authorize.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { ResourceService } from '../../api/resources.ts'
import { connectionOf, hostSource } from '../../sandbox/sources.ts'
import { credentialsFor, type StorageRow } from '../../state/storage/storages.ts'
import { namedStorage } from '../../api/data/named-storage.ts'

/** Tests connections to storages, and stores users' credentials for them. */
export class StorageLogins {
  readonly #deps: ServiceDeps

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  /** Throws ProblemError `source_failed` if the storage cannot be read with the actor's credentials. */
  async check(actor: Actor, ref: string): Promise<StorageCheck> {
    authorize(actor, 'experiment:create')
    const { sandboxes } = this.#deps
    const row = await this.#find(actor, ref)
    const reader = sandboxes.readerFor(actor)
    const secret = credentialsFor(reader.state, reader.user, row.spec.url)
    if (row.spec.type === 'nfs')
      await sandboxes.query(actor, 'list', { source: hostSource(reader, row.spec.url), path: '' })
    else await sandboxes.query(actor, 'check', { connection: await connectionOf(reader, row, secret) })
    return { secret: secret?.id ?? null }
  }

  /** Stores credentials that the storage accepts. The secret is tied to the URL, so editing a storage cannot redirect it. */
  async login(actor: Actor, ref: string, credentials: StorageCredentials): Promise<StorageCheck> {
    authorize(actor, 'secret:create')
    const { id, spec } = await this.#find(actor, ref)
    const sets = credentialSets[spec.type]
    if (!sets.some((fields) => fields.toSorted().join() === Object.keys(credentials).sort().join()))
      throw new ProblemError('invalid_request', `Invalid credentials for the ${spec.type} storage ${id}.`, {
        hint: sets.length
          ? `Give ${sets.map((fields) => fields.join(' + ')).join(', or ')}.`
          : 'An NFS storage needs none: tasks use your UID.',
      })
    await this.#deps.sandboxes.query(actor, 'check', { connection: { id, ...spec, credentials } })
    const secret = await new ResourceService(this.#deps, 'secret').put(actor, storageSecretName(id), {
      value: JSON.stringify(credentials),
      encoding: 'text',
      kind: 'storage',
      url: spec.url,
      description: `Credentials for the storage ${id}`,
    })
    return { secret: secret.id }
  }

  async #find(actor: Actor, ref: string): Promise<StorageRow> {
    authorizeOwn(actor, 'storage:read')
    await this.#deps.cluster.barrier()
    return namedStorage(actor, this.#deps.cluster.state(), ref)
  }
}
