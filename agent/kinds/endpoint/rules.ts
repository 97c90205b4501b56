import type { Rules } from '../../state/core/transaction.ts'
import type { EndpointCommand } from './commands.ts'
import { recordCalls } from './rules/calls.ts'
import { addReplica, failed, ready, scale, yieldTo } from './rules/replicas.ts'
import { edit, follow, restart, rollback } from './rules/revisions.ts'
import { deleteRuntime, putRuntime } from './rules/runtimes.ts'

export const endpointRules: Rules<EndpointCommand> = {
  'runtime.put': putRuntime,
  'runtime.delete': deleteRuntime,
  'calls.record': recordCalls,
  'endpoint.edit': edit,
  'endpoint.rollback': rollback,
  'endpoint.restart': restart,
  'endpoint.follow': follow,
  'endpoint.scale': scale,
  'endpoint.add_replica': addReplica,
  'endpoint.failed': failed,
  'endpoint.ready': ready,
  'endpoints.yield': yieldTo,
}
