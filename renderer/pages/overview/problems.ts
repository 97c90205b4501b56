import type { Cluster } from '../../../contract/api/objects.ts'
import type { Node } from '../../../contract/cluster/nodes.ts'
import type { Replication } from '../../../contract/cluster/data.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { href } from '../../app/routes.ts'
import { t } from '../../messages/overview.ts'
import { localized, paired } from '../../messages/localized.ts'
import { warningText } from '../../ui/cluster-warnings.ts'

export interface ClusterProblem {
  readonly key: string
  readonly tone: 'info' | 'warn' | 'bad'
  readonly text: string
  readonly verb: string
  readonly at: string
  /** Its name in the setting accepted-warnings, if an admin can accept it. */
  readonly risk?: string
}

const ranks = { bad: 0, warn: 1, info: 2 }

/** Lists the cluster's problems, most severe first, each with a link. Only admins get those about Raft. */
export function clusterProblems(
  nodes: readonly Node[],
  info: Cluster | undefined,
  { isAdmin = false, demo = false } = {},
  replication?: Pick<Replication, 'unavailable' | 'under_replicated'>,
): ClusterProblem[] {
  const found: ClusterProblem[] = []
  const add = (tone: ClusterProblem['tone'], key: string, text: string, verb: string, at: string) =>
    found.push({ tone, key, text, verb, at })
  const { unavailable: none, under_replicated: few } = replication ?? {}
  if (none?.items)
    add('bad', 'unavailable', t.dataUnavailable(none.items, formatBytes(none.bytes)), t.nodes, href('nodes'))
  if (few?.items)
    add('warn', 'replicas', t.underReplicated(few.items, formatBytes(few.bytes)), t.nodes, href('nodes'))
  for (const node of nodes) {
    const at = href('node', { name: node.name })
    if (node.liveness === 'unreachable') add('bad', `${node.id}-silent`, t.unreachable(node.name), t.open, at)
    if (node.liveness === 'suspect') add('warn', `${node.id}-silent`, t.notResponding(node.name), t.open, at)
    if (node.usage?.disk_low) add('bad', `${node.id}-disk`, t.diskLow(node.name), t.open, at)
    if (node.inventory?.runtimes.length === 0 && !node.tie_breaker)
      add('warn', `${node.id}-runtime`, t.noRuntime(node.name), t.open, at)
  }
  for (const warning of paired(info?.warnings, info?.warning_texts)) {
    const text = warningText(warning)
    if (found.some(({ key }) => key === text)) continue
    const { key = '', args } = warning.text ?? {}
    if (!isAdmin && /^(members\.|warning\.(replica|one_node)$)/.test(key)) continue
    const about = ['about', 'warning.disk_filling', 'health.unhealthy'].includes(key)
      ? nodes.find(({ name }) => name === args?.['name'])
      : undefined
    if (about)
      add(key === 'health.unhealthy' ? 'bad' : 'warn', text, text, t.open, href('node', { name: about.name }))
    else if (key === 'warning.stalled' && typeof args?.['id'] === 'string')
      add('warn', args['id'], text, t.open, href('experiment', { id: args['id'] }))
    else if (key.startsWith('warning.backup')) add('warn', text, text, t.open, href('backups'))
    else if (['warning.one_node', 'members.one_voter'].includes(key))
      add('warn', text, text, t.addNode, href('addHosts'))
    else if (key === 'warning.undeliverable') add('warn', text, text, t.open, href('notifications'))
    else if (key.startsWith('members.')) add('warn', text, text, t.members, href('settings'))
    // A demo is meant to run on a host without Docker.
    else add(demo && key === 'warning.no_isolation' ? 'info' : 'warn', text, text, t.nodes, href('nodes'))
  }
  for (const risk of info?.summary?.risks ?? []) {
    const isBackup = !risk.code.startsWith('disk')
    const text = localized(risk)
    const at = isBackup ? href('backups', undefined, { do: 'new' }) : href('disks')
    // A member cannot set up a backup, and is only told.
    if (isAdmin)
      found.push({
        tone: 'warn',
        key: text,
        text,
        verb: isBackup ? t.setUpBackup : t.open,
        at,
        ...(risk.code !== 'disk-full' && { risk: risk.code }),
      })
    else add('info', text, text, isBackup ? '' : t.open, at)
  }
  if (isAdmin && info?.leader && info.voters >= 3 && info.may_fail === 0)
    add('warn', 'voters', t.noFurtherVoter, t.members, href('settings'))
  return found.sort((a, b) => ranks[a.tone] - ranks[b.tone])
}
