import { hash } from 'node:crypto'
import { once } from 'node:events'
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'

export const commit = 'c'.repeat(40)
export const weights = `GGUF${'w'.repeat(5000)}`

const entryOf = ([path, text]: [string, string]) => ({
  type: 'file',
  path,
  size: text.length,
  oid: hash('sha1', `blob ${text.length}\0${text}`),
  lfs: text.length > 1000 ? { oid: hash('sha256', text) } : undefined,
})

/** Like the real hub, it lists files in pages for everyone, and redirects downloads to another host. */
export class HubDouble {
  readonly #servers: Server[] = []
  files: Record<string, string> = { 'README.md': '# Tiny', 'tiny.gguf': weights }
  /** The token that downloads need, except for the model card. */
  token: string | undefined
  commit = commit
  /** The statuses with which the storage answers the next downloads. */
  failures: number[] = []
  readonly downloads: IncomingMessage[] = []
  send = (response: ServerResponse, rest: string) => void response.end(rest)

  /** Starts a server that `stop` also closes, and returns its URL. */
  async listen(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1')
    this.#servers.push(server)
    await once(server, 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  stop(): void {
    for (const server of this.#servers) server.close().closeAllConnections()
  }

  async start(): Promise<string> {
    const storage = await this.listen((request, response) => {
      const text = this.files[decodeURIComponent(request.url?.slice(1) ?? '')] ?? ''
      const start = Number(/\d+/.exec(request.headers.range ?? '')?.[0] ?? 0)
      if (request.method === 'HEAD' || text.length < 1000) return void response.end(text)
      const failure = this.failures.shift()
      if (failure) return void response.writeHead(failure, { ratelimit: '"resolvers";r=0;t=5' }).end()
      this.downloads.push(request)
      this.send(response.writeHead(start ? 206 : 200), text.slice(start))
    })
    return this.listen(({ url = '', headers }, response) => {
      const json = (value: unknown) => void response.end(JSON.stringify(value))
      const entries = Object.entries(this.files).map(entryOf)
      const [, file] = url.split(`/resolve/${this.commit}/`)
      if (/^\/api\/models\/(org\/)?tiny\/revision\/main$/i.test(url))
        return json({ id: 'org/tiny', sha: this.commit, gated: !!this.token })
      if (url.endsWith('?cursor=1')) return json(entries.slice(1))
      if (url.includes('/tree/')) {
        response.setHeader('link', '<http://elsewhere.invalid/tree?cursor=1>; rel="next"')
        return json(entries.slice(0, 1))
      }
      const isDenied = this.token && file !== 'README.md' && headers.authorization !== `Bearer ${this.token}`
      response.writeHead(!file ? 404 : isDenied ? 401 : 302, { location: `${storage}/${file}` }).end()
    })
  }
}
