import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type RequestListener, type Server } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { defaultSettings, type EndpointSettings } from '../../../contract/kinds/endpoint.ts'
import { TokenReader } from '../../api/access/actors.ts'
import { World } from '../../api/testing/world.ts'
import { type EndpointRow, endpointOf } from '../../state/resources/endpoints.ts'
import type { Failure, State, TaskRow, Template, WorkloadRow } from '../../state/state.ts'
import { Gateway, type GatewayDeps } from '../gateway.ts'
import { GatewayListener } from '../listener.ts'
import { PortForwards } from '../port-forward.ts'
import { SessionGateway } from '../sessions/gateway.ts'
import type { Connect } from '../connect.ts'
import { lend } from '../threads/lending.ts'
import type { Tokens } from '../token-counter.ts'
import { onThisThread } from './closed.ts'

interface EndpointOptions extends Partial<EndpointSettings> {
  readonly visibility?: 'private' | 'team' | 'everyone'
  readonly team?: string
  readonly protocols?: readonly string[]
  readonly task?: string
  readonly template?: Partial<Template>
  readonly args?: string[]
  readonly failure?: Failure
  /** The target revision. The stable revision is always 1. */
  readonly target?: number
}

export interface TestReplica {
  readonly id: string
  readonly server: Server
  readonly requests: IncomingMessage[]
  readonly sockets: Set<Socket>
}

/** Responds with the method, URL, headers and body of the request. */
export const echo: RequestListener = (request, response) => {
  const { method, url, headers } = request
  void text(request).then((body) => response.end(JSON.stringify({ method, url, headers, body })))
}

/**
 * A real gateway on loopback, with real HTTP servers as replicas. The rows of endpoints and replicas are written into
 * the state directly, and `Connect` is plain TCP. It closes when the test ends.
 */
export class Rig {
  readonly world: World
  readonly listener: GatewayListener
  readonly keys: Record<string, string> = {}
  readonly siteCertificates: Record<string, { cert: string; key: string }> = {}
  readonly demand = { begun: 0, inFlight: 0 }
  readonly metered: { user: string; endpoint: string; tokens?: Tokens; status?: number }[] = []
  /** The tasks that `Connect` was called for. */
  readonly connects: string[] = []
  /** Thrown by the meter, if set. */
  limited: Error | undefined
  #replicas = 0

  private constructor(world: World, start: typeof onThisThread) {
    this.world = world
    const tokens = new TokenReader(
      () => world.now,
      () => undefined,
    )
    const deps: GatewayDeps & { connect: Connect } = {
      cluster: world.cluster,
      identify: (token) => tokens.read(world.log.state, token),
      connect: async ({ task, port }) => {
        this.connects.push(task)
        const socket = connect(port, '127.0.0.1').setNoDelay()
        return once(socket, 'connect').then(() => socket)
      },
      start,
      lend: async (target, port) => void lend(await deps.connect(target), port),
      demand: {
        begin: () => {
          this.demand.begun++
          this.demand.inFlight++
          return () => this.demand.inFlight--
        },
      },
      meter: {
        begin: ({ name }, { id }) => {
          if (this.limited) throw this.limited
          const record: Rig['metered'][number] = { user: name, endpoint: id }
          this.metered.push(record)
          return {
            countsTokens: true,
            end: (status, tokens) => Object.assign(record, { status, tokens }),
          }
        },
      },
      log: console,
    }
    const sessions = new SessionGateway({ ...world.deps(), ...deps })
    const audit = { note: async () => undefined, refused: () => undefined }
    this.listener = new GatewayListener(
      new Gateway(deps),
      sessions,
      new PortForwards({ ...deps, audit }),
      async (name) => this.siteCertificates[name],
    )
  }

  /** By default, starts with the members `ana` and `ben`, and without endpoints. */
  static async start(world?: World, start = onThisThread): Promise<Rig> {
    const rig = new Rig(world ?? (await World.create()), start)
    onTestFinished(() => rig.listener.close(0))
    for (const user of world ? [] : ['ana', 'ben']) rig.addUser(user)
    await rig.listener.listenLoopback(0)
    return rig
  }

  get port(): number {
    return this.listener.ports.loopback
  }

  addUser(user: string): void {
    this.world.addUser(user)
    this.keys[user] = this.world.apiToken(user, { id: `key-${user}`, scopes: ['endpoint:call'] })
  }

