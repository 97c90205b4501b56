import { addAbortListener } from 'node:events'
import { addAbortSignal } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { type Action, type Actor, ArtifactPath, limits, permits, ProblemError } from '../../contract/index.ts'
import { tokenOf } from '../../contract/tracking/wandb.ts'
import { ownTarget } from '../api/access/authorize.ts'
import { ownerOf, UserSlots } from '../api/access/user-slots.ts'
import { limited } from '../api/blobs.ts'
import { attachment } from '../api/handlers.ts'
import type { CoreServices } from '../api/index.ts'
import type { Download } from '../api/tree-files.ts'
import { withOrigin } from '../cluster-interface/origin.ts'
import { parse } from '../compat/mlflow/route.ts'
import { artifactFile } from '../compat/wandb/artifact-views.ts'
import {
  type Context,
  runIdOf,
  unsupported,
  wandbCaller,
  type WandbServices,
} from '../compat/wandb/context.ts'
import { receiveLines } from '../compat/wandb/file-stream.ts'
import { Tickets } from '../compat/wandb/tickets.ts'
import { Warnings } from '../compat/wandb/warnings.ts'
import { awaitTurn } from '../daemon/event-loop.ts'
import { checkJsonSize } from '../../contract/api/untrusted-json.ts'
import { sendFile } from './files.ts'
import { entryOf } from './guard.ts'
import { basicPasswordOf, credentialOf } from './login-cookie.ts'
import { type MountOptions, streamBodies } from './mount.ts'
import { closeSignal } from './pace.ts'

type Services = CoreServices & { wandb: WandbServices }
type Params = Record<'entity' | 'project' | 'run' | 'ticket' | 'end' | '*', string>

interface WandbRoute {
  readonly method: 'GET' | 'POST' | 'PUT'
  readonly url: string
  readonly accessFor?: (actor: Actor) => Action
  /** Returns a `Download` for GET, and else JSON, its text or nothing. */
  readonly handle: (
    context: Context,
    params: Params,
    request: FastifyRequest,
    reply: FastifyReply,
  ) => Promise<unknown>
}

/** The client sends up to 10 MiB of lines at once, and escapes their quotes. */
const linesBytes = 20 * 1024 ** 2
const linesMs = 150_000
/** A client that has stopped reading, such as a sleeping laptop, loses its slot after this time. */
const largeResponseMs = 600_000
/** Python's `requests` replaces `Authorization` with the key that `wandb.login` has saved in ~/.netrc, which is incomplete. */
const uploadHeader = 'x-submarine-upload-token'

/** Serves the API of the wandb client, and leads the links that it prints to the console. */
export async function mountWandb(
  app: FastifyInstance,
  services: Services,
  admit: MountOptions['admit'],
): Promise<void> {
  const tickets = new Tickets()
  app.addHook('onRequest', async ({ headers, params }, reply) => {
    reply.header('cache-control', 'no-store')
    const { ticket, end } = params as Partial<Params>
    const key = ticket
      ? tickets.open(ticket).token
      : (headers[uploadHeader]?.toString() ?? basicPasswordOf(headers))
    if (key !== undefined) headers.authorization = `Bearer ${tokenOf(key, end)}`
    // Responses repeat the token, which must stay hidden from scripts if it is the console's cookie.
    delete headers.cookie
  })
  app.addHook('onRequest', admit)
  const mountRoute = (to: FastifyInstance, { method, url, accessFor, handle }: WandbRoute) => {
    const access = method === 'GET' ? 'project:read' : 'project:log'
    const transfer =
      method === 'GET' ? { stream: 'bytes' as const } : to !== app && { upload: 'bytes' as const }
    // The address in `wandbVariables` has the end of the token.
    for (const prefix of ['', '/~:end'])
      to.route({
        method,
        url: prefix + url,
        bodyLimit: 2 * limits.bodyBytes,
        config: { route: { path: `/wandb${url}`, access, ...transfer }, accessFor },
        async handler(request, reply) {
          const context = await contextOf(services, tickets, request, accessFor ?? (() => access))
          const origin = { address: request.ip, request: request.id }
          const answer = await withOrigin(origin, () =>
            handle(context, request.params as Params, request, reply),
          )
          if (typeof answer === 'string') reply.type('application/json')
          return method === 'GET' ? sendFile(request, reply, attachment(answer as Download)) : (answer ?? {})
        },
      })
  }
  const readers = new UserSlots(
    2,
    'wandb.Api() queries in progress on one agent',
    limits.waitingRequestsPerUser,
  )
  for (const route of queryRoutes(tickets, readers)) mountRoute(app, route)
  await app.register(async (unparsed) => {
    streamBodies(unparsed)
    for (const route of uploadRoutes()) mountRoute(unparsed, route)
    unparsed.post('/*', () => Promise.reject(unsupported('this wandb call', 'It stores runs and artifacts.')))
  })
  redirectLinks(app)
}

