import type { Event, ExperimentSummary } from '../../../contract/api/objects.ts'
import { experimentOfTask } from '../../../contract/workload/tasks.ts'
import { href } from '../../app/routes.ts'
import { localTime } from '../../ui/format.ts'
import { countTasks } from '../experiments/experiments.ts'
import { localized } from '../../messages/localized.ts'

export type Tone = 'good' | 'bad' | 'busy' | 'plain'

/** Chooses a tone from the last part of an event code, such as `failed` in `task.failed`. */
export function toneOf({ code }: Pick<Event, 'code'>): Tone {
  const word = code.split('.').at(-1) ?? ''
  if (/fail|unreach|lost|expel|refus|error|oom|kill|low/.test(word)) return 'bad'
  if (/succeed|^ready|joined|return|elected/.test(word)) return 'good'
  if (/running|start|placed|created|accepted|signed_in/.test(word)) return 'busy'
  return 'plain'
}

/** Whether an event is about Raft. Only admins are shown these events. */
export const isRaftEvent = ({ code }: Pick<Event, 'code'>): boolean =>
  /^(cluster\.(leader_changed|voters_changed|recovered)|node\.state_\w+)$/.test(code)

interface Known {
  experiment(id: string): ExperimentSummary | undefined
  nodeName(id: string | null): string | null
}

/** A message split around the name of its subject, so that the name can be a link. */
export interface Told {
  readonly before: string
  readonly name: string
  readonly at: string
  readonly after: string
}

export function told(event: Pick<Event, 'subject' | 'message' | 'text'>, known: Known): Told | undefined {
  const { kind, id } = event.subject
  const message = localized(event)
  if (kind === 'node') {
    const name = known.nodeName(id) ?? id
    return cut(message, name, name, href('node', { name }))
  }
  const experiment = known.experiment(kind === 'task' ? experimentOfTask(id) : id)
  if (!experiment) return undefined
  const at = href('experiment', { id: experiment.id })
  // Old events have the ID of a task instead of its name.
  const old =
    kind === 'task' && cut(message, id, `${experiment.name} ${id.slice(experiment.id.length + 1)}`, at)
  return old || cut(message, experiment.name, experiment.name, at)
}

function cut(message: string, wanted: string, name: string, at: string): Told | undefined {
  const start = message.indexOf(wanted)
  if (start < 0) return undefined
  return { before: message.slice(0, start), name, at, after: message.slice(start + wanted.length) }
}

/** Replaces the RFC 3339 timestamps in a message with local times. */
export const withLocalTimes = (message: string, now: number): string =>
  message.replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, (time) => localTime(time, now))

/** `ana` of user:ana, `gpu-01` of node:node-1. */
export function actorName(actor: string, known: Pick<Known, 'nodeName'>): string {
  const [kind, id = ''] = actor.split(':')
  if (kind === 'node') return known.nodeName(id) ?? id
  return kind === 'user' ? id : actor
}

/** Keeps only the task events of experiments with several tasks. Other workloads have events that repeat them. */
export function withoutDuplicateTaskEvents(
  events: readonly Event[],
  experiments: readonly ExperimentSummary[],
): readonly Event[] {
  const several = new Set(experiments.filter((one) => countTasks(one, 'all') > 1).map(({ id }) => id))
  return events.filter(({ subject }) => subject.kind !== 'task' || several.has(experimentOfTask(subject.id)))
}

/** Merges two lists of events, newest first and without duplicates. */
export function merged(live: readonly Event[], read: readonly Event[]): readonly Event[] {
  const known = new Set(read.map(({ id }) => id))
  return [...live.filter(({ id }) => !known.has(id)), ...read].sort((a, b) =>
    a.at < b.at ? 1 : a.at > b.at ? -1 : 0,
  )
}
