import { kindNames } from '../kinds/index.ts'
import { type Action, covers, fixedActions, resourceNeeds } from './permission.ts'

/** Every action that can be permitted. */
export const actions: readonly [Action, ...Action[]] = [
  ...fixedActions,
  ...kindNames.flatMap((kind) => Object.keys(resourceNeeds).map((verb) => `${kind}:${verb}` as Action)),
]

/** Whether `outer` allows every action that `inner` allows. */
export const scopesWithin = (inner: readonly string[], outer: readonly string[]): boolean =>
  actions.every((action) => !covers(inner, action) || covers(outer, action))

/** Whether a pattern such as `*`, `experiment:*`, `*:read` or `experiment:create` matches any action. */
export function isScope(text: string): boolean {
  if (text === '*') return true
  const [kind, verb, ...rest] = text.split(':')
  if (verb === undefined || rest.length > 0) return false
  return actions.some((action) => {
    const [ofKind, ofVerb] = action.split(':')
    return (kind === '*' || kind === ofKind) && (verb === '*' || verb === ofVerb)
  })
}
