import { isDeepStrictEqual } from 'node:util'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { type Document, formOf } from '../../../contract/flows/document.ts'
import type { Sweep } from '../../../contract/flows/sweep.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { childrenOf, isFlow, replacedChildrenOf } from '../../state/workloads/flows.ts'
import type { ChildOf, State } from '../../state/state.ts'
import { invalidSpec } from '../template/expand.ts'
import type { Flow } from './driver.ts'
import { flowOf } from './submit.ts'
import { gpuHoursOf } from './sweep.ts'
import { jobScriptMark } from '../../migrations/rows/job-scripts.ts'

/** The results of earlier trials are comparable with new ones only if these stay the same. */
const fixedFields = ['parameters', 'objective', 'algorithm', 'early_stopping', 'repeat_over'] as const

const changedField = (before: Sweep | undefined, next: Sweep | undefined) =>
  fixedFields
    // The trials of a grid do not depend on which parameter is the seed.
    .filter((field) => field !== 'repeat_over' || next?.algorithm !== 'grid')
    .find((field) => !isDeepStrictEqual(before?.[field], next?.[field]))

/** Throws ProblemError unless a sweep can continue with the settings `next`. `now` is in milliseconds. */
export function checkResumable(state: State, id: string, next: Sweep, now: number): void {
  const row = state.workloads.get(id)
  if (!isFlow(row) || !row.spec.sweep) return
  const before = row.spec.sweep
  const changed = changedField(before, next)
  if (changed)
    throw invalidSpec([{ pointer: '/sweep', message: `a resumed sweep cannot change its ${changed}` }])
  if (next.trials < before.trials)
    throw invalidSpec([{ pointer: '/sweep/trials', message: `expected at least ${before.trials}` }])
  const hours = next.max_gpu_hours
  if (hours && gpuHoursOf({ state, row, children: childrenOf(state, id) }, now) >= hours)
    throw new ProblemError('conflict', `Cannot retry ${row.name}: it has used its ${hours} GPU-hours.`, {
      hint: row.parent
        ? 'Raise max_gpu_hours in the spec of its pipeline, and retry the pipeline with `-f FILE`.'
        : `Raise max_gpu_hours in its spec, and run \`submarine experiment retry ${row.name} -f FILE\`.`,
    })
}

/**
 * Reopens the sweep or pipeline that was the step `name` before a retry. If there is none, or if `document` has
 * another search or other inputs, it returns the fields for a new step instead. Throws ProblemError.
 */
export async function resumeStep(
  { cluster, now = Date.now }: ServiceDeps,
  actor: Actor,
  { state, row }: Flow,
  name: string,
  document: Document,
): Promise<'resumed' | Pick<ChildOf, 'restarted'>> {
  if (formOf(document) === 'spec') return {}
  const earlier = replacedChildrenOf(state, row.id)
    .filter(({ child, flow }) => flow && child.name === name)
    .sort((a, b) => Date.parse(a.created_at) - Date.parse(b.created_at))
    .at(-1)
  if (!earlier || earlier.state === 'Succeeded') return {}
  const { flow, spec } = flowOf(actor, document)
  const { code, sweep } = spec
  // A stored document has no undefined fields.
  const inputs: unknown = JSON.parse(JSON.stringify(document.inputs))
  const field = isDeepStrictEqual(earlier.flow?.document.inputs, inputs)
    ? changedField(earlier.spec.sweep, sweep)
    : 'inputs'
  if (field) return { restarted: { earlier: earlier.id, field } }
  if (sweep) checkResumable(state, earlier.id, sweep, now())
  await cluster.propose(
    {
      type: 'workload.retry',
      id: earlier.id,
      flow: { ...flow, ...jobScriptMark },
      code,
      ...(sweep && { sweep }),
    },
    actor,
  )
  return 'resumed'
}
