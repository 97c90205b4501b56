import { once } from 'node:events'
import { createServer } from 'node:https'
import net, { type AddressInfo } from 'node:net'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createCa } from '../../agent/pki/crypto/ca.ts'
import { ConnectionPool } from '../../client/pool.ts'
import type { Connection } from '../connection/open.ts'
import { callEndpoint } from './gateway.ts'

it('a call to an endpoint waits for a gateway that takes 10 s to start the TLS handshake', async () => {
  const gateway = createServer(await createCa('lab'), (_, response) => response.end('ok'))
  const port = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  const pool = new ConnectionPool(() => ({ rejectUnauthorized: false }))
  onTestFinished(() => {
    vi.useRealTimers()
    pool.close()
    port.close()
  })
  await once(port, 'listening')
  const url = `https://127.0.0.1:${(port.address() as AddressInfo).port}`
  const connection = { client: { call: async () => ({ url }) }, transport: { pool } } as unknown as Connection

  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  port.once('connection', (socket) => {
    vi.advanceTimersByTime(10_000)
    gateway.emit('connection', socket)
  })
  const response = await callEndpoint(connection, '/endpoints/ana/web/', undefined)
  expect(await response.text()).toBe('ok')
})
