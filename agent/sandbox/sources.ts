// Turns a URL into what the program in a sandbox needs to read it.
import { ProblemError } from '../../contract/index.ts'
import { locationOf } from '../../contract/data/url.ts'
import { StorageCredentials } from '../../contract/kinds/storage.ts'
import type { State } from '../state/state.ts'
import {
  credentialsFor,
  hostPathOf,
  loginFor,
  mountRuleFor,
  type SecretRow,
  type StorageRow,
} from '../state/storage/storages.ts'
import type { Connection } from '../external-storage/remote.ts'
import type { Login, Source } from './protocol.ts'

/** A user, and a way to decrypt their secrets. */
export interface SecretReader {
  readonly state: State
  readonly user: string
  readonly open: (secret: SecretRow) => Promise<Buffer>
}

export async function loginOf(
  { open }: SecretReader,
  row: SecretRow | undefined,
): Promise<Login | undefined> {
  return row && { secret: row.id, value: (await open(row)).toString(), known_hosts: row.spec.known_hosts }
}

/** Returns a storage with the credentials in `secret`. An HDFS storage without any gets the user's name. */
export async function connectionOf(
  { user, open }: SecretReader,
  { id, spec }: StorageRow,
  secret: SecretRow | undefined,
): Promise<Connection> {
  if (!secret) return { id, ...spec, credentials: spec.type === 'hdfs' ? { user } : {} }
  const value = (await open(secret)).toString()
  try {
    return { id, ...spec, credentials: StorageCredentials.parse(JSON.parse(value)) }
  } catch {
    throw new ProblemError(
      'source_failed',
      `The secret ${secret.id} does not hold credentials for the storage ${id}.`,
      {
        hint: `Delete the secret, and run \`submarine storage login ${id}\`.`,
      },
    )
  }
}

/** Returns the connection to the allowed directory that contains a host path, and the path's key in it. */
export function hostSource({ state, user }: SecretReader, path: string): Extract<Source, { key: string }> {
  const { path: root } = mountRuleFor(state, user, path)
  const connection: Connection = { id: root, type: 'nfs', url: root, credentials: {} }
  return { url: path, connection, key: path.slice(root.length + 1) }
}

/** Returns a URL as the user can read it, on `storage` if it needs one. Throws ProblemError. */
export async function sourceOf(
  reader: SecretReader,
  url: string,
  storage: StorageRow | undefined,
  named?: SecretRow,
): Promise<Source> {
  const path = hostPathOf(url, storage)
  if (path) return hostSource(reader, path)
  const { state, user } = reader
  if (!storage) return { url, login: await loginOf(reader, named ?? loginFor(state, user, url)) }
  const secret = named ?? credentialsFor(state, user, storage.spec.url)
  return { url, connection: await connectionOf(reader, storage, secret), key: locationOf(url).key }
}
