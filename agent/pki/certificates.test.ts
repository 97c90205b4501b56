import { X509Certificate } from 'node:crypto'
import { afterEach, describe, expect, it } from 'vitest'
import { Map as ImmutableMap } from 'immutable'
import { Certificates } from './certificates.ts'
import { RenewalGate } from './renewal-gate.ts'
import { hostsOf, type Place } from './signer.ts'
import { createCa, type Credentials, type Pair, renewNode } from './crypto/ca.ts'
import type { NodeRow, State } from '../state/state.ts'
import { emptyState } from '../state/core/transaction.ts'
import { cleanUp, cluster, credentialsOf, later, Lines, startAgent, theCa } from '../peers/testing/agent.ts'

afterEach(cleanUp)

const day = 24 * 3_600_000
const longAgo = new Date(Date.now() - 400 * day)

/** Returns a cluster state with these members. */
async function stateOf(
  members: readonly number[],
  address = '',
  change: Partial<NodeRow> = {},
): Promise<State> {
  const { cert: ca } = await theCa()
  const row = { id: cluster, ca } as unknown as NonNullable<ReturnType<State['cluster']['get']>>
  const nodes = members.map(
    (member) =>
      [
        `node-${member}`,
        { member, name: `host-${member}`, address, ...(member === 2 && change) } as NodeRow,
      ] as const,
  )
  return { ...emptyState, cluster: ImmutableMap([['self', row]]), nodes: ImmutableMap(nodes) }
}

interface Fixture {
  certificates: Certificates
  gate: RenewalGate
  saved: Credentials[]
  lines: Lines
}

async function certificatesOf(
  member: number,
  {
    credentials,
    hasKey = false,
    members = [1, 2],
    at = '',
    ca,
    address,
    change,
  }: {
    /** Changes to the row of member 2. */
    change?: Partial<NodeRow> | undefined
    address?: string | undefined
    credentials?: Credentials
    hasKey?: boolean
    members?: number[]
    at?: string
    ca?: Pair
  },
): Promise<Fixture> {
  const issuer = ca ?? (await theCa())
  const state = await stateOf(members, address, change)
  const own = credentials ?? (await credentialsOf(member))
  const saved: Credentials[] = []
  const lines = new Lines()
  const shared = {
    self: { cluster, member, credentials: () => own, advertised: () => '' },
    state: () => state,
    signer: {
      renew: async (cert: string, of: Place) =>
        hasKey
          ? renewNode(cert, { ca: issuer, cluster, ...of, hosts: [...hostsOf(of.address), ...of.hostNames] })
          : undefined,
    },
    log: lines.log,
  }
  const certificates = new Certificates({
    ...shared,
    credentials: own,
    voters: () => [1],
    addresses: { of: async () => [at] },
    keep: async (next) => void saved.push(next),
  })
  later(() => certificates.stop())
  return { certificates, gate: new RenewalGate(shared), saved, lines }
}

/** Starts a voter that has the cluster key and serves renewal requests. */
async function voter(members = [1, 2], address?: string, change?: Partial<NodeRow>) {
  const { gate, lines } = await certificatesOf(1, { hasKey: true, members, address, change })
  const agent = await startAgent(1, { listener: { renew: (socket) => gate.answer(socket) } })
  return { at: `127.0.0.1:${agent.port}`, lines, agent }
}

const expires = ({ cert }: Credentials) => new X509Certificate(cert).validToDate.getTime()

