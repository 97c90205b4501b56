import { randomBytes } from 'node:crypto'
import type { WorkloadRow, TaskRow } from '../../state/state.ts'
import { gitEnvironment } from '../git/repository.ts'
import { taskGateway } from './openai.ts'

/** Returns a new API token for an attempt. */
export function newToken(): string {
  return `task-${randomBytes(32).toString('base64url')}`
}

/** Returns the environment variables that every task gets in addition to those of its spec. */
export function taskEnvironment(
  task: TaskRow,
  workload: WorkloadRow,
  api: { readonly url: string; readonly token: string },
): Record<string, string> {
  return {
    ...gitEnvironment(workload.spec.code),
    ...workload.spec.roles[task.role]?.env,
    SUBMARINE_API: api.url,
    SUBMARINE_TOKEN: api.token,
    ...(workload.spec.call_endpoints && { SUBMARINE_GATEWAY: taskGateway(api.url) }),
    SUBMARINE_EXPERIMENT_ID: workload.id,
    SUBMARINE_TASK: task.id,
    SUBMARINE_ROLE: task.role,
    SUBMARINE_INDEX: String(task.index),
    SUBMARINE_REPLICAS: String(workload.spec.roles[task.role]?.replicas ?? 1),
    SUBMARINE_ATTEMPT: String(task.attempt),
    ...arrayEnvironment(task, workload),
  }
}

/** Returns the variables that tell a task of an array which part of the work is its own. */
function arrayEnvironment({ array_index }: TaskRow, { spec }: WorkloadRow): Record<string, string> {
  if (array_index === undefined || !spec.array) return {}
  return {
    SUBMARINE_ARRAY_INDEX: String(array_index),
    SUBMARINE_ARRAY_COUNT: String(spec.array.indices.length),
  }
}
