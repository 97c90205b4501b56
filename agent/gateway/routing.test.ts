import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { limits } from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Failure } from '../state/state.ts'
import { modelIn } from './worker/bodies.ts'
import { echo, Rig, type TestReplica } from './testing/rig.ts'

let rig: Rig
beforeEach(async () => {
  rig = await Rig.start()
  rig.endpoint('ana/chat')
})

const url = '/endpoints/ana/chat'
const soon = { interval: 5, timeout: 4000 }
const counts = (...replicas: TestReplica[]) => replicas.map(({ requests }) => requests.length)
const inFlight = (count: number) => expect.poll(() => rig.demand.inFlight, soon).toBe(count)
const suspect = (node: string) =>
  rig.world.log.liveness.set(node, { liveness: 'suspect', silent_ms: 4000, usage: null })

/** Sends requests one after another. Each must succeed. */
async function send(count: number): Promise<void> {
  for (let sent = 0; sent < count; sent++) expect((await rig.raw(url)).status).toBe(200)
}

/** Sets the gateway's monotonic clock by hand. Returns the function that advances it. */
function manualClock(): (ms: number) => void {
  let now = performance.now()
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => spy.mockRestore())
  return (ms) => (now += ms)
}

describe('routing', () => {
  it('routes requests round-robin among idle serving replicas, with one connection each', async () => {
    manualClock()
    const replicas = [await rig.replica('ana/chat'), await rig.replica('ana/chat')]
    await send(10)
    expect([counts(...replicas), rig.connects.length]).toEqual([[5, 5], 2])
  })

  it('routes an inference request to the least busy serving replica', async () => {
    const busy = await rig.replica('ana/chat', () => undefined)
    rig.open(`GET ${url}`)
    await once(busy.server, 'request')
    const free = await rig.replica('ana/chat')
    await send(4)
    expect(counts(busy, free)).toEqual([1, 4])
  })

  it('splits canary traffic by weight, and names the revision in a header', async () => {
    rig.endpoint('ana/chat', { target: 2, canary_percent: 15 })
    await rig.replica('ana/chat')
    const canary = await rig.replica('ana/chat', echo, { revision: 2 })
    let named = 0
    for (let sent = 0; sent < 200; sent++)
      if ((await rig.raw(url)).headers['submarine-revision'] === '2') named++
    expect(counts(canary)).toEqual([named])
    // The expected count is 30. It falls outside these bounds less than once in a billion runs.
    expect(named).toBeGreaterThan(3)
    expect(named).toBeLessThan(70)
  })

  it("closes an idle connection to a model server before the server's keep-alive timeout", async () => {
    const advance = manualClock()
    const replica = await rig.replica('ana/chat')
    replica.server.keepAliveTimeout = 0
    await send(1)
    advance(1500)
    await expect.poll(() => replica.sockets.size, soon).toBe(0)
  })

  it('closes each connection to a draining serving replica as soon as the connection is idle', async () => {
    manualClock()
    const old = await rig.replica(
      'ana/chat',
      (request, response) => request.url === '/slow' || response.end(),
    )
    const slow = rig.fetch(`${url}/slow`)
    const [, upstream] = (await once(old.server, 'request')) as [unknown, ServerResponse]
    await send(1)
    expect(old.sockets.size).toBe(2)
    const next = await rig.replica('ana/chat')
    rig.drain(old)
    await expect.poll(() => old.sockets.size, soon).toBe(1)
    await send(2)
    upstream.end('whole')
    expect([await (await slow).text(), counts(old, next)]).toEqual(['whole', [2, 2]])
    await expect.poll(() => old.sockets.size, soon).toBe(0)
  })

  it('avoids a serving replica for a while after it refuses a connection', async () => {
    const advance = manualClock()
    const dead = await rig.replica('ana/chat')
    await rig.replica('ana/chat')
    dead.server.close()
    expect(await (await rig.fetch(url, { json: 'whole' })).json()).toMatchObject({ body: '"whole"' })
    await send(4)
    const attempts = () => rig.connects.filter((task) => task === dead.id).length
    expect(attempts()).toBe(1)
    advance(5000)
    await send(2)
    expect(attempts()).toBe(2)
  })

  it('retries an inference request on a dropped keep-alive connection only if it failed at once', async () => {
    const advance = manualClock()
    const used = new WeakSet()
    const replica = await rig.replica('ana/chat', ({ socket, url }, response) => {
      if (url === '/crash') advance(900)
      if (used.has(socket)) socket.destroy()
      else response.end()
      used.add(socket)
    })
    await send(2)
    expect(counts(replica)).toEqual([3])
    expect([(await rig.raw(`${url}/crash`)).status, counts(replica)]).toEqual([502, [4]])
  })

  it('never retries an inference request that a model server drops on a newly opened connection', async () => {
    const crash = () => rig.replica('ana/chat', ({ socket }) => socket.destroy())
    const replicas = [await crash(), await crash()]
    expect([(await rig.raw(url)).status, counts(...replicas)]).toEqual([502, [1, 0]])
  })

  it('routes to a serving replica on an unresponsive node only if no healthy replica exists', async () => {
    suspect('node-3')
    const doubtful = await rig.replica('ana/chat', echo, { node: 'node-3' })
    await send(1)
    const healthy = await rig.replica('ana/chat')
    await send(3)
    expect(counts(doubtful, healthy)).toEqual([1, 3])
  })
})

