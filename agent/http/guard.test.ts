import { request as httpRequest } from 'node:http'
import { hostname } from 'node:os'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Problem } from '../../contract/index.ts'
import { admin } from '../api/testing/world.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let port: string
let token: string
beforeAll(async () => {
  served = await serve()
  port = new URL(served.origin).port
  token = served.world.logIn()
})
afterAll(() => served.close())

/** Uses node:http, because `fetch` sets Host and Origin itself. */
function send(
  method: string,
  headers: Record<string, string>,
  path = '/api/v2/join-tokens',
): Promise<string> {
  return new Promise((resolve, reject) => {
    const sent = httpRequest(
      { port, host: '127.0.0.1', method, path, headers, setHost: !('host' in headers) },
      (response) => {
        let text = ''
        response.on('data', (part: Buffer) => (text += part.toString()))
        response.on('end', () => {
          const failed = (response.statusCode ?? 0) >= 400
          resolve(failed ? Problem.parse(JSON.parse(text)).code : String(response.statusCode))
        })
      },
    )
    sent.on('error', reject)
    sent.end()
  })
}
const at = (host: string) => send('GET', { host }, '/api/v2/version')

describe('Host header validation', () => {
  it.each([
    '127.0.0.1:PORT',
    'localhost:PORT',
    'LOCALHOST:PORT',
    'localhost.:PORT',
    '127.0.0.2:PORT',
    '[::1]:PORT',
  ])('accepts the loopback Host header %s', async (host) =>
    expect(await at(host.replace('PORT', port))).toBe('200'),
  )
  it("accepts this machine's hostname in the Host header", async () =>
    expect(await at(`${hostname()}:${port}`)).toBe('200'))
  it.each(['lab.example:7460', 'Lab.Example:7460', '10.0.0.1:7460', '10.0.0.3:7460'])(
    'accepts the advertised name or node address %s in the Host header',
    async (host) => expect(await at(host)).toBe('200'),
  )
  it.each(['localhost', 'localhost:8443', '10.0.0.9:7460', 'lab.example'])(
    'accepts the Host header %s, which may come through a tunnel or NAT',
    async (host) => expect(await at(host)).toBe('200'),
  )
  it.each([
    'evil.example',
    'evil.example:PORT',
    'localhost.evil.example:PORT',
    '127.0.0.1.evil.example:PORT',
    '0.0.0.0:PORT',
    'user@localhost:PORT',
    'localhost:PORT,evil.example',
    '',
  ])('rejects the Host header %j', async (host) =>
    expect(await at(host.replace('PORT', port))).toBe('foreign_host'),
  )

  it('checks the Host header of web console requests as well as API requests', async () =>
    expect(await send('GET', { host: `evil.example:${port}` }, '/')).toBe('foreign_host'))
})

describe('CSRF protection', () => {
  const bearer = () => ({ authorization: `Bearer ${token}` })
  const cookie = () => ({ cookie: `submarine_login=${token}` })
  const own = () => `http://127.0.0.1:${port}`

  it('accepts a POST with a bearer token and no Origin header', async () => {
    expect(await send('POST', bearer())).toBe('201')
  })
  it('accepts a same-origin POST with a login cookie', async () => {
    expect(await send('POST', { ...cookie(), origin: own() })).toBe('201')
    expect(await send('POST', { ...cookie(), 'sec-fetch-site': 'same-origin' })).toBe('201')
    expect(await send('POST', { ...cookie(), origin: own(), 'sec-fetch-site': 'same-origin' })).toBe('201')
  })
  it.each([
    'http://evil.example',
    'null',
    'https://127.0.0.1:PORT',
    'http://127.0.0.1',
    'http://127.0.0.1:1',
    'http://localhost:PORT',
    'http://127.0.0.1:PORT.evil.example',
    'http://127.0.0.1:PORT/',
    '',
  ])('rejects a POST from the origin %j, with a token or a cookie', async (given) => {
    const origin = given.replace('PORT', port)
    expect(await send('POST', { ...bearer(), origin })).toBe('foreign_origin')
    expect(await send('POST', { ...cookie(), origin })).toBe('foreign_origin')
  })
  it('rejects a POST with a cookie but no Origin header', async () => {
    expect(await send('POST', cookie())).toBe('foreign_origin')
    expect(await send('POST', { ...cookie(), 'sec-fetch-site': 'none' })).toBe('foreign_origin')
  })
  it.each(['cross-site', 'same-site'])('rejects a POST with Sec-Fetch-Site: %s', async (site) => {
    expect(await send('POST', { ...cookie(), origin: own(), 'sec-fetch-site': site })).toBe('foreign_origin')
    expect(await send('POST', { ...bearer(), 'sec-fetch-site': site })).toBe('foreign_origin')
  })
  it('rejects a cross-origin login request', async () => {
    expect(await send('POST', { origin: 'http://evil.example' }, '/api/v2/login')).toBe('foreign_origin')
  })
  it('accepts a GET with a cookie and no Origin header', async () => {
    expect(await send('GET', cookie(), '/api/v2/me')).toBe('200')
  })
})

it("accepts writes through the cluster's public URL only if the Origin header matches exactly", async () => {
  served.world.log.propose({ type: 'publicAccess.update', change: { urls: ['https://ml.lab'] } }, admin)
  expect([await at('ml.lab'), await at('s0.ml.lab')]).toEqual(['200', 'foreign_host'])
  const from = (origin: string) =>
    send('POST', {
      cookie: `submarine_login=${token}`,
      origin,
      referer: origin,
      'x-forwarded-host': new URL(origin).host,
    })
  expect(await from('https://ml.lab')).toBe('201')
  for (const origin of ['https://ml.lab:17000', 'http://ml.lab', 'http://evil.example'])
    expect(await from(origin)).toBe('foreign_origin')
})
