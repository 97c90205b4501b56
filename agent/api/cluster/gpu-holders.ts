import type { GpuHolder } from '../../../contract/cluster/nodes.ts'
import { idleSecondsOf } from '../../../contract/notebooks/editors.ts'
import { endpointOf } from '../../state/resources/endpoints.ts'
import type { State, TaskRow, WorkloadRow } from '../../state/state.ts'
import { limitOf } from '../../state/workloads/queries.ts'
import { limitCountsFrom } from '../../state/tasks/suspended.ts'

/** Returns who holds a task's GPUs, and until when. `nodeSeenBy` removes the name of a private workload. */
export function gpuHolder(state: State, task: TaskRow): GpuHolder | undefined {
  const row = state.workloads.get(task.workload)
  if (!row) return undefined
  const limit_seconds = limitOf(state, row)
  const { warning } = row.session ?? {}
  const ends = [
    ...(limit_seconds && limitCountsFrom(task) ? [limitCountsFrom(task) + limit_seconds * 1000] : []),
    ...(warning?.attempt === task.attempt ? [Date.parse(warning.stops_at)] : []),
  ]
  return {
    owner: row.owner,
    kind: row.kind,
    name: row.name,
    limit_seconds,
    ends_at: ends.length ? new Date(Math.min(...ends)).toISOString() : null,
    idle_stop_seconds: idleLimit(state, row, task) ?? null,
  }
}

function idleLimit(state: State, { spec, replica }: WorkloadRow, { role }: TaskRow): number | undefined {
  const endpoint = replica && endpointOf(state, replica.endpoint)?.spec
  if (endpoint) return endpoint.min_replicas ? undefined : endpoint.idle_seconds
  return spec.idle_stop_seconds ?? idleSecondsOf(spec.roles[role]?.command ?? [])
}
