import path from 'node:path'
import type { WorkloadRow, TaskRow } from '../../state/state.ts'
import { taskGateway } from './openai.ts'
import { ticketFiles } from '../../../contract/index.ts'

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

/** Returns the variables that make git accept the repository in a container whose user does not own /code. */
export const gitEnvironment = (code: WorkloadRow['spec']['code']): Record<string, string> =>
  code?.git
    ? {
        GIT_CONFIG_COUNT: '1',
        GIT_CONFIG_KEY_0: 'safe.directory',
        GIT_CONFIG_VALUE_0: path.posix.join('/code', code.directory ?? ''),
      }
    : {}

/** Returns the variables with which programs find the ticket. `directory` is the path as the task sees it. */
export const ticketEnvironment = (directory: string): Record<string, string> => ({
  KRB5CCNAME: `FILE:${directory}/${ticketFiles.cache}`,
  KRB5_CONFIG: `${directory}/${ticketFiles.config}`,
})
