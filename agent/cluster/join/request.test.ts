import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test } from 'vitest'
import { type JoinReply, ProblemError } from '../../../contract/index.ts'
import { createCa, createKeyAndRequest, fingerprint, type Pair, signNode } from '../../pki/crypto/ca.ts'
import { requestJoin } from './request.ts'
import { encodeJoinToken, parseJoinToken } from '../../pki/join-token.ts'

const servers: Server[] = []
afterEach(() => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    server.close()
  }
})

const secret = 'the one-use secret'

interface Agent {
  readonly address: string
  /** The method, URL and body of each request received. */
  readonly requests: string[]
}

/** Starts a fake agent that presents a certificate chain and responds with `answer`. */
async function agent(
  ca: Pair,
  answer: (body: string) => Promise<[number, object]> | [number, object],
  more: { chain?: string; now?: Date; member?: number } = {},
): Promise<Agent> {
  const { key, request } = await createKeyAndRequest()
  const { now } = more
  const cert = await signNode({
    ca,
    request,
    cluster: 'c1',
    member: 1,
    name: 'host-1',
    hosts: [],
    ...(now ? { now } : {}),
  })
  const requests: string[] = []
  const handler: RequestListener = (incoming, response) => {
    void (async () => {
      const body = await text(incoming)
      requests.push(`${incoming.method} ${incoming.url} ${body}`)
      const [status, reply] = await answer(body)
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(reply))
    })()
  }
  const server = createServer({ key, cert: cert + (more.chain ?? `\n${ca.cert}`) }, handler)
  servers.push(server)
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, requests }
}

const problem = (error: ProblemError): [number, object] => [error.status, error.toProblem()]

/** Returns a handler that accepts the join and signs a certificate for member 5. */
const admitting =
  (ca: Pair, more: { member?: number; cluster?: string; signer?: Pair; ca?: string } = {}) =>
  async (body: string): Promise<[number, JoinReply]> => {
    const { request } = JSON.parse(body) as { request: string }
    const { member = 5, cluster = 'c1', signer = ca } = more
    const certificate = await signNode({
      ca: signer,
      request,
      cluster: 'c1',
      member: 5,
      name: 'host-5',
      hosts: [],
    })
    const peers = [{ member: 1, address: '10.0.0.1:7460' }]
    return [
      201,
      {
        cluster: { id: cluster, name: 'lab' },
        member,
        node: 'node-5',
        certificate,
        ca: more.ca ?? ca.cert,
        peers,
      },
    ]
  }

const tokenFor = (ca: Pair, ...agents: (Agent | string)[]) =>
  encodeJoinToken({
    addresses: agents.map((one) => (typeof one === 'string' ? one : one.address)),
    ca_sha256: fingerprint(ca.cert),
    secret,
  })

async function joiner() {
  return { name: 'host-5', address: '10.0.0.5:7460', request: (await createKeyAndRequest()).request }
}

const oneRound = { rounds: 1 }

test('a joining node sends the join secret and receives its certificate', async () => {
  const ca = await createCa('lab')
  const one = await agent(ca, admitting(ca))
  const reply = await requestJoin(tokenFor(ca, one), await joiner(), oneRound)
  expect([reply.member, reply.node, reply.ca]).toEqual([5, 'node-5', ca.cert])
  expect(one.requests).toHaveLength(1)
  expect(one.requests[0]).toMatch(/^POST \/api\/v2\/cluster\/join /)
  expect(one.requests[0]).toContain(secret)
})

test('a node sends no join request to a cluster that does not match its join token', async () => {
  const ca = await createCa('lab')
  const other = await createCa('lab')
  const impostor = await agent(other, admitting(other))
  await expect(requestJoin(tokenFor(ca, impostor), await joiner(), oneRound)).rejects.toMatchObject({
    code: 'bad_credentials',
  })
  expect(impostor.requests).toEqual([])
})

test('sends no join request to a server whose certificate the CA did not sign', async () => {
  const ca = await createCa('lab')
  const other = await createCa('lab')
  // The CA certificate is public, so an attacker can append it to any chain.
  const impostor = await agent(other, admitting(other), { chain: `\n${other.cert}\n${ca.cert}` })
  await expect(requestJoin(tokenFor(ca, impostor), await joiner(), oneRound)).rejects.toThrow()
  expect(impostor.requests).toEqual([])
})

test('reports "not yet valid" when a join fails because of clock skew', async () => {
  const ca = await createCa('lab')
  const later = new Date(Date.now() + 7 * 86_400_000)
  const one = await agent(ca, admitting(ca), { now: later })
  await expect(requestJoin(tokenFor(ca, one), await joiner(), oneRound)).rejects.toThrow(/not yet valid/)
  expect(one.requests).toEqual([])
})

