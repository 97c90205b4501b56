import { Map as ImmutableMap } from 'immutable'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { LoopbackNetwork } from '../store/testing/peers.ts'
import { openEnvelope } from './crypto/envelope.ts'
import { KeyRing } from './crypto/key-ring.ts'
import { newClusterKey, sha256Of } from './crypto/seal.ts'
import { credentialsContext, Sealer } from './sealer.ts'
import { type NodeRow, theCluster } from '../state/state.ts'
import { emptyState } from '../state/core/transaction.ts'

const key = newClusterKey()
const context = credentialsContext('registry.lab')
let network: LoopbackNetwork
beforeEach(() => {
  network = new LoopbackNetwork()
})
afterEach(() => network.close())

/** Creates two voters that have the cluster key, and one learner that does not. */
async function sealers(tables: object = {}): Promise<Sealer[]> {
  const ids = ['node-1', 'node-2', 'node-3']
  const row = (id: string, at: number) => [id, { id, member: at + 1 } as NodeRow] as const
  const state = { ...emptyState, ...tables, nodes: ImmutableMap(ids.map(row)) }
  const created: Sealer[] = []
  for (const [at, node] of ids.entries()) {
    const peers = await network.join(node)
    const status = () => ({
      leader: 'node-1',
      isLeader: at === 0,
      term: 1,
      commit: 1,
      applied: 1,
      voters: [1, 2],
      learners: [3],
      leaving: [],
    })
    created.push(
      new Sealer(
        { self: { node, member: at + 1 }, peers, status, state: () => state },
        new KeyRing(
          at < 2 ? [key] : [],
          () => undefined,
          async () => undefined,
        ),
      ),
    )
  }
  return created
}

it('a non-voting node encrypts and decrypts secrets through any reachable Raft voter', async () => {
  const [first, , learner] = await sealers()
  const sealed = (await learner?.seal('a password', context)) ?? ''
  expect(openEnvelope(key, sealed, context)).toBe('a password')
  await network.agents.get('node-1')?.kill()
  expect(await learner?.open(sealed, context)).toBe('a password')
  expect(await first?.open(sealed, context)).toBe('a password')
  await network.agents.get('node-2')?.kill()
  await expect(learner?.open(sealed, context)).rejects.toMatchObject({ code: 'node_unreachable' })
})

it('never decrypts the CA key for a non-voting node', async () => {
  const [voter, , learner] = await sealers()
  const sealed = (await voter?.seal('a key', 'ca-key:c-1')) ?? ''
  await expect(learner?.open(sealed, 'ca-key:c-1')).rejects.toThrow()
  await expect(learner?.open(sealed, context)).rejects.toThrow()
})

it('a non-voting node gets a secret only for an authorized user or to access output storage', async () => {
  const secret = (name: string) => ({
    kind: 'secret',
    id: `ana/${name}`,
    version: 2,
    owner: 'ana',
    visibility: 'private',
    shares: [],
    past: [],
    refs: [],
    spec: { kind: 'storage', url: `https://${name}.lab` },
  })
  const valid = { user: 'ana', expires_at: '2999-01-01T00:00:00Z' }
  const refused = {
    admin: { ...valid, user: 'admin' },
    expired: { ...valid, expires_at: '2000-01-01T00:00:00Z' },
    scoped: { ...valid, scopes: ['experiment:read'] },
    monitoring: { ...valid, only: 'monitoring' },
  }
  const [, , learner] = await sealers({
    users: ImmutableMap({ ana: { role: 'member' }, admin: { role: 'admin' } }),
    tokens: ImmutableMap(Object.entries({ valid, ...refused })).mapKeys((token) => sha256Of(token)),
    resources: ImmutableMap(['lake', 'outputs'].map((name) => [`secret:ana/${name}`, secret(name)] as const)),
    cluster: ImmutableMap({
      [theCluster]: { output_targets: [{ user: 'ana', spec: secret('outputs').spec }] },
    }),
  })
  const open = async (name: string, token?: string) => {
    const bound = `resource:secret:ana/${name}`
    return learner?.open(await learner.seal('a key', bound), bound, token)
  }
  expect(await open('lake@2', 'valid')).toBe('a key')
  expect(await open('outputs@2')).toBe('a key')
  await expect(open('lake@1', 'valid')).rejects.toMatchObject({ code: 'forbidden' })
  for (const token of [undefined, sha256Of('valid'), ...Object.keys(refused)])
    await expect(open('lake@2', token)).rejects.toMatchObject({ code: 'forbidden' })
})
