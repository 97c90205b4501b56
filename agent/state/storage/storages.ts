// Decides which storage a URL means, and which of a user's secrets belongs to a server.
import { type Actor, isWithin, mountRulesFor, permits, ProblemError } from '../../../contract/index.ts'
import { type DataLocation, locationOf, urlPrefix } from '../../../contract/data/url.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { resourceOf, resourceRefs, resourceTarget } from '../core/references.ts'
import { policyOf } from '../settings/policy.ts'
import type { Ownership, ResourceRow, State, WorkloadRow } from '../state.ts'
import { teamsOf, userActorOf } from '../users/user-ids.ts'
import { ownershipsOf } from '../resources/ownership.ts'

export type StorageRow = ResourceRow<SpecOf<'storage'>>
export type SecretRow = ResourceRow<SpecOf<'secret'>>
type Readable = Pick<State, 'resources' | 'users' | 'teams'>

/**
 * Whether the actor's tasks may get the secret. Cluster admins can replace or delete any secret, but they can use only
 * those that are shared with them.
 */
export const mayUse = (actor: Actor, row: SecretRow): boolean =>
  permits(asMember(actor), 'secret:use', resourceTarget(row))

const asMember = (actor: Actor): Actor =>
  actor.kind === 'user' && actor.role === 'admin' ? { ...actor, role: 'member' } : actor

/**
 * Returns the resources that a user gets without naming them: their own, then their teams', then those of admins. Any
 * user can share a resource with everyone, so others must be named.
 */
function implicit<K extends 'secret' | 'storage'>(
  state: Readable,
  user: string,
  kind: K,
): ResourceRow<SpecOf<K>>[] {
  const actor = userActorOf(state, user)
  const teams = teamsOf(state, user)
  const order = ({ owner, team }: Ownership) =>
    [owner === user && !team, teams.includes(team ?? ''), state.users.get(owner)?.role === 'admin'].indexOf(
      true,
    )
  return resourceRefs
    .find(state.resources, `kind:${kind}`)
    .filter(
      (row) =>
        actor &&
        ownershipsOf(row).every((one) => order(one) >= 0) &&
        permits(asMember(actor), kind === 'secret' ? 'secret:use' : 'storage:read', resourceTarget(row)),
    )
    .sort((a, b) => order(a) - order(b) || (a.id < b.id ? -1 : 1)) as ResourceRow<SpecOf<K>>[]
}

/** Returns a function that finds the user's secrets whose `url` covers a URL, the longest path first. */
function secretFinder(state: Readable, user: string): (url: string) => SecretRow[] {
  const secrets = implicit(state, user, 'secret')
    .flatMap((row) => {
      const prefix = row.spec.url && urlPrefix(row.spec.url)
      return prefix ? [{ row, prefix }] : []
    })
    .sort((a, b) => b.prefix.length - a.prefix.length)
  return (url) => {
    const wanted = urlPrefix(url)
    return secrets.filter(({ prefix }) => wanted?.startsWith(prefix)).map(({ row }) => row)
  }
}

const isForStorage = ({ spec }: SecretRow) => spec.kind === 'storage' || spec.kind === 'keytab'

/** Returns the user's credentials for the storage at a URL. `forGuests` skips personal secrets. */
export const credentialsFor = (
  state: Readable,
  user: string,
  url: string,
  forGuests = false,
): SecretRow | undefined =>
  secretFinder(state, user)(url).find((row) => isForStorage(row) && (row.team || !forGuests))

/** Returns the user's token or SSH key for a git or web URL. */
export const loginFor = (state: Readable, user: string, url: string): SecretRow | undefined =>
  secretFinder(state, user)(url).find((row) => !isForStorage(row))

/** Returns a storage that the user can still read. Throws ProblemError `not_found`. */
export function readableStorage(state: Readable, user: string, id: string): StorageRow {
  const row = resourceOf(state, 'storage', id)
  const actor = userActorOf(state, user)
  if (row && actor && permits(actor, 'storage:read', resourceTarget(row))) return row
  throw new ProblemError('not_found', `Storage ${id} was deleted, or is not shared with ${user}.`, {
    hint: 'Ask its owner to share it with `submarine storage share`.',
  })
}

/** Returns the IDs of the secrets that a workload's storages and datasets need now. */
export function storageSecretsOf(
  state: Readable,
  { owner, spec }: Pick<WorkloadRow, 'owner' | 'spec'>,
): string[] {
  const uses: readonly { storage?: string | undefined; url?: string | undefined }[] = [
    ...(spec.storages ?? []),
    ...(spec.datasets ?? []),
  ]
  const secrets = uses.flatMap(({ storage, url }) => {
    const server = storage && resourceOf(state, 'storage', storage)?.spec.url
    if (server) return [false, true].map((forGuests) => credentialsFor(state, owner, server, forGuests))
    return url ? [loginFor(state, owner, url)] : []
  })
  return secrets.flatMap((row) => row?.id ?? [])
}

