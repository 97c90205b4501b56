import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { connect, Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { ProblemError } from '../../../contract/api/problem.ts'
import { loadAgent } from '../../load-agent.ts'
import { processTerminal } from '../../terminal.ts'
import { forward } from './port-forward.ts'

it('closes a forwarded connection when the local client disconnects during setup', async () => {
  const remote = new Socket()
  const handshake = Promise.withResolvers<Socket>()
  let port = 0
  let client = new Socket()
  const onAccepted = (event: unknown) => {
    const { socket } = event as { socket: Socket }
    socket.once('close', () => handshake.resolve(remote))
    client.resetAndDestroy()
  }
  subscribe('net.server.socket', onAccepted)
  onTestFinished(() => void unsubscribe('net.server.socket', onAccepted))
  const forwarding = forward(
    { terminal: processTerminal(), loadAgent },
    [{ local: 0, remote: 80 }],
    () => (remote.destroyed ? Promise.reject(new ProblemError('not_found')) : handshake.promise),
    (address) => (client = connect((port = Number(address.split(':')[1])), '127.0.0.1')),
  )

  await expect.poll(() => remote.destroyed).toBe(true)

  // An ended task stops the listener.
  unsubscribe('net.server.socket', onAccepted)
  connect(port, '127.0.0.1').on('error', () => undefined)
  await expect(forwarding).rejects.toMatchObject({ code: 'not_found' })
})
