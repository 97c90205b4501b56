import type { NodeLoad } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import type { NodeLiveness } from '../../cluster-interface/cluster.ts'
import type { Warning } from '../../state/nodes/rows.ts'
import { allocationsOf } from '../../state/scheduling/allocations.ts'
import { openWarnings } from '../../state/nodes/warnings.ts'
import type { NodeRow, State, TaskRow } from '../../state/state.ts'
import { gangsOf, workloadOf } from '../../state/workloads/queries.ts'
import { floorOf } from '../../store/space.ts'
import { supportsLevel } from '../../state/nodes/upgrade.ts'
import { diskHolders } from './disk-holders.ts'
import { forecastDisk } from './disk-trend.ts'
import { unhealthyText } from '../../state/nodes/node-health.ts'

type Liveness = ReadonlyMap<string, NodeLiveness>

/** A job is stalled after twice its longest earlier pause, within these limits. */
const stallSeconds = { min: 3600, max: 12 * 3600 }
const overdueHours = 12
/** A restart or a quick reboot causes no message. */
const unreachableMs = 5 * 60_000

/** Returns the warning if it is open. A check that lacks measurements returns this, so that the episode goes on. */
export const unchanged = (state: State, kind: Warning['kind'], id: string): Warning[] =>
  openWarnings(state).filter((one) => one.kind === kind && one.id === id)

/** Finds failed and overdue backups. `now` is in ms since 1970. */
export function checkBackups({ backups }: State, now: number): Warning[] {
  return [...backups.values()].flatMap(({ id, error, next_run }) => {
    const isOverdue = id !== 'manual' && next_run && now - Date.parse(next_run) > overdueHours * 3600_000
    const text = error
      ? message(id === 'manual' ? 'warning.manual_backup' : 'warning.backup', { error })
      : isOverdue && message('warning.backup_overdue', { due: next_run })
    return text ? { kind: 'backup' as const, id, text } : []
  })
}

/** Finds out whether a node is unreachable, unhealthy, or too low on disk space for new tasks. */
export function checkNode(state: State, node: NodeRow, liveness: Liveness, now: number): Warning[] {
  const { id, name, unreachable_since: since, cordon } = node
  const usage = liveness.get(id)?.usage
  const found: Warning[] = []
  if (since && now - Date.parse(since) >= unreachableMs && !cordon?.drain?.power_off)
    found.push({ kind: 'unreachable', id, text: message('warning.unreachable', { name, since }) })
  const unhealthy = unhealthyText(node)
  if (unhealthy && now - Date.parse(node.unhealthy?.since ?? '') >= unreachableMs && !cordon)
    found.push({ kind: 'unhealthy', id, text: unhealthy })
  if (usage?.disk_low) {
    // Version 0.5 has no text for the holders.
    const holders = supportsLevel(state, 5) ? diskHolders(state, node) : []
    const all = [message('warning.disk_low', { nodes: [name] }), ...holders, message('doctor.fix.disk')]
    found.push({ kind: 'disk_low', id, text: message('sentences', { all }) })
  } else if (!usage || usage.disk_free < 2 * floorOf(usage.disk_total))
    found.push(...unchanged(state, 'disk_low', id))
  return found
}

/** Finds the disks of a node that will be full within a week. `disks` has one value per hour. */
export function checkDisks(state: State, { id, name }: NodeRow, disks: NodeLoad['disks'] = []): Warning[] {
  return disks.flatMap(({ path, total, free, evictable }) => {
    let cached = evictable?.find((bytes) => bytes !== null) ?? 0
    const available = free.flatMap((bytes, at) => {
      cached = evictable?.[at] ?? cached
      return bytes === null ? [] : bytes + cached - floorOf(total)
    })
    const isWarned = unchanged(state, 'disk_filling', id).some((one) => one.path === path)
    // A disk that the node no longer uses has no recent values.
    const forecast = free.slice(-2).some((bytes) => bytes !== null) && forecastDisk(available, isWarned)
    if (!forecast) return []
    const figures = { days: Math.round(forecast.days), bytes: Math.round(forecast.bytesPerDay) }
    const text = message('warning.disk_filling', { name, path, ...figures })
    return { kind: 'disk_filling' as const, id, path, text }
  })
}

/** Finds the jobs that hold GPUs, but have stopped writing logs, metrics and files. */
export function checkJobs(state: State, liveness: Liveness): Warning[] {
  const held = [...allocationsOf(state).byNode.values()].flatMap((on) => [...on.values()])
  const running = held.filter((task) => task.state === 'Running' && !task.saving && !task.suspension)
  return [...Map.groupBy(running, (task) => task.workload)].flatMap(([id, tasks]) => {
    const row = state.workloads.get(id)
    const workload = workloadOf(state, id)
    if (!workload || row?.kind !== 'experiment' || row.spec.interactive) return []
    const gangs = gangsOf(workload, tasks).filter((gang) => gang.some(({ gpus }) => gpus.length))
    const times = gangs.map((gang) => stalledSeconds(gang, liveness))
    const stalled = gangs.filter((_, at) => times[at]).flat()
    if (!stalled.length) return times.includes(undefined) ? unchanged(state, 'stalled', id) : []
    const text = message('warning.stalled', {
      id,
      name: row.name,
      owner: row.owner,
      task: row.spec.array ? (stalled.map(taskName).sort()[0] ?? '') : '',
      gpus: stalled.flatMap(({ gpus }) => gpus).length,
      hours: Math.floor(Math.min(...times.map((seconds) => seconds || Infinity)) / 3600),
    })
    return [{ kind: 'stalled' as const, id, text }]
  })
}

/** Returns for how long no task of a stalled gang has written, 0 if it is not stalled, or undefined if that is unknown. */
function stalledSeconds(gang: readonly TaskRow[], liveness: Liveness): number | undefined {
  const reports = gang.flatMap(({ id, node }) => {
    const live = liveness.get(node ?? '')
    return (live?.liveness === 'ready' && live.usage?.tasks?.find(({ task }) => task === id)?.quiet) || []
  })
  if (reports.length < gang.length) return undefined
  const seconds = Math.min(...reports.map((one) => one.seconds))
  // The most regular writer, usually rank 0, shows how long the gang normally pauses.
  const pause = Math.min(...reports.map((one) => Math.max(one.longest_seconds, one.seconds - seconds)))
  return seconds >= Math.min(Math.max(stallSeconds.min, 2 * pause), stallSeconds.max) ? seconds : 0
}
