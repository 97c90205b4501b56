/** One life cycle for experiments and tasks (requirements E1). */
export const runStates = [
  'Accepted',
  'Queued',
  'Starting',
  'Running',
  'Succeeded',
  'Failed',
  'Stopped',
] as const
export type RunState = (typeof runStates)[number]

/**
 * Legal transitions. A final state has none, so a late report cannot overwrite it. Only a retry leaves one.
 * Starting → Queued and Running → Queued begin a new attempt (a node refused, was lost, or was preempted).
 */
const transitions: Record<RunState, readonly RunState[]> = {
  Accepted: ['Queued', 'Starting', 'Failed', 'Stopped'],
  Queued: ['Starting', 'Failed', 'Stopped'],
  Starting: ['Running', 'Succeeded', 'Failed', 'Stopped', 'Queued'],
  Running: ['Succeeded', 'Failed', 'Stopped', 'Queued'],
  Succeeded: [],
  Failed: [],
  Stopped: [],
}

export const isFinal = (state: RunState): boolean => transitions[state].length === 0
export const isLegal = (from: RunState, to: RunState): boolean => transitions[from].includes(to)

/** Whether a task in this state holds resources on its node. */
export const holdsResources = (state: RunState): boolean => state === 'Starting' || state === 'Running'

/**
 * Derives a workload's state from its tasks. When all have ended, one failed or stopped task decides the result. With
 * `each` (independent tasks), the workload counts as running from the first task's end until the last.
 */
export function workloadState(tasks: readonly RunState[], each = false): RunState {
  if (tasks.length > 0 && tasks.every(isFinal)) {
    if (tasks.includes('Failed')) return 'Failed'
    return tasks.includes('Stopped') ? 'Stopped' : 'Succeeded'
  }
  if (tasks.some((s) => s === 'Running' || s === 'Succeeded' || (each && isFinal(s)))) return 'Running'
  if (tasks.includes('Starting')) return 'Starting'
  return tasks.every((s) => s === 'Accepted' || isFinal(s)) ? 'Accepted' : 'Queued'
}

/** The kinds of work that the cluster schedules: a submitted job, a notebook, a model server, a build, or a test job of the doctor. */
export const workloadKinds = ['experiment', 'session', 'replica', 'build', 'check'] as const
export type WorkloadKind = (typeof workloadKinds)[number]
