import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify'
import { attachmentCsp } from '../../contract/api/csp.ts'
import { type Actor, limits, ProblemError } from '../../contract/index.ts'
import { normalPackageName, parseDistribution } from '../../contract/mirror/content.ts'
import { nameOf } from '../../contract/trees/path.ts'
import { isMirrorKey } from '../api/access/mirror-key.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import { attachment } from '../api/handlers.ts'
import type { CoreServices } from '../api/index.ts'
import { HubExchange } from '../compat/mirror/hub-api.ts'
import { projectHtml, projectJson, repodata, simpleJson, targetOf } from '../compat/mirror/package-index.ts'
import type { MirrorService } from '../kinds/mirror/service.ts'
import { endWithLogin } from './events.ts'
import { sendFile } from './files.ts'
import { basicPasswordOf, credentialOf } from './login-cookie.ts'
import { toProblem } from './problems.ts'
import { markAuthenticated } from '../net/paced-connection.ts'

export type MirrorServices = CoreServices & { mirror: MirrorService }
type Params = Record<'key' | 'name' | '*', string>
type Handle = (
  actor: Actor,
  request: FastifyRequest<{ Params: Params }>,
  reply: FastifyReply,
) => Promise<unknown>

/** Serves the offline mirror as the Hugging Face Hub, a Python package index and a conda channel. */
export function mountMirror(app: FastifyInstance, services: MirrorServices, recheckMs: number): void {
  admit(app, services, recheckMs)
  app.addContentTypeParser('application/x-www-form-urlencoded', { parseAs: 'string' }, (_, body, done) =>
    done(null, body),
  )
  const route = (url: string, handle: Handle, more: ('POST' | 'PUT' | 'DELETE')[] = []) =>
    app.route<{ Params: Params }>({
      method: ['GET', 'HEAD', ...more],
      url,
      bodyLimit: 256 * 1024,
      config: { route: { path: `/mirror${url}`, access: 'mirror:read', stream: 'bytes' } },
      handler: (request, reply) => handle(request.actor as Actor, request, reply),
    })
  for (const url of ['/pypi/simple/:name/', '/pypi/simple/:name']) route(url, project(services))
  // uv refuses an ordinary index at the address of its proxy index, and tasks have both.
  route('/pypi/index/:name/', project(services))
  route('/pypi/files/*', distribution(services))
  route('/conda/*', conda(services))
  for (const url of ['/hub/~:key/*', '/hub/*']) route(url, hub(services), ['POST', 'PUT', 'DELETE'])
  // huggingface_hub shows this header, because it asks with HEAD. The other clients get the same text as JSON.
  app.setErrorHandler((error, _, reply) => {
    const { message, hint = '' } = toProblem(error)
    void reply.header('x-error-message', `${message} ${hint}`.replace(/[^ -~]/g, '?').slice(0, 2000))
    throw error
  })
}

/** Identifies the caller, again every `recheckMs`, and holds the request to its user's limit until the response has closed. */
function admit(app: FastifyInstance, services: MirrorServices, recheckMs: number): void {
  const downloads = new UserSlots(limits.mirrorDownloadsPerUser, 'mirror downloads on one agent', 1000)
  app.addHook('onRequest', async (request, reply) => {
    void reply.headers({ 'cache-control': 'no-store', 'content-security-policy': attachmentCsp })
    const closed = new AbortController()
    reply.raw.once('close', () =>
      closed.abort(new ProblemError('too_slow', 'The client closed the connection.')),
    )
    const { account, mirror } = services
    const headers = { authorization: request.headers.authorization }
    // A key in the path leaves the header to the user's own HF_TOKEN.
    const { key } = request.params as Partial<Params>
    const secret = key ?? basicPasswordOf(headers) ?? credentialOf({ headers })?.token
    if (!secret) throw new ProblemError('unauthenticated')
    const isKey = key !== undefined || isMirrorKey(secret)
    const actor = (request.actor = await (isKey ? account.actorOfMirrorKey(secret) : account.actorOf(secret)))
    markAuthenticated(request.raw.socket)
    endWithLogin(
      reply,
      () => (isKey ? account.isValidMirrorKey(secret) : !!account.stillThere(secret)),
      recheckMs,
    )
    const release = await downloads.wait(mirror.userOf(actor, 'mirror:read').name, closed.signal)
    if (closed.signal.aborted || reply.raw.destroyed) release()
    else closed.signal.addEventListener('abort', release, { once: true })
  })
}

const project =
  (services: MirrorServices): Handle =>
  async (actor, { params, headers, url }, reply) => {
    const { mirror } = services
    const name = normalPackageName(params.name)
    // The links to the files are relative.
    if (!url.split('?')[0]?.endsWith('/')) return reply.redirect(`${encodeURIComponent(name)}/`)
    const files = await mirror.indexFiles(actor, name)
    if (!files.length)
      throw await mirror.missing(actor, `The package ${name}`, {
        type: 'pip',
        name,
        ...targetOf(headers['user-agent']),
      })
    if (!headers.accept?.includes(simpleJson)) return reply.type('text/html').send(projectHtml(files))
    return reply.type(simpleJson).send(Buffer.from(JSON.stringify(projectJson(name, files))))
  }

const distribution =
  (services: MirrorServices): Handle =>
  async (actor, request, reply) => {
    // uv takes the directories from a lock, and they can be any of PyPI's.
    const name = nameOf(request.params['*'])
    const wanted = parseDistribution(name)
    if (!wanted) throw notFound()
    const files = (await services.mirror.content(actor)).packageFiles('pip', wanted.name)
    const found = files.find(({ file }) => file === name)
    if (!found)
      throw await services.mirror.missing(actor, `The file ${name}`, {
        type: 'pip',
        name: `${wanted.name}==${wanted.version}`,
        ...targetOf(request.headers['user-agent']),
      })
    return sendFile(request, reply, attachment(services.mirror.download(found)))
  }

/** Every channel has the same content, because a pack merges its channels. */
const conda =
  (services: MirrorServices): Handle =>
  async (actor, request, reply) => {
    const [subdir = '', name] = request.params['*'].split('/').slice(-2)
    const files = (await services.mirror.content(actor)).packageFiles('conda')
    if (name === 'repodata.json') return reply.type('application/json').send(repodata(subdir, files))
    const found = files.find(({ file }) => file === `${subdir}/${name}`)
    if (!found) throw notFound()
    return sendFile(request, reply, attachment(services.mirror.download(found)))
  }

const hub =
  (services: MirrorServices): Handle =>
  async (actor, request, reply) => {
    const [, path = '', query] =
      /^\/mirror\/hub\/(?:(?:~|%7E)[^/]*\/)?([^?]*)\??(.*)/i.exec(request.url) ?? []
    const { method, body } = request
    const fields = new URLSearchParams(typeof body === 'string' ? body : query)
    const paths: unknown = typeof body === 'object' && body && 'paths' in body ? body.paths : []
    for (const one of [paths].flat()) if (typeof one === 'string') fields.append('paths', one)
    const setHeader = (name: string, value: string) => void reply.header(name, value)
    const answer = await new HubExchange(services.mirror, actor, { method, path, fields, setHeader }).answer()
    return 'json' in answer ? answer.json : sendFile(request, reply, attachment(answer.file))
  }

const notFound = () => new ProblemError('not_found', "The file is not in the cluster's offline mirror.")