const queryRoutes = (tickets: Tickets, readers: UserSlots): WandbRoute[] => [
  {
    method: 'POST',
    url: '/graphql',
    // Either permission admits a request. `answerQuery` and the resolvers check the one that they need.
    accessFor: (actor) => (permits(actor, 'project:read', ownTarget(actor)) ? 'project:read' : 'project:log'),
    // Many clusters never get such a request, so they do not load the GraphQL library.
    handle: async (context, _, { body }, reply) =>
      (await import('../compat/wandb/graphql.ts')).answerQuery(body, context, () =>
        holdSlot(readers, context, reply),
      ),
  },
  {
    method: 'GET',
    url: '/downloads/:ticket',
    handle({ runFiles, actor }, { ticket }) {
      const { run, path } = tickets.open(ticket)
      return runFiles.download(actor, run, path)
    },
  },
  { method: 'GET', url: '/artifactsV2/*', handle: (context, params) => artifactFile(context, params['*']) },
]

/** A response stays in memory until the client has read it, so it keeps its slot until then. */
async function holdSlot(slots: UserSlots, { deps, actor }: Context, reply: FastifyReply): Promise<void> {
  const closed = closeSignal(reply)
  const release = await slots.wait(ownerOf(deps.cluster.state(), actor), closed)
  const timer = setTimeout(() => reply.raw.destroy(new ProblemError('too_slow')), largeResponseMs).unref()
  addAbortListener(closed, () => {
    clearTimeout(timer)
    release()
  })
}

/** These read their own bodies, once it is their turn. */
function uploadRoutes(): WandbRoute[] {
  const senders = new UserSlots(4, 'wandb requests in progress on one agent', limits.waitingRequestsPerUser)
  const stream: WandbRoute['handle'] = (context, params, request) =>
    senders.run(context.caller.user, async () =>
      receiveLines(context, runIdOf(params, params.run), await readLines(request)),
    )
  return [
    { method: 'PUT', url: '/uploads/:run/*', handle: upload },
    { method: 'POST', url: '/files/:entity/:project/:run/file_stream', handle: stream },
  ]
}

/** The redirects reveal nothing, so they need no login. The console asks for one. */
function redirectLinks(app: FastifyInstance): void {
  for (const url of ['/:entity/:project/runs/:run', '/:entity/:project/runs/:run/*'])
    app.get<{ Params: Params }>(url, ({ params }, reply) =>
      reply.redirect(`/runs/${runIdOf(params, params.run)}`),
    )
  app.get<{ Params: Params }>('/:entity/:project', ({ params: { entity, project } }, reply) =>
    reply.redirect(`/projects?${new URLSearchParams({ entity, title: project }).toString()}`),
  )
  app.get('/*', (_, reply) => reply.redirect('/projects'))
}

async function contextOf(
  services: Services,
  tickets: Tickets,
  request: FastifyRequest,
  accessFor: (actor: Actor) => Action,
): Promise<Context> {
  const base = `${entryOf(request, services).origin}/wandb`
  const token = credentialOf(request)?.token ?? ''
  // The token may have been revoked while the request waited for its turn.
  const actor = (request.actor = await services.account.actorOf(token))
  const caller = wandbCaller(services.wandb, actor, accessFor(actor))
  const links: Context['links'] = {
    uploadHeaders: [`Authorization:Bearer ${token}`, `${uploadHeader}:${token}`],
    upload: (run, path) => `${base}/uploads/${run}/${encodeURIComponent(path.toWellFormed())}`,
    download: (run, path) => `${base}/downloads/${tickets.issue({ token, run, path })}`,
  }
  return { ...services.wandb, actor, caller, links }
}

async function upload(context: Context, { run, '*': path }: Params, { raw }: FastifyRequest): Promise<void> {
  try {
    await context.runFiles.upload(
      context.actor,
      run,
      parse(ArtifactPath.max(1024), path.replaceAll('\\', '/')),
      raw,
    )
  } catch (error) {
    // The client only mentions a failed upload in its debug log.
    const warnings = new Warnings()
    warnings.addRefusal(`the file ${path}`, error)
    const { id, source_run } = await context.runs.find(context.caller, run, 'write')
    await warnings.save(context, source_run ?? id)
    throw error
  }
}

async function readLines({ raw }: FastifyRequest): Promise<unknown> {
  const json = await text(addAbortSignal(AbortSignal.timeout(linesMs), limited(raw, linesBytes))).catch(
    (error: Error) => {
      throw error instanceof ProblemError ? error : new ProblemError('too_slow')
    },
  )
  await awaitTurn()
  checkJsonSize(json, 300_000)
  await awaitTurn()
  try {
    return JSON.parse(json)
  } catch {
    throw new ProblemError('invalid_request', 'The body is not valid JSON.')
  }
}
