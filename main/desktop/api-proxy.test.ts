import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { makeAuthority, type TestAuthority } from '../../cli/testing/certificates.ts'
import { DoubleAgent, DoubleCluster } from '../../cli/testing/double-agent.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { type ApiProxy, createApiProxy } from './api-proxy.ts'
import type { PageRequest } from './initiator.ts'
import { CurrentCluster } from './current-cluster.ts'

let authority: TestAuthority
let doubles: DoubleCluster
let cluster: CurrentCluster
let proxy: ApiProxy
let learnt: number
let learn: () => Promise<void>
let noted: unknown[]

beforeAll(async () => {
  authority = await makeAuthority()
})
beforeEach(async () => {
  doubles = new DoubleCluster(authority)
  await DoubleAgent.start(doubles)
  await DoubleAgent.start(doubles)
  learnt = 0
  cluster = new CurrentCluster()
  noted = []
  learn = () => Promise.resolve(void learnt++)
  proxy = createApiProxy(
    cluster,
    () => learn(),
    (what) => noted.push(what),
  )
  show(doubles.agents.map((agent) => agent.origin))
})
afterEach(() => {
  cluster.select(undefined)
  doubles.agents.forEach((agent) => agent.kill())
})

const show = (addresses: string[], ca = authority.ca) =>
  cluster.select({ id: 'c1', name: 'lab', addresses, ca })

/** Sends a request as Electron would. By default it comes from the console page. */
function fromPage(
  path: string,
  init: RequestInit = {},
  initiatorOrigin: string | undefined = 'app://console',
) {
  const request: PageRequest = Object.assign(new Request(`app://console${path}`, init), {
    ...(initiatorOrigin ? { initiatorOrigin } : {}),
  })
  return proxy.handle(request)
}
const logIn = (password = 'right') =>
  fromPage('/api/v2/login', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ user: 'admin', password }),
  })
const post = (path: string, body: unknown) =>
  fromPage(path, {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { 'content-type': 'application/json' },
  })
const codeOf = async (response: Response) => ((await response.json()) as { code: string }).code

describe('login', () => {
  it('the desktop app adds the login token to API requests without exposing it to the UI', async () => {
    expect((await fromPage('/api/v2/nodes')).status).toBe(401)
    const answer = await logIn()
    expect(answer.status).toBe(201)
    expect(answer.headers.has('set-cookie')).toBe(false)
    expect(await answer.json()).toMatchObject({ user: 'admin', token: '' })
    expect(learnt).toBe(1)
    const nodes = await fromPage('/api/v2/nodes', {
      headers: { cookie: 'a=b', authorization: 'Bearer other' },
    })
    expect(nodes.status).toBe(200)
    const sent = doubles.agents[0]?.requests.at(-1)?.headers
    expect(sent?.authorization).toBe(`Bearer ${cluster.token}`)
    expect(sent?.cookie).toBeUndefined()
    expect((await fromPage('/api/v2/login', { method: 'DELETE' })).status).toBe(204)
    expect((await fromPage('/api/v2/nodes')).status).toBe(401)
  })

  it('the desktop app reports 401 and saves no login token after a wrong password', async () => {
    const answer = await logIn('wrong')
    expect([answer.status, await codeOf(answer)]).toEqual([401, 'bad_credentials'])
    expect(cluster.token).toBeUndefined()
  })

  it("the desktop app discovers the cluster's nodes once a one-time password has been changed", async () => {
    const refused = new ProblemError('forbidden', 'choose a password first')
    learn = () => Promise.reject(refused)
    const answer = await logIn()
    expect([answer.status, noted]).toEqual([201, [refused]])
    expect((await fromPage('/api/v2/nodes')).status).toBe(200)
    learn = () => Promise.resolve(void learnt++)
    const headers = { 'content-type': 'application/json' }
    const body = JSON.stringify({ old: 'right', new: 'chosen by her' })
    expect((await fromPage('/api/v2/me/password', { method: 'PUT', headers, body })).status).toBe(204)
    expect(learnt).toBe(1)
  })

  it('the desktop app completes an OAuth device login without exposing the token to the UI', async () => {
    expect((await post('/api/v2/login/google/device', {})).status).toBe(201)
    const answer = await post('/api/v2/login/google/device/poll', { handle: 'h' })
    expect(await answer.json()).toMatchObject({ login: { user: 'ana', token: '' } })
    expect([cluster.token, learnt]).toEqual(['known-token', 1])
  })

  it("the desktop app does not send one cluster's token to another cluster", async () => {
    await logIn()
    cluster.select({
      id: 'other',
      name: 'other',
      addresses: [doubles.agents[0]?.origin ?? ''],
      ca: authority.ca,
    })
    expect((await fromPage('/api/v2/nodes')).status).toBe(401)
  })
})

describe('request checks', () => {
  it.each([
    ['https://evil.example', 'GET'],
    ['app://console.evil', 'GET'],
    ['null', 'POST'],
    ['', 'POST'],
  ])("the desktop app's API proxy rejects the origin %j for a %s request", async (origin, method) => {
    const answer = await fromPage('/api/v2/nodes', { method }, origin)
    expect([answer.status, await codeOf(answer)]).toEqual([403, 'foreign_origin'])
    expect(doubles.agents[0]?.requests).toEqual([])
  })

  it('API requests in the desktop app fail until the user selects a cluster', async () => {
    cluster.select(undefined)
    expect(await codeOf(await fromPage('/api/v2/nodes'))).toBe('no_leader')
  })
})

