// Three hosts with real agents and Docker Engines, used as a user would: through the CLI and the gateways.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { chmod, cp, mkdir, readFile } from 'node:fs/promises'
import { createServer, get } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import path from 'node:path'
import { promisify } from 'node:util'
import { Agent, fetch, type RequestInit, type Response } from 'undici'
import { type Ended, runCli } from '../../../cli/testing/run-cli.ts'
import type { Cluster } from '../../../contract/index.ts'
import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
import { password } from '../../cluster/lab.ts'
import { Hosts, type HostsOptions } from '../training/hosts.ts'

export const exec = promisify(execFile)
export const nodes = ['gpu-1', 'gpu-2', 'gpu-3'] as const
/** Options for a replica with minimal resources. */
export const small = ['--cpu', '0.5', '--memory', '128Mi']

export class ServingCluster {
  readonly hosts: Hosts
  /** A copy of project/, and the CLI's working directory. */
  readonly project: string
  /** A directory that tasks can mount and write to. */
  readonly shared: string
  /** The path of the cluster's CA certificate. */
  readonly ca: string
  /** An API key of admin. */
  key = ''
  dispatcher = new Agent()

  private constructor(hosts: Hosts) {
    this.hosts = hosts
    this.project = path.join(hosts.directory, 'project')
    this.shared = path.join(hosts.directory, 'shared')
    this.ca = path.join(hosts.directory, 'ca.pem')
  }

  /** `mounts` are further host paths that tasks can mount. */
  static async start(options: HostsOptions = {}, mounts: string[] = [], size = 3): Promise<ServingCluster> {
    const cluster = new ServingCluster(await Hosts.start(size, { share: ['4', '8Gi'], ...options }))
    await cluster.#prepare(mounts).catch(async (error: unknown) => {
      await cluster.stop()
      throw error
    })
    return cluster
  }

  async #prepare(mounts: string[]): Promise<void> {
    await cp(path.join(import.meta.dirname, 'project'), this.project, { recursive: true })
    await cp(path.join(this.hosts.directory, 'gpu-1/agent/tls/ca.pem'), this.ca)
    await mkdir(this.shared)
    await chmod(this.shared, 0o777)
    const rules = [{ path: this.shared, read_only: false }, ...mounts.map((path) => ({ path }))]
    const policy = { mounts: rules.map((rule) => ({ ...rule, for: ['user:admin'] })) }
    await this.hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify(policy))
    this.key = (await this.cli('endpoint', 'api-key', 'create', 'test')).trim()
    this.dispatcher = new Agent({ connect: { ca: await readFile(this.ca) } })
  }

  async stop(): Promise<void> {
    await this.dispatcher.destroy()
    await this.hosts.stop()
  }

  /** Runs a CLI command that may fail. */
  attempt(args: readonly string[], env = this.hosts.env, input = ''): Promise<Ended> {
    return runCli(args, { env, cwd: this.project, input })
  }

  /** Runs a CLI command and returns its stdout. Throws if it fails. */
  async cli(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(args)
    if (code !== 0) throw new Error(`submarine ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  /** Creates a member, and returns the environment of their CLI and an API key. */
  async addUser(name: string): Promise<{ env: Record<string, string>; key: string }> {
    await this.hosts.cli(['user', 'create', name, '--password-stdin'], password)
    const env = { SUBMARINE_CONFIG: path.join(this.hosts.directory, `${name}.json`) }
    const address = `${this.hosts.machine('gpu-1').host.address}:7460`
    await this.attempt(['login', address, '--ca', this.ca, '--user', name, '--password-stdin'], env, password)
    const { code, stdout, stderr } = await this.attempt(['endpoint', 'api-key', 'create', 'test'], env)
    if (code !== 0) throw new Error(stderr)
    return { env, key: stdout.trim() }
  }

  endpoint(name: string): Promise<Endpoint> {
    return this.hosts.json<Endpoint>('endpoint', 'get', name)
  }

  /** Returns the node of each ready replica. */
  async nodesOf(name: string): Promise<string[]> {
    const { replicas } = await this.endpoint(name)
    return replicas.flatMap(({ state, node }) => (state === 'ready' && node ? node : []))
  }

  /** Returns a node that has no ready replica of the endpoint. */
  async nodeWithout(name: string): Promise<string> {
    const used = await this.nodesOf(name)
    return nodes.find((node) => !used.includes(node)) ?? ''
  }

  async leader(): Promise<string | undefined> {
    const { members } = await this.hosts.json<Cluster>('cluster', 'status')
    return members.find(({ leader }) => leader)?.name
  }

  gateway(node: string): string {
    return `https://${this.hosts.machine(node).host.address}:7461`
  }

  /** Sends a request to a node's gateway. With `json`, it is a POST. */
  request(
    node: string,
    path: string,
    options: RequestInit & { json?: unknown; key?: string } = {},
  ): Promise<Response> {
    const { json, key = this.key, ...init } = options
    return fetch(this.gateway(node) + path, {
      ...(json === undefined ? {} : { method: 'POST', body: JSON.stringify(json) }),
      headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
      dispatcher: this.dispatcher,
      ...init,
    })
  }

  /** Runs the curl command that `submarine serve` has printed, and returns the JSON that it gets. */
  async curl(printed: string): Promise<unknown> {
    const { stdout } = await exec('sh', ['-c', /^curl .*/m.exec(printed)?.[0] ?? 'false'])
    return JSON.parse(stdout)
  }

  /** Runs a Python script of the project on this machine, and returns the JSON that it prints. */
  async python(bin: string, args: string[], env: Record<string, string> = {}): Promise<unknown> {
    const { stdout } = await exec(path.join(bin, 'python'), args, {
      cwd: this.project,
      env: { ...env, HOME: this.hosts.directory, SSL_CERT_FILE: this.ca },
    })
    return JSON.parse(stdout)
  }
}

/** Starts an HTTPS proxy, because the hosts have no route to the internet. It counts the bytes that they receive. */
export async function startProxy(address: string) {
  const proxy = { url: '', bytes: 0, stop: () => void server.close() }
  // apt uses plain HTTP.
  const server = createServer(({ url = '', headers }, response) => {
    get(url, { headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    ).on('error', () => response.destroy())
  }).on('connect', ({ url = '' }, client) => {
    const { hostname, port } = new URL(`tcp://${url}`)
    const remote = connect(Number(port), hostname, () => client.write('HTTP/1.1 200 OK\r\n\r\n'))
    remote.on('data', (chunk: Buffer) => (proxy.bytes += chunk.length))
    client.on('error', () => remote.destroy()).pipe(remote)
    remote.on('error', () => client.destroy()).pipe(client)
  })
  await once(server.listen(0, address), 'listening')
  proxy.url = `http://${address}:${(server.address() as AddressInfo).port}`
  return proxy
}