  change(update: (state: State) => Partial<State>): void {
    const { log } = this.world
    log.state = { ...log.state, ...update(log.state) }
    log.restore()
  }

  /** Creates or replaces an endpoint. */
  endpoint(id: string, options: EndpointOptions = {}): EndpointRow | undefined {
    const {
      visibility = 'private',
      team = null,
      protocols = ['openai'],
      task,
      template,
      failure,
      target = 1,
      ...spec
    } = options
    const revisions = [1, 2].map((revision) => ({
      revision,
      template: { protocols, task, source: spec, ...template },
      failure,
    }))
    const row = {
      kind: 'endpoint',
      id,
      owner: id.split('/')[0],
      team,
      sharing: { visibility, shares: [] },
      refs: [],
      past: [],
      created_at: '2026-03-01T08:00:00.000Z',
      spec: { ...defaultSettings, ...spec },
      status: { revisions, target, stable: 1, created: 0 },
    } as unknown as EndpointRow
    this.change(({ resources }) => ({ resources: resources.set(`endpoint:${id}`, row) }))
    return endpointOf(this.world.log.state, id)
  }

  /** Starts a server, and adds it to the state as a ready replica. */
  async replica(
    endpoint: string,
    handler = echo,
    { revision = 1, node = 'node-2' } = {},
  ): Promise<TestReplica> {
    const id = `rep-${++this.#replicas}`
    const replica = { id, server: createServer(handler), requests: [], sockets: new Set() } as TestReplica
    replica.server.on('request', (request) => replica.requests.push(request))
    replica.server.on('connection', (socket) =>
      replica.sockets.add(socket.once('close', () => replica.sockets.delete(socket))),
    )
    onTestFinished(() => {
      replica.server.close()
      for (const socket of replica.sockets) socket.destroy()
    })
    await once(replica.server.listen(0, '127.0.0.1'), 'listening')
    const server = { ready: true, port: (replica.server.address() as AddressInfo).port }
    const task = { id, workload: id, attempt: 1, node, state: 'Running', server } as unknown as TaskRow
    const workload = {
      id,
      tasks: [id],
      state: 'Running',
      spec: { roles: {} },
      created_at: '2026-03-01T08:00:00.000Z',
      replica: { endpoint, revision },
    } as unknown as WorkloadRow
    this.change(({ tasks, workloads }) => ({
      tasks: tasks.set(id, task),
      workloads: workloads.set(id, workload),
    }))
    return replica
  }

  drain({ id }: TestReplica): void {
    const stopped = (row: unknown) => ({ ...(row as object), stop_requested: true }) as unknown as WorkloadRow
    this.change(({ workloads }) => ({ workloads: workloads.update(id, stopped) }))
  }

  /** Sends a request with the key of `as`, by default `ana`. */
  fetch(path: string, init: RequestInit & { as?: string; json?: unknown } = {}): Promise<Response> {
    const { as = 'ana', json, headers, ...rest } = init
    return fetch(`http://127.0.0.1:${this.port}${path}`, {
      ...(json === undefined ? {} : { method: 'POST', body: JSON.stringify(json) }),
      ...rest,
      headers: { authorization: `Bearer ${this.keys[as] ?? as}`, ...(headers as Record<string, string>) },
    })
  }

  /** Like `fetch` for `ana`, but sends the path and the headers as they are. */
  async raw(path: string, headers: Record<string, string> = {}) {
    const all = { authorization: `Bearer ${this.keys['ana']}`, ...headers }
    const sent = request({ port: this.port, host: '127.0.0.1', path, headers: all, agent: false }).end()
    const [answer] = (await once(sent, 'response')) as [IncomingMessage]
    return { status: answer.statusCode, headers: answer.headers, text: await text(answer) }
  }

  /** Opens a connection, and sends the head of a request with the key of `ana` on it. */
  open(line: string, ...headers: string[]): { socket: Socket; received: () => string } {
    let received = ''
    const socket = connect(this.port, '127.0.0.1').on('error', () => undefined)
    socket.on('data', (chunk: Buffer) => (received += chunk.toString())).write(this.head(line, ...headers))
    onTestFinished(() => void socket.destroy())
    return { socket, received: () => received }
  }

  head(line: string, ...headers: string[]): string {
    return [`${line} HTTP/1.1`, 'host: lab', `x-api-key: ${this.keys['ana']}`, ...headers, '', ''].join(
      '\r\n',
    )
  }
}
