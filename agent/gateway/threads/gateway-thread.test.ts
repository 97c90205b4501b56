import { execFile } from 'node:child_process'
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import path from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { promisify } from 'node:util'
import { MessageChannel, type Worker } from 'node:worker_threads'
import { expect, onTestFinished, test } from 'vitest'
import { closed } from '../../peers/testing/agent.ts'
import { socketsOfNewChild } from '../../store/testing/inherited-sockets.ts'
import { Rig } from '../testing/rig.ts'
import { Channel } from './channel.ts'
import { startWorker } from './gateway-thread.ts'
import { borrow, lend } from './lending.ts'

test('the gateway replaces a thread that has died, and charges the streams that a shutdown cuts off', async () => {
  const workers: Worker[] = []
  const rig = await Rig.start(undefined, (port) => workers[workers.push(startWorker(port)) - 1])
  rig.endpoint('ana/chat')
  const { server } = await rig.replica('ana/chat', (_, response) =>
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: {"content":"a"}\n\n'),
  )
  const stream = async () => {
    const [request, { body }] = await Promise.all([once(server, 'request'), rig.fetch('/endpoints/ana/chat')])
    const reader = body!.getReader()
    await reader.read()
    return () =>
      Promise.all([expect(reader.read()).rejects.toThrow(), once(request[1] as ServerResponse, 'close')])
  }
  expect(workers).toEqual([])
  const firstBreaks = await stream()
  await Promise.all([firstBreaks(), workers[0]?.terminate()])
  await expect.poll(() => rig.demand.inFlight).toBe(0)
  const secondBreaks = await stream()
  await Promise.all([secondBreaks(), rig.listener.close(0)])
  expect(rig.metered).toMatchObject([{ status: 502 }, { status: 499, tokens: { completion: 1 } }])
  expect(workers.map(({ threadId }) => threadId)).toEqual([-1, -1])
})

test('a program that the agent starts during a response inherits none of its connections', async () => {
  const rig = await Rig.start(undefined, startWorker)
  rig.endpoint('ana/chat')
  await rig.replica('ana/chat', (_, response) => response.write('first'))
  const { body } = await rig.fetch('/endpoints/ana/chat')
  expect(await socketsOfNewChild()).toBe('')
  await body?.cancel()
})

test('a program does not inherit a connection that is on its way to another thread', async () => {
  await using server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [socket] = (await once(server, 'connection')) as [Socket]
  const { port1, port2 } = new MessageChannel()
  lend(socket, port1)
  const inherited = await socketsOfNewChild()
  borrow(port2).destroy()
  client.destroy()
  expect(inherited).toBe('')
})

test('the gateway closes connections for which it has no descriptor, and keeps running', async () => {
  const program = path.join(import.meta.dirname, '../testing/out-of-descriptors.ts')
  const words = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', process.execPath, program]
  const { stdout } = await promisify(execFile)('sh', words, { timeout: 25_000 })
  expect(stdout).toContain('too many open files')
}, 30_000)

test('the gateway disconnects a refused client that goes on sending one-byte chunks', async () => {
  const { socket, received } = (await Rig.start()).open('POST /', 'transfer-encoding: chunked')
  await expect.poll(received).toContain('HTTP/1.1 404')
  // Node joins the chunks that arrive together, so only separate packets cost much.
  const sender = setInterval(() => socket.setNoDelay().write('1\r\na\r\n'), 1)
  onTestFinished(() => clearInterval(sender))
  await closed(socket)
})

test('a flood of messages between threads arrives in order, and only a few in each turn', async () => {
  const { port1, port2 } = new MessageChannel()
  onTestFinished(() => port1.close())
  const got: number[] = []
  const methods = { add: (number: number) => got.push(number) }
  const sender = new Channel<typeof methods>(port1, {}, 4)
  void new Channel(port2, methods)
  const numbers = Array.from({ length: 40 }, (_, at) => at)
  for (const number of numbers) sender.tell('add', number)
  while (got.length < numbers.length) {
    const before = await nextTurn(got.length)
    expect(got.length - before).toBeLessThanOrEqual(4)
  }
  expect(got).toEqual(numbers)
})
