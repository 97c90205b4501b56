// Gives the gateway's thread two connections while no descriptor is free, and prints what came of it as JSON.
// Run it with a low limit of open files. It hangs if a client is not disconnected.
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { MessageChannel } from 'node:worker_threads'
import { pino } from 'pino'
import { GatewayThread } from '../threads/gateway-thread.ts'
import { lend } from '../threads/lending.ts'
import type { MainMethods } from '../threads/protocol.ts'

const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
await once(server, 'listening')

async function accept() {
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').resume()
  const [socket] = (await once(server, 'connection')) as [Socket]
  return { socket, closed: once(client, 'close') }
}

const thread = new GatewayThread({ log: pino(process.stderr) }, {} as MainMethods, () => undefined).open()!
await thread.ask('catchUp')
const request = await accept()
const tunnel = await accept()
const files: number[] = []
function useAllDescriptors(): void {
  try {
    for (;;) files.push(openSync('/dev/null', 'r'))
  } catch {
    return
  }
}

useAllDescriptors()
const served = thread.ask('serve', request.socket, false).catch((error: Error) => error.message)
useAllDescriptors()
const { port1, port2 } = new MessageChannel()
const released = once(lend(tunnel.socket, port1), 'close')
thread.tell('serveTunnel', port2, '00', { task: 'task', attempt: 1, port: 80 })
for (const fd of files) closeSync(fd)

await thread.ask('catchUp')
await Promise.all([request.closed, tunnel.closed, released])
console.log(JSON.stringify(await served))
process.exit()
