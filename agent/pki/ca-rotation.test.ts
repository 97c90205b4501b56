import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { connect, type TLSSocket } from 'node:tls'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { type Actor, ProblemError } from '../../contract/index.ts'
import type { LogDouble } from '../api/testing/cluster-double.ts'
import {
  belongTogether,
  certificatesIn,
  type Credentials,
  fingerprint,
  issuerOf,
  type Pair,
  succeedCa,
} from './crypto/ca.ts'
import { withoutCertificate } from '../state/nodes/ca.ts'
import { nodeIdOf } from '../state/nodes/rules.ts'
import { theCluster } from '../state/state.ts'
import { type Certified, certified, forged, reaches, resigned } from '../cluster/testing/certified.ts'
import { cleanUp, closed, later } from '../peers/testing/agent.ts'
import { alpn } from '../peers/tls.ts'

afterEach(cleanUp)

const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }
const system: Actor = { kind: 'system' }
const row = (log: LogDouble) =>
  log.state.cluster.get(theCluster) as NonNullable<ReturnType<typeof log.state.cluster.get>>
const codes = (log: LogDouble) => log.events.map(({ code }) => code).filter((code) => code.includes('.ca_'))
/** Waits for a check to pass, with a timeout long enough for a busy machine. */
const soon = <T>(check: () => T | Promise<T>) => vi.waitFor(check, 15_000)
const retired = (log: LogDouble) => soon(() => expect(row(log).former_ca).toBeUndefined())

/** Asserts that the member trusts only the current CA and has a certificate from it, in memory and on disk. */
function expectOnNewCa(log: LogDouble, one: Certified): void {
  const ca = row(log).ca
  for (const { ca: trusted, cert, key } of [one.certificates.current, one.disk()]) {
    expect(certificatesIn(trusted).map(fingerprint)).toEqual([fingerprint(ca)])
    expect(belongTogether({ ca, cert, key })).toBe(true)
  }
}

async function expectAllConnected(all: readonly Certified[]): Promise<void> {
  for (const from of all)
    for (const to of all)
      if (from !== to)
        expect([from.member, to.member, await reaches(from, to)]).toEqual([from.member, to.member, true])
}

