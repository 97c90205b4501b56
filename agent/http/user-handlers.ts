import type { FastifyRequest } from 'fastify'
import type { userRoutes } from '../../contract/index.ts'
import type { CoreServices } from '../api/index.ts'
import type { Origin } from '../api/users/login.ts'
import type { UserSlots } from '../api/access/user-slots.ts'
import type { Handlers } from '../api/handlers.ts'
import { ifMatch } from './headers.ts'

type UserRoute = keyof typeof userRoutes

/** Returns the handlers for users, teams, tokens and sharing. */
export function userHandlers(
  { account, users, teams, tokens, sharing }: CoreServices,
  passwordChecks: UserSlots,
): Pick<Handlers, UserRoute> {
  return {
    'users.list': ({ actor, query }) => users.list(actor, query),
    'users.create': ({ actor, body }) => users.create(actor, body),
    'users.get': ({ actor, params, query }) => users.get(actor, params.user, query),
    'users.host_account': ({ actor, params }) => users.hostAccount(actor, params.user),
    'users.edit': ({ actor, params, body, request }) =>
      users.edit(actor, params.user, body, ifMatch(request)),
    'users.delete': ({ actor, params }) => users.delete(actor, params.user),
    'users.reset_password': ({ actor, params }) => users.resetPassword(actor, params.user),
    'me.set_password': ({ actor, body, credential, request }) =>
      passwordChecks.run(request.ip, () =>
        account.changePassword(actor, body, credential?.token ?? '', originOf(request)),
      ),

    'teams.list': ({ actor, query }) => teams.list(actor, query),
    'teams.get': ({ actor, params, query }) => teams.get(actor, params.team, query),
    'teams.put': ({ actor, params, body, request }) => teams.put(actor, params.team, body, ifMatch(request)),
    'teams.delete': ({ actor, params }) => teams.delete(actor, params.team),
    'teams.set_member': ({ actor, params, body }) => teams.setMember(actor, params.team, params.user, body),
    'teams.remove_member': ({ actor, params }) => teams.removeMember(actor, params.team, params.user),

    'tokens.list': ({ actor, query }) => tokens.list(actor, query),
    'tokens.create': ({ actor, body, request }) => tokens.create(actor, body, request.ip),
    'tokens.work': ({ actor, params }) => tokens.work(actor, params.token),
    'tokens.delete': ({ actor, params, query }) => tokens.delete(actor, params.token, query),

    'experiments.share': ({ actor, params, body, request }) =>
      sharing.shareExperiment(actor, params.experiment, body, ifMatch(request)),
    'auth.can_i': ({ actor, body }) => account.mayI(actor, body.action, body.object),
  }
}

/** Returns the client address and User-Agent of a request. */
export const originOf = ({ ip, headers }: FastifyRequest): Origin => ({
  address: ip,
  program: headers['user-agent'],
})
