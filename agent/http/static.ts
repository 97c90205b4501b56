import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { fastifyStatic } from '@fastify/static'
import type { FastifyInstance, FastifyReply } from 'fastify'
import { ProblemError } from '../../contract/index.ts'
import { sendProblem } from './problems.ts'
import type { CoreServices } from '../api/index.ts'

export interface ConsoleDeps {
  readonly services: CoreServices
  /** Directory of the built console. If it is missing, a page explains how to build it. */
  readonly consoleFolder: string
  /** Served at /demo.json. */
  readonly demoFile?: string | undefined
}

/** Serves the console's files, the health probes, and index.html for the console's own routes. */
export async function serveConsole(app: FastifyInstance, deps: ConsoleDeps): Promise<void> {
  const { services, consoleFolder, demoFile } = deps
  await app.register(fastifyStatic, {
    root: consoleFolder,
    prefix: '/assets/',
    decorateReply: true,
    suppressWarning: true,
    serve: false,
  })
  app.get('/livez', async () => ({ alive: true }))
  app.get('/readyz', async (_request, reply) => {
    const state = services.cluster.ready()
    return reply.status(state.ready ? 200 : 503).send(state)
  })
  app.get('/demo.json', async (_request, reply) => {
    if (demoFile === undefined) throw new ProblemError('not_found', 'This cluster is not a demo.')
    return reply.type('application/json').send(await readFile(demoFile, 'utf8'))
  })
  app.setNotFoundHandler(async (request, reply) => {
    const path = request.url.split(/[?#]/)[0] ?? ''
    const isPage = request.method === 'GET' || request.method === 'HEAD'
    if (!isPage || path === '/api' || path.startsWith('/api/'))
      return sendProblem(
        new ProblemError('not_found', `Route ${request.method} ${clip(path)} not found.`, {
          hint: 'The client and the cluster may have different versions. See /docs/guide/install in the console.',
        }),
        request,
        reply,
      )
    return sendPage(reply, consoleFolder, path)
  })
}

/** Files under /assets/ have hashed names and are immutable. All others must be revalidated. */
async function sendPage(reply: FastifyReply, directory: string, path: string): Promise<unknown> {
  const file = safePath(path)
  const isAsset = file.startsWith('assets/')
  if (file !== '' && (await exists(join(directory, file))))
    return reply.sendFile(file, directory, isAsset ? { immutable: true, maxAge: '365d' } : { maxAge: 0 })
  if (isAsset || /\.\w{1,5}$/.test(file)) throw new ProblemError('not_found', `File ${clip(path)} not found.`)
  if (await exists(join(directory, 'index.html')))
    return reply
      .header('cache-control', 'no-cache')
      .sendFile('index.html', directory, { cacheControl: false })
  return reply.type('text/html; charset=utf-8').send(notBuilt)
}

/** Returns the decoded relative path, or an empty string if it leaves the directory or names a hidden file. */
function safePath(path: string): string {
  let decoded: string
  try {
    decoded = decodeURIComponent(path).replace(/^\/+/, '')
  } catch {
    return ''
  }
  const parts = decoded.split('/')
  const isSafe = !/[\\\0]/.test(decoded) && parts.every((part) => part !== '' && !part.startsWith('.'))
  return isSafe ? decoded : ''
}

const exists = (path: string) =>
  stat(path).then(
    (found) => found.isFile(),
    () => false,
  )

const clip = (text: string) => (text.length > 200 ? `${text.slice(0, 200)}…` : text)

const notBuilt = `<!doctype html><html lang="en"><meta charset="utf-8"><title>submarine</title>
<h1>The console is not built yet</h1>
<p>Run <code>npm run build</code> in the project directory, then reload this page.
The API is already available: <a href="/api/v2/version">/api/v2/version</a>, <a href="/api/v2/openapi.json">openapi.json</a>.</p>
`