describe('CA rotation', () => {
  it('rotates the CA without downtime and retires the old CA after the last member switches', async () => {
    const { log, ca, all } = await certified(3)
    const keys = all.map((one) => one.disk().key)
    // Retiring the old CA closes the connections that rely on it, so the last report waits until after the check.
    const { cluster } = all[2] as Certified
    const propose = cluster.propose.bind(cluster)
    const checked = Promise.withResolvers<void>()
    vi.spyOn(cluster, 'propose').mockImplementation((...args) => checked.promise.then(() => propose(...args)))
    await all[0]?.rotation.rotate(admin)
    await expectAllConnected(all)
    expect(row(log).former_ca).toBeDefined()
    checked.resolve()
    await retired(log)
    await soon(() => all.forEach((one) => expectOnNewCa(log, one)))
    await expectAllConnected(all)
    expect(fingerprint(row(log).ca)).not.toBe(fingerprint(ca.cert))
    expect(all.map((one) => one.disk().key)).toEqual(keys)
    expect(codes(log)).toEqual(['cluster.ca_replaced', 'cluster.ca_retired'])
    expect(log.audit.find(({ action }) => action === 'authority.rotate')).toMatchObject({
      object: { kind: 'cluster', id: null },
      decision: 'allowed',
    })
  })

  it('any agent can rotate the CA repeatedly, and four cross-signed CA certificates are retained', async () => {
    const { log, ca, all } = await certified(3)
    for (const one of [...all, ...all]) {
      await one.rotation.rotate(admin)
      await retired(log)
      await soon(() => all.forEach((other) => expectOnNewCa(log, other)))
    }
    await expectAllConnected(all)
    // Only four cross-signed certificates are retained, so the chain does not grow forever.
    expect(row(log).ca_links).toHaveLength(4)
    expect(await verifies(all[0] as Certified, ca.cert)).toBe(false)
  })

  it('clients that know only the original CA still trust the nodes after two CA rotations', async () => {
    const { log, ca, all } = await certified(2)
    for (let step = 0; step < 2; step++) {
      await all[0]?.rotation.rotate(admin)
      await retired(log)
      await soon(() => all.forEach((other) => expectOnNewCa(log, other)))
    }
    expect(await verifies(all[1] as Certified, ca.cert)).toBe(true)
    expect(await verifies(all[1] as Certified, row(log).ca)).toBe(true)
    const { ca: unrelated } = await succeedCa(ca)
    expect(await verifies(all[1] as Certified, unrelated.cert)).toBe(false)
  })

  it('rejects concurrent CA rotations, and changes nothing when a rotation fails to commit', async () => {
    const { log, all } = await certified(3)
    const [first, second, third] = all as [Certified, Certified, Certified]
    third.behind = log.state
    const failing = vi.spyOn(first.cluster, 'propose').mockRejectedValue(new ProblemError('outcome_unknown'))
    const before = log.state
    await expect(first.rotation.rotate(admin)).rejects.toMatchObject({ code: 'outcome_unknown' })
    expect(log.state).toBe(before)
    failing.mockRestore()
    log.setLeader('node-2')
    await first.rotation.rotate(admin)
    await expect(second.rotation.rotate(admin)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('host-3') as string,
    })
    third.behind = undefined
    await third.certificates.look()
    await retired(log)
    await expect(second.rotation.finish(admin)).rejects.toMatchObject({ code: 'conflict' })
  })

  it('revokes join tokens on CA rotation, and does not wait for a removed node', async () => {
    const { log, all } = await certified(3)
    const [first, , third] = all as [Certified, Certified, Certified]
    log.propose({ type: 'joinToken.create', sha256: 'old', expires_at: '2030-01-01T00:00:00.000Z' }, admin)
    third.behind = log.state
    await first.rotation.rotate(admin)
    expect(log.state.joinTokens.size).toBe(0)
    await soon(() => expect(withoutCertificate(log.state)).toEqual(['host-3']))
    expect(row(log).former_ca).toBeDefined()
    log.propose({ type: 'node.remove', node: 'node-3', force: true }, admin)
    expect(row(log).former_ca).toBeUndefined()
  })

  it('rejects a CA rotation based on an outdated CA, and a node certificate with a changed key', async () => {
    const { log } = await certified(2)
    const command = {
      type: 'authority.rotate',
      from: 'other',
      ca: 'x',
      sealed_ca_key: 'x',
      link: 'x',
    } as const
    expect(() => log.propose(command, admin)).toThrow(/already rotated/)
    expect(() =>
      log.propose({ type: 'node.certificate', node: 'node-2', key: 'another', ca: 'x' }, system),
    ).toThrow(/different key/)
  })
})

/** Returns whether a client that trusts only `ca` accepts the member's certificate. */
async function verifies(of: Certified, ca: string): Promise<boolean> {
  const socket = connect({
    host: '127.0.0.1',
    port: of.agent.port,
    ca,
    ALPNProtocols: ['http/1.1'],
    checkServerIdentity: () => undefined,
  })
  later(() => void socket.destroy())
  return once(socket, 'secureConnect').then(
    () => socket.authorized,
    () => false,
  )
}

describe('a node that was offline during a CA rotation', () => {
  async function missRotations(times: number) {
    const { log, all } = await certified(3)
    const [first, second, third] = all as [Certified, Certified, Certified]
    third.behind = log.state
    for (let step = 0; step < times; step++) {
      await first.rotation.rotate(admin)
      await soon(() => expect(withoutCertificate(log.state)).toEqual(['host-3']))
      await first.rotation.finish(admin)
      await soon(() => [first, second].forEach((one) => expectOnNewCa(log, one)))
    }
    return { log, first, second, third }
  }

  it.each([1, 2])(
    'a node that missed %i CA rotation(s) rejoins by authenticating with its key',
    async (times) => {
      const { log, first, second, third } = await missRotations(times)
      expect(await reaches(first, third)).toBe(false)
      // The node trusts its peer but is rejected, so it requests a new certificate.
      expect(await reaches(third, first)).toBe(false)

      await soon(async () => expect(await reaches(third, first)).toBe(true))
      expect(await reaches(second, third)).toBe(true)
      // The node's state is still stale, but its saved credentials are consistent.
      expect(belongTogether(third.disk())).toBe(true)
      third.behind = undefined
      await third.certificates.look()
      expectOnNewCa(log, third)
      expect(row(log).former_ca).toBeUndefined()
    },
  )

  it('after a CA rotation, a node gets a new certificate even when one voter has stale state', async () => {
    const { log, first, second, third } = await missRotations(1)
    // Both voters have the cluster key, but the second does not know the new CA either.
    second.behind = third.behind
    third.certificates.metNewer()
    await soon(async () => expect(await reaches(third, first)).toBe(true))
    expect(issuerOf(third.certificates.current.cert, [row(log).ca])).toBe(row(log).ca)
  })
})

