import type { Placement } from '../state/commands.ts'
import type { Take } from './capacity-view.ts'
import { runtimeFor } from './fit.ts'
import type { Gang } from './gang.ts'
import { nextAttempt } from '../state/tasks/suspended.ts'

/** Converts the takes of a gang, in the order of its tasks, to the placements of a command. */
export function placementsOf(gang: Gang, takes: readonly Take[], overdue = false): Placement[] {
  return gang.tasks.map((task, at) => {
    const take = takes[at]
    if (!take) throw new Error(`no place for ${task.id}`)
    const { row } = take.nodeCap
    const runtime = runtimeFor(row, take.shape) ?? 'docker'
    return {
      task: task.id,
      attempt: nextAttempt(task),
      node: row.id,
      runtime,
      gpus: take.gpus,
      ...(overdue && { overdue }),
    }
  })
}
