import type { TLSSocket } from 'node:tls'
import { type ClusterDouble, LogDouble } from '../../api/testing/cluster-double.ts'
import { CaRotation } from '../../pki/ca-rotation.ts'
import { Certificates } from '../../pki/certificates.ts'
import {
  bundle,
  createKeyAndRequest,
  type Credentials,
  type Pair,
  renewNode,
  signNode,
} from '../../pki/crypto/ca.ts'
import { KeyRing } from '../../pki/crypto/key-ring.ts'
import { newClusterKey, newToken, seal } from '../../pki/crypto/seal.ts'
import { RenewalGate } from '../../pki/renewal-gate.ts'
import { nodeIdOf } from '../../state/nodes/rules.ts'
import { caKeyContext } from '../../state/nodes/sealed.ts'
import { ClusterSigner } from '../../pki/signer.ts'
import type { State } from '../../state/state.ts'
import { cluster, later, startAgent, type TestAgent, theCa } from '../../peers/testing/agent.ts'
import { dropDistrusted } from '../../peers/tls.ts'

/** A member with a listener and a certificate, wired as in an agent but on a fake log without Raft. */
export interface Certified {
  readonly member: number
  readonly agent: TestAgent
  readonly certificates: Certificates
  readonly rotation: CaRotation
  readonly cluster: ClusterDouble
  /** Returns the credentials that are saved on disk. */
  readonly disk: () => Credentials
  /** A stale state to use instead of the log's current one. */
  behind: State | undefined
}

const clusterKey = newClusterKey()

/** Creates a cluster with `theCa`. All members except the last have the cluster key. */
export async function certified(members: number): Promise<{ log: LogDouble; ca: Pair; all: Certified[] }> {
  const ca = await theCa()
  const log = new LogDouble()
  later(() => log.close())
  log.propose(
    {
      type: 'cluster.create',
      id: cluster,
      name: 'lab',
      ca: ca.cert,
      sealed_ca_key: seal(clusterKey, ca.key, caKeyContext(cluster)),
      admin: { name: 'admin', password_hash: 'x' },
      node: { name: 'host-1', address: '127.0.0.1:1' },
    },
    { kind: 'system' },
  )
  for (let at = 2; at <= members; at++) {
    const { sha256 } = newToken()
    const expires_at = '2030-01-01T00:00:00.000Z'
    log.propose({ type: 'joinToken.create', sha256, expires_at }, { kind: 'system' })
    log.propose(
      { type: 'node.join', token_sha256: sha256, name: `host-${at}`, address: '127.0.0.1:1' },
      { kind: 'system' },
    )
  }
  const ports = new Map<number, string>()
  const all: Certified[] = []
  for (let member = 1; member <= members; member++) {
    const started = await start(log, member, member < members ? clusterKey : undefined, ports)
    ports.set(member, `127.0.0.1:${started.agent.port}`)
    all.push(started)
  }
  for (const one of all) await one.certificates.look()
  return { log, ca, all }
}

/** Returns credentials for a member with a new key, as an attacker with the CA key could create them. */
export async function forged(ca: Pair, member: number, links: readonly string[] = []): Promise<Credentials> {
  const { key, request } = await createKeyAndRequest()
  const cert = await signNode({ ca, request, cluster, member, name: `host-${member}`, hosts: [] })
  return { ca: ca.cert, cert: bundle(cert, ...links), key }
}

/** Returns a certificate from this CA for the key of an existing certificate. */
export const resigned = (ca: Pair, cert: string, member: number): Promise<string> =>
  renewNode(cert, { ca, cluster, member, name: `host-${member}`, hosts: [] })

async function start(
  log: LogDouble,
  member: number,
  key: Buffer | undefined,
  state: ReadonlyMap<number, string>,
): Promise<Certified> {
  const double = log.agent(nodeIdOf(member))
  const first = await forged(await theCa(), member)
  const current = { disk: first, wire: first }
  const dialled = new Set<TLSSocket>()
  const own = () => started.behind ?? double.state()
  const keys = new KeyRing(
    key ? [key] : [],
    () => undefined,
    async () => undefined,
  )
  const signer = new ClusterSigner(own, keys.current)
  const gates: { renew?: RenewalGate; certificates?: Certificates } = {}
  const agent = await startAgent(member, {
    state,
    credentials: first,
    self: { credentials: () => current.wire, dialled, metNewer: () => gates.certificates?.metNewer() },
    listener: { renew: (socket) => gates.renew?.answer(socket) },
  })
  agent.peers.serve('/hello', async (from, _request, response) => void response.end(from))
  const node = nodeIdOf(member)
  const certificates = new Certificates({
    credentials: first,
    self: agent.self,
    state: own,
    voters: () => [...log.state.nodes.values()].map((row) => row.member),
    addresses: agent.book,
    signer,
    keep: async (next) => void (current.disk = next),
    report: (mine) => double.propose({ type: 'node.certificate', node, ...mine }, { kind: 'node', node }),
    log: agent.lines.log,
  })
  later(() => certificates.stop())
  certificates.onRenewed((next, distrusts) => {
    current.wire = next
    agent.listener.reload(next)
    if (!distrusts) return
    agent.listener.distrust(next)
    dropDistrusted(dialled, next)
  })
  gates.certificates = certificates
  gates.renew = new RenewalGate({ self: agent.self, state: own, signer, log: agent.lines.log })
  const started: Certified = {
    member,
    agent,
    certificates,
    cluster: double,
    behind: undefined,
    rotation: new CaRotation({ cluster: double, keys }),
    disk: () => current.disk,
  }
  double.onApplied(({ changed }) => {
    if (changed.has('cluster') && !started.behind) void certificates.look()
  })
  return started
}

/** Whether one member can reach the other over a new connection. */
export async function reaches(from: Certified, to: Certified): Promise<boolean> {
  from.agent.peers.forget(to.member)
  try {
    const answer = await from.agent.peers.request(nodeIdOf(to.member), { method: 'GET', path: '/hello' })
    answer.body.resume()
    return answer.status === 200
  } catch {
    return false
  }
}
