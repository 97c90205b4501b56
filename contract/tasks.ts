import type { Task } from './objects.ts'

/** Within its experiment: `worker-0`. */
export const taskName = (task: Pick<Task, 'role' | 'index'>): string => `${task.role}-${task.index}`

export type EarlierAttempt = NonNullable<Task['past']>[number] & { readonly task: Task }

/** So many are shown of an experiment: an array may have thousands. */
export const mostEarlier = 20

/** Those that another followed, of all these tasks, the newest last. */
export const earlierAttempts = (tasks: readonly Task[]): EarlierAttempt[] =>
  tasks
    .flatMap((task) => (task.past ?? []).map((past) => ({ ...past, task })))
    .toSorted((a, b) => Date.parse(a.finished_at) - Date.parse(b.finished_at))