describe('request queueing', () => {
  const failure = (count: number, agoMs = 0): Failure => ({
    reason: { code: 'exited', text: message('endpoint.exited') },
    at: new Date(Date.now() - agoMs).toISOString(),
    count,
    at_start: true,
    recovered: false,
  })
  async function refusal(answer: Promise<Response>) {
    const response = await answer
    const { error } = (await response.json()) as { error: { message: string } }
    return [response.status, Number(response.headers.get('retry-after')), error.message]
  }

  it('forwards queued requests when a serving replica is ready, unless the client disconnected', async () => {
    const held = rig.fetch(url, { json: 'waited' })
    const left = rig.open(`POST ${url}`, 'content-length: 500000')
    left.socket.write(Buffer.alloc(500_000))
    const leftSocket = rig.open(`GET ${url}`, 'connection: upgrade', 'upgrade: websocket')
    await inFlight(3)
    for (const { socket } of [left, leftSocket]) socket.destroy()
    await inFlight(1)
    const replica = await rig.replica('ana/chat')
    expect([await (await held).json(), counts(replica)]).toMatchObject([{ body: '"waited"' }, [1]])
  })

  it('queues an inference request for a new replica if the only replica refuses connections', async () => {
    const stopping = await rig.replica('ana/chat')
    stopping.server.close()
    const held = rig.fetch(url)
    await expect.poll(() => rig.connects.length, soon).toBeGreaterThan(0)
    await rig.replica('ana/chat')
    expect((await held).status).toBe(200)
  })

  it('returns 503 with the reason when a request waits too long for a serving replica to start', async () => {
    rig.endpoint('ana/chat', { hold_seconds: 0.05 })
    expect(await refusal(rig.fetch(url))).toEqual([
      503,
      5,
      'Endpoint ana/chat is not available. A replica is starting.',
    ])
  })

  it('returns 503 when a user or an endpoint has too many queued requests', async () => {
    rig.endpoint('ana/chat', { visibility: 'everyone' })
    const users = Array.from({ length: limits.heldPerEndpoint / limits.heldPerUser }, (_, at) => `user-${at}`)
    for (const [at, user] of users.entries()) {
      rig.addUser(user)
      for (let sent = 0; sent < limits.heldPerUser; sent++)
        rig.open(`GET ${url}`, `authorization: Bearer ${rig.keys[user]}`)
      await inFlight((at + 1) * limits.heldPerUser)
      expect((await rig.fetch(url, { as: user })).status).toBe(503)
    }
    expect((await rig.fetch(url)).status).toBe(503)
    expect(rig.demand.begun).toBe(limits.heldPerEndpoint + users.length + 1)
  })

  it('rejects new and queued requests when an endpoint is stopped or deleted', async () => {
    const held = rig.fetch(url)
    await inFlight(1)
    rig.endpoint('ana/chat', { stopped: true })
    for (const answer of [held, rig.fetch(url)])
      expect(await refusal(answer)).toEqual([503, 5, expect.stringContaining('is stopped')])
    rig.endpoint('ana/chat')
    const orphan = rig.fetch(url)
    await inFlight(1)
    rig.change(({ resources }) => ({ resources: resources.clear() }))
    expect((await orphan).status).toBe(404)
  })

  it("shows the log line of an endpoint's failed start only to callers who may read the log", async () => {
    const text = message('server.last_line', { cause: message('endpoint.exited'), line: 'KeyError' })
    rig.endpoint('ana/chat', {
      visibility: 'everyone',
      failure: { ...failure(5), reason: { code: 'exited', text } },
    })
    for (const [user, ending] of [
      ['ana', /KeyError$/],
      ['ben', /code 0\.$/],
    ] as const) {
      const headers = { authorization: `Bearer ${rig.world.logIn(user)}` }
      expect((await refusal(rig.fetch(url, { headers })))[2]).toMatch(ending)
    }
  })

  it('returns 503 instead of queuing requests while an endpoint waits to retry a failed start', async () => {
    rig.endpoint('ana/chat', { failure: failure(5) })
    const [status, wait, text] = await refusal(rig.fetch(url))
    expect([status, text]).toEqual([503, expect.stringContaining('exited with code 0')])
    expect(wait).toBeGreaterThan(20)
    rig.endpoint('ana/chat', { failure: failure(5, 41_000) })
    const held = rig.fetch(url)
    await expect.poll(() => rig.demand, soon).toEqual({ begun: 2, inFlight: 1 })
    rig.endpoint('ana/chat', { failure: failure(1) })
    expect(await refusal(held)).toEqual([503, 1, text])
  })
})

