import { message } from '../../contract/messages/cluster.ts'
import type { CommandOf } from '../state/commands.ts'
import type { NodeRow, State } from '../state/state.ts'
import type { Controller } from './controller.ts'
import { hasProcesses } from '../state/scheduling/allocations.ts'

type Evict = CommandOf<'workload.evict'>

/** Evicts the tasks that are still on a draining node when its deadline passes. The IDs are node IDs. */
export const drainController: Controller = {
  name: 'drain',
  all: ({ nodes }) => nodes.filter(({ cordon }) => !!cordon?.drain).keys(),
  affected: ({ changed }, { nodes }) =>
    [...(changed.get('nodes') ?? [])].filter((id) => nodes.get(id)?.cordon?.drain),
  reconcile(state, id, now) {
    const node = state.nodes.get(id)
    if (!node?.cordon?.drain) return {}
    const deadline = Date.parse(node.cordon.drain.deadline)
    return now < deadline ? { runAt: deadline } : { commands: evictionsFrom(state, node) }
  },
}

/** Returns one command for each workload that has tasks on the node. */
function evictionsFrom(state: State, node: NodeRow): Evict[] {
  const commands = new Map<string, Evict & { tasks: string[] }>()
  for (const task of state.tasks.values()) {
    if (task.node !== node.id || !hasProcesses(task) || task.evict || task.runtime === 'remote') continue
    const command = commands.get(task.workload) ?? evictionFrom(node, task.workload)
    command.tasks.push(task.id)
    commands.set(task.workload, command)
  }
  return [...commands.values()]
}

function evictionFrom({ name, cordon }: NodeRow, workload: string): Evict & { tasks: string[] } {
  const grace = cordon?.drain?.grace_seconds
  const reason = {
    code: 'drained',
    text: message('end.drained', { who: cordon?.by ?? 'system', node: name, note: cordon?.reason ?? '' }),
  }
  return {
    type: 'workload.evict',
    id: workload,
    tasks: [],
    eviction: { cause: 'drained', reason, then: 'queue', ...(grace == null ? {} : { grace_seconds: grace }) },
  }
}
