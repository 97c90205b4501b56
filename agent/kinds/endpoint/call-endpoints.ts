import { authorizeOwn } from '../../api/access/authorize.ts'
import type { SpecStep } from '../../api/context.ts'

/** A token that may not call endpoints must not call them through a task. */
export const checkCallEndpoints: SpecStep = async (_deps, actor, spec) => {
  if (spec.call_endpoints) authorizeOwn(actor, 'endpoint:call')
}
