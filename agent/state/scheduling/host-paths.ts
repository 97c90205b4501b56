import type { Constraint } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { PathStatus } from '../nodes/rows.ts'
import { serversOf } from '../tasks/servers.ts'
import type { NodeRow, State, WorkloadRow } from '../state.ts'
import { hostUserOf } from '../users/user-ids.ts'

/**
 * Returns the key under which nodes report a host path. A path is checked with the permissions of `user`, or as root if
 * there is none.
 */
export const pathKey = (path: string, user = ''): string => `${user}:${path}`

/** Returns the key of a directory that holds volumes. */
export const storageKey = (root: string): string => pathKey(root, '*')
export const isStorageKey = (key: string): boolean => key.startsWith('*:')

/** `model` is the version whose files the path must have. A host path cannot contain a colon. */
export function parsePathKey(key: string): { user: string; path: string; model: string | undefined } {
  const [user = '', path = '', model] = key.split(':')
  return { user, path, model }
}

/** Returns the keys of the host paths that a workload mounts. */
export const pathKeysOf = (row: Pick<WorkloadRow, 'spec' | 'owner' | 'runs_as'>): string[] => [
  ...(row.spec.mounts ?? []).map(({ path }) =>
    pathKey(path, row.spec.user === 'root' ? '' : hostUserOf(row)),
  ),
  ...(row.spec.models ?? []).flatMap(({ path, model }) =>
    path ? `${pathKey(path, hostUserOf(row))}:${model}` : [],
  ),
]

/** Returns the constraint that a node has the host path. Users cannot write it themselves. */
export const pathConstraint = (key: string): Constraint => ({
  attribute: 'path',
  operator: 'exists',
  values: [key],
})

export const isPathConstraint = ({ attribute }: Constraint): boolean => attribute === 'path'

/** Returns what a node has reported about the path of a constraint. Storage of volumes is usable until a node objects. */
export const pathStatusOn = (node: NodeRow, { values: [key = ''] }: Constraint) =>
  node.paths?.[key] ?? (isStorageKey(key) ? 'found' : 'unchecked')

/** Returns why a node does not meet a path constraint, or undefined if it does. */
export function whyNoPath(node: NodeRow, constraint: Constraint): Message | undefined {
  const status = pathStatusOn(node, constraint)
  const { path, user } = parsePathKey(constraint.values[0] ?? '')
  return status === 'found' ? undefined : whyUnavailable(status, path, user)
}

/** Returns true if every server has reported that it cannot give the workload one of its host paths. */
export const lacksHostPath = (state: State, row: WorkloadRow): boolean =>
  pathKeysOf(row).some((key) =>
    [...serversOf(state).values()].every(
      ({ paths }) => !/^(found|unresponsive)/.test(paths?.[key] ?? 'found'),
    ),
  )

/** Explains a status. `user` is empty if the path was checked as root. */
export function whyUnavailable(
  status: Exclude<PathStatus, 'found'> | 'unchecked',
  path: string,
  user = '',
): Message {
  if (isAboutFile(status)) {
    const at = status.indexOf('/')
    return whyUnavailable(status.slice(0, at) as Exclude<PathStatus, 'found'>, status.slice(at), user)
  }
  if (!isDetailed(status))
    return message(status === 'denied' && !user ? 'path.denied_root' : `path.${status}`, { path })
  const [, uid = '', groups = '', foreign] = status.split(':')
  return message('path.needs_identity', { path, user, uid, groups, isForeign: !!foreign })
}

const isAboutFile = (status: string): status is `${string}/${string}` => status.includes('/')
const isDetailed = (status: string): status is `denied:${string}:${string}` => status.startsWith('denied:')

/** Returns a node's problems with file systems: those that do not respond, and storage of volumes that it lacks. */
export function pathFaults({ paths = {} }: NodeRow): Message[] {
  const faults = new Map<string, Message>()
  for (const [key, status] of Object.entries(paths)) {
    const { path, user } = parsePathKey(key)
    // Every user sees these faults, so they leave out the paths that were checked for one user.
    if (status !== 'found' && (isStorageKey(key) || (!user && status === 'unresponsive')))
      faults.set(path, message('path.fault', { cause: whyUnavailable(status, path) }))
  }
  return [...faults.values()].slice(0, 5)
}
