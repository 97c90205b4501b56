import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { UsageMeter } from '../../agent/gateway/usage-meter.ts'
import type { World } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { replicaFamily, trafficFamilies } from '../../agent/monitoring/endpoints.ts'
import { endpointOf, type EndpointRow } from '../../agent/state/resources/endpoints.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { createTrialKey } from '../../cli/commands/serving/api-key.ts'
import { createClient, ProblemError } from '../../contract/index.ts'

let served: Served
let world: World
let meters: UsageMeter[]
let chat: EndpointRow
const meter = (at: number) => meters[at] as UsageMeter
const clientOf = (token: string) =>
  createClient((path, init) =>
    served.fetch(path, {
      ...init,
      headers: { ...(init.headers as object), authorization: `Bearer ${token}` },
    }),
  )
const as = (user: string) => clientOf(world.logIn(user))
const cli = (user: string, ...args: string[]) =>
  runCli(args, { env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: world.logIn(user) } })

beforeEach(async () => {
  served = await serve({
    services: { traffic: { flushAll: () => meter(0).flushAll(), stats: (id) => meter(0).stats(id) } },
  })
  world = served.world
  meters = world.agents.map((agent) => new UsageMeter(agent, () => world.now))
  for (const user of ['ana', 'ben', 'eve']) world.addUser(user)
  const body = {
    command: 'serve {port}',
    environment: { image: 'llm' },
    protocol: 'openai',
    min_replicas: 0,
  } as const
  await as('ana').call('endpoints.put', { params: { endpoint: 'chat' }, body })
  chat = endpointOf(world.log.state, 'ana/chat') as EndpointRow
})
afterEach(async () => {
  await Promise.all(meters.map((one) => one.close()))
  await served.close()
})

const begin = (at: number, name: string) => meter(at).begin({ kind: 'user', name, role: 'member' }, chat)
/** Passes one response with 10 prompt and 20 completion tokens through the gateway of an agent. */
function call(at: number, user: string, status = 200): void {
  begin(at, user).end(status, status === 200 ? { prompt: 10, completion: 20 } : undefined)
}
const recorded = () => [...world.log.state.calls.values()].map(({ requests }) => requests)

describe('token accounting', () => {
  it("shows a user's cluster-wide usage of an endpoint only to that user and the endpoint's owner", async () => {
    call(1, 'ben')
    call(2, 'ben')
    call(0, 'ana')
    const report = async (user: string) => (await cli(user, 'cluster', 'usage', '--by', 'endpoint')).stdout
    expect(await report('ana')).toMatch(/ana\/chat +ana +1 +10 +20\nana\/chat +ben +2 +20 +40\ntotal +- +3 /)
    expect(await report('ben')).toMatch(/TOKENS\nana\/chat +ben +2 +20 +40\ntotal +- +2 /)
    expect(await report('eve')).not.toContain('ana/chat')
    expect((await cli('ben', 'cluster', 'usage')).stdout).toMatch(
      /REQUESTS +PROMPT-TOKENS.*\nben .* 2 +20 +40\n/,
    )
    expect((await cli('ben', 'cluster', 'usage', '--by', 'detail', '--csv')).stdout).toContain(
      ',ana/chat,2,20,40,,0,,,0\r\n',
    )
  })

  it('a serving gateway buffers usage counts while there is no leader, and saves them at shutdown', async () => {
    world.log.setLeader(null)
    call(0, 'ben')
    await meter(0).flushAll()
    world.log.setLeader('node-1')
    expect(recorded()).toEqual([])
    await meter(0).close()
    expect(recorded()).toEqual([1])
  })

  it.each([true, false])(
    'counts a resent report of endpoint usage only once (first attempt applied: %s)',
    async (isApplied) => {
      vi.spyOn(world.cluster, 'propose').mockImplementationOnce(async (command, actor) => {
        if (isApplied) world.log.propose(command, actor)
        throw new ProblemError('outcome_unknown')
      })
      call(0, 'ben')
      await meter(0).flushAll()
      call(0, 'ben')
      await meter(0).flushAll()
      expect(recorded()).toEqual([2])
    },
  )
})