describe('request forwarding', () => {
  it('the desktop app rejects an agent whose certificate is signed by another CA', async () => {
    show([doubles.agents[0]?.origin ?? ''], (await makeAuthority()).ca)
    const answer = await fromPage('/api/v2/version')
    expect(await answer.json()).toMatchObject({
      code: 'no_leader',
      hint: expect.stringContaining('add the connection again') as string,
    })
    expect(doubles.agents[0]?.requests).toEqual([])
  })

  it('the desktop app fails over to another agent when the first is down', async () => {
    await logIn()
    doubles.agents[0]?.kill()
    expect((await fromPage('/api/v2/nodes')).status).toBe(200)
  })

  it('the desktop app creates no duplicate experiment when an agent dies during submission', async () => {
    await logIn()
    const [first] = doubles.agents
    if (first) first.beforeAnswer = (request, agent) => request.id === 'experiments.create' && agent.kill()
    const answer = await post('/api/v2/experiments', { name: 'a', command: 'true' })
    expect(answer.status).toBe(201)
    expect(doubles.experiments.size).toBe(1)
  })

  it('the desktop app retries a request while there is no Raft leader, but not on other errors', async () => {
    await logIn()
    let refusals = 3
    for (const agent of doubles.agents)
      agent.beforeAnswer = () => {
        if (refusals-- > 0) throw new ProblemError('no_leader')
      }
    expect((await fromPage('/api/v2/nodes')).status).toBe(200)
    expect(refusals).toBeLessThan(0)
    expect(await codeOf(await fromPage('/api/v2/experiments/nothing'))).toBe('not_found')
  })

  it('the desktop app streams an upload that is too large to buffer', async () => {
    await logIn()
    const data = Buffer.alloc(3 * 1024 ** 2, 5)
    const body = new Blob([data]).stream()
    const answer = await fromPage('/api/v2/blobs', { method: 'POST', body, duplex: 'half' })
    expect(answer.status).toBe(201)
    expect([...doubles.blobs.values()][0]?.equals(data)).toBe(true)
  })

  it("the desktop app's API proxy supports HTTP range requests", async () => {
    await logIn()
    doubles.add({ name: 'a', command: 'true' })
    doubles.artifacts.push({
      task: 't',
      attempt: 1,
      path: 'f',
      type: 'file',
      mode: 0o644,
      mtime_us: 0,
      bytes: 5,
      sha256: '',
      copies: 2,
      data: Buffer.from('01234'),
    })
    const answer = await fromPage('/api/v2/experiments/exp-1/artifacts/t/f', {
      headers: { range: 'bytes=2-' },
    })
    expect([answer.status, answer.headers.get('content-range')]).toEqual([206, 'bytes 2-4/5'])
    expect(answer.headers.get('content-security-policy')).toMatch(/^sandbox;/)
    expect(await answer.text()).toBe('234')
  })
})

describe('streams', () => {
  const open = new Set<ServerResponse>()
  let server: https.Server
  const opened: () => void = () => undefined
  let closed: () => void = () => undefined

  beforeEach(async () => {
    open.clear()
    server = https.createServer(await authority.issue(), (req, res) => {
      void buffer(req).then(() => {
        res.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders()
        open.add(res)
        res.on('close', () => {
          open.delete(res)
          closed()
        })
        opened()
      })
    })
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    show([`https://127.0.0.1:${(server.address() as AddressInfo).port}`])
  })
  afterEach(() => {
    server.closeAllConnections()
    server.close()
  })

  it("the desktop app's API proxy forwards streamed events without buffering", async () => {
    const answer = await fromPage('/api/v2/watch')
    const reader = answer.body?.getReader()
    const [response] = open
    for (const line of ['one', 'two', 'three']) {
      // The next line is written only after the one before was read: buffering would hang here.
      response?.write(`data: ${line}\n\n`)
      const { value } = (await reader?.read()) ?? {}
      expect(Buffer.from(value ?? []).toString()).toBe(`data: ${line}\n\n`)
    }
    await reader?.cancel()
  })

  it.each(['its body', 'its request'])(
    'the desktop app closes all 100 streams to the agent when each request cancels %s',
    async (what) => {
      const none = new Promise<void>((resolve) => {
        let endings = 0
        closed = () => {
          if (++endings === 100 && open.size === 0) resolve()
        }
      })
      const pages = await Promise.all(
        Array.from({ length: 100 }, async () => {
          const controller = new AbortController()
          const answer = await fromPage('/api/v2/watch', { signal: controller.signal })
          return { controller, answer }
        }),
      )
      expect(open.size).toBe(100)
      for (const { controller, answer } of pages)
        if (what === 'its body') await answer.body?.cancel()
        else controller.abort()
      await none
      expect(open.size).toBe(0)
    },
  )

  it('the desktop app reports a stream error to the UI when the agent connection breaks', async () => {
    const answer = await fromPage('/api/v2/watch')
    const reader = answer.body?.getReader()
    open.forEach((response) => response.destroy())
    await expect(reader?.read()).rejects.toThrow()
  })

  it('the desktop app closes its streams from a cluster when the user deselects that cluster', async () => {
    const answer = await fromPage('/api/v2/watch')
    cluster.select(undefined)
    await expect(answer.text()).rejects.toThrow()
  })
})
