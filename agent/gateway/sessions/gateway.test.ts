import { once } from 'node:events'
import { createServer, type IncomingMessage, request } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { json, text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { portForwardProtocol } from '../../../contract/api/port-forward.ts'
import { TokenReader } from '../../api/access/actors.ts'
import { admin, World } from '../../api/testing/world.ts'
import type { SessionRow } from '../../kinds/notebook/state.ts'
import { noReplicas } from '../testing/closed.ts'
import { GatewayListener } from '../listener.ts'
import { SessionGateway } from './gateway.ts'

/** Serves a session of ana on a subdomain. Its server echoes the request's headers, and tries to set a cookie. */
async function start() {
  const world = await World.create(1)
  world.addUser('ana')
  world.addSession('ana', 'lab')
  world.run('ses-lab')
  world.log.propose({ type: 'environment.settings', settings: { session_url: 'https://*.nb.lab' } }, admin)
  const server = createServer(({ headers, url }, response) => {
    response
      .writeHead(200, { 'set-cookie': 'submarine_login=forged', 'service-worker-allowed': '/' })
      .write(JSON.stringify(headers))
    if (!url?.endsWith('/stream')) response.end()
  })
  // Like an editor, it turns a connection into one to a port. Only 7860 has a web app.
  const app = createServer(({ headers, url }, response) => {
    const cookies = ['xsrf=1; Path=/; Domain=nb.lab', 'login=2; HttpOnly', 'submarine_login=forged']
    response
      .writeHead(200, { 'set-cookie': cookies, location: String(headers['x-go-to'] ?? '') })
      .end(JSON.stringify({ ...headers, url }))
  })
  server.on('upgrade', ({ url = '' }, socket) => {
    const port = /\/submarine\/ports\/(\d+)$/.exec(url)?.[1]
    const switched = 'HTTP/1.1 101 -\r\nconnection: upgrade\r\nupgrade: tcp\r\n\r\n'
    socket.on('error', () => undefined)
    if (port === '666')
      return void socket.once('data', () => socket.end(switched)).write('HTTP/1.1 101 -\r\n\r\n')
    if (port !== '7860' && port !== '22') return void socket.end(`HTTP/1.1 ${port ? 502 : 200} -\r\n\r\n`)
    socket.write(switched)
    if (port === '22') socket.once('data', () => socket.end('SSH-2.0\r\n'))
    else app.emit('connection', socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const { state } = world.log
  world.log.state = {
    ...state,
    tasks: state.tasks.map((task) => ({ ...task, server: { port, ready: true, since: '' } })),
  }
  const tokens = new TokenReader(
    () => world.now,
    () => undefined,
  )
  const sessions = new SessionGateway({
    ...world.deps(),
    identify: (token) => tokens.read(world.log.state, token),
    connect: async () => connect(port, '127.0.0.1'),
  })
  const listener = new GatewayListener(noReplicas(world.cluster), sessions)
  await listener.listenLoopback(0)
  onTestFinished(() => listener.close(0).then(() => void server.close()))
  const get = async (path: string, more: Record<string, string> = {}, method = 'GET') => {
    const sent = request({
      method,
      host: '127.0.0.1',
      port: listener.ports.loopback,
      path,
      headers: { host: 's0.nb.lab', ...more },
      agent: false,
    })
    return ((await once(sent.end(), 'response')) as [IncomingMessage])[0]
  }
  const link = new URL(
    await sessions.link(state.workloads.get('ses-lab') as SessionRow, 'lab', world.logIn('ana'), ''),
  )
  const cookie = (await get(link.pathname)).headers['set-cookie']?.[0]?.split(';')[0] ?? ''
  return { world, listener, get, link, cookie, own: { cookie, 'sec-fetch-site': 'same-origin' } }
}

test("accepts a notebook session's login link only once, and proxies no cookies to or from it", async () => {
  const { get, link, own, cookie } = await start()
  expect([link.origin, (await get(link.pathname)).statusCode]).toEqual(['https://s0.nb.lab', 401])
  const answer = await get('/sessions/ses-lab/api', {
    ...own,
    cookie: `${cookie}; submarine_login=x`,
    'submarine-user': 'admin',
  })
  expect([answer.headers['set-cookie'], answer.headers['service-worker-allowed']]).toEqual([
    undefined,
    undefined,
  ])
  const received = await json(answer)
  expect(received).toMatchObject({ 'submarine-user': 'ana' })
  expect(received).not.toHaveProperty('cookie')
})

test('shows a page for a suspended session, which only its own button wakes', async () => {
  const { world, get, own } = await start()
  const fallback = {
    cause: 'idle',
    reason: { code: 'idle', text: { key: 'x' } },
    grace_seconds: 1,
    then: 'stop',
    at: '',
  } as const
  const suspension = {
    phase: 'suspended',
    fallback,
    since: '',
    wanted: false,
    gpu: 'G',
    memory: 1,
    gpu_memory: 1,
    pids: [],
  } as const
  world.log.state = {
    ...world.log.state,
    tasks: world.log.state.tasks.map((task) => ({ ...task, suspension })),
  }
  const page = async (more = {}) => text(await get('/sessions/ses-lab/lab', { ...own, ...more }))
  const resume = '/sessions/ses-lab/lab?submarine=resume'
  await get(resume, own)
  await get(resume, { ...own, 'sec-fetch-site': 'cross-site' }, 'POST')
  await get('/sessions/ses-lab/api/kernels', own, 'POST')
  expect(await page()).toMatch(/Its variables are kept[^]*>Resume</)
  expect(await page({ 'accept-language': 'zh-CN' })).toContain('会话已挂起')
  expect((await get(resume, own, 'POST')).headers.location).toBe('/sessions/ses-lab/lab')
  expect(await page()).toMatch(/waiting for the same GPU[^]*Restart on another GPU/)
})

test('attack: rejects notebook session requests from another origin or without a valid cookie', async () => {
  const { get, own, cookie } = await start()
  const socket = { cookie, connection: 'upgrade', upgrade: 'websocket' }
  const attempts = [
    { ...own, 'sec-fetch-site': 'same-site' },
    { ...own, host: 's1.nb.lab' },
    { ...socket, origin: 'https://s1.nb.lab' },
    { cookie },
    { ...own, cookie: 'submarine_session=x' },
    { ...socket, origin: 'https://s0.nb.lab' },
  ]
  const answers = await Promise.all(attempts.map((headers) => get('/sessions/ses-lab/api', headers)))
  expect(answers.map(({ statusCode }) => statusCode)).toEqual([403, 403, 403, 403, 401, 200])
})

test("attack: half an upgrade request cannot capture the next request on a proxy's connection", async () => {
  const { listener } = await start()
  const socket = connect(listener.ports.loopback, '127.0.0.1')
  const headers = `host: s0.nb.lab\r\nupgrade: ${portForwardProtocol}\r\ncontent-length: 99`
  socket.write(`POST / HTTP/1.1\r\n${headers}\r\n\r\n${'a'.repeat(99)}`)
  await once(socket, 'readable')
  socket.write('GET /v1/models HTTP/1.1\r\nhost: lab\r\nconnection: close\r\n\r\n')
  expect(await text(socket)).toContain('invalid_api_key')
})

test("aborts a streaming response from a notebook session when the user's login expires", async () => {
  const { world, get, own } = await start()
  const answer = await get('/sessions/ses-lab/stream', own)
  world.now += 2 * 3600_000
  await expect(json(answer)).rejects.toThrow('aborted')
})

const app = '/sessions/ses-lab/proxy/7860'

test('attack: an app on a port gets only its own cookies, and cannot set those of the cluster', async () => {
  const { get, own, cookie } = await start()
  const answer = await get(`${app}/a%2Fb?c`, {
    ...own,
    cookie: `${cookie}; submarine_login=x; grafana_session=y; submarine_app.login=2`,
    authorization: 'Bearer x',
    'x-forwarded-host': 'evil',
  })
  const received = await json(answer)
  expect(received).toMatchObject({
    url: '/a%2Fb?c',
    cookie: 'login=2',
    'x-forwarded-host': `s0.nb.lab${app}`,
  })
  expect(JSON.stringify(received)).not.toMatch(/submarine|authorization/)
  expect(answer.headers['set-cookie']).toEqual(
    [
      'submarine_app.xsrf=1',
      'xsrf=1',
      'submarine_app.login=2; HttpOnly',
      'submarine_app.submarine_login=forged',
    ].map((one) => `${one}; Path=${app}/`),
  )
  expect((await get(`${app}/`, { ...own, cookie: '' })).statusCode).toBe(401)
  expect((await get(`${app}/`, { ...own, 'sec-fetch-site': 'same-site' })).statusCode).toBe(403)
  for (const target of ['evil:7860', '7860@evil', '73396'])
    expect(await json(await get(`/sessions/ses-lab/proxy/${target}/`, own))).not.toHaveProperty('url')
})

test('keeps the redirects and absolute paths of an app below its port', async () => {
  const { get, own } = await start()
  const location = async (path: string, more = {}) => (await get(path, { ...own, ...more })).headers.location
  expect(await location(`${app}?a`)).toBe(`${app}/?a`)
  expect(await location('/static/a.js', { referer: `https://s0.nb.lab${app}/page` })).toBe(
    `${app}/static/a.js`,
  )
  for (const to of ['/in?a', `${app}/in?a`, 'http://s0.nb.lab/in?a', 'http://127.0.0.1:7860/in?a'])
    expect(await location(`${app}/`, { 'x-go-to': to })).toBe(`${app}/in?a`)
  for (const to of ['in', 'https://example.org/in'])
    expect(await location(`${app}/`, { 'x-go-to': to })).toBe(to)
})

test('explains a closed port, and one that does not speak HTTP', async () => {
  const { get, own } = await start()
  const page = async (port: number) => text(await get(`/sessions/ses-lab/proxy/${port}/`, own))
  expect(await page(7861)).toContain('No program in this session listens on port 7861.')
  expect(await page(22)).toContain('sent no HTTP response')
})

test('attack: an editor that sends status 101 without an upgrade cannot crash the agent', async () => {
  const { get, own } = await start()
  const answer = await get('/sessions/ses-lab/proxy/666/', {
    ...own,
    connection: 'upgrade',
    upgrade: 'websocket',
  })
  expect(await text(answer)).toContain('cannot open ports')
})
