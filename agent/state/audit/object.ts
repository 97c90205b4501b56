import { type AuditRecord, workloadKinds } from '../../../contract/index.ts'
import { isKindName } from '../../../contract/kinds/index.ts'
import type { Command } from '../commands.ts'
import type { ResourceCommand } from '../resources/commands.ts'
import { resourceKey } from '../core/references.ts'
import type { State, TableName } from '../state.ts'
import { tableNames } from '../core/transaction.ts'

type Fields = Readonly<Record<string, unknown>>

/** Maps command prefixes to object kinds, where the two differ. */
const kinds: Readonly<Record<string, string>> = {
  monitorTokens: 'monitorToken',
  authority: 'cluster',
}
/** The command fields that can hold an object's ID, if no field is named after its kind. */
const idFields = ['id', 'subject', 'host', 'digest', 'name', 'user', 'node', 'task']

const isResourceCommand = (command: Command): command is ResourceCommand =>
  command.type.startsWith('resource.')

/** Returns the command's name in the audit log. Users know workloads and resources by their kinds, as in `experiment.stop`. */
export function actionOf(state: State, command: Command): string {
  if (isResourceCommand(command)) return command.type.replace('resource', command.kind)
  if (!command.type.startsWith('workload.')) return command.type
  const { id = '' } = command as { id?: string }
  const kind = command.type === 'workload.create' ? command.kind : state.workloads.get(id)?.kind
  return command.type.replace('workload', kind ?? 'workload')
}

/** Returns the object that a command acts on. */
export function objectOf(action: string, command: Command): AuditRecord['object'] {
  const [prefix = ''] = action.split('.')
  const kind = kinds[prefix] ?? prefix
  const fields = command as unknown as Fields
  const named = [kind, ...idFields].map((field) => fields[field]).find((id) => typeof id === 'string')
  if (named !== undefined) return { kind, id: named }
  // The audit log gets only a prefix of a secret's digest.
  const { sha256 } = fields
  return { kind, id: typeof sha256 === 'string' ? sha256.slice(0, 12) : null }
}

const singular = (table: string) => table.replace(/ies$/, 'y').replace(/s$/, '')
const tables = new Map<string, TableName>([
  ...tableNames.map((name) => [name as string, name] as const),
  ...tableNames.map((name) => [singular(name), name] as const),
  ...workloadKinds.map((kind) => [kind, 'workloads'] as const),
])

/** Returns the row of an audited object, if it has one. Singleton objects have the key `self`. */
export function rowOf(
  state: State,
  { kind, id }: AuditRecord['object'],
  command: Command,
): object | undefined {
  if (isResourceCommand(command)) return state.resources.get(resourceKey(command))
  if (isKindName(kind)) return state.resources.get(`${kind}:${id}`)
  const table = tables.get(kind)
  if (!table) return undefined
  const { sha256 } = command as unknown as Fields
  const rows = state[table] as { get(key: string): object | undefined }
  return (
    (id === null ? undefined : rows.get(id)) ??
    (typeof sha256 === 'string' ? rows.get(sha256) : undefined) ??
    (id === null || kind === 'cluster' ? rows.get('self') : undefined)
  )
}
