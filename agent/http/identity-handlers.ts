import type { FastifyReply } from 'fastify'
import { type identityRoutes, ProblemError, type LoginReply } from '../../contract/index.ts'
import type { Begun } from '../api/users/browser-login.ts'
import type { CoreServices } from '../api/index.ts'
import type { Call, Handlers } from '../api/handlers.ts'
import { entryOf } from './guard.ts'
import { ifMatch } from './headers.ts'
import { originOf } from './user-handlers.ts'
import {
  loginCookie,
  loginStateCookie,
  expiredLoginStateCookie,
  loginState,
  loginProblemCookie,
} from './login-cookie.ts'

type BrowserCall = Pick<Call<'login.begin'>, 'request' | 'reply' | 'encrypted'>

/** Returns the handlers for identity providers and browser logins. */
export function identityHandlers(services: CoreServices): Pick<Handlers, keyof typeof identityRoutes> {
  const { identityProviders, browserLogin, cluster, publicAccess } = services
  const ownOrigin = ({ request }: BrowserCall) => new URL(entryOf(request, services).origin).origin
  return {
    'identityProviders.public': () => identityProviders.loginMethods(),
    'identityProviders.list': ({ actor, query }) => identityProviders.list(actor, query),
    'identityProviders.get': ({ actor, params, query }) =>
      identityProviders.get(actor, params.provider, query),
    'identityProviders.put': ({ actor, params, body, request }) =>
      identityProviders.put(actor, params.provider, body, ifMatch(request)),
    'identityProviders.delete': ({ actor, params }) => identityProviders.delete(actor, params.provider),
    'identityProviders.check': (call) => {
      const others = cluster.addresses().map((address) => `https://${address}`)
      const origins = [ownOrigin(call), ...publicAccess.urls(), ...others]
      return identityProviders.check(call.actor, call.params.provider, call.body, origins)
    },

    'login.begin': (call) =>
      forBrowsers(call, async () => {
        const begun = await browserLogin.begin(call.params.provider, ownOrigin(call), originOf(call.request))
        sendThere(call, begun)
      }),
    'login.callback': (call) =>
      forBrowsers(call, async () => {
        const { request, reply, encrypted } = call
        const back = { kept: loginState(request) ?? '', returned: queryOf(request.url) }
        const done = await browserLogin.finish(call.params.provider, back, originOf(request))
        if (isBegun(done)) return sendThere(call, done)
        setCookies(
          reply,
          loginCookie(done.token, done.expires_at, encrypted),
          expiredLoginStateCookie(encrypted),
        )
        reply.header('location', '/')
      }),
    'login.end': (call) =>
      forBrowsers(call, async () => {
        const { request, reply } = call
        const to = await browserLogin.end(call.params.provider, ownOrigin(call), originOf(request))
        reply.header('location', to ?? '/')
      }),
    'login.device': ({ params, request }) => browserLogin.beginDevice(params.provider, originOf(request)),
    'login.poll': ({ params, body, request }) =>
      browserLogin.poll(params.provider, body.handle, originOf(request)),
  }
}

const isBegun = (done: LoginReply | Begun): done is Begun => 'location' in done

function sendThere({ reply, encrypted }: BrowserCall, { location, kept }: Begun): void {
  setCookies(reply, loginStateCookie(kept, encrypted))
  reply.header('location', location)
}

/** Runs a step of a browser login. A ProblemError is shown in the console instead of as raw JSON. */
async function forBrowsers({ reply, request, encrypted }: BrowserCall, work: () => Promise<void>) {
  try {
    await work()
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    request.log.warn({ err: error, request: request.id }, 'login through an identity provider failed')
    setCookies(
      reply,
      loginProblemCookie(error.toProblem(request.id), encrypted),
      expiredLoginStateCookie(encrypted),
    )
    reply.header('location', '/')
  }
}

function setCookies(reply: FastifyReply, ...cookies: readonly string[]): void {
  reply.header('set-cookie', [...cookies])
}

const queryOf = (url: string): string => (url.includes('?') ? url.slice(url.indexOf('?')) : '')
