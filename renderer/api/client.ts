import { type CallInput, type Client, createClient, type Send } from '../../contract/api/client.ts'
import { ProblemError, problems } from '../../contract/api/problem.ts'
import type { FieldError } from '../../contract/api/problem-schema.ts'
import type { Route } from '../../contract/api/route.ts'
import { type RouteId, routes } from '../../contract/api/routes.ts'
import { t } from '../messages/api.ts'
import { language } from '../messages/language.ts'
import { translated } from '../messages/problems.ts'
import { NoResponseError, type Sleep, withRetry } from './retry.ts'

export type Api = Client

export interface ApiPorts {
  readonly send: Send
  /** Called when a request fails with `unauthenticated`. */
  readonly onLoggedOut: () => void
  readonly sleep?: Sleep
}

/** Creates the console's API client. It retries transient failures of idempotent requests. */
export function createApi({ send, onLoggedOut, sleep }: ApiPorts): Api {
  const client = createClient(send)
  const guard = async <T>(operation: Promise<T>): Promise<T> => {
    try {
      return await operation
    } catch (error) {
      if (error instanceof ProblemError && error.code === 'unauthenticated') onLoggedOut()
      throw error
    }
  }
  const call: Client['call'] = (id, input) => {
    const route: Route = routes[id]
    const safe = route.method === 'GET' || route.method === 'DELETE'
    const headers =
      route.idempotent && route.method === 'POST'
        ? { 'idempotency-key': newKey(), ...input.headers }
        : input.headers
    const sent = headers ? { ...input, headers } : input
    const attempts = safe || headers?.['idempotency-key'] ? 4 : 1
    return guard(
      withRetry(() => client.call(id, sent), { attempts, signal: input.signal, ...(sleep && { sleep }) }),
    )
  }
  return {
    call,
    raw: ((...parts) => guard(client.raw(...parts))) as Client['raw'],
    events: async function* <K extends RouteId>(id: K, input: CallInput<K>) {
      try {
        yield* client.events(id, input)
      } catch (error) {
        if (error instanceof ProblemError && error.code === 'unauthenticated') onLoggedOut()
        throw error
      }
    },
  }
}

/** Sends a request to the page's own origin. Throws NoResponseError if the agent does not respond. */
export const sameOrigin: Send = async (path, init) => {
  try {
    // The banner says when the agent has no leader.
    const headers = { ...(init.headers as Record<string, string>), 'submarine-allow-stale': '1' }
    return await fetch(path, { ...init, headers, credentials: 'same-origin' })
  } catch (cause) {
    if (init.signal?.aborted) throw cause
    throw new NoResponseError(t.noResponse, { hint: t.noResponseHint, cause })
  }
}

/**
 * Returns a random idempotency key. `crypto.randomUUID` is not used because it exists only on HTTPS and
 * loopback pages.
 */
export const newKey = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join(
    '',
  )

/** Converts any thrown value to a ProblemError in the console's language. */
export const problemFrom = (error: unknown): ProblemError =>
  error instanceof ProblemError
    ? translated(error)
    : new ProblemError('internal', error instanceof Error ? error.message : String(error), {
        hint: t.unexpectedHint,
      })

const hasOwnHint = (error: unknown) => error instanceof ProblemError && error.hint !== problems[error.code][2]

/**
 * Formats an error for display in a form. Field errors (all of them, or only `some`) are prefixed with the
 * field name.
 */
export function problemText(error: unknown, some?: readonly FieldError[]): string {
  const { message, hint, errors = [] } = problemFrom(error)
  const faults = (some ?? errors).map(({ pointer, message: fault }) => {
    const field = pointer.split('/').findLast((part) => /\D/.test(part))
    // Errors for the sharing field `with` already name the user or team.
    return field === undefined || field === 'with' ? fault : `${field}: ${fault}`
  })
  if (errors.length)
    return [faults.join('; '), hasOwnHint(error) && hint]
      .filter(Boolean)
      .join(language === 'zh' ? '。' : '. ')
  return [hint ? message.replace(/[.。]$/, '') : message, hint]
    .filter(Boolean)
    .join(language === 'zh' ? '。' : '. ')
}
