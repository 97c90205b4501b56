// The spec of distributed experiments: their roles, their ranks, and the `nodes` shorthand.
import { z } from 'zod'
import { limits } from '../api/limits.ts'
import type { FieldError } from '../api/problem-schema.ts'

export const distributedTypes = ['distributed-pytorch', 'distributed-tf', 'mpi', 'spark'] as const
export type DistributedType = (typeof distributedTypes)[number]

/** The roles that each type accepts, in rank order. */
export const rolesOfType: Readonly<Record<DistributedType, readonly string[]>> = {
  'distributed-pytorch': ['master', 'worker'],
  'distributed-tf': ['chief', 'master', 'worker', 'ps', 'evaluator'],
  mpi: ['launcher', 'worker'],
  spark: ['driver', 'executor'],
}
const singleRoles = ['master', 'chief', 'evaluator', 'launcher', 'driver']

/** The roles that a spec may define at its top level, as well as under `roles`. */
export const topLevelRoles = [...new Set(Object.values(rolesOfType).flat())]

export const isDistributed = (type: string): type is DistributedType => Object.hasOwn(rolesOfType, type)

interface Shape {
  readonly type: string
  readonly roles: Readonly<Record<string, { readonly replicas: number }>>
}

/** Returns whether a spec has several ranks. They reach each other through the host network. */
export const hasPeers = ({ type, roles }: Shape): boolean =>
  isDistributed(type) && Object.values(roles).reduce((sum, { replicas }) => sum + replicas, 0) > 1

/** Returns the position of a task among all tasks of a distributed experiment, or undefined for other types. */
export function rankOf({ type, roles }: Shape, role: string, index: number): number | undefined {
  if (!isDistributed(type)) return undefined
  const before = rolesOfType[type].slice(0, rolesOfType[type].indexOf(role))
  return before.reduce((sum, name) => sum + (roles[name]?.replicas ?? 0), index)
}

/** Returns whether the tasks of a role only wait for work from rank 0, and so have no command of their own. */
export const isHelperRole = (type: string, role: string, roles: object): boolean =>
  (type === 'spark' && role === 'executor') || (type === 'mpi' && role === 'worker' && 'launcher' in roles)

/** Returns the type that fits a command, which is a string or a list of words. */
export function inferType(command: unknown): DistributedType {
  const text = [command].flat().join(' ')
  if (/(^|[\s/;&])(mpirun|mpiexec)(\s|$)/.test(text)) return 'mpi'
  return /(^|[\s/;&])spark-submit(\s|$)/.test(text) ? 'spark' : 'distributed-pytorch'
}

export const distributedInput = {
  nodes: z
    .int('expected a whole number, such as 2')
    .min(1, 'expected at least 1')
    .max(limits.replicasPerRole, `expected at most ${limits.replicasPerRole}`)
    .optional()
    .describe(
      'Number of workers (for Spark: executors) to spread over the nodes, each with the given resources. Without `type`, the command decides: mpi for mpirun, spark for spark-submit, and otherwise distributed-pytorch.',
    ),
}

interface Input<Role> {
  readonly type: string
  readonly nodes?: number | undefined
  readonly command?: unknown
  readonly array?: unknown
  readonly roles?: Readonly<Record<string, Role>> | undefined
}
type RoleInput = { readonly replicas: number; readonly command?: unknown }

/** Returns the roles that `nodes` and the type imply, in rank order. */
export function impliedRoles<Role extends RoleInput>({
  type,
  nodes,
  roles,
}: Input<Role>): Record<string, Role | { replicas: number }> | undefined {
  const one = { replicas: 1 }
  if (type === 'spark')
    return { driver: one, ...(roles ?? (nodes && nodes > 1 ? { executor: { replicas: nodes } } : {})) }
  if (!roles) return nodes ? { worker: { replicas: nodes } } : undefined
  const order = (name: string) => (isDistributed(type) ? rolesOfType[type].indexOf(name) : 0)
  return Object.fromEntries(Object.entries(roles).toSorted(([a], [b]) => order(a) - order(b)))
}

/** Returns an error for each role or field that the type does not accept. */
export function faultsOfDistributed(input: Input<RoleInput>): FieldError[] {
  const { type, nodes, array, roles } = input
  const faults: FieldError[] = []
  const refuse = (pointer: string, message: string) => faults.push({ pointer, message })
  if (nodes && roles) refuse('/nodes', 'cannot be combined with roles; set "replicas" in each role instead')
  if (!isDistributed(type)) return faults
  if (array) refuse('/array', `not allowed for type ${type}, whose tasks run together`)
  if (!roles) return faults
  for (const [name, { replicas, command }] of Object.entries(roles))
    if (!rolesOfType[type].includes(name))
      refuse(`/roles/${name}`, `unknown role for type ${type}; expected ${rolesOfType[type].join(', ')}`)
    else if (replicas > 1 && singleRoles.includes(name))
      refuse(`/roles/${name}/replicas`, `must be 1, because there is only one ${name}`)
    else if (command && isHelperRole(type, name, roles))
      refuse(`/roles/${name}/command`, `not allowed, because the ${rolesOfType[type][0]} starts the work`)
  if (roles['chief'] && roles['master'])
    refuse('/roles/master', 'is an older name of "chief", which is also set')
  const needsWorker = type === 'mpi' || (type === 'distributed-tf' && !roles['chief'] && !roles['master'])
  if (needsWorker && !roles['worker']) refuse('/type', `type ${type} requires the role "worker"`)
  return faults
}
