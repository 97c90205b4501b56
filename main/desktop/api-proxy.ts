import type { LoginReply } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { readBody } from './body.ts'
import { attachmentCsp, securityHeaders } from '../../contract/api/csp.ts'
import type { CurrentCluster } from './current-cluster.ts'
import { isOwnRequest, type PageRequest } from './initiator.ts'
import { UploadTracker } from './upload-tracker.ts'

/** The request headers that are forwarded. Cookies, origins and authorization are not. */
const forwardedHeaders = [
  'accept',
  'content-type',
  'range',
  'if-range',
  'if-match',
  'if-none-match',
  'idempotency-key',
  'last-event-id',
]
/** The response headers that the page must not see: cookies and connection-level headers. */
const hiddenHeaders = new Set([
  'set-cookie',
  'connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
  'alt-svc',
  'clear-site-data',
  'location',
])

const loginPath = '/api/v2/login'
const passwordPath = '/api/v2/me/password'
/** The device login flow, which is started here and confirmed in a browser. */
const devicePath = /^\/api\/v2\/login\/[^/]+\/device(\/poll)?$/

/** Keeps each Request alive while its signal is in use. Once garbage-collected, it would no longer signal an abort. */
const requestsBySignal = new WeakMap<AbortSignal, Request>()

export interface ApiProxy {
  readonly uploads: UploadTracker
  handle(request: PageRequest): Promise<Response>
}

/**
 * Forwards the `/api/…` requests of the page to the current cluster, with the login token that this process holds. If
 * `onLoggedIn` fails, the error is logged and the login still succeeds.
 */
export function createApiProxy(
  cluster: CurrentCluster,
  onLoggedIn: () => Promise<void>,
  note: (what: unknown) => void = () => undefined,
): ApiProxy {
  const learn = () => onLoggedIn().catch(note)
  const uploads = new UploadTracker()
  return {
    uploads,
    handle: async (request) => {
      try {
        if (!isOwnRequest(request)) throw new ProblemError('foreign_origin')
        return await forward(request, cluster, uploads, learn)
      } catch (error) {
        return problemResponse(error)
      }
    },
  }
}

async function forward(
  request: PageRequest,
  cluster: CurrentCluster,
  uploads: UploadTracker,
  onLoggedIn: () => Promise<void>,
): Promise<Response> {
  const { transport } = cluster
  // An https: URL treats a backslash as a slash, which could lead out of /api/.
  if (request.url.includes('\\')) throw new ProblemError('not_found')
  if (!transport)
    throw new ProblemError('no_leader', 'No cluster is selected.', { hint: 'Connect to a cluster first.' })
  const url = new URL(request.url)
  const path = url.pathname + url.search
  requestsBySignal.set(request.signal, request)
  const headers = headersFor(request, cluster.token)
  // A logout must also work while the cluster is unreachable.
  if (url.pathname === loginPath && request.method === 'DELETE') cluster.loggedOut()
  const answer = await uploads.track(request, async (body, signal) =>
    transport.send(path, {
      method: request.method,
      headers,
      body: body && (await readBody(body, headers['content-type'])),
      signal,
    }),
  )
  if (url.pathname === loginPath && request.method === 'POST' && answer.status < 300)
    return passwordLogin(answer, cluster, onLoggedIn)
  if (devicePath.test(url.pathname) && answer.status < 300) return deviceLogin(answer, cluster, onLoggedIn)
  // A login with a one-time password is usable only from now on.
  if (url.pathname === passwordPath && answer.status === 204) await onLoggedIn()
  const body = request.method === 'HEAD' ? null : answer.body
  return new Response(body, { status: answer.status, headers: headersOf(answer) })
}

function headersFor(request: Request, token: string | undefined): Record<string, string> {
  const headers: Record<string, string> = {}
  for (const name of forwardedHeaders) {
    const value = request.headers.get(name)
    if (value !== null) headers[name] = value
  }
  if (token) headers.authorization = `Bearer ${token}`
  return headers
}

function headersOf(answer: Response): Headers {
  const headers = new Headers()
  for (const [name, value] of answer.headers) if (!hiddenHeaders.has(name)) headers.set(name, value)
  for (const [name, value] of Object.entries(securityHeaders)) headers.set(name, value)
  if (headers.get('content-disposition')?.startsWith('attachment'))
    headers.set('content-security-policy', attachmentCsp)
  return headers
}

/** The token stays in this process. The page only learns the user. */
async function passwordLogin(
  answer: Response,
  cluster: CurrentCluster,
  onLoggedIn: () => Promise<void>,
): Promise<Response> {
  const reply = (await answer.json()) as LoginReply
  const headers = headersOf(answer)
  headers.delete('content-length')
  cluster.loggedIn(reply.token)
  await onLoggedIn()
  return Response.json({ ...reply, token: '' }, { status: answer.status, headers })
}

/** The token stays in this process, as with a password. */
async function deviceLogin(
  answer: Response,
  cluster: CurrentCluster,
  onLoggedIn: () => Promise<void>,
): Promise<Response> {
  const reply = (await answer.json()) as { login?: LoginReply | null }
  const headers = headersOf(answer)
  headers.delete('content-length')
  const { login } = reply
  if (!login) return Response.json(reply, { status: answer.status, headers })
  cluster.loggedIn(login.token)
  await onLoggedIn()
  return Response.json({ ...reply, login: { ...login, token: '' } }, { status: answer.status, headers })
}

export function problemResponse(error: unknown): Response {
  const problem =
    error instanceof ProblemError
      ? error
      : new ProblemError('internal', error instanceof Error ? error.message : String(error), {
          hint: 'Try again.',
        })
  return Response.json(problem.toProblem(), {
    status: problem.status,
    headers: { ...securityHeaders, 'content-type': 'application/problem+json' },
  })
}
