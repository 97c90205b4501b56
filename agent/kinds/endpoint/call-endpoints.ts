import { ProblemError } from '../../../contract/index.ts'
import { authorizeOwn } from '../../api/access/authorize.ts'
import type { SpecStep } from '../../api/context.ts'
import { supportsLevel } from '../../state/rules/upgrade.ts'

/** A token that may not call endpoints must not call them through a task. */
export const checkCallEndpoints: SpecStep = async ({ cluster }, actor, spec) => {
  if (!spec.call_endpoints) return
  authorizeOwn(actor, 'endpoint:call')
  if (supportsLevel(cluster.state(), 2)) return
  throw new ProblemError('conflict', 'Calling endpoints from a task needs version 0.3 on all nodes.', {
    hint: 'Try again when the upgrade has finished.',
  })
}
