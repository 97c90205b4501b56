// Real git servers: git-http-backend behind HTTPS with a token, and OpenSSH with a key.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { buffer } from 'node:stream/consumers'
import { freePorts } from '../../cluster/lab.ts'

export const gitToken = 'glpat-0123456789abcdef'

export class GitServer {
  /** Holds the repositories. Those in `public` need no token, and `files` is served as it is. */
  readonly root: string
  readonly ca: string
  readonly #address: string
  readonly #stops: (() => unknown)[] = []
  https = ''
  /** The Authorization header of each request, by path. */
  readonly requests: [path: string, authorization: string | undefined][] = []

  private constructor(root: string, address: string) {
    this.root = root
    this.#address = address
    this.ca = path.join(root, 'server.pem')
  }

  static async start(root: string, address: string): Promise<GitServer> {
    const git = new GitServer(root, address)
    mkdirSync(path.join(root, 'files'), { recursive: true })
    const key = path.join(root, 'server.key')
    const subject = ['-subj', '/CN=git', '-addext', `subjectAltName=IP:${address}`]
    execFileSync(
      'openssl',
      ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', git.ca, ...subject],
      { stdio: 'ignore' },
    )
    const server = createServer(
      { key: readFileSync(key), cert: readFileSync(git.ca) },
      (request, response) => void git.#answer(request, response),
    )
    await once(server.listen(0, address), 'listening')
    git.https = `https://${address}:${(server.address() as AddressInfo).port}`
    git.#stops.push(() => server.close().closeAllConnections())
    return git
  }

  /** Runs git in a repository, which is created if needed. */
  git(repository: string, ...args: string[]): string {
    const cwd = path.join(this.root, repository)
    mkdirSync(cwd, { recursive: true })
    const config = ['user.name=Test', 'user.email=test@lab.example', 'protocol.file.allow=always'].flatMap(
      (one) => ['-c', one],
    )
    execFileSync('git', ['init', '--quiet', '--initial-branch=main'], { cwd, stdio: 'ignore' })
    return execFileSync('git', [...config, ...args], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
  }

  /** Commits files, and returns the commit. */
  commit(repository: string, files: Record<string, string>): string {
    this.git(repository, 'status')
    for (const [name, text] of Object.entries(files))
      writeFileSync(path.join(this.root, repository, name), text)
    this.git(repository, 'add', '--', ...Object.keys(files))
    this.git(repository, 'commit', '--message', 'Update')
    return this.git(repository, 'rev-parse', 'HEAD')
  }

  /** Starts sshd. Returns the URL of `root`, and the files with the user's key and the host key. */
  async startSsh(): Promise<{ url: string; key: string; knownHosts: string }> {
    const [host, key, knownHosts] = ['host', 'user', 'known_hosts'].map((name) =>
      path.join(this.root, name),
    ) as [string, string, string]
    for (const file of [host, key]) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file])
    const [port] = await freePorts(1)
    mkdirSync('/run/sshd', { recursive: true })
    const options = [
      `ListenAddress=${this.#address}:${port}`,
      `AuthorizedKeysFile=${key}.pub`,
      'StrictModes=no',
      'PidFile=none',
      'UsePAM=yes',
      'PasswordAuthentication=no',
    ]
    const sshd = spawn('/usr/sbin/sshd', [
      '-D',
      '-e',
      '-f',
      '/dev/null',
      '-h',
      host,
      ...options.flatMap((one) => ['-o', one]),
    ])
    this.#stops.push(() => sshd.kill())
    await once(sshd.stderr, 'data')
    sshd.stderr.resume()
    writeFileSync(knownHosts, `[${this.#address}]:${port} ${readFileSync(`${host}.pub`, 'utf8')}`)
    return { url: `ssh://root@${this.#address}:${port}${this.root}`, key, knownHosts }
  }

  stop(): void {
    for (const stop of this.#stops) stop()
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname, search, searchParams } = new URL(request.url ?? '', this.https)
    const { authorization } = request.headers
    this.requests.push([pathname, authorization])
    if (pathname === '/redirect')
      return response.writeHead(302, { location: searchParams.get('to') ?? '' }).end()
    if (pathname.startsWith('/files/'))
      return readFile(this.root + pathname).then(
        (content) => response.end(content),
        () => response.writeHead(404).end(),
      )
    if (
      !pathname.startsWith('/public/') &&
      !atob(authorization?.slice('Basic '.length) ?? '').endsWith(`:${gitToken}`)
    )
      return response.writeHead(401, { 'www-authenticate': 'Basic realm="git"' }).end()
    const env = {
      PATH: process.env['PATH'],
      GIT_PROJECT_ROOT: this.root,
      GIT_HTTP_EXPORT_ALL: '1',
      PATH_INFO: pathname,
      QUERY_STRING: search.slice(1),
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers['content-type'],
      GIT_PROTOCOL: String(request.headers['git-protocol'] ?? ''),
    }
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] })
    request.pipe(backend.stdin.on('error', () => undefined))
    const output = await buffer(backend.stdout)
    const head = output.subarray(0, output.indexOf('\r\n\r\n')).toString()
    const status = Number(/^Status: (\d+)/m.exec(head)?.[1] ?? 200)
    response.writeHead(status, { 'content-type': /^Content-Type: (.*)/m.exec(head)?.[1] ?? 'text/plain' })
    return response.end(output.subarray(head.length + 4))
  }
}