it("a serving endpoint's rate limit counts the requests on all nodes together", async () => {
  const set = await cli('admin', 'cluster', 'quota', 'set', 'user:ben', '--tokens-per-minute', '10')
  expect(set.stdout).toMatch(/TOKENS\/MIN\nuser:ben .* 10\n/)
  call(0, 'ben')
  await meter(0).shareCharges()
  expect(() => call(1, 'ben')).toThrow('limited to 10 tokens per minute')
  expect(() => call(1, 'ana')).not.toThrow()
})

it("a serving endpoint's request statistics combine the data of all reachable nodes", async () => {
  const stats = (user: string) => as(user).call('endpoints.stats', { params: { endpoint: 'ana/chat' } })
  call(0, 'ana')
  call(1, 'ben', 502)
  call(2, 'ben')
  begin(1, 'ben')
  world.now += 10_000
  Object.assign(world.agents[2]?.peers ?? {}, { unreachable: true })
  const { points, ...now } = await stats('ana')
  expect(now).toEqual({ in_flight: 1, step_seconds: 10, missing_nodes: ['host-3'] })
  expect(points).toHaveLength(360)
  expect(points.slice(-2)).toMatchObject([
    { requests_per_second: 0.2, errors_per_second: 0.1, tokens_per_second: 2, p95_ms: expect.any(Number) },
    { at: '2026-03-01T08:00:10.000Z', requests_per_second: 0, p50_ms: null },
  ])
  await expect(stats('eve')).rejects.toMatchObject({ code: 'not_found' })
})

it('exports Prometheus metrics for a serving endpoint until the endpoint is deleted', async () => {
  const samples = () =>
    [...trafficFamilies(world.log.state, meter(0).trafficOf), replicaFamily(world.log.state)].flatMap(
      (family) =>
        family.samples.map(
          ({ suffix = '', labels = {}, value }) =>
            `${family.name}${suffix} ${Object.values(labels).join()} ${value}`,
        ),
    )
  call(0, 'ben')
  call(0, 'ben', 503)
  begin(0, 'ben')
  expect(samples()).toEqual(
    expect.arrayContaining([
      'submarine_endpoint_requests_total ana/chat,2xx 1',
      'submarine_endpoint_requests_total ana/chat,5xx 1',
      'submarine_endpoint_tokens_total ana/chat,completion 20',
      'submarine_endpoint_requests_in_flight ana/chat 1',
      'submarine_endpoint_request_duration_seconds_bucket ana/chat,+Inf 2',
      'submarine_cluster_endpoint_replicas ana/chat,ready 0',
    ]),
  )
  await as('ana').call('endpoints.delete', { params: { endpoint: 'chat' } })
  expect(samples()).toEqual([])
  expect(meter(0).trafficOf('ana/chat')).toBeUndefined()
})

describe('API keys', () => {
  it('creates, lists and revokes an inference API key that cannot call the management API', async () => {
    const key = clientOf((await cli('ana', 'endpoint', 'api-key', 'create', 'laptop')).stdout.trim())
    expect((await cli('ana', 'endpoint', 'api-key', 'list')).stdout).toMatch(/^ID.*\n\S+ +ana +laptop .*\n$/)
    const refused = { code: 'forbidden' }
    await expect(key.call('endpoints.list', {})).rejects.toMatchObject(refused)
    await expect(key.call('usage.get', {})).rejects.toMatchObject(refused)
    const change = { old: 'ana', new: 'a long new password' }
    await expect(key.call('me.set_password', { body: change })).rejects.toMatchObject(refused)
    expect(await createTrialKey(key)).toBeUndefined()
    expect(await cli('ana', 'endpoint', 'api-key', 'delete', 'laptop')).toMatchObject({ code: 0 })
    await expect(key.call('me.get', {})).rejects.toMatchObject({ code: 'unauthenticated' })
  })

  it('`serve` retains at most 20 of the API keys that it creates, and never revokes other keys', async () => {
    await cli('ana', 'endpoint', 'api-key', 'create', 'laptop')
    const client = as('ana')
    for (let times = 0; times < 22; times++) await createTrialKey(client)
    const names = [...world.log.state.tokens.values()].flatMap(({ name }) => name ?? [])
    expect(names.toSorted()).toEqual(['laptop', ...Array<string>(20).fill('submarine serve')])
  })
})

it('ps lists notebooks and endpoints in JSON, but no endpoint without replicas', async () => {
  const { stdout } = await cli('ana', 'ps', '-o', 'json')
  expect(JSON.parse(stdout)).toMatchObject({ items: [], notebooks: [], endpoints: [] })
})
