// Decides which storage a URL means, and which of a user's secrets belongs to a server.
import { type Actor, isWithin, mountRulesFor, permits, ProblemError } from '../../contract/index.ts'
import { type DataLocation, isBelowUrl, locationOf } from '../../contract/data/url.ts'
import type { SpecOf } from '../../contract/kinds/index.ts'
import { resourceOf, resourceRefs, resourceTarget } from './references.ts'
import { policyOf } from './rules/policy.ts'
import type { ResourceRow, State, WorkloadRow } from './state.ts'
import { teamsOf, userActorOf } from './user-ids.ts'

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
  const [actor, teams] = [userActorOf(state, user), teamsOf(state, user)]
  const order = ({ owner, team }: ResourceRow) =>
    [owner === user && !team, teams.includes(team ?? ''), state.users.get(owner)?.role === 'admin'].indexOf(
      true,
    )
  return resourceRefs
    .find(state.resources, `kind:${kind}`)
    .filter(
      (row) =>
        actor &&
        order(row) >= 0 &&
        permits(asMember(actor), kind === 'secret' ? 'secret:use' : 'storage:read', resourceTarget(row)),
    )
    .sort((a, b) => order(a) - order(b) || (a.id < b.id ? -1 : 1)) as ResourceRow<SpecOf<K>>[]
}

/** Returns the user's secrets whose `url` covers a URL, the longest match first. */
const secretsFor = (state: Readable, user: string, url: string): SecretRow[] =>
  implicit(state, user, 'secret')
    .filter(({ spec }) => spec.url && isBelowUrl(url, spec.url))
    .sort((a, b) => (b.spec.url?.length ?? 0) - (a.spec.url?.length ?? 0))

const isForStorage = ({ spec }: SecretRow) => spec.kind === 'storage' || spec.kind === 'keytab'

/** Returns the user's credentials for the storage at a URL. `forGuests` skips personal secrets. */
export const credentialsFor = (
  state: Readable,
  user: string,
  url: string,
  forGuests = false,
): SecretRow | undefined =>
  secretsFor(state, user, url).find((row) => isForStorage(row) && (row.team || !forGuests))

/** Returns the user's token or SSH key for a git or web URL. */
export const loginFor = (state: Readable, user: string, url: string): SecretRow | undefined =>
  secretsFor(state, user, url).find((row) => !isForStorage(row))

/** Returns a storage that the user can still read. Throws ProblemError `not_found`. */
export function readableStorage(state: Readable, user: string, id: string): StorageRow {
  const [row, actor] = [resourceOf(state, 'storage', id), userActorOf(state, user)]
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
  const hosts = [spec.url, spec.filesystem ?? ''].map((url) => URL.parse(url)?.hostname)
  if (type === 'hdfs') return !authority || hosts.includes(authority.replace(/:\d+$/, ''))
  if (type === 'azure' && authority && authority !== azureAccount(spec.url)) return false
  return !spec.buckets?.length || spec.buckets.includes(key.split('/')[0] ?? '')
}

/** The account is the first label of the host, or the path for emulators such as Azurite. */
export function azureAccount(url: string): string {
  const { hostname, pathname } = new URL(url)
  return pathname.split('/')[1] || hostname.replace(/\..*/, '')
}

/**
 * Returns the storages that a URL can mean. Those in `named` come before all others, then those that list the bucket,
 * and then those that the user has logged in to.
 */
export function storagesFor(
  state: Readable,
  user: string,
  url: string,
  named: readonly StorageRow[] = [],
): StorageRow[] {
  const location = locationOf(url)
  const fitting = (rows: readonly StorageRow[]) => rows.filter((row) => holds(row, location))
  const preferring = (rows: StorageRow[], test: (row: StorageRow) => unknown) =>
    rows.some(test) ? rows.filter(test) : rows
  if (fitting(named).length) return fitting(named)
  const listed = preferring(fitting(implicit(state, user, 'storage')), ({ spec }) => spec.buckets?.length)
  return preferring(listed, ({ spec }) => credentialsFor(state, user, spec.url))
}

/** Like `storagesFor`, but throws ProblemError `invalid_spec` unless there is exactly one. */
export function storageFor(
  state: Readable,
  user: string,
  url: string,
  named?: readonly StorageRow[],
): StorageRow {
  const [only, ...others] = storagesFor(state, user, url, named)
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
      hint: 'See `submarine mount list`. An admin can add the path to "mounts" with `submarine policy set`.',
    },
  )
}

/** Returns the host path of a URL that is one, or that is on an NFS storage. */
export function hostPathOf(url: string, storage: StorageRow | undefined): string | undefined {
  const { type, key } = locationOf(url)
  if (type === 'path') return `/${key}`
  return storage?.spec.type === 'nfs' ? [storage.spec.url, key].filter(Boolean).join('/') : undefined
}
