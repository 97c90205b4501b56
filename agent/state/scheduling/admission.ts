import { formatDuration, invalidSpecField, priorityClasses, ProblemError } from '../../../contract/index.ts'
import type { WorkloadSpec } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import type { NodeRow, State, TaskRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { defaultQueue, queueOf, type Workload } from '../workloads/queries.ts'
import { overQuota } from '../quotas/quota.ts'
import { reservedFor } from './reserved.ts'

/** Throws ProblemError `invalid_spec` if the queue does not exist or does not accept the spec. */
export function checkQueue(state: Pick<State, 'queues'>, spec: WorkloadSpec): void {
  const name = spec.queue ?? defaultQueue
  if (name !== defaultQueue && !state.queues.has(name))
    throw refusal('/queue', `queue ${name} not found; see \`submarine cluster queue list\``)
  const queue = queueOf(state, name)
  if (!queue.open) throw refusal('/queue', `queue ${name} is closed`)
  const level = (priority: (typeof priorityClasses)[number]) => priorityClasses.indexOf(priority)
  if (spec.priority && level(spec.priority) > level(queue.max_priority))
    throw refusal('/priority', `queue ${name} allows at most priority ${queue.max_priority}`)
  const { max_runtime_seconds: most } = queue
  const requestedSeconds = spec.timeout_seconds ?? queue.default_runtime_seconds
  if (most === null || (requestedSeconds !== null && requestedSeconds <= most)) return
  throw refusal(
    '/timeout',
    requestedSeconds === null
      ? `expected a time limit: queue ${name} allows at most ${formatDuration(most)}`
      : `queue ${name} allows a time limit of at most ${formatDuration(most)}`,
  )
}

const refusal = (pointer: string, message: string) => invalidSpecField(pointer, message)

/** Throws ProblemError `conflict` if placing the tasks would exceed a quota. */
export function checkQuota(tx: Transaction, workload: Workload, tasks: readonly TaskRow[]): void {
  const over = overQuota(tx.state, workload, tasks, Date.parse(tx.at))
  if (over) throw new ProblemError('conflict', render(over.text))
}

/**
 * Returns a check for each task of a placement. It throws ProblemError `conflict` if the task needs capacity that is
 * reserved for others.
 */
export function reservedOn(tx: Transaction, workload: Workload) {
  const left = new Map<string, { held: Set<string>; gpus: number }>()
  return (node: NodeRow, occupants: readonly TaskRow[], gpus: readonly string[]): void => {
    let here = left.get(node.id)
    if (!here) {
      const reserved = reservedFor(tx.state, workload, node, Date.parse(tx.at), occupants)
      if (reserved.whole) throw new ProblemError('conflict', render(reserved.whole.text))
      left.set(
        node.id,
        (here = { held: new Set(occupants.flatMap((task) => task.gpus)), gpus: reserved.gpus }),
      )
    }
    const more = gpus.filter((uuid) => !here.held.has(uuid))
    here.gpus -= more.length
    for (const uuid of more) here.held.add(uuid)
    if (more.length && here.gpus < 0)
      throw new ProblemError('conflict', `${gpus.length} GPUs of ${node.name} are reserved for other users.`)
  }
}
