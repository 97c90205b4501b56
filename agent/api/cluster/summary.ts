import type { ClusterSummary } from '../../../contract/api/objects.ts'
import { percentUsed } from '../../../contract/cluster/disks.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { releaseDate } from '../../daemon/version.ts'
import { occupantsOf } from '../../state/scheduling/allocations.ts'
import { settingOf } from '../../state/settings/config.ts'
import type { State } from '../../state/state.ts'
import { livenessOf } from '../views.ts'

const nearlyFullPercent = 90
/** An admin cannot accept a disk that is this full. */
const criticalPercent = 98
const oldBackupDays = 30

/** Returns the figures of the admin's overview and of `submarine cluster status`. `now` is in ms since 1970. */
export function summaryOf(cluster: Cluster, version: string, now: number): ClusterSummary {
  const state = cluster.state()
  const nodes = [...state.nodes.values()].map((row) => ({ row, ...livenessOf(cluster, row.id) }))
  const disks = nodes
    .flatMap(({ row, usage }) =>
      (usage?.disks ?? []).map((disk, at) => ({ ...disk, node: row.name, has_store: at === 0 })),
    )
    .sort((a, b) => percentUsed(b) - percentUsed(a))
  const ends = [...state.backups.values()].flatMap(({ last_success }) => last_success?.at ?? [])
  const { last_backup: removed, last_download = null } = state.cluster.first() ?? {}
  const last_backup =
    ends
      .concat(removed ?? [])
      .sort()
      .at(-1) ?? null
  const held = nodes.flatMap(({ row }) => occupantsOf(state, row.id).flatMap(({ gpus }) => gpus))
  const risks = [
    ...backupRisk(state, last_backup, now),
    ...disks
      .filter((disk) => percentUsed(disk) >= nearlyFullPercent)
      .map((disk) => ({
        code: percentUsed(disk) < criticalPercent ? `disk:${disk.node}` : 'disk-full',
        text: message('risk.disk', {
          name: disk.node,
          path: disk.path,
          percent: percentUsed(disk),
          free: disk.free,
        }),
      })),
  ]
  const accepted = settingOf(state, 'accepted-warnings')
  return {
    nodes: {
      ready: nodes.filter(({ liveness, row }) => liveness === 'ready' && !row.cordon).length,
      total: nodes.length,
    },
    gpus: {
      used: new Set(held).size,
      total: nodes.reduce((sum, { row }) => sum + (row.allocatable?.gpu ?? 0), 0),
    },
    pending: state.workloads.count(
      (row) => ['Accepted', 'Queued'].includes(row.state) && row.tasks.length > 0,
    ),
    fullest_disk: disks[0] ?? null,
    last_backup,
    last_download,
    release: { version, date: releaseDate },
    risks: risks.filter(({ code }) => !accepted.includes(code)).map((risk) => reasonView(risk)),
  }
}

function backupRisk({ workloads, resources }: State, last: string | null, now: number) {
  const days = last ? Math.floor((now - Date.parse(last)) / 86_400_000) : null
  const hasResults =
    workloads.some(({ kind, started_at }) => kind !== 'check' && !!started_at) ||
    resources.some(({ kind }) => ['project', 'model', 'dataset', 'volume', 'notebook'].includes(kind))
  return hasResults && (days ?? Infinity) > oldBackupDays
    ? [{ code: last ? 'old-backup' : 'backup', text: message('risk.backup', { days }) }]
    : []
}