test('a joining node tries the next address when an agent is down or has no leader', async () => {
  const ca = await createCa('lab')
  const leaderless = await agent(ca, () => problem(new ProblemError('no_leader')))
  const good = await agent(ca, admitting(ca))
  const token = tokenFor(ca, '127.0.0.1:1', leaderless, good)
  expect((await requestJoin(token, await joiner(), oneRound)).member).toBe(5)
  expect([leaderless.requests.length, good.requests.length]).toEqual([1, 1])
})

test('lists the error of each address when all join addresses fail', async () => {
  const ca = await createCa('lab')
  const leaderless = await agent(ca, () => problem(new ProblemError('no_leader', 'no leader now')))
  const token = tokenFor(ca, '127.0.0.1:1', leaderless)
  await expect(requestJoin(token, await joiner(), oneRound)).rejects.toMatchObject({
    code: 'node_unreachable',
    message: expect.stringMatching(
      /127\.0\.0\.1:1: .*ECONNREFUSED.*; 127\.0\.0\.1:\d+: no leader now/,
    ) as unknown,
  })
})

test('a node keeps trying to join the cluster until a leader is elected', async () => {
  const ca = await createCa('lab')
  let attempts = 0
  const admit = admitting(ca)
  const one = await agent(ca, (body) =>
    ++attempts < 3 ? problem(new ProblemError('no_leader')) : admit(body),
  )
  const reply = await requestJoin(tokenFor(ca, one), await joiner(), { rounds: 3, pauseMs: 1 })
  expect([reply.member, attempts]).toEqual([5, 3])
})

test('a joining node waits longer for a busy cluster, and then says what to check', async () => {
  const ca = await createCa('lab')
  let attempts = 0
  const admit = admitting(ca)
  const one = await agent(ca, (body) => (++attempts === 5 ? admit(body) : problem(new ProblemError('busy'))))
  const join = async () => requestJoin(tokenFor(ca, one), await joiner(), { pauseMs: 1 })
  expect((await join()).member).toBe(5)
  await expect(join()).rejects.toHaveProperty('hint', expect.stringContaining('submarine node list'))
})

test('a joining node tries no other address after its join token is rejected', async () => {
  const ca = await createCa('lab')
  const used = new ProblemError('bad_credentials', 'the token was used', { hint: 'make a new one' })
  const one = await agent(ca, () => problem(used))
  const two = await agent(ca, admitting(ca))
  await expect(requestJoin(tokenFor(ca, one, two), await joiner())).rejects.toMatchObject({
    code: 'bad_credentials',
    message: 'the token was used',
    hint: 'make a new one',
  })
  expect([one.requests.length, two.requests.length]).toEqual([1, 0])
})

test('rejects a join reply whose certificate has the wrong member, cluster or CA', async () => {
  const ca = await createCa('lab')
  const other = await createCa('lab')
  for (const wrong of [{ member: 6 }, { cluster: 'c2' }, { signer: other }, { ca: other.cert }]) {
    const one = await agent(ca, admitting(ca, wrong))
    await expect(requestJoin(tokenFor(ca, one), await joiner(), oneRound)).rejects.toThrow(
      /invalid certificate/,
    )
  }
})

test('times out a join when the agent does not respond', async () => {
  const ca = await createCa('lab')
  const one = await agent(ca, () => new Promise(() => undefined))
  await expect(
    requestJoin(tokenFor(ca, one), await joiner(), { rounds: 1, timeoutMs: 300 }),
  ).rejects.toMatchObject({ code: 'node_unreachable' })
})

const ticket = { addresses: ['10.0.0.1:7460', '[2001:db8::1]:7460'], ca_sha256: 'a'.repeat(64), secret }
const tokenOf = (value: unknown) => `sdcj1.${Buffer.from(JSON.stringify(value)).toString('base64url')}`

test('parses a join token with surrounding whitespace', () => {
  const token = encodeJoinToken(ticket)
  expect(token).toMatch(/^sdcj1\.[A-Za-z0-9_-]+$/)
  expect(parseJoinToken(`  ${token}\n`)).toEqual(ticket)
})

test.each([
  ['', /does not start with "sdcj1\."/],
  ['sdc_abc', /does not start with/],
  ['sdcj2.abc', /newer version/],
  ['sdcj1.', /invalid characters/],
  ['sdcj1.a b', /invalid characters/],
  [encodeJoinToken(ticket).slice(0, -9), /truncated or corrupt/],
  [tokenOf(5), /is corrupt/],
  [tokenOf({ ...ticket, addresses: [] }), /addresses/],
  [tokenOf({ ...ticket, addresses: ['10.0.0.1'] }), /addresses\.0: expected HOST:PORT/],
  [tokenOf({ ...ticket, ca_sha256: 'abc' }), /ca_sha256/],
  [tokenOf({ ...ticket, secret: 'short' }), /secret/],
  [`sdcj1.${'A'.repeat(20_000)}`, /invalid characters/],
])('explains why the join token %j is invalid', (token, reason) => {
  expect(() => parseJoinToken(token)).toThrow(reason)
})
