import { type Actor, type Route, routes } from '../../../contract/index.ts'
import { sessionMayRequest } from '../../../contract/api/session-login.ts'
import { deniedToSession } from '../../state/users/session-login.ts'

/** One action can cover several routes, such as uploading and pruning, so each route that changes something is named. */
const allowedChanges: ReadonlySet<string> = new Set([
  ...(
    [
      'auth.can_i',
      'blobs.create',
      'blobs.missing',
      'uploads.advance',
      'uploads.write',
      'trees.create',
      'downloads.create',
      'templates.expand',
      'experiments.create',
      'experiments.continuation',
      'experiments.retry',
      'experiments.rerun',
      'experiments.stop',
      'endpoints.invoke',
      'endpoints.upload',
    ] as const
  ).map((id) => `${routes[id].method} ${routes[id].path}`),
  'POST /api/v1/experiment',
  'POST /api/v1/experiment/:id',
])

/** Throws ProblemError `forbidden` if the actor is a session's login, and the route is not on its allow-list. */
export function checkSessionRoute(actor: Actor, method: string, route: Pick<Route, 'path' | 'access'>): void {
  if (actor.kind !== 'user' || !actor.session) return
  const { path, access } = route
  const isSearch = method === 'POST' && access.endsWith(':read') && access !== 'self:read'
  const isListed =
    method === 'GET' || method === 'HEAD' || isSearch || allowedChanges.has(`${method} ${path}`)
  if (!isListed || !sessionMayRequest(actor.session, access)) throw deniedToSession()
}
