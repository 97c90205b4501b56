import type { IncomingMessage, ServerResponse } from 'node:http'
import { parseCookie, stringifySetCookie } from 'cookie'
import { isFinal, limits, ProblemError } from '../../../contract/index.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { mayOpen } from '../../kinds/notebook/sessions.ts'
import { type SessionRow, sessionsOf } from '../../kinds/notebook/state.ts'
import { every } from '../../time/every.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import type { Connect } from '../connect.ts'
import type { GatewayDeps } from '../gateway.ts'
import { appOf, appRedirect, serveApp } from './apps.ts'
import { isOwnRequest, type Origin, originOf, originUrl, subdomainOf, type Via } from './origins.ts'
import { sendPage } from './page.ts'
import { Passes } from './passes.ts'
import { relay } from './relay.ts'
import { markAuthenticated } from '../../net/paced-connection.ts'
import { serveSuspended } from './suspended-page.ts'

export type SessionGatewayDeps = Pick<GatewayDeps, 'cluster' | 'identify'> & {
  readonly connect: Connect
} & Pick<ServiceDeps, 'seal' | 'open'>

const cookieName = 'submarine_session'
const howToOpen =
  'Open the session from the console, or with "submarine notebook open" or "submarine experiment tensorboard".'

const howToStart = 'Start it again from the console or the CLI.'

/** Serves the pages of sessions. See docs/design/gateway.md#sessions. */
export class SessionGateway {
  readonly #deps: SessionGatewayDeps
  readonly #passes: Passes
  readonly #slots = new UserSlots(
    limits.gatewayRequestsPerUser,
    'requests to sessions in progress on one node',
  )

  constructor(deps: SessionGatewayDeps) {
    this.#deps = deps
    this.#passes = new Passes(deps)
  }

  /** Returns the origins that need a port now. */
  origins(): number[] {
    const state = this.#deps.cluster.state()
    return environmentSettingsOf(state).session_url
      ? []
      : sessionsOf(state, 'active').map(({ session }) => session.origin)
  }

  /** Returns a link that opens a page of a session with a user's token. The caller checks their access. */
  async link({ id, session }: SessionRow, page: string, token: string, apiOrigin: string): Promise<string> {
    const ticket = await this.#passes.issue({ session: id, page, token })
    return `${originUrl(this.#deps.cluster.state(), session.origin, apiOrigin)}/open/${Buffer.from(ticket).toString('base64url')}`
  }

  /** Whether a Host header names the subdomain of a session. */
  hasHost(host: string): boolean {
    return !!subdomainOf(this.#deps.cluster.state(), host)
  }

  /** Answers a request and returns true if it is for the origin of a session. */
  handle(request: IncomingMessage, response: ServerResponse, via: Via): boolean {
    const origin = originOf(this.#deps.cluster.state(), request, via)
    if (!origin) return false
    const ticket = /^\/open\/([\w-]+)$/.exec(request.url ?? '')?.[1]
    const served = ticket ? this.#enter(ticket, origin, response) : this.#serve(request, response, origin)
    served.catch((error: unknown) => {
      if (response.headersSent) return void response.destroy()
      const isRefused = error instanceof ProblemError && [401, 403, 404, 429].includes(error.status)
      if (isRefused)
        sendPage(response, error.status, `${error.message} ${error.status === 404 ? howToStart : howToOpen}`)
      else if (error instanceof ProblemError && error.code === 'task_paused')
        sendPage(response, 503, `${error.message} Its variables are retained. This page reloads by itself.`, [
          'refresh',
          '5',
        ])
      else if (error instanceof ProblemError && error.code === 'node_unreachable')
        sendPage(response, 503, "This node cannot reach the session's node. This page reloads by itself.", [
          'refresh',
          '5',
        ])
      else
        sendPage(
          response,
          503,
          'The session is starting, or is not responding. The first start can take a few minutes. This page reloads by itself.',
          ['refresh', '2'],
        )
    })
    return true
  }

  /** A redirect would still count as a request from the page that had the link. A refresh comes from this origin. */
  async #enter(ticket: string, origin: Origin, response: ServerResponse): Promise<void> {
    const {
      session,
      page,
      token,
      cookie: value,
    } = await this.#passes.redeem(Buffer.from(ticket, 'base64url').toString())
    this.#authorize(token, session, origin)
    const path = `/sessions/${session}/`
    const secure = origin.url.startsWith('https:')
    const cookie = stringifySetCookie({
      name: cookieName,
      value,
      path,
      secure,
      httpOnly: true,
      sameSite: 'strict',
    })
    sendPage(response, 200, 'Opening the session …', [
      'set-cookie',
      cookie,
      'refresh',
      `0; url=${path}${page}`,
      'referrer-policy',
      'no-referrer',
    ])
  }

  async #serve(request: IncomingMessage, response: ServerResponse, origin: Origin): Promise<void> {
    const closed = new AbortController()
    response.once('close', () => closed.abort())
    const atClose = (action: () => void) =>
      closed.signal.aborted ? action() : closed.signal.addEventListener('abort', action)
    if (!isOwnRequest(request, origin))
      throw new ProblemError('foreign_origin', 'Another site cannot open this page.')
    const location = appRedirect(request, origin.url)
    if (location) return sendPage(response, 307, 'Redirecting …', ['location', location])
    const id = /^\/sessions\/([\w-]+)\//.exec(request.url ?? '')?.[1] ?? ''
    const cookie = parseCookie(request.headers.cookie ?? '')[cookieName]
    const token = cookie && id ? await this.#passes.tokenIn(cookie, id) : ''
    const { actor, row, task, isEditor } = this.#authorize(token, id, origin)
    markAuthenticated(request.socket)
    if (await serveSuspended(this.#deps.cluster, { actor, row, task }, request, response)) return
    if (!task?.server) throw new ProblemError('busy')
    atClose(this.#slots.take(actor))
    atClose(every(1000, () => this.#recheck(token, id, origin, response)))
    const socket = await this.#deps.connect(
      { task: task.id, attempt: task.attempt, port: task.server.port },
      closed.signal,
    )
    atClose(() => socket.on('error', () => undefined).destroy())
    // Other processes on the session's host can reach its port, but only it and the agents know this digest.
    const headers = ['submarine-user', actor.name, 'submarine-key', task.token_sha256 ?? '']
    const app = isEditor && appOf(request.url)
    if (app) await serveApp(request, response, app, new URL(origin.url), { socket, headers })
    else await relay(request, response, socket, headers)
  }

  #authorize(token: string, id: string, origin: Origin) {
    const actor = token ? this.#deps.identify(token) : undefined
    if (actor?.kind !== 'user')
      throw new ProblemError('unauthenticated', 'You are not logged in to this session.')
    const { workloads, tasks } = this.#deps.cluster.state()
    const row = workloads.get(id)
    if (
      row?.session?.origin !== origin.number ||
      !mayOpen(this.#deps.cluster.state(), actor, row as SessionRow)
    )
      throw new ProblemError('forbidden', 'You have no access to this session.')
    if (isFinal(row.state))
      throw new ProblemError(
        'not_found',
        row.session.tensorboard
          ? 'This TensorBoard has stopped.'
          : 'This session has ended. Your saved notebooks are retained.',
      )
    return { actor, row, task: tasks.get(row.tasks[0] ?? ''), isEditor: !row.session.tensorboard }
  }

  #recheck(token: string, id: string, origin: Origin, response: ServerResponse): void {
    try {
      this.#authorize(token, id, origin)
    } catch {
      response.destroy()
    }
  }
}
