import type { TLSSocket } from 'node:tls'
import { systemEnv } from '../../raft/index.ts'
import { memoize } from '../state/core/memoize.ts'
import { memberIn, nodeIdOf } from '../state/nodes/rules.ts'
import { AddressBook } from '../peers/address-book.ts'
import { Listener } from '../peers/listener.ts'
import { PeerWire } from '../peers/peers.ts'
import { RaftTransport } from '../peers/raft-transport.ts'
import { alpn } from '../peers/tls.ts'
import { httpServers } from '../http/listeners.ts'
import type { AgentContext } from './context.ts'
import type { Stores } from './stores.ts'

/** Cached, because every heartbeat looks up addresses. */
const addressesIn = memoize(
  (nodes: ReturnType<Stores['nodes']>) =>
    new Map([...nodes.values()].map((node) => [node.member, node.address])),
)

/** Sets up the listener and the connections to other agents. The port is opened later, when the agent can respond. */
export async function openPeers(
  { folder, log, started, address }: Pick<AgentContext, 'folder' | 'log' | 'started' | 'address'>,
  { nodes }: Pick<Stores, 'nodes'>,
) {
  const { identity } = folder
  // Renewed while the agent runs.
  const held = { credentials: folder.credentials }
  const addresses = await AddressBook.open({
    data: folder.path,
    state: () => addressesIn(nodes()),
    log,
  })
  const self = {
    cluster: identity.cluster,
    member: identity.member,
    credentials: () => held.credentials,
    advertised: () => address.advertise,
    dialled: new Set<TLSSocket>(),
    metNewer: () => gate.metNewer(),
  }
  // A member that has just joined knows the others only by ID.
  const memberOf = (node: string) => nodes().get(node)?.member ?? memberIn(node)
  const nameOf = (node: string) => nodes().get(node)?.name
  // These placeholders are replaced before the first connection arrives.
  const gate = {
    admits: (_member: number): boolean => false,
    renew: (socket: TLSSocket): void => void socket.destroy(),
    tunnel: (socket: TLSSocket, _member: number): void => void socket.destroy(),
    forget: (_member: number): void => undefined,
    metNewer: (): void => undefined,
    selectCertificate: (_name: string, done: (error: null) => void): void => done(null),
    renewed: (): void => undefined,
  }
  const admits = (member: number) => gate.admits(member)
  const peers = started.add(
    new PeerWire({ self, addresses, nodeOf: nodeIdOf, memberOf, nameOf, admits, log }),
    (it) => it.close(),
  )
  const transport = new RaftTransport({ self, addresses, random: () => systemEnv.random(), log })
  started.add(transport, (it) => it.close())
  const http = started.add(httpServers(), (it) => it.close())
  const listener = new Listener({
    credentials: held.credentials,
    cluster: identity.cluster,
    http1: http.http1,
    http2: http.http2,
    wire: {
      [alpn.raft]: (socket, member) => transport.accept(socket, member),
      [alpn.snapshot]: (socket, member) => transport.acceptSnapshot(socket, member),
      [alpn.peer]: (socket, member) => peers.accept(socket, member),
      [alpn.tunnel]: (socket, member) => gate.tunnel(socket, member),
    },
    selectCertificate: (name, done) => gate.selectCertificate(name, done),
    renew: (socket) => gate.renew(socket),
    admits,
    log,
  })
  return { self, addresses, peers, transport, http, listener, gate, held }
}

export type Wire = Awaited<ReturnType<typeof openPeers>>
