import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { stateLevel } from '../../../agent/daemon/version.ts'
import { Admission } from '../../../agent/pki/admission.ts'
import { createCa, createKeyAndRequest, memberOf, type Pair } from '../../../agent/pki/crypto/ca.ts'
import { parseJoinToken } from '../../../agent/pki/join-token.ts'
import { seal } from '../../../agent/pki/crypto/seal.ts'
import { caKeyContext, ClusterSigner } from '../../../agent/pki/signer.ts'
import { supportsLevel } from '../../../agent/state/nodes/upgrade.ts'
import { type ClusterRow, theCluster } from '../../../agent/state/state.ts'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { JoinReply, type JoinRequest, JoinToken } from '../../../contract/index.ts'

let served: Served
let ca: Pair
beforeEach(async () => {
  ca = await createCa('lab')
  const admission: { admit?: Admission } = {}
  served = await serve({
    nodes: 1,
    services: { admit: (request) => (admission.admit as Admission).admit(request) },
  })
  const { world } = served
  const state = () => {
    const row = world.log.state.cluster.get(theCluster) as ClusterRow
    const own = { ...row, ca: ca.cert, sealed_ca_key: seal(world.key, ca.key, caKeyContext(row.id)) }
    return { ...world.log.state, cluster: world.log.state.cluster.set(theCluster, own) }
  }
  admission.admit = new Admission(world.cluster, new ClusterSigner(state, () => world.key))
})
afterEach(() => served.close())

const json = { 'content-type': 'application/json' }
const post = (path: string, headers: Record<string, string>, body?: unknown) =>
  served.fetch(path, { method: 'POST', headers, ...(body ? { body: JSON.stringify(body) } : {}) })

/** Creates a join token through the API, as the CLI does, and returns its secret. */
async function secret(): Promise<string> {
  const answer = await post('/api/v2/join-tokens', { authorization: `Bearer ${served.world.logIn()}` })
  return parseJoinToken(JoinToken.parse(await answer.json()).token).secret
}
const host = async (secret: string, name: string): Promise<JoinRequest> => ({
  secret,
  name,
  address: '10.0.0.9:7460',
  state_level: stateLevel,
  request: (await createKeyAndRequest()).request,
})
const join = (request: JoinRequest) => post('/api/v2/cluster/join', json, request)
const codeOf = async (answer: Response) => [answer.status, ((await answer.json()) as { code: string }).code]
const nodes = () => [...served.world.log.state.nodes.values()].map(({ name }) => name)
const refused = [401, 'bad_credentials']

it('refuses a host with an older version, and any host during an upgrade, without spending the token', async () => {
  const request = await host(await secret(), 'host-2')
  expect((await codeOf(await join({ ...request, state_level: undefined })))[1]).toBe('unsupported')
  served.world.report('node-1', { state_level: stateLevel - 1 })
  expect((await codeOf(await join(request)))[1]).toBe('conflict')
  served.world.report('node-1')
  expect((await join(request)).status).toBe(201)
  expect(supportsLevel(served.world.log.state, stateLevel)).toBe(true)
})

describe('attack: reuse of a join token', () => {
  it('rejects a used join token, in a replayed or a new request', async () => {
    const first = await host(await secret(), 'host-2')
    const answer = await join(first)
    expect(answer.status).toBe(201)
    expect(memberOf(JoinReply.parse(await answer.json()).certificate)?.member).toBe(2)
    expect(await codeOf(await join(first))).toEqual(refused)
    expect(await codeOf(await join(await host(first.secret, 'host-3')))).toEqual(refused)
    expect(nodes()).toEqual(['host-1', 'host-2'])
  })

  it('admits only one of five hosts that use a join token concurrently', async () => {
    const token = await secret()
    const requests = await Promise.all([2, 3, 4, 5, 6].map((at) => host(token, `host-${at}`)))
    const statuses = await Promise.all(requests.map(async (request) => (await join(request)).status))
    expect(statuses.toSorted()).toEqual([201, 401, 401, 401, 401])
    expect(nodes()).toHaveLength(2)
  })

  it('expires a join token after one day', async () => {
    const token = await secret()
    const [stored] = served.world.log.state.joinTokens.values()
    expect(Date.parse(stored?.expires_at ?? '') - served.world.now).toBe(24 * 3_600_000)
    const { log } = served.world
    const [sha256] = log.state.joinTokens.keys()
    // Move the expiry into the past.
    log.state = {
      ...log.state,
      joinTokens: log.state.joinTokens.set(sha256 ?? '', {
        expires_at: '2026-02-01T00:00:00.000Z',
        resource_version: 1,
      }),
    }
    expect(await codeOf(await join(await host(token, 'host-2')))).toEqual(refused)
  })

  it('rejects a guessed, truncated or padded join token', async () => {
    const token = await secret()
    for (const guess of ['x'.repeat(43), token.slice(0, -1), `${token}=`])
      expect(await codeOf(await join(await host(guess, 'host-2')))).toEqual(refused)
    expect((await join(await host(token, 'host-2'))).status).toBe(201)
  })

  it("does not consume a join token when the new node's certificate signing request is invalid", async () => {
    const token = await secret()
    const invalid = { ...(await host(token, 'host-2')), request: 'PEM' }
    expect((await join(invalid)).status).toBe(400)
    expect((await join({ ...invalid, request: (await createKeyAndRequest()).request })).status).toBe(201)
  })
})
