import type { Actor, Explanation, Reason } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import { causeOf, scarcityOf } from '../../../contract/messages/waiting.ts'
import { occupantsOf } from '../../state/scheduling/allocations.ts'
import type { State, WorkloadRow } from '../../state/state.ts'
import { volumesOf } from '../../state/volumes/queries.ts'
import { mayRead } from '../access/authorize.ts'

const shortages = ['pending.no_room', 'pending.gang', 'volume.pending', 'volume.team.pending']
const nouns: Partial<Record<WorkloadRow['kind'], string>> = {
  session: 'session',
  replica: 'endpoint',
  build: 'build',
}

/**
 * Says what a queued workload waits for, who has it, and how many are ahead. `why` must not be redacted yet. Workloads
 * that the actor may not read are only counted.
 */
export function waitSummary(actor: Actor, state: State, why: Explanation): Reason | undefined {
  const { reason, position } = why
  if (!reason?.text || position === null) return undefined
  const cause = causeOf(reason.text)
  const shortage = shortages.includes(cause.key) ? shortageText(actor, state, why, cause) : undefined
  // Under a quota or on nodes that are down, the place in the queue promises nothing.
  const isInLine = shortage ?? (cause.key === 'pending.gang' || ['behind', 'reserved'].includes(reason.code))
  const all = [
    ...(shortage ?? [cause]),
    ...(isInLine ? [message('wait.place', { ahead: position - 1 })] : []),
  ]
  return reasonView({ code: reason.code, text: message('sentences', { all }) })
}

function shortageText(actor: Actor, state: State, why: Explanation, cause: Message): Message[] | undefined {
  const all = why.nodes.map((node) => ({ ...node, causes: node.reasons.flatMap(({ text }) => text ?? []) }))
  // An empty node can hold too few tasks of a gang, but nobody is using it.
  const occupied = all.filter(({ node }) => occupantsOf(state, node).length)
  const isOnlyGpu = ({ node }: { node: string }) => state.nodes.get(node)?.allocatable?.gpu === 1
  const found = scarcityOf(occupied, isOnlyGpu) ?? scarcityOf(all, isOnlyGpu)
  if (!found) return undefined
  const { kind, resource, nodes } = found
  const tasks = nodes.flatMap(({ node }) => occupantsOf(state, node)).filter((task) => task.resources[kind])
  const rows = workloadsOf(state, tasks)
  const blocked = nodes.flatMap(({ causes }) =>
    causes.flatMap(({ args }) => (args?.['notes'] ?? []) as Message[]),
  )
  // A GPU that is faulty or used from outside has no holder, so only the full reason explains it.
  if (!rows.length && blocked.length) return undefined
  const holders = holderTexts(state, actor, rows)
  const names = nodes.map(({ name }) => name)
  return [
    ...(cause.key === 'pending.gang' ? [message('wait.gang', { tasks: Number(cause.args?.['tasks']) })] : []),
    message('wait.for', { resource, nodes: names, holders, several: rows.length > 1 }),
    ...(cause.key.startsWith('pending.') ? [] : [volumeText(actor, state, why, cause, nodes[0]!.node)]),
  ]
}

function volumeText(actor: Actor, state: State, why: Explanation, cause: Message, node: string): Message {
  const idsOf = (row: WorkloadRow | undefined) => (row ? volumesOf(state, row).map((one) => one.row.id) : [])
  const wanted = idsOf(state.workloads.get(why.workload))
  const rows = workloadsOf(state, occupantsOf(state, node)).filter((row) =>
    idsOf(row).some((id) => wanted.includes(id)),
  )
  const volume = cause.args as { name: string; node: string }
  const holders = holderTexts(state, actor, rows)
  return holders.length
    ? message('wait.volume', { name: volume.name, node: volume.node, holders })
    : message('wait.unsynced', { name: volume.name })
}

const workloadsOf = (state: State, tasks: readonly { workload: string }[]) =>
  [...new Set(tasks.map(({ workload }) => workload))].flatMap((id) => state.workloads.get(id) ?? [])

/** Returns one text for each owner, beginning with the actor's own work. */
function holderTexts(state: State, actor: Actor, rows: readonly WorkloadRow[]): Message[] {
  const holders = [...Map.groupBy(rows, ({ owner }) => owner)].map(([owner, [first, ...others]]) => {
    const isNamed = first && !others.length && mayRead(state, actor, first)
    return {
      owner,
      kind: (isNamed && nouns[first.kind]) || 'job',
      name: isNamed ? first.name : null,
      count: others.length + 1,
      isOwn: actor.kind === 'user' && actor.name === owner,
    }
  })
  return holders.sort((a, b) => Number(b.isOwn) - Number(a.isOwn)).map((one) => message('wait.holder', one))
}
