// Rules refer to tasks by ID, and so does the audit log. Events and notifications show names instead.
import type { Message, MessageArg } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import { publicName } from '../settings/public-name.ts'
import type { EventRow, State, TaskRow, WorkloadRow } from '../state.ts'
import { sharingOf } from '../resources/visibility.ts'

type Rows = Pick<State, 'tasks' | 'workloads'>

/** Returns an event with names for its IDs. `states` are searched in order, because a command can delete a row. */
export function namedEvent(event: EventRow, ...states: Rows[]): EventRow {
  const { subject, text, reason } = event
  const own = (subject.kind === 'task' && taskIn(states, subject.id)?.workload) || subject.id
  return {
    ...event,
    text: withNames(text, own, states),
    reason: reason && { ...reason, text: withNames(reason.text, own, states) },
  }
}

/** Replaces the IDs in a message about the workload `own`. Its readers learn no name of another private workload. */
export function withNames(text: Message, own: string, states: readonly Rows[]): Message {
  if (!text.args) return text
  const subject = workloadIn(states, own)
  const named = (name: string, arg: MessageArg | undefined): MessageArg | undefined => {
    if (typeof arg === 'object' && arg && 'key' in arg) return withNames(arg, own, states)
    if (typeof arg !== 'string') return arg
    // A package build may have the name of another private job.
    if (name === 'build' && text.key === 'kernel.building') return undefined
    // Other messages have the build's ID in a command to copy.
    if (name === 'build' && text.key === 'image_build.building') return workloadIn(states, arg)?.name ?? arg
    if (name === 'name' && text.key.startsWith('workload.') && arg === subject?.name) return label(subject)
    const task = ['id', 'name', 'who'].includes(name) ? taskIn(states, arg) : undefined
    const row = task && workloadIn(states, task.workload)
    if (!row) return arg
    return row.id === own ? label(row, task) : publicName({ ...row, ...sharingOf(row) })
  }
  const args = Object.entries(text.args).map(([name, arg]) => [name, named(name, arg)] as const)
  return { key: text.key, args: Object.fromEntries(args) }
}

function label({ kind, name, tasks, spec }: WorkloadRow, task?: TaskRow): string | Message {
  const whole = task && tasks.length > 1 ? `${name} ${taskName(task)}` : name
  if (kind === 'experiment') return whole
  const isPackageBuild = kind === 'build' && !spec.image_recipe
  return message('workload.named', { name: whole, kind: isPackageBuild ? 'packages' : kind })
}

const taskIn = (states: readonly Rows[], id: string) => states.map(({ tasks }) => tasks.get(id)).find(Boolean)
const workloadIn = (states: readonly Rows[], id: string) =>
  states.map(({ workloads }) => workloads.get(id)).find(Boolean)
