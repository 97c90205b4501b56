import type { Constraint, WorkloadSpec } from '../../contract/index.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { NodeRow } from './state.ts'

/**
 * Returns the key under which nodes report a host path. A path is checked with the permissions of `user`, or as root if
 * there is none.
 */
export const pathKey = (path: string, user = ''): string => `${user}:${path}`

export function parsePathKey(key: string): { user: string; path: string } {
  const at = key.indexOf(':')
  return { user: key.slice(0, at), path: key.slice(at + 1) }
}

/** Returns the keys of the host paths that a workload mounts. */
export const pathKeysOf = ({ spec, owner }: { spec: WorkloadSpec; owner: string }): string[] =>
  (spec.mounts ?? []).map(({ path }) => pathKey(path, spec.user === 'root' ? '' : owner))

/** Returns the constraint that a node has the host path. Users cannot write it themselves. */
export const pathConstraint = (key: string): Constraint => ({
  attribute: 'path',
  operator: 'exists',
  values: [key],
})

export const isPathConstraint = ({ attribute }: Constraint): boolean => attribute === 'path'

/** Returns what a node has reported about the path of a constraint. */
export const pathStatusOn = (node: NodeRow, { values: [key = ''] }: Constraint) =>
  node.paths?.[key] ?? 'unchecked'

/** Returns why a node does not meet a path constraint, or undefined if it does. */
export function whyNoPath(node: NodeRow, constraint: Constraint): Message | undefined {
  const status = pathStatusOn(node, constraint)
  const { path } = parsePathKey(constraint.values[0] ?? '')
  return status === 'found' ? undefined : message(`path.${status}`, { path })
}
