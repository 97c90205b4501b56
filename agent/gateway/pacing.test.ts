import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { pace, pipeJoined } from './pacing.ts'
import { inBulkTurn, inTurn, ownTurn } from './turns.ts'

const useUpTurn = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6)

async function socketPair() {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const paced = pace(connect((server.address() as AddressInfo).port, '127.0.0.1'))
  const [[peer]] = await Promise.all([
    once(server, 'connection') as Promise<[Socket]>,
    once(paced, 'connect'),
  ])
  server.close()
  onTestFinished(() => {
    for (const socket of [paced, peer]) socket.destroy()
  })
  return { paced, peer }
}

test('lets other work run when a step and its promise callbacks have used up the turn', async () => {
  const order: string[] = []
  const step = async () => {
    await ownTurn()
    useUpTurn()
    order.push('step')
    await nextTurn()
    order.push('other')
  }
  await Promise.all([step(), step()])
  expect(order).toEqual(['step', 'other', 'step', 'other'])
})

test('runs a short step ahead of waiting bulk steps', async () => {
  const order: number[] = []
  const queues = [inBulkTurn, inBulkTurn, inBulkTurn, inBulkTurn, inTurn]
  await Promise.all(queues.map((queue, at) => new Promise<void>(queue).then(() => order.push(at))))
  expect(order.at(-1)).toBe(3)
})

test('delivers all input in order, and then its end', async () => {
  const { paced, peer } = await socketPair()
  const sent = randomBytes(3_000_000)
  peer.end(sent)
  expect(sent.equals(await buffer(paced))).toBe(true)
})

test('gives a slow consumer one slice per turn, and leaves the rest in the kernel', async () => {
  const { paced, peer } = await socketPair()
  let bytes = 0
  paced.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    useUpTurn()
  })
  peer.end(Buffer.alloc(200_000))
  while (!paced.readableEnded) {
    const before = bytes
    await nextTurn()
    expect(bytes - before).toBeLessThanOrEqual(16 * 1024)
    expect(paced.bytesRead - bytes).toBeLessThanOrEqual(64 * 1024)
  }
})

test('delivers the reply of a peer that hangs up during a large write', async () => {
  const { paced, peer } = await socketPair()
  let reply = ''
  paced.on('data', (chunk: Buffer) => (reply += chunk.toString())).write(Buffer.alloc(32 * 1024 ** 2))
  peer.write('too large', () => peer.destroy())
  await once(paced, 'error')
  expect(reply).toBe('too large')
})

test('writes chunks that arrive together as one', async () => {
  const from = new PassThrough()
  const to = new PassThrough({ objectMode: true })
  pipeJoined(from, to)
  await nextTurn()
  for (const letter of 'abc') from.write(letter)
  from.end()
  expect((await to.toArray()).map(String)).toEqual(['abc'])
})
