import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { PortHolder } from './port-holder.ts'

/** Runs an agent with three ports, and stops it. */
async function stoppedAgent() {
  const directory = await mkdtemp(join(tmpdir(), 'submarine-ports-'))
  const supervisor = spawn('sleep', ['60'])
  onTestFinished(() => (supervisor.kill(), rm(directory, { recursive: true })))
  const log = { warn: (fields: unknown) => expect.unreachable(JSON.stringify(fields)) }
  const options = { path: join(directory, 'ports.sock'), service: String(supervisor.pid), log }
  const holder = new PortHolder(options)
  await holder.inherit()
  const servers = ['a', 'b', 'c'].map((name) => [name, createServer().listen(0, '127.0.0.1')] as const)
  await Promise.all(servers.map(([, server]) => once(server, 'listening')))
  const ports = servers.map(([, server]) => (server.address() as AddressInfo).port)
  for (const [name, server] of servers) holder.hold(name, server)
  await holder.flush()
  for (const [, server] of servers) server.close()
  holder.release()
  const clients = ports.map((port) => connect(port, '127.0.0.1'))
  await Promise.all(clients.map((client) => once(client, 'connect')))
  const answers = Promise.all(clients.map((client) => text(client).catch(() => 'reset')))
  return { supervisor, answers, next: new PortHolder(options) }
}

it('lets the next agent answer the connections that arrived in between, and closes the ports that it does not use', async () => {
  const { answers, next } = await stoppedAgent()
  await next.inherit()
  for (const name of ['a', 'c']) {
    const server = createServer((socket) => socket.end(name)).listen(next.take(name))
    onTestFinished(() => void server.close())
  }
  next.closeUnused()
  expect(await answers).toEqual(['a', 'reset', 'c'])
})

it('resets the waiting connections when nothing will restart the agent', async () => {
  const { answers, supervisor } = await stoppedAgent()
  supervisor.kill()
  expect(await answers).toEqual(['reset', 'reset', 'reset'])
})
