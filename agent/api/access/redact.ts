import {
  type Actor,
  type AccessTarget,
  type Event,
  type Explanation,
  type Node,
  permits,
} from '../../../contract/index.ts'
import type { WorkloadRow, State } from '../../state/state.ts'
import { isKindName } from '../../../contract/kinds/index.ts'
import { resourceOf, resourceTarget } from '../../state/core/references.ts'
import { mayRead, ownTarget } from './authorize.ts'
import { workloadTarget } from '../../state/workloads/access.ts'

type EventScope = Pick<Event, 'subject' | 'actor'>

/**
 * Whether the actor may see an event. Cluster events are visible to all users, and others to those who can read their
 * object.
 */
export function mayReadEvent(actor: Actor, state: State, event: EventScope): boolean {
  return permits(actor, 'event:read', targetOfEvent(actor, state, event))
}

function targetOfEvent(
  actor: Actor,
  state: State,
  { subject: { kind, id }, actor: by }: EventScope,
): AccessTarget {
  if (isKindName(kind)) {
    const row = resourceOf(state, kind, id)
    // The last owner still sees the events of a deleted resource.
    return row
      ? resourceTarget(row)
      : { owner: state.formerNames.get(`${kind}:${id}`)?.owner ?? id.split('/')[0] ?? id }
  }
  switch (kind) {
    case 'experiment':
    case 'session':
    case 'replica':
    case 'build':
    case 'task': {
      const row = state.workloads.get(kind === 'task' ? (state.tasks.get(id)?.workload ?? '') : id)
      // The sharing of a deleted workload is unknown, so only admins see its events.
      return row && !row.trashed ? workloadTarget(state, row) : {}
    }
    case 'user':
      return { owner: id }
    case 'team':
      return ofTeam(id)
    case 'trash':
    case 'token':
      return by.startsWith('user:') ? { owner: by.slice('user:'.length) } : {}
    case 'quota':
      return ofSubject(actor, id)
    case 'cluster':
    case 'node':
    case 'identity_provider':
    case 'image':
    case 'registry':
    case 'runtime':
    case 'queue':
    case 'reservation':
      return ownTarget(actor)
    default:
      // Only admins see the events of a kind that is not listed here.
      return {}
  }
}

const ofTeam = (team: string): AccessTarget => ({ team, sharing: { visibility: 'team', shares: [] } })

/** Returns the access target for a quota subject. `user:*`, `team:*` and `cluster` are visible to all users. */
export function ofSubject(actor: Actor, subject: string): AccessTarget {
  const [kind, name = '*'] = subject.split(':')
  if (name === '*') return ownTarget(actor)
  return kind === 'team' ? ofTeam(name) : { owner: name }
}

/** Returns a function that hides the names of workloads that the actor may not see, and shows only their owner. */
export function namesFor(actor: Actor, state: State) {
  return <T extends { readonly workload: string }>(one: T): T => {
    const row: WorkloadRow | undefined = state.workloads.get(one.workload)
    if (!row || mayRead(state, actor, row)) return one
    const name = 'name' in one ? { name: `a job of ${row.owner}` } : {}
    return { ...one, workload: '', ...name, ...('task' in one ? { task: '' } : {}) }
  }
}

/** Returns an explanation with the workloads that the actor may not see redacted. */
export function explanationFor(actor: Actor, state: State, explanation: Explanation): Explanation {
  const named = namesFor(actor, state)
  return {
    ...explanation,
    // The pending reason of a hidden workload is private too.
    ahead: explanation.ahead.map((one) => {
      const known = named(one)
      return known === one ? one : { ...known, why: 'has its turn first' }
    }),
    victims: explanation.victims.map(named),
    nodes: explanation.nodes.map((node) => ({ ...node, holders: node.holders.map(named) })),
  }
}

type Live = Pick<Node, 'usage'>

/** Returns a node with the tasks that the actor may not see redacted. */
export function nodeSeenBy(actor: Actor, state: State, node: Node): Node {
  const called = tasksFor(actor, state)
  const gpus_held = node.gpus_held.map((held) => {
    const { uuid, task, holder } = held
    return called(task) === task
      ? held
      : { uuid, task: called(task), holder: holder && { ...holder, name: undefined } }
  })
  const workloads = node.workloads?.filter((id) => {
    const row = state.workloads.get(id)
    return row && mayRead(state, actor, row)
  })
  const inventory = node.inventory && { ...node.inventory }
  // These would tell an attacker where the admins' computers are.
  if (!permits(actor, 'cluster:admin')) delete inventory?.admin_subnets
  return { ...liveSeenBy(actor, state, node), gpus_held, workloads, inventory }
}

/** Redacts task IDs in live usage data, such as the task of a GPU process. */
export function liveSeenBy<T extends Live>(actor: Actor, state: State, live: T): T {
  if (!live.usage) return live
  const called = tasksFor(actor, state)
  const tasks = live.usage.tasks?.filter(({ task }) => called(task) === task)
  const transfers = live.usage.transfers?.filter(({ task }) => called(task) === task)
  const prefetches = live.usage.prefetches?.filter(({ task }) => called(task) === task)
  const gpus = live.usage.gpus.map(({ processes, ...gpu }) => ({
    ...gpu,
    ...(processes
      ? {
          processes: processes.map((one) =>
            one.task && called(one.task) !== one.task ? { ...one, task: called(one.task), name: '' } : one,
          ),
        }
      : {}),
  }))
  return {
    ...live,
    usage: {
      ...live.usage,
      gpus,
      ...(tasks ? { tasks } : {}),
      ...(transfers && { transfers }),
      ...(prefetches && { prefetches }),
    },
  }
}

function tasksFor(actor: Actor, state: State) {
  const { tasks, workloads } = state
  return (task: string): string => {
    const row = workloads.get(tasks.get(task)?.workload ?? '')
    if (row && mayRead(state, actor, row)) return task
    return row ? `a job of ${row.owner}` : 'a job of another user'
  }
}
