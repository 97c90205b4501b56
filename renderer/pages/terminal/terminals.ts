import type { Api } from '../../api/client.ts'
import { TaskTerminal } from './task-terminal.svelte.ts'

/** The shells opened since the page was loaded. */
const opened = new Map<string, TaskTerminal>()

export interface Place {
  /** The logged-in user. Terminals are never shown to another user. */
  readonly user: string
  readonly experiment: string
  readonly task: string
  readonly attempt: number
}

const keyOf = ({ user, task, attempt }: Place) => JSON.stringify([user, task, attempt])

export function terminalAt(api: Api, place: Place): TaskTerminal {
  const key = keyOf(place)
  const known = opened.get(key)
  if (known) return known
  for (const [other, terminal] of opened)
    if ((JSON.parse(other) as [string])[0] !== place.user) {
      terminal.dispose()
      opened.delete(other)
    }
  const created = new TaskTerminal(api, place.experiment, place.task)
  opened.set(key, created)
  return created
}

/** Disposes of a terminal, so that a new one can be opened. */
export function forget(place: Place): void {
  opened.get(keyOf(place))?.dispose()
  opened.delete(keyOf(place))
}
