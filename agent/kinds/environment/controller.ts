import { isFinal } from '../../../contract/index.ts'
import type { Controller } from '../../controllers/controller.ts'
import { allBuilds, isBuildInUse, isBuilt } from '../../state/images/kernels.ts'
import { workloadRefs } from '../../state/core/references.ts'

const dayMs = 24 * 3600_000
/** How long an unused build is retained. A failed one has only its log. */
const retainedMs = { succeeded: 30 * dayMs, failed: 7 * dayMs }

/**
 * Releases the workloads that wait for a kernel build, and deletes builds that are no longer used.
 * @param mayExpire Returns whether the clock can be trusted to tell the age of a build.
 */
export const buildController = (mayExpire = (): boolean => true): Controller => ({
  name: 'build',
  all: (state) => allBuilds(state).map(({ id }) => id),
  affected: ({ changed }, { workloads }) =>
    [...(changed.get('workloads') ?? [])].filter((id) => workloads.get(id)?.build),
  reconcile(state, id, now) {
    const row = state.workloads.get(id)
    if (!row?.build || !isFinal(row.state)) return {}
    const unusedMs = now - Date.parse(row.build.used_at)
    const isOld = unusedMs > retainedMs[isBuilt(state, id) ? 'succeeded' : 'failed']
    if (isOld && !isBuildInUse(state, id) && mayExpire())
      return { commands: [{ type: 'workload.delete', id, if_version: row.resource_version }] }
    const waiting = workloadRefs.find(state.workloads, `build:${id}`).filter(({ awaits }) => awaits === id)
    return { commands: waiting.map(({ id }) => ({ type: 'workload.kernel_ended', id })), runAt: now + dayMs }
  },
})