describe('attack: a stolen key of the old CA', () => {
  async function thief(): Promise<{ log: LogDouble; first: Certified; ca: Pair; fake: Credentials }> {
    const { log, ca, all } = await certified(3)
    return { log, first: all[0] as Certified, ca, fake: await forged(ca, 2) }
  }
  async function dial(
    to: Certified,
    credentials: Credentials,
    protocol: string,
    session?: Buffer,
  ): Promise<TLSSocket> {
    const socket = connect({
      host: '127.0.0.1',
      port: to.agent.port,
      ...credentials,
      ALPNProtocols: [protocol],
      rejectUnauthorized: false,
      ...(session ? { session } : {}),
    })
    socket.on('error', () => undefined)
    later(() => void socket.destroy())
    await once(socket, 'secureConnect')
    return socket
  }
  const hello = 'GET /hello HTTP/1.1\r\nhost: x\r\n\r\n'
  async function isAccepted(to: Certified, credentials: Credentials, session?: Buffer): Promise<boolean> {
    const socket = await dial(to, credentials, alpn.peer, session)
    socket.write(hello)
    return Promise.race([once(socket, 'data').then(() => true), closed(socket).then(() => false)])
  }
  const rotateCa = async (log: LogDouble, { rotation }: Certified) => {
    await rotation.rotate(admin)
    await retired(log)
  }

  it('a certificate forged with a stolen CA key is accepted as long as the CA is not rotated', async () => {
    const { first, fake } = await thief()
    expect(await isAccepted(first, fake)).toBe(true)
    expect(JSON.parse(await text(await dial(first, fake, alpn.renew)))).toHaveProperty('certificate')
  })

  it('rejects a forged certificate after CA rotation on new, open and resumed connections', async () => {
    const { log, first, fake } = await thief()
    const open = await dial(first, fake, alpn.peer)
    const session = once(open, 'session') as Promise<[Buffer]>
    open.write(hello)
    await once(open, 'data')
    const [ticket] = await session
    expect((await dial(first, fake, alpn.peer, ticket)).isSessionReused()).toBe(true)
    await rotateCa(log, first)
    await closed(open)
    expect(await isAccepted(first, fake)).toBe(false)
    expect(await isAccepted(first, fake, ticket)).toBe(false)
    expect(JSON.parse(await text(await dial(first, fake, alpn.renew)))).toEqual({
      refused: 'the peer presented no certificate of this cluster',
    })
  })

  it("rejects an attacker's CA that is cross-signed by the retired CA", async () => {
    const { log, first, ca } = await thief()
    const { ca: own, link } = await succeedCa(ca)
    await rotateCa(log, first)
    expect(await isAccepted(first, await forged(own, 2, [link]))).toBe(false)
  })

  it("refuses to renew a member's certificate for a different key", async () => {
    const { log, first, ca } = await thief()
    const before = log.state.nodes.get(nodeIdOf(2))?.certificate?.key
    await rotateCa(log, first)
    const { cert, key } = await forged(ca, 3)
    const impersonation = { ca: ca.cert, cert: await resigned(ca, cert, 2), key }
    expect(JSON.parse(await text(await dial(first, impersonation, alpn.renew)))).toHaveProperty('refused')
    expect(log.state.nodes.get(nodeIdOf(2))?.certificate?.key).toBe(before)
  })
})
