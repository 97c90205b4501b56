import { z } from 'zod'
import {
  DeviceLogin,
  IdentityProvider,
  ProviderCheck,
  ProviderCheckInput,
  ProviderInput,
  LoginMethod,
} from '../../cluster/identity.ts'
import { LoginReply } from '../objects.ts'
import { consistency, page, pageOf, type Route } from '../route.ts'

export const identityRoutes = {
  'identityProviders.public': { method: 'GET', path: '/identity-providers/public', summary: 'List the identity providers available for login', access: 'public', status: 200, reply: z.object({ items: z.array(LoginMethod) }), problems: [] },
  'identityProviders.list': { method: 'GET', path: '/identity-providers', summary: 'List identity providers with their settings', access: 'cluster:admin', query: z.object({ ...page, ...consistency }), status: 200, reply: pageOf(IdentityProvider), problems: [] },
  'identityProviders.get': { method: 'GET', path: '/identity-providers/{provider}', summary: 'Get an identity provider, without its secret', access: 'cluster:admin', query: z.object(consistency), status: 200, reply: IdentityProvider, problems: ['not_found'] },
  'identityProviders.put': { method: 'PUT', path: '/identity-providers/{provider}', summary: 'Create an identity provider, or replace its settings', access: 'cluster:admin', body: ProviderInput, status: 200, reply: IdentityProvider, problems: ['node_unreachable', 'precondition_failed', 'conflict', 'outcome_unknown'] },
  'identityProviders.delete': { method: 'DELETE', path: '/identity-providers/{provider}', summary: 'Delete an identity provider and log out its users', access: 'cluster:admin', status: 204, problems: ['not_found', 'outcome_unknown'] },
  'identityProviders.check': { method: 'POST', path: '/identity-providers/{provider}/check', summary: 'Test an identity provider, and optionally look up a user', access: 'cluster:admin', body: ProviderCheckInput, status: 200, reply: ProviderCheck, problems: ['not_found', 'node_unreachable'] },

  'login.begin': { method: 'GET', path: '/login/{provider}', summary: 'Redirect the browser to an OpenID Connect provider to log in', access: 'public', status: 302, problems: ['not_found', 'rate_limited'] },
  'login.end': { method: 'GET', path: '/login/{provider}/end', summary: 'Redirect the browser to an OpenID Connect provider to log out', access: 'public', status: 302, problems: ['not_found', 'rate_limited'] },
  'login.callback': {
    method: 'GET', path: '/login/{provider}/callback', summary: 'Complete an OpenID Connect login (the redirect URI); sets the login cookie', access: 'public',
    query: z.looseObject({ code: z.string().max(4000).optional(), state: z.string().max(500).optional(), error: z.string().max(200).optional() }),
    status: 302, problems: ['not_found', 'rate_limited'],
  },
  'login.device': { method: 'POST', path: '/login/{provider}/device', summary: 'Start a device login, which the user confirms in a browser', access: 'public', status: 201, reply: DeviceLogin, problems: ['not_found', 'unsupported', 'rate_limited', 'provider_unreachable', 'provider_failed'] },
  'login.poll': {
    method: 'POST', path: '/login/{provider}/device/poll', summary: 'Poll a device login; `login` is null until the user confirms it', access: 'public',
    body: z.strictObject({ handle: z.string().min(1).max(10_000) }), status: 200,
    reply: z.object({ login: LoginReply.nullable(), interval: z.int().describe('Seconds to wait before polling again.') }),
    problems: ['not_found', 'bad_credentials', 'forbidden', 'conflict', 'rate_limited', 'provider_unreachable', 'provider_failed', 'outcome_unknown'],
  },
} as const satisfies Record<string, Route> // prettier-ignore
