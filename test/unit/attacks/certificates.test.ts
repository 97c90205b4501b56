import { once } from 'node:events'
import { type IncomingMessage, request as httpRequest } from 'node:http'
import { text } from 'node:stream/consumers'
import { connect, type TLSSocket } from 'node:tls'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { createHandlers } from '../../../agent/compose/handlers.ts'
import { createServices } from '../../../agent/compose/services.ts'
import { type Credentials, renewNode } from '../../../agent/pki/crypto/ca.ts'
import { RenewalGate } from '../../../agent/pki/renewal-gate.ts'
import { Roster } from '../../../agent/cluster/roster.ts'
import {
  cleanUp,
  closed,
  cluster,
  credentialsOf,
  Inbox,
  later,
  startAgent,
  type TestAgent,
  theCa,
} from '../../../agent/peers/testing/agent.ts'
import { alpn } from '../../../agent/peers/tls.ts'
import { closedGateway } from '../../../agent/gateway/testing/closed.ts'
import { createLog } from '../../../agent/http/log.ts'
import { createHttp } from '../../../agent/http/server.ts'
import { World } from '../../../agent/api/testing/world.ts'
import { encodeMessage, frame, type Message } from '../../../raft/index.ts'

/** An agent's listener, wired as in production, and the credentials stolen from the third node's disk. */
interface Scene {
  readonly world: World
  readonly agent: TestAgent
  readonly messages: Inbox<Message>
  readonly asked: Inbox<string>
  readonly stolen: Credentials
}

let scene: Scene
beforeEach(async () => {
  const world = await World.create(3)
  later(() => world.close())
  const roster = new Roster(world.cluster)
  const services = createServices(world.deps())
  later(() => services.close())
  const gateway = closedGateway(world.cluster, services)
  const http = await createHttp({
    services,
    handlers: createHandlers(services, gateway),
    gateway,
    log: createLog('silent'),
    hosts: [],
    consoleFolder: '/none',
  })
  later(() => http.close())
  const gate: { renew: (socket: TLSSocket) => void } = { renew: (socket) => void socket.destroy() }
  const agent = await startAgent(1, {
    admits: (member) => roster.admits(member),
    handler: http.handler,
    listener: { renew: (socket) => gate.renew(socket) },
  })
  const renewals = await renewalGateOf(world, agent)
  gate.renew = (socket) => renewals.answer(socket)
  roster.onGone((member) => {
    agent.transport.forget(member)
    agent.peers.forget(member)
    agent.listener.forget(member)
  })
  const messages = new Inbox<Message>()
  const asked = new Inbox<string>()
  agent.transport.onMessage(messages.add)
  for (const prefix of ['/blobs/', '/streams/', '/propose', '/admit', '/cluster-key'])
    agent.peers.serve(prefix, async (from, request, response) => {
      asked.add(`${from} ${request.url}`)
      response.end('served')
    })
  scene = { world, agent, messages, asked, stolen: await credentialsOf(3) }
})
afterEach(cleanUp)

/** Builds the certificate renewal gate of a voter on this world's state. */
async function renewalGateOf(world: World, { self, lines }: TestAgent): Promise<RenewalGate> {
  const ca = await theCa()
  const row = world.log.state.cluster.get('self')
  const state = () => ({
    ...world.log.state,
    cluster: world.log.state.cluster.set('self', { ...row, ca: ca.cert } as NonNullable<typeof row>),
  })
  const renew = (cert: string, of: { member: number; name: string }) =>
    renewNode(cert, { ca, cluster, ...of, hosts: [] })
  return new RenewalGate({ self, state, signer: { renew }, log: lines.log })
}

const remove = () =>
  scene.world.log.propose({ type: 'node.remove', node: 'node-3', force: true }, { kind: 'system' })

async function dial(protocol: string): Promise<TLSSocket> {
  const { agent, stolen } = scene
  const socket = connect({
    host: '127.0.0.1',
    port: agent.port,
    ...stolen,
    ALPNProtocols: [protocol],
    checkServerIdentity: () => undefined,
  })
  socket.on('error', () => undefined)
  later(() => void socket.destroy())
  await once(socket, 'secureConnect')
  return socket
}

