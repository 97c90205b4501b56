// A hub whose repositories get new commits, and which counts the bytes of weights that it sends.
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

const entryOf = ([path, content]: [string, Buffer]) => ({
  type: 'file',
  path,
  size: content.length,
  oid: hash('sha1', Buffer.concat([Buffer.from(`blob ${content.length}\0`), content])),
  lfs: path.endsWith('.safetensors')
    ? { oid: hash('sha256', content), size: content.length, pointerSize: 134 }
    : undefined,
})
const route = /^\/(?:api\/models\/)?(?:org\/)?([^/]+)(?:\/(revision|tree|resolve)\/([^/]+)\/?(.*))?$/

/** Each repository is `org/NAME`, and also has the short name `NAME`. */
export class ChangingHub {
  weightBytes = 0
  /** If set, a download of weights that starts at the first byte stalls after this many. */
  stallsAfter: number | undefined
  readonly #revisions = new Map<
    string,
    { sha: string; files: Record<string, Buffer>; entries: ReturnType<typeof entryOf>[] }
  >()
  readonly #server = createServer((request, response) => void this.#answer(request, response))

  /** Returns the hub's URL. */
  async listen(address: string): Promise<string> {
    await once(this.#server.listen(0, address), 'listening')
    return `http://${address}:${(this.#server.address() as AddressInfo).port}`
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }

  /** Commits changes to the files of `main`, and returns the commit. */
  commit(name: string, changes: Record<string, Buffer | string>, branch = 'main'): string {
    const files = { ...this.#revisions.get(`${name}@main`)?.files }
    for (const [path, content] of Object.entries(changes)) files[path] = Buffer.from(content)
    const entries = Object.entries(files).map(entryOf)
    const sha = hash('sha1', JSON.stringify(entries))
    for (const revision of [branch, sha]) this.#revisions.set(`${name}@${revision}`, { sha, files, entries })
    return sha
  }

  #answer({ url = '', method, headers }: IncomingMessage, response: ServerResponse): unknown {
    const [, name, verb = 'revision', revision = 'main', path = ''] =
      route.exec(url.replace(/\?.*/, '')) ?? []
    const found = this.#revisions.get(`${name}@${decodeURIComponent(revision)}`)
    if (!found) return response.writeHead(404, { 'x-error-code': 'RepoNotFound' }).end()
    const { sha, files, entries } = found
    const siblings = entries.map((one) => ({ rfilename: one.path }))
    const info = { id: `org/${name}`, sha, siblings, private: false, downloads: 0, likes: 0, tags: [] }
    if (verb !== 'resolve' && !path) return response.end(JSON.stringify(verb === 'tree' ? entries : info))
    response.setHeader('x-repo-commit', sha)
    const entry = entries.find((one) => one.path === decodeURIComponent(path))
    const start = Number(/\d+/.exec(headers.range ?? '')?.[0] ?? 0)
    const rest = entry && files[entry.path]?.subarray(start)
    if (!rest) return response.writeHead(404, { 'x-error-code': 'EntryNotFound' }).end()
    response.writeHead(start ? 206 : 200, {
      etag: `"${entry.lfs?.oid ?? entry.oid}"`,
      'content-length': rest.length,
    })
    if (method === 'HEAD' || !entry.lfs) return response.end(rest)
    const sent = rest.subarray(0, start ? undefined : this.stallsAfter)
    this.weightBytes += sent.length
    return sent.length < rest.length ? response.write(sent) : response.end(sent)
  }
}
