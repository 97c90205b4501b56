import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { connect as connectHttp2, createSecureServer } from 'node:http2'
import { request as httpsRequest } from 'node:https'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createHandlers } from '../compose/handlers.ts'
import { createServices, type Services } from '../compose/services.ts'
import { createCa } from '../pki/crypto/ca.ts'
import { password, World } from '../api/testing/world.ts'
import { closedGateway } from '../gateway/testing/closed.ts'
import { createLog } from './log.ts'
import { createHttp } from './server.ts'

let world: World
let services: Services
let port: number
let close: () => void
const logged: string[] = []
beforeAll(async () => {
  world = await World.create(1)
  services = createServices(world.deps())
  const log = createLog('warn', { write: (line) => logged.push(line) })
  const gateway = closedGateway(world.cluster, services)
  const http = await createHttp({
    services,
    handlers: createHandlers(services, gateway),
    gateway,
    log,
    hosts: [],
    consoleFolder: '/nonexistent',
  })
  const server = createSecureServer({ ...(await createCa('tls')), allowHTTP1: true }, http.handler)
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  port = (server.address() as AddressInfo).port
  close = () => server.close()
})
afterAll(async () => {
  await services.close()
  close()
  await world.close()
})

const body = JSON.stringify({ user: 'admin', password })
const rejectUnauthorized = false

/** Logs in over TLS from `origin`. Returns the status and the cookie. */
async function logInHttp1(origin: string): Promise<[number, string]> {
  const headers = { 'content-type': 'application/json', origin }
  const sent = httpsRequest({
    host: '127.0.0.1',
    port,
    path: '/api/v2/login',
    method: 'POST',
    headers,
    rejectUnauthorized,
  })
  sent.end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  response.resume()
  return [response.statusCode ?? 0, response.headers['set-cookie']?.[0] ?? '']
}
async function logInHttp2(origin: string): Promise<[number, string]> {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { rejectUnauthorized })
  const stream = session.request({
    ':path': '/api/v2/login',
    ':method': 'POST',
    'content-type': 'application/json',
    origin,
  })
  stream.end(body)
  const [headers] = (await once(stream, 'response')) as [Record<string, string[] | string>]
  session.close()
  return [Number(headers[':status']), String(headers['set-cookie']?.[0] ?? '')]
}

describe.each([
  ['HTTP/1.1', logInHttp1],
  ['HTTP/2', logInHttp2],
])('%s over TLS', (_protocol, logIn) => {
  it('accepts a login from the HTTPS origin, and sets a Secure cookie', async () => {
    const [status, cookie] = await logIn(`https://127.0.0.1:${port}`)
    expect(status).toBe(201)
    expect(cookie).toMatch(/^submarine_login=.*; Expires=.*; HttpOnly; Secure; SameSite=Strict$/)
  })
  it('rejects a TLS login from the plain HTTP origin of the same host', async () => {
    expect((await logIn(`http://127.0.0.1:${port}`))[0]).toBe(403)
  })
})

it('logs no error when a client disconnects in the middle of a stream', async () => {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { rejectUnauthorized })
  const stream = session.request({ ':path': '/api/v2/watch', authorization: `Bearer ${world.logIn()}` })
  stream.on('error', () => undefined)
  await once(stream, 'data')
  session.destroy()
  for (let at = 0; at < 50; at++) {
    world.submit(`exp-${at}`)
    await new Promise((resolve) => setImmediate(resolve))
  }
  expect(logged).toEqual([])
})
