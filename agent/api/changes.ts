import { holdsResources } from '../../contract/index.ts'
import type { KindName } from '../../contract/kinds/index.ts'
import type { Applied } from '../state/commands.ts'
import { replicasOf } from '../state/resources/endpoints.ts'
import type { EventRow, NodeRow, ResourceRow, State, TaskRow, WorkloadRow } from '../state/state.ts'

/** A change to one object, with the state to render it from. States share structure, so retaining one is cheap. */
export type Change =
  | (Base & { readonly kind: 'experiment'; readonly row: WorkloadRow; readonly was?: WorkloadRow })
  | (Base & { readonly kind: KindName; readonly row: ResourceRow; readonly was?: ResourceRow })
  | (Base & { readonly kind: 'node'; readonly row: NodeRow })
  | (Base & { readonly kind: 'event'; readonly event: EventRow })
export type ChangeKind = Change['kind']

interface Base {
  readonly index: number
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'
  readonly state: State
}

/** Returns the key under which a newer change replaces an older one. */
export function keyOf(change: Change): string {
  return change.kind === 'event' ? `event/${change.event.id}` : `${change.kind}/${change.row.id}`
}

/**
 * Returns the changes that watchers receive for an applied entry. A task change counts as a change of its experiment,
 * and of its node if it allocates or frees resources.
 */
export function changesOf(
  { index, changed, events, archived }: Applied,
  before: State,
  after: State,
): Change[] {
  const experiments = new Set(changed.get('workloads'))
  const nodes = new Set(changed.get('nodes'))
  for (const id of changed.get('tasks') ?? []) {
    const was = before.tasks.get(id)
    const is = after.tasks.get(id)
    const workload = (is ?? was)?.workload
    if (workload !== undefined) experiments.add(workload)
    const left = holderOf(was)
    const taken = holderOf(is)
    if (left !== taken || !was?.saving !== !is?.saving || was?.suspension !== is?.suspension)
      for (const node of [left, taken]) if (node !== null) nodes.add(node)
  }
  for (const task of retimed(changed, before, after)) if (task.gpus.length && task.node) nodes.add(task.node)
  // A move to or from the archive is not a change for watchers.
  for (const id of archived ?? []) experiments.delete(id)
  for (const workload of silenced(changed.get('nodes'), before, after)) experiments.add(workload)
  return [
    ...[...experiments].flatMap((id) => {
      const was = before.workloads.get(id)
      const found = compared(was, after.workloads.get(id), before, after)
      return found?.row.kind === 'experiment'
        ? [{ kind: 'experiment' as const, index, ...found, ...(was ? { was } : {}) }]
        : []
    }),
    ...[...(changed.get('resources') ?? [])].flatMap((key) => {
      const was = before.resources.get(key)
      const found = compared(was, after.resources.get(key), before, after)
      return found ? [{ kind: found.row.kind, index, ...found, ...(was ? { was } : {}) }] : []
    }),
    ...[...nodes].flatMap((id) => {
      const found = compared(before.nodes.get(id), after.nodes.get(id), before, after)
      return found ? [{ kind: 'node' as const, index, ...found }] : []
    }),
    ...events.map((event) => ({
      kind: 'event' as const,
      index,
      type: 'ADDED' as const,
      state: after,
      event,
    })),
  ]
}

/** Returns the running tasks whose end may have changed, because a node shows until when its GPUs are held. */
function retimed(changed: Applied['changed'], before: State, after: State): TaskRow[] {
  const started = [...(changed.get('tasks') ?? [])].filter(
    (id) => before.tasks.get(id)?.started_at !== after.tasks.get(id)?.started_at,
  )
  const edited = [...(changed.get('workloads') ?? [])].flatMap((id) => {
    const was = before.workloads.get(id)
    const is = after.workloads.get(id)
    return was && is && (was.spec !== is.spec || was.session !== is.session) ? is.tasks : []
  })
  const scaled = [...(changed.get('resources') ?? [])].flatMap((key) => {
    const row = after.resources.get(key)
    if (row?.kind !== 'endpoint' || row.spec === before.resources.get(key)?.spec) return []
    return replicasOf(after, row.id).map(({ task }) => task.id)
  })
  return [...started, ...edited, ...scaled].flatMap((id) => after.tasks.get(id) ?? []).filter(holderOf)
}

/** Returns the workloads with tasks on a node whose reachability changed, because task views show it. */
function silenced(nodes: ReadonlySet<string> | undefined, before: State, after: State): string[] {
  const since = (state: State, id: string) => state.nodes.get(id)?.unreachable_since ?? null
  const turned = [...(nodes ?? [])].filter((id) => since(before, id) !== since(after, id))
  if (!turned.length) return []
  return [...after.tasks.values()]
    .filter((task) => turned.includes(holderOf(task) ?? ''))
    .map((task) => task.workload)
}

/** The node whose resources the task holds. */
const holderOf = (task: TaskRow | undefined) => (task && holdsResources(task.state) ? task.node : null)

function compared<R>(was: R | undefined, is: R | undefined, before: State, after: State) {
  if (is !== undefined) {
    const type = was === undefined ? ('ADDED' as const) : ('MODIFIED' as const)
    return { type, row: is, state: after }
  }
  // A deleted object is shown in its last state.
  return was === undefined ? undefined : { type: 'DELETED' as const, row: was, state: before }
}