/** Whether a storage can hold a location. */
export function holds({ id, spec }: StorageRow, { type, authority, key }: DataLocation): boolean {
  if (spec.type !== type) return false
  if (type === 'nfs') return id.endsWith(`/${authority}`)
  const isNameNode = (url = '') => URL.parse(url)?.hostname === authority.replace(/:\d+$/, '')
  if (type === 'hdfs') return !authority || isNameNode(spec.url) || isNameNode(spec.filesystem)
  if (type === 'azure' && authority && authority !== azureAccount(spec.url)) return false
  return !spec.buckets?.length || spec.buckets.includes(key.split('/')[0] ?? '')
}

/** The account is the first label of the host, or the path for emulators such as Azurite. */
export function azureAccount(url: string): string {
  const { hostname, pathname } = new URL(url)
  return pathname.split('/')[1] || hostname.replace(/\..*/, '')
}

/**
 * Returns the storages that each URL can mean. Those in `named` come before all others, then those that list the bucket,
 * and then those that the user has logged in to. Any teammate can add a storage that lists a bucket, so theirs replaces
 * the user's or an admin's only after the user has logged in to it.
 */
export function storagesFor(
  state: Readable,
  user: string,
  urls: readonly string[],
  named: readonly StorageRow[] = [],
): StorageRow[] {
  const storages = implicit(state, user, 'storage')
  const secretsFor = secretFinder(state, user)
  const logins = new Map(storages.map((row) => [row, secretsFor(row.spec.url).find(isForStorage)]))
  const isTrusted = (row: StorageRow) =>
    ownershipsOf(row).every(({ owner }) => owner === user || state.users.get(owner)?.role === 'admin') ||
    logins.get(row)?.owner === user
  const preferring = (rows: StorageRow[], test: (row: StorageRow) => unknown) =>
    rows.some(test) ? rows.filter(test) : rows
  function best(rows: StorageRow[]) {
    const listed = preferring(rows, ({ spec }) => spec.buckets?.length)
    return preferring(listed, (row) => logins.get(row))
  }
  return urls.map(locationOf).flatMap((location) => {
    const fits = (row: StorageRow) => holds(row, location)
    if (named.some(fits)) return named.filter(fits)
    const fitting = storages.filter(fits)
    return [...new Set([...best(fitting), ...best(fitting.filter(isTrusted))])]
  })
}

/** Like `storagesFor`, but throws ProblemError `invalid_spec` unless there is exactly one. */
export function storageFor(
  state: Readable,
  user: string,
  url: string,
  named?: readonly StorageRow[],
): StorageRow {
  const [only, ...others] = storagesFor(state, user, [url], named)
  if (only && !others.length) return only
  if (only)
    throw new ProblemError(
      'invalid_spec',
      `${url} matches several storages: ${[only, ...others]
        .slice(0, 5)
        .map(({ id }) => id)
        .join(', ')}.`,
      {
        hint: 'Choose one with --storage, or with `storages` in the spec.',
      },
    )
  throw new ProblemError('invalid_spec', `No storage is configured for ${url}.`, {
    hint: `See \`submarine storage list\`. Add one with \`submarine storage set NAME --type ${locationOf(url).type} --url URL\`, or name another user's with --storage.`,
  })
}

/** Returns the rule of the container policy that lets a user mount a host path. Throws ProblemError `forbidden`. */
export function mountRuleFor(state: Readable & Pick<State, 'policy'>, user: string, path: string) {
  const rules = mountRulesFor(policyOf(state), { name: user, teams: teamsOf(state, user) })
  const rule = rules.find((one) => isWithin(path, one.path))
  if (rule) return rule
  throw new ProblemError(
    'forbidden',
    `The container policy does not allow ${user} to read the host path ${path}.`,
    {
      hint: 'See `submarine storage mount list`. An admin can add the path to "mounts" with `submarine admin policy set`.',
    },
  )
}

/** Returns the host path of a URL that is one, or that is on an NFS storage. */
export function hostPathOf(url: string, storage: StorageRow | undefined): string | undefined {
  const { type, key } = locationOf(url)
  if (type === 'path') return `/${key}`
  return storage?.spec.type === 'nfs' ? [storage.spec.url, key].filter(Boolean).join('/') : undefined
}
