import type { State } from '../../../agent/state/state.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { type ExperimentSpec, type Explanation, parseDuration } from '../../../contract/index.ts'

/** Whoever follows advice that promises a start, starts. */
export function checkAdvice(state: State, now: number, { workload, help }: Explanation): void {
  for (const advice of help) {
    const then = followed(state, workload, advice)
    if (then && !plan(then, calm(now)).place.some((one) => one.workload === workload))
      throw new Error(`${workload} is not placed although it did as it was told: ${advice}`)
  }
}

/** The state had it been submitted so; undefined for advice that is not about its limit, constraint or GPUs. */
function followed(state: State, id: string, advice: string): State | undefined {
  const withSpec = (change: Partial<ExperimentSpec>): State => ({
    ...state,
    workloads: state.workloads.map((row) =>
      row.id === id ? { ...row, spec: { ...row.spec, ...change } } : row,
    ),
  })
  const limit = parseDuration(/^a time limit of at most (.+?) would/.exec(advice)?.[1] ?? '')
  if (typeof limit === 'number') return withSpec({ timeout_seconds: limit })
  if (advice.startsWith('without ')) return withSpec({ constraints: [] })
  const gpu = Number(/^with (\d+) GPU/.exec(advice)?.[1])
  if (!gpu) return undefined
  const tasks = state.tasks.map((task) =>
    task.workload === id ? { ...task, resources: { ...task.resources, gpu } } : task,
  )
  return { ...state, tasks }
}