const framed = (bytes: Uint8Array) => frame(bytes.length, (w) => w.raw(bytes))
const hello = framed(Buffer.from(JSON.stringify({ protocol: 1, cluster, member: 3, address: '127.0.0.1:1' })))
const vote: Message = { type: 'heartbeat', from: 3, to: 1, term: 99, commit: 0, read: 0 }

/** Opens a Raft stream and sends a message with a higher term, which would depose a leader if accepted. */
async function speakRaft(): Promise<TLSSocket> {
  const socket = await dial(alpn.raft)
  socket.write(hello)
  socket.write(framed(encodeMessage(vote)))
  return socket
}

async function peerRequest(path: string, socket?: TLSSocket): Promise<[number, string]> {
  const through = socket ?? (await dial(alpn.peer))
  const sent = httpRequest({ createConnection: () => through, path, headers: { host: 'node-1' } })
  sent.end()
  const [answer] = (await once(sent, 'response')) as [IncomingMessage]
  return [answer.statusCode ?? 0, await text(answer)]
}

describe('attack: the credentials of a removed node', () => {
  it("agents accept a node's certificate while the node is still a cluster member", async () => {
    await speakRaft()
    expect(await scene.messages.first()).toEqual(vote)
    expect(await peerRequest('/blobs/abc')).toEqual([200, 'served'])
    expect(scene.asked.all).toEqual(['node-3 /blobs/abc'])
    expect(JSON.parse(await text(await dial(alpn.renew)))).toHaveProperty('certificate')
  })

  it.each([alpn.raft, alpn.snapshot])(
    "drops a removed node's %s connection without reading from it",
    async (protocol) => {
      remove()
      const socket = await dial(protocol)
      socket.write(hello)
      socket.write(framed(encodeMessage(vote)))
      await closed(socket)
      expect(await scene.agent.lines.with('rejected a connection')).toContain(
        'member 3 is not in the cluster',
      )
      expect(scene.messages.all).toEqual([])
    },
  )

  it('returns HTTP 410 for every agent-to-agent request from a node removed from the cluster', async () => {
    remove()
    for (const path of ['/blobs/abc', '/streams/abc', '/propose', '/admit', '/cluster-key', '/nothing']) {
      const [status, answer] = await peerRequest(path)
      expect([path, status, (JSON.parse(answer) as { code: string }).code]).toEqual([path, 410, 'removed'])
    }
    expect(scene.asked.all).toEqual([])
  })

  it('does not renew the certificate of a removed node', async () => {
    remove()
    const answer = JSON.parse(await text(await dial(alpn.renew))) as object
    expect(answer).toEqual({ refused: 'member 3 is not in the cluster' })
  })

  it('closes all connections of a removed node, including those that sent no data yet', async () => {
    const stream = await speakRaft()
    const idle = await dial(alpn.raft)
    const peer = await dial(alpn.peer)
    await scene.messages.first()
    expect((await peerRequest('/blobs/abc'))[0]).toBe(200)
    // Wait until the listener has accepted all three connections.
    await vi.waitFor(() => expect(scene.agent.listener.open(3)).toBeGreaterThanOrEqual(3))
    remove()
    await Promise.all([closed(stream), closed(idle), closed(peer)])
    expect(scene.messages.all).toEqual([vote])
  })

  it('the REST API does not accept a node certificate as a login, from a current or a removed node', async () => {
    const status = async () => {
      const socket = await dial('http/1.1')
      const headers = `Host: 127.0.0.1:${scene.agent.port}\r\nConnection: close`
      socket.write(`GET /api/v2/nodes HTTP/1.1\r\n${headers}\r\n\r\n`)
      return (await text(socket)).slice(0, 12)
    }
    expect(await status()).toBe('HTTP/1.1 401')
    remove()
    expect(await status()).toBe('HTTP/1.1 401')
  })
})
