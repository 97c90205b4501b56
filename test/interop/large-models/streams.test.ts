// Sends heavy traffic through the leader's gateway. STREAM_SECONDS=10 shortens the token streams.
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import { connect, createSecureContext, type SecureContext } from 'node:tls'
import { Agent as Connections, request } from 'undici'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { findNode } from '../../../cli/pinned-node.js'
import { eventually, Lab } from '../../cluster/lab.ts'
import { longestWait, maxWaitMs } from '../../cluster/waits.ts'
import { sendTinyChunks } from './tiny-chunks.ts'

const seconds = Number(process.env['STREAM_SECONDS'] ?? 120)
const params = { endpoint: 'chat' }
let lab: Lab
let secureContext: SecureContext
let dispatcher: Connections

const lists = () => lab.agents.map((agent) => () => lab.client(agent).call('experiments.list', {}))

async function leadersGateway(): Promise<URL> {
  const api = `https://127.0.0.1:${(await lab.leader()).tls}/api/v2/gateway`
  const { body } = await request(api, { dispatcher, headers: { authorization: `Bearer ${lab.token}` } })
  return new URL(((await body.json()) as { url: string }).url)
}

/** Returns the number of tokens that arrived in order. */
async function chat(gateway: URL, tokens: number): Promise<number> {
  const { statusCode, body } = await request(new URL(`/v1/chat/completions?tokens=${tokens}`, gateway), {
    dispatcher,
    method: 'POST',
    headers: { 'x-api-key': lab.token },
    body: JSON.stringify({ model: 'chat', stream: true }),
  })
  expect(statusCode).toBe(200)
  let count = 0
  for await (const line of createInterface(body)) if (line.includes(`"content":"${count}"`)) count++
  return count
}

/** Sends the head of a request on each of 16 connections, and resolves when all have a response. */
function openRequests({ port }: URL, line: string, header: string) {
  const open = async () => {
    const socket = connect({ host: '127.0.0.1', port: Number(port), secureContext })
    onTestFinished(() => void socket.destroy())
    socket.write(`${line} HTTP/1.1\r\nhost: lab\r\n${header}\r\n\r\n`)
    await once(socket, 'data')
    return socket
  }
  return Promise.all(Array.from({ length: 16 }, open))
}

describe('traffic through the leader', () => {
  beforeAll(async () => {
    lab = await Lab.start({ cpu: 1 })
    secureContext = createSecureContext({ ca: await readFile(join(lab.folder, 'host-1', 'tls', 'ca.pem')) })
    dispatcher = new Connections({ connect: { secureContext, timeout: 60_000 } })
    const command = [findNode(), join(import.meta.dirname, 'token-server.ts'), '{port}', '{host}']
    await lab.client().call('endpoints.put', {
      params,
      body: { command, protocol: 'openai', min_replicas: 3, resources: { cpu: 1, memory: '512Mi' } },
    })
    await eventually('each node has a ready replica', async () => {
      const { replicas } = await lab.client().call('endpoints.get', { params })
      return replicas.filter(({ state }) => state === 'ready').length === 3
    })
  }, 180_000)
  afterAll(async () => {
    await lab.stop()
    await dispatcher.destroy()
  })

  it(
    'delivers 256 streams of 50 chunks per second while the API responds',
    { timeout: 240_000 },
    async () => {
      const gateway = await leadersGateway()
      const began = performance.now()
      const waitedMs = await longestWait(lists(), async () => {
        const counts = await Promise.all(Array.from({ length: 256 }, () => chat(gateway, seconds * 50)))
        expect(new Set(counts)).toEqual(new Set([seconds * 50]))
      })
      expect((performance.now() - began) / 1000).toBeLessThan(seconds + 30)
      expect(waitedMs).toBeLessThan(maxWaitMs)
    },
  )

  it('serves a chat and the API during floods of one-byte chunks', { timeout: 120_000 }, async () => {
    const gateway = await leadersGateway()
    await openRequests(gateway, 'GET /endpoints/admin/chat/tiny', `x-api-key: ${lab.token}`)
    for (const socket of await openRequests(gateway, 'POST /', 'transfer-encoding: chunked'))
      sendTinyChunks(socket.on('error', () => undefined))
    const work = () => Promise.all([expect(chat(gateway, 100)).resolves.toBe(100), delay(10_000)])
    expect(await longestWait(lists(), work)).toBeLessThan(maxWaitMs)
  })
})