describe('/v1', () => {
  /** Returns the endpoint that got a request of `ana`, or the code of the error. */
  async function routed(model: unknown) {
    const response = await rig.fetch('/v1/chat/completions', { json: { messages: [], model } })
    const { error } = (await response.json()) as { error: { code: string } }
    return response.status === 503 ? rig.metered.at(-1)?.endpoint : `${response.status} ${error.code}`
  }
  const shared = { visibility: 'everyone', hold_seconds: 0 } as const

  it('forwards any POST to the OpenAI-compatible /v1 API unchanged to the model server', async () => {
    await rig.replica('ana/chat')
    const json = { input: 'hi', model: 'chat' }
    const response = await rig.fetch('/v1/responses?a=1', { json })
    expect(await response.json()).toMatchObject({ url: '/v1/responses?a=1', body: JSON.stringify(json) })
    const body = new FormData()
    body.append('file', new Blob(['audio']), 'a.wav')
    body.append('model', 'ana/chat')
    expect((await rig.fetch('/v1/audio/transcriptions', { method: 'POST', body })).status).toBe(200)
  })

  it.each([
    ['before the file', 'Content-Disposition: form-data; name="model"', true],
    ['without quotes', 'Content-Type: text/plain\r\nContent-Disposition: form-data; name=model', false],
  ])('finds the model of a form %s, and not inside the file', async (_, head, isFirst) => {
    const decoy = 'Content-Disposition: form-data; name="model"\r\n\r\nother\r\n'
    const file = `Content-Disposition: form-data; name="file"; filename="model"\r\n\r\n${decoy}`
    const parts = [file, `${head}\r\n\r\nchat`]
    const body = (isFirst ? parts.toReversed() : parts).map((part) => `--b+1\r\n${part}\r\n`).join('')
    expect(await modelIn(Buffer.from(`${body}--b+1--\r\n`), 'multipart/form-data; boundary="b+1"')).toBe(
      'chat',
    )
  })

  it("names the right route when a request does not fit the model's task", async () => {
    rig.endpoint('ana/embed', { task: 'embedding', hold_seconds: 0 })
    rig.endpoint('ana/both', { task: 'chat', args: ['--embeddings'], hold_seconds: 0 })
    rig.endpoint('ana/vision', { task: 'image-classification', protocols: ['mlflow'] })
    const post = (path: string, model: string) => rig.fetch(path, { json: { model } })
    expect(await (await post('/v1/chat/completions?a', 'embed')).text()).toContain('Use POST /v1/embeddings.')
    expect(await (await post('/v1/embeddings', 'vision')).text()).toContain(
      '/endpoints/ana/vision/invocations',
    )
    expect(await routed('embed')).toBe('400 wrong_route')
    expect(rig.demand.begun).toBe(0)
    for (const model of ['embed', 'both']) expect((await post('/v1/embeddings', model)).status).toBe(503)
  })

  it("resolves a model name without an owner to the caller's endpoint, then an admin's or team's", async () => {
    rig.world.addTeam('nlp', { ana: 'member', ben: 'member' })
    for (const id of ['ana/chat', 'admin/chat', 'admin/big', 'ben/big', 'ben/trap', 'admin/both'])
      rig.endpoint(id, shared)
    for (const id of ['ben/ours', 'ben/both'])
      rig.endpoint(id, { ...shared, visibility: 'team', team: 'nlp' })
    rig.endpoint('admin/private')
    rig.endpoint('ana/onnx', { protocols: ['oip'] })
    const found = { chat: 'ana/chat', big: 'admin/big', ours: 'ben/ours', 'ben/trap': 'ben/trap' }
    for (const [model, endpoint] of Object.entries(found)) expect(await routed(model)).toBe(endpoint)
    const missing = ['trap', 'both', 'private', 'admin/private', 'onnx', 'none']
    expect(await Promise.all(missing.map(routed))).toEqual(missing.map(() => '404 model_not_found'))
    expect(await routed(7)).toBe('400 missing_model')
  })

  it('lists the models that the caller may use', async () => {
    rig.endpoint('ben/open', shared)
    rig.endpoint('ben/private')
    rig.endpoint('ana/onnx', { protocols: [] })
    const chat = { id: 'ana/chat', object: 'model', created: 1_772_352_000, owned_by: 'ana' }
    const get = async (path: string) => (await rig.fetch(`/v1/models${path}`)).json()
    expect(await get('')).toMatchObject({ object: 'list', data: [chat, { id: 'ben/open' }] })
    for (const id of ['chat', 'ana/chat', 'ana%2Fchat']) expect(await get(`/${id}`)).toEqual(chat)
    expect(await get('/ben/private')).toMatchObject({ error: { code: 'model_not_found' } })
    expect(rig.demand.begun).toBe(0)
  })

  it.each([
    ['{ "model" : "a" }', 'a'],
    ['{"tools":[{"model":"b"},1],"x":{"model":"b","y":1},"model":"a"}', 'a'],
    [String.raw`{"prompt":"\\\",\"model\":\"b\" {[\\","model":"ana\/a"}`, 'ana/a'],
    [`{"prompt":"${'x,'.repeat(100_000)}","model":"a"}`, 'a'],
    ['[{"model":"b"}]', undefined],
    ['{"model":null}', undefined],
    ['not JSON', undefined],
    [`{${'"a":1,'.repeat(255)}"model":"a"}`, 'a'],
    [`{${'"a":1,'.repeat(256)}"model":"a"}`, undefined],
  ])(
    'routes an inference request only by the top-level "model" field of its JSON (case %#)',
    async (json, model) => {
      expect(await modelIn(Buffer.from(json))).toBe(model)
    },
  )
})