describe('certificates', () => {
  it('lets a voter renew its own expired certificate with the same key', async () => {
    const credentials = await credentialsOf(1, { now: longAgo })
    const { certificates, saved } = await certificatesOf(1, { credentials, hasKey: true })
    await certificates.look()
    expect(saved).toEqual([certificates.current])
    expect(certificates.current.key).toBe(credentials.key)
    expect(expires(certificates.current)).toBeGreaterThan(Date.now() + 360 * day)
  })

  it('does not renew a certificate with more than a third of its lifetime left', async () => {
    const { certificates, saved } = await certificatesOf(1, {
      credentials: await credentialsOf(1, { now: new Date(Date.now() - 200 * day) }),
      hasKey: true,
    })
    await certificates.look()
    expect(saved).toEqual([])
  })

  it("renews a member's expired certificate through a voter and reconnects", async () => {
    const { at, agent } = await voter()
    const credentials = await credentialsOf(2, { now: longAgo })
    const { certificates } = await certificatesOf(2, { credentials, at })
    agent.peers.serve('/hello', async (from, _, response) => void response.end(from))
    const caller = await startAgent(2, { credentials, state: new Map([[1, at]]) })
    await expect(caller.peers.request('node-1', { method: 'GET', path: '/hello' })).rejects.toThrow()
    await certificates.look()
    expect(expires(certificates.current)).toBeGreaterThan(Date.now())
    const renewed = await startAgent(2, { credentials: certificates.current, state: new Map([[1, at]]) })
    const { status } = await renewed.peers.request('node-1', { method: 'GET', path: '/hello' })
    expect(status).toBe(200)
  })

  it.each([
    ['certifies a new address at which the member answers', 2, true],
    ['does not certify an address at which another member answers', 3, false],
    ['does not certify an address at which no member answers', undefined, false],
  ])('%s', async (_, answering, isNamed) => {
    const there = answering ? await startAgent(answering) : undefined
    await there?.listener.close()
    const address = `127.0.0.2:${there ? await there.listener.listen('127.0.0.2', 0) : 1}`
    const { at } = await voter([1, 2], address)
    const { certificates, saved } = await certificatesOf(2, { at, address })
    await certificates.look()
    await certificates.look()
    expect(saved).toHaveLength(1)
    expect(!!new X509Certificate(certificates.current.cert).checkIP('127.0.0.2')).toBe(isNamed)
  })

  it('renews the certificate after `node rename`', async () => {
    const change = { name: 'gpu-9' }
    const { at } = await voter([1, 2], undefined, change)
    const { certificates } = await certificatesOf(2, { at, change })
    await certificates.look()
    expect(new X509Certificate(certificates.current.cert).checkHost('gpu-9')).toBe('gpu-9')
  })

  // The resolver reads 0x7f000002 as 127.0.0.2, so it serves as a name that needs no DNS server.
  it.each([
    ['certifies a host name at which the member answers', '0x7f000002', true],
    ['does not certify a host name that leads to another machine', '0x7f000003', false],
    ['does not certify a host name that does not resolve', 'bank.invalid', false],
  ])('%s', async (_, name, isNamed) => {
    const there = await startAgent(2)
    await there.listener.close()
    const address = `127.0.0.2:${await there.listener.listen('127.0.0.2', 0)}`
    const change = { inventory: { hostname: name } } as Partial<NodeRow>
    const { at } = await voter([1, 2], address, change)
    const { certificates, saved } = await certificatesOf(2, { at, address, change })
    await certificates.look()
    expect(saved).toHaveLength(1)
    expect(!!new X509Certificate(certificates.current.cert).checkHost(name)).toBe(isNamed)
  })

  it("leaves another node's name and malformed names out of a voter's own certificate", async () => {
    const inventory = { hostname: 'HOST-1', dns_names: ['*.lab.example', '10.0.0.9', 'gpu-2.lab.example'] }
    const { certificates } = await certificatesOf(2, {
      hasKey: true,
      change: { inventory } as Partial<NodeRow>,
    })
    await certificates.look()
    const names = new X509Certificate(certificates.current.cert).subjectAltName
    expect(names).toContain('DNS:gpu-2.lab.example')
    expect(names).not.toMatch(/host-1|\*|10\.0\.0\.9/i)
  })

  it('does not renew the certificate of a removed member', async () => {
    const { at } = await voter([1])
    const { certificates, saved, lines } = await certificatesOf(2, {
      credentials: await credentialsOf(2, { now: longAgo }),
      at,
    })
    await certificates.look()
    expect(saved).toEqual([])
    expect(await lines.with('failed to renew')).toContain('member 2 is not in the cluster')
  })

  it('does not renew a certificate from another CA or cluster', async () => {
    const { at } = await voter()
    const foreign = await createCa('lab')
    for (const more of [{ ca: foreign }, { cluster: 'c2' }]) {
      const { ca, key, cert } = await credentialsOf(2, { ...more, now: longAgo })
      // The client must trust the voter to receive its response.
      const trusting = { ca: 'ca' in more ? (await theCa()).cert : ca, key, cert }
      const { certificates, saved, lines } = await certificatesOf(2, { credentials: trusting, at })
      await certificates.look()
      expect(saved).toEqual([])
      expect(await lines.with('failed to renew')).toContain('no certificate of this cluster')
    }
  })

  it("makes a renewed certificate valid immediately, even if the signer's clock is ahead", async () => {
    const { cert } = await credentialsOf(1, { now: longAgo })
    const ahead = new Date(Date.now() + 400 * day)
    const renewed = await renewNode(cert, {
      ca: await theCa(),
      cluster,
      member: 1,
      name: 'h',
      hosts: [],
      now: ahead,
    })
    expect(new X509Certificate(renewed).validFromDate.getTime()).toBeLessThan(Date.now())
  })
})
