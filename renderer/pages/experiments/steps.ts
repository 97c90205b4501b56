import type { Experiment } from '../../../contract/index.ts'
import { isFinal } from '../../../contract/workload/states.ts'

export type StepName = 'packages' | 'queue' | 'inputs' | 'run' | 'save'
export type StepState = 'todo' | 'active' | 'done' | 'failed' | 'stopped'
type Progress = Pick<Experiment, 'state' | 'reason' | 'started_at' | 'saving' | 'tasks' | 'spec'>

/** Returns the IDs of the builds that install an experiment's packages. */
export const buildsOf = ({ spec }: Pick<Experiment, 'spec'>): string[] => [
  ...new Set(
    Object.values(spec.roles).flatMap(({ kernels = [] }) => kernels.flatMap(({ build }) => build ?? [])),
  ),
]

function currentStep({ state, reason, started_at, saving, tasks }: Progress): StepName {
  if (reason?.code.startsWith('kernel_')) return 'packages'
  if (saving || state === 'Succeeded' || reason?.code === 'output_not_saved') return 'save'
  if (state === 'Running' || (isFinal(state) && started_at)) return 'run'
  return state === 'Starting' || (isFinal(state) && tasks.some(({ attempt }) => attempt > 0))
    ? 'inputs'
    : 'queue'
}

/** Returns the steps of an experiment in their order. */
export function stepsOf(experiment: Progress): { name: StepName; state: StepState }[] {
  const current = currentStep(experiment)
  const hasPackages = current === 'packages' || buildsOf(experiment).length > 0
  const names: StepName[] = [
    ...(hasPackages ? (['packages'] as const) : []),
    'queue',
    'inputs',
    'run',
    'save',
  ]
  const ends: Partial<Record<Experiment['state'], StepState>> = {
    Succeeded: 'done',
    Failed: 'failed',
    Stopped: 'stopped',
  }
  const isSaved = isFinal(experiment.state) && experiment.tasks.some(({ artifacts }) => artifacts)
  return names.map((name, at) => {
    if (name === current) return { name, state: ends[experiment.state] ?? 'active' }
    return { name, state: at < names.indexOf(current) || (name === 'save' && isSaved) ? 'done' : 'todo' }
  })
}
