import type { State } from '../../../agent/state/state.ts'
import { plan } from '../../../agent/scheduler/plan.ts'
import { calm } from '../../../agent/scheduler/surroundings.ts'
import { type ExperimentSpec, type Explanation, parseDuration } from '../../../contract/index.ts'

/** Checks that a job is placed after it follows a suggestion that promises a start. */
export function checkAdvice(state: State, now: number, { workload, help }: Explanation): void {
  for (const advice of help) {
    const then = followed(state, workload, advice)
    if (then && !plan(then, calm(now)).place.some((one) => one.workload === workload))
      throw new Error(`${workload} is not placed although it followed the suggestion: ${advice}`)
  }
}

/** Applies a suggestion about the time limit, constraints or GPUs to the state. Returns undefined for any other. */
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
