import { nextWarning } from '../state/workloads/limit-warning.ts'
import type { Controller } from './controller.ts'

/** Warns of the time limits of running jobs. */
export const limitWarningController: Controller = {
  name: 'limit-warnings',
  all: ({ workloads }) => workloads.filter(({ state }) => state === 'Running').keys(),
  affected: ({ changed }, { workloads }) =>
    [...(changed.get('workloads') ?? [])].filter((id) => workloads.get(id)?.state === 'Running'),
  reconcile(state, id, now) {
    const row = state.workloads.get(id)
    const next = row && nextWarning(state, row)
    if (!next) return {}
    if (now < next.dueAt) return { runAt: next.dueAt }
    return { commands: [{ type: 'workload.warn_of_limit', id, ends_at: next.warning.ends_at }] }
  },
}
