import { parseCookie, stringifySetCookie } from 'cookie'
import type { FastifyRequest } from 'fastify'
import type { Problem } from '../../contract/index.ts'
import type { Credential } from '../api/handlers.ts'

/** Holds the console's login token. Scripts cannot read it, and other sites cannot send it. */
const cookieName = 'submarine_login'
/** Holds the encrypted state that ties an identity provider's reply to the browser that began the login. */
const stateName = 'submarine_login_state'
/** A login error for the console to show once. In a URL, anyone could forge it. */
const problemName = 'submarine_login_problem'
const stateSeconds = 600
const problemSeconds = 30

type WithHeaders = Pick<FastifyRequest, 'headers'>

/** Returns the bearer token, or else the login cookie. Credentials are never read from the URL. */
export function credentialOf(request: WithHeaders): Credential | undefined {
  const { authorization } = request.headers
  const bearer = /^bearer +(\S{1,300})$/i.exec(authorization ?? '')?.[1]
  if (bearer) return { token: bearer, from: 'bearer' }
  if (authorization !== undefined) return { token: '', from: 'bearer' }
  const token = cookieIn(request, cookieName)
  return token ? { token: token.slice(0, 300), from: 'cookie' } : undefined
}

/** Some clients support only Basic authentication. Their password is a token, and the user name is ignored. */
export function basicPasswordOf({ authorization = '' }: WithHeaders['headers']): string | undefined {
  const basic = /^basic +(\S+)$/i.exec(authorization)?.[1]
  return basic && String(Buffer.from(basic, 'base64')).replace(/^[^:]*:/, '')
}

/**
 * Cookies ignore ports, so a session's page can add one of the same name with a longer path or a domain. The header does
 * not say which is ours, so neither is accepted.
 */
function cookieIn({ headers: { cookie = '' } }: WithHeaders, name: string): string | undefined {
  const values = cookie.split(';').flatMap((pair) => parseCookie(pair)[name] ?? [])
  return values.length === 1 ? values[0] : undefined
}

const login = { name: cookieName, path: '/', httpOnly: true, sameSite: 'strict' } as const
/** SameSite is Lax because the browser returns from the identity provider's site. */
const state = { name: stateName, path: '/api/v2/login', httpOnly: true, sameSite: 'lax' } as const

export const loginCookie = (token: string, expires: string, secure: boolean): string =>
  stringifySetCookie({ ...login, value: token, expires: new Date(expires), secure })

export const endedCookie = (secure: boolean): string =>
  stringifySetCookie({ ...login, value: '', maxAge: 0, secure })

export const loginState = (request: WithHeaders): string | undefined => cookieIn(request, stateName)

export const loginStateCookie = (value: string, secure: boolean): string =>
  stringifySetCookie({ ...state, value, maxAge: stateSeconds, secure })

export const expiredLoginStateCookie = (secure: boolean): string =>
  stringifySetCookie({ ...state, value: '', maxAge: 0, secure })

/** Carries a login error to the console. This is the only cookie that scripts can read. */
export const loginProblemCookie = ({ code, detail, hint }: Problem, secure: boolean): string =>
  stringifySetCookie(
    {
      name: problemName,
      value: JSON.stringify({ code, detail, hint }),
      path: '/',
      sameSite: 'strict',
      maxAge: problemSeconds,
      secure,
    },
    { encode: encodeURIComponent },
  )
