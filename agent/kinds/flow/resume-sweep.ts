import { isDeepStrictEqual } from 'node:util'
import { ProblemError } from '../../../contract/index.ts'
import type { Sweep } from '../../../contract/flows/sweep.ts'
import { childrenOf, isFlow } from '../../state/flows.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'
import type { State } from '../../state/state.ts'
import { invalidSpec } from '../template/expand.ts'
import { gpuHoursOf } from './sweep.ts'

/** The results of earlier trials are comparable with new ones only if these stay the same. */
const fixedFields = ['parameters', 'objective', 'algorithm', 'early_stopping'] as const

/** Throws ProblemError unless a sweep can continue with the settings `next`. `now` is in milliseconds. */
export function checkResumable(state: State, id: string, next: Sweep, now: number): void {
  const row = state.workloads.get(id)
  if (!isFlow(row) || !row.spec.sweep) return
  if (!supportsLevel(state, 2))
    throw new ProblemError('conflict', 'Resuming a sweep needs version 0.3 on all nodes.', {
      hint: 'Try again when the upgrade has finished.',
    })
  const before = row.spec.sweep
  const changed = fixedFields.find((field) => !isDeepStrictEqual(before[field], next[field]))
  if (changed)
    throw invalidSpec([{ pointer: '/sweep', message: `a resumed sweep cannot change its ${changed}` }])
  if (next.trials < before.trials)
    throw invalidSpec([{ pointer: '/sweep/trials', message: `expected at least ${before.trials}` }])
  const hours = next.max_gpu_hours
  if (hours && gpuHoursOf({ state, row, children: childrenOf(state, id) }, now) >= hours)
    throw new ProblemError('conflict', `Cannot retry ${row.name}: it has used its ${hours} GPU-hours.`, {
      hint: `Raise max_gpu_hours in its spec, and run \`submarine experiment retry ${row.name} -f FILE\`.`,
    })
}
