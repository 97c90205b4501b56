import { once } from 'node:events'
import { createServer } from 'node:http'
import { Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { openTransport } from './client.ts'
import { listenOnLoopback } from './loopback.ts'
import { tunnel } from './session-windows.ts'

it('the desktop app closes a tunnel to a notebook if the client leaves during the handshake', async () => {
  const ending = new AbortController()
  const agent = createServer((_, response) => response.end())
  const transport = openTransport({ addresses: [await listenOnLoopback(agent, ending.signal)] })
  onTestFinished(() => {
    transport.close()
    ending.abort()
  })
  const client = new Socket()
  void tunnel({ transport, token: 'token', ended: ending.signal }, 'task', client)

  const [, remote] = (await once(agent, 'upgrade')) as [unknown, Socket]
  await once(client.destroy(), 'close')
  remote.resume().write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: test\r\n\r\n')

  await expect.poll(() => remote.readable).toBe(false)
})
