import type { DeletionPlan, Dependant, PlannedObject } from '../../contract/data/deletion.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { type Column, plain, table } from './table.ts'
import { localTime } from './time.ts'

/** Returns a kind as words, such as `model version`. */
export const kindText = (kind: string): string => plain(kind).replaceAll('_', ' ')

const actions = { trash: 'move to trash', delete: 'delete permanently', stop: 'stop', keep: 'keep' }

function nameOf({ kind, id, name, count }: PlannedObject): string {
  if (name === null) return `(${counted(count, kind === 'outputs' ? 'file' : 'item')})`
  if (kind === 'outputs' && count > 1) return `${name} (${count} files)`
  // The names of experiments and runs are not unique.
  return ['experiment', 'run'].includes(kind) && id && id !== name ? `${name} (${id})` : name
}

const objectColumns: Column<PlannedObject>[] = [
  { title: 'KIND', cell: ({ kind }) => kindText(kind) },
  { title: 'NAME', cell: (object) => plain(nameOf(object)) },
  { title: 'OWNER', cell: ({ owner }) => plain(owner ?? '-') },
  { title: 'SIZE', cell: ({ bytes }) => (bytes ? formatBytes(bytes) : '-') },
  { title: 'ACTION', cell: ({ action }) => actions[action] },
]

export const dependantName = ({ kind, name, owner }: Dependant): string =>
  (name === null ? `a private ${kindText(kind)}` : `${kindText(kind)} ${name}`) +
  (owner ? ` of ${owner}` : '')

function dependantLine(dependant: Dependant, force: boolean): string {
  const { target, reason, kind, blocks, can_force, fallback } = dependant
  const relation = {
    uses: `uses ${target}`,
    pinned: 'is pinned',
    active: 'is still active',
    lineage: `names ${target} in its lineage`,
    rollback: `needs ${target} for a rollback`,
  }[reason]
  const fate = fallback ? `will use the older experiment ${plain(fallback)}` : 'will fail'
  const forced = reason !== 'uses' ? 'overridden by --force' : kind === 'alias' ? 'will be removed' : fate
  const effect = !can_force ? 'blocks the deletion' : force ? forced : 'needs --force'
  return `  ${plain(`${dependantName(dependant)} ${relation}`)}${blocks ? ` (${effect})` : ''}\n`
}

function freedLines({ freed, objects, restorable_until }: DeletionPlan): string {
  const hasData = objects.some(({ action, bytes }) => bytes > 0 && action !== 'keep')
  if (!hasData && !freed.quota.length && !freed.disk) return ''
  const when = restorable_until ? ' when the trash is emptied' : ''
  const quota = freed.quota.map(({ user, bytes }) => `${formatBytes(bytes)} (${plain(user)})`).join(', ')
  const disk = freed.disk === null ? '' : `Disk space freed${when}: ${formatBytes(freed.disk)} (all nodes)\n`
  const note = freed.estimated ? 'This is an estimate, because some lists of files could not be read.\n' : ''
  return `Quota freed${when}: ${quota || 'none'}\n${disk}${note}`
}

function undoLine({ objects, restorable_until }: DeletionPlan): string {
  if (!restorable_until) return 'This cannot be undone.\n'
  const rest = objects.some(({ action }) => action === 'delete') ? ', except for the permanent deletions' : ''
  return `Can be restored until ${localTime(restorable_until)}${rest}.\n`
}

/** Formats a plan: its objects, their dependants, the space that becomes free, and whether it can be undone. */
export function planText(plan: DeletionPlan, force: boolean): string {
  const dependants = plan.dependants.map((one) => dependantLine(one, force)).join('')
  const hints = new Set(plan.dependants.map(({ hint }) => (hint ? `${plain(hint)}\n` : '')))
  return [
    table(objectColumns, plan.objects),
    ...(dependants ? [`Affected work:\n${dependants}${[...hints].join('')}`] : []),
    freedLines(plan) + undoLine(plan),
  ].join('\n')
}
