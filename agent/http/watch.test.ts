import { type IncomingMessage, request as httpRequest } from 'node:http'
import { connect } from 'node:http2'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { createClient, parseEvents, type ServerEvent, WatchEvent } from '../../contract/index.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let token: string
beforeEach(async () => {
  served = await serve({ http: { heartbeatMs: 50 } })
  token = served.world.logIn()
})
afterEach(() => served.close())

type Received = ServerEvent<WatchEvent>
const abort = () => new AbortController()
const nameOf = ({ data }: Received) =>
  data.kind === 'event'
    ? data.object.code
    : data.kind === 'experiment' || data.kind === 'node'
      ? `${data.type} ${data.object.id}`
      : data.kind

/** Watches with the typed client until `isDone`, and returns the received events. */
async function watch(
  query: { resource_version?: number; kinds?: string },
  isDone: (received: Received[]) => boolean,
  headers: Record<string, string> = {},
  bearer = token,
): Promise<Received[]> {
  const client = createClient((path, init) => served.fetch(path, init))
  const control = abort()
  const received: Received[] = []
  const all = { authorization: `Bearer ${bearer}`, ...headers }
  for await (const event of client.events('watch', { query, headers: all, signal: control.signal })) {
    expect(WatchEvent.parse(event.data)).toEqual(event.data)
    received.push(event)
    if (isDone(received)) return received
  }
  throw new Error(`it ended after ${received.map(nameOf).join(', ')}`)
}
const keyOf = (received: Received | undefined) =>
  received && `${nameOf(received)} ${JSON.stringify(received.data)}`
const has = (name: string) => (received: Received[]) => received.some((event) => nameOf(event) === name)

describe('watch streams', () => {
  it('starts a watch stream with the current state version and usage, then sends every change', async () => {
    const { world } = served
    world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: null })
    const received = await watch({}, (all) => {
      if (all.length === 2) {
        world.submit('exp-1')
        world.run('exp-1')
      }
      return has('task.running')(all)
    })
    expect(received.slice(0, 2).map(nameOf)).toEqual(['bookmark', 'usage'])
    expect(received[0]?.data).toMatchObject({ object: { leader: 'node-1' } })
    expect(received[1]?.id).toBe(received[0]?.id) // Usage events have no ID of their own.
    const names = received.map(nameOf)
    expect(names).toContain('ADDED exp-1')
    expect(names).toContain('experiment.accepted')
    const node = received.find((event) => nameOf(event) === 'MODIFIED node-1')
    expect(node?.data).toMatchObject({ object: { tasks: 1, allocated: { cpu: 1 } } })
  })

  it('resumes a watch without gaps from resource_version or Last-Event-ID', async () => {
    const { world } = served
    const start = world.log.index
    for (let at = 0; at < 5; at++) world.submit(`exp-${at}`)
    const all = await watch(
      { resource_version: start, kinds: 'experiment,event' },
      (received) => received.length === 10,
    )
    expect(all.map(nameOf)).toEqual(
      Array.from({ length: 5 }, (_, at) => [`ADDED exp-${at}`, 'experiment.accepted']).flat(),
    )
    for (const [at, { id }] of all.entries()) {
      const rest = all.length - 1 - at
      if (rest === 0) continue
      const again = await watch(
        { kinds: 'experiment,event', resource_version: 0 },
        (received) => keyOf(received.at(-1)) === keyOf(all.at(-1)),
        { 'last-event-id': id ?? '' },
      )
      // No event is missing. Only events of the same change may be repeated.
      expect(again.map(nameOf).slice(-rest)).toEqual(all.slice(at + 1).map(nameOf))
      expect(again.length - rest).toBeLessThanOrEqual(1)
    }
  })

  it('returns 410 when a watch stream resumes from a resource version that is too old', async () => {
    const headers = { authorization: `Bearer ${token}` }
    const old = await served.fetch('/api/v2/watch?resource_version=0', { headers })
    expect([old.status, await old.json()]).toMatchObject([410, { code: 'watch_expired' }])
    const version = served.world.log.index
    served.world.log.restore()
    const restored = await served.fetch(`/api/v2/watch?resource_version=${version}`, { headers })
    expect(restored.status).toBe(410)
  })

  it('ends all watch streams when the agent installs a Raft snapshot', async () => {
    const watching = watch({}, (received) => {
      if (received.length === 2) served.world.log.restore()
      return false
    })
    await expect(watching).rejects.toThrow('it ended')
  })

  it('rejects a watch of an unknown resource kind', async () => {
    const headers = { authorization: `Bearer ${token}` }
    const response = await served.fetch('/api/v2/watch?kinds=experiment,pods', { headers })
    expect(await response.json()).toMatchObject({ errors: [{ pointer: '/query/kinds' }] })
  })

  it("limits a watch stream opened with a task's API token to that task's experiment", async () => {
    const { world } = served
    world.submit('exp-own')
    const taskToken = world.run('exp-own')[0] ?? ''
    const start = world.log.index
    world.submit('exp-other')
    served.services.account.stillThere(taskToken)
    world.log.propose({ type: 'workload.stop', id: 'exp-own' }, { kind: 'system' })
    const received = await watch({ resource_version: start }, has('bookmark'), {}, taskToken)
    expect(received.map(nameOf)).toEqual(['MODIFIED exp-own', 'bookmark'])
  })

  it("sends watch clients a deleted object's last state with a newer resource version", async () => {
    const { world } = served
    const [task = ''] = world.submit('exp-gone')
    world.run('exp-gone')
    world.finish(task)
    const start = world.log.index
    world.log.propose({ type: 'workload.delete', id: 'exp-gone' }, { kind: 'system' })
    const [gone] = await watch(
      { resource_version: start, kinds: 'experiment' },
      (received) => received.length === 1,
    )
    expect(gone?.data).toMatchObject({
      type: 'DELETED',
      object: { state: 'Succeeded', resource_version: start + 1 },
    })
  })

  it('notifies watch clients of a new leader immediately', async () => {
    const received = await watch({ kinds: 'node' }, (all) => {
      if (all.length === 1) served.world.log.setLeader('node-2')
      return all.length === 2
    })
    expect(received[1]?.data).toMatchObject({ kind: 'bookmark', object: { leader: 'node-2' } })
  })

  it('sends resource usage updates to watch clients at most once per second', async () => {
    const control = abort()
    const usages: number[] = []
    const response = await served.fetch('/api/v2/watch?kinds=usage', {
      headers: { authorization: `Bearer ${token}` },
      signal: control.signal,
    })
    const timer = setInterval(() => served.world.cluster.peers.beat(), 20)
    try {
      for await (const { data } of parseEvents<WatchEvent>(response.body as ReadableStream<Uint8Array>)) {
        if (data.kind === 'usage') usages.push(performance.now())
        if (usages.length === 3) break
      }
    } finally {
      clearInterval(timer)
      control.abort()
    }
    // The first event is sent when the watch starts, and the second on the first heartbeat.
    expect((usages[2] ?? 0) - (usages[1] ?? 0)).toBeGreaterThan(900)
  })

  it('streams watch events over HTTP/2', async () => {
    const session = connect(served.h2)
    const stream = session.request({ ':path': '/api/v2/watch', authorization: `Bearer ${token}` })
    const [headers] = (await once(stream, 'response')) as [Record<string, unknown>]
    expect(headers[':status']).toBe(200)
    expect(headers['content-type']).toBe('text/event-stream')
    let text = ''
    for await (const part of stream as AsyncIterable<Buffer>) {
      text += part.toString()
      if (text.includes('"bookmark"') && !text.includes('exp-2')) served.world.submit('exp-2')
      if (text.includes('ADDED')) break
    }
    expect(text).toContain('exp-2')
    session.destroy()
  })
})

describe('idle watch streams', () => {
  it('sends keep-alive comments on an idle watch stream', async () => {
    const response = await served.fetch('/api/v2/watch?kinds=event', {
      headers: { authorization: `Bearer ${token}` },
    })
    const reader = (response.body as ReadableStream<Uint8Array>).getReader()
    let text = ''
    while (!/(: keep-alive\n\n){1}[^]*(: keep-alive\n\n)/.test(text))
      text += Buffer.from((await reader.read()).value ?? []).toString()
    await reader.cancel()
  })

  it('ends a watch stream with an error when the user logs out', async () => {
    const watching = watch({}, (received) => {
      if (received.length === 1)
        void served.services.account.logOut({ kind: 'user', name: 'admin', role: 'admin' }, token)
      return false
    })
    await expect(watching).rejects.toMatchObject({ code: 'unauthenticated' })
  })
})

describe('slow watch clients', () => {
  it('disconnects a watch client that falls too far behind', async () => {
    const { world } = served
    const response = await new Promise<IncomingMessage>((resolve) => {
      const headers = { authorization: `Bearer ${token}` }
      httpRequest(`${served.origin}/api/v2/watch?kinds=experiment,event`, { headers }, resolve).end()
    })
    response.pause()
    // Each submission adds an event that cannot be merged, so the buffer overflows and the stream ends.
    const submitted = 12_000
    for (let at = 0; at < submitted; at++) {
      world.submit(`exp-slow-${at}`, { replicas: 2, owner: `user-${at % 12}` })
      if (at % 500 === 0) await new Promise((resolve) => setImmediate(resolve))
    }
    let text = ''
    for await (const part of response as AsyncIterable<Buffer>) text += part.toString()
    const ids = [...text.matchAll(/^id: (\d+)$/gm)].map(([, id]) => Number(id))
    expect(ids.length).toBeLessThan(submitted)
    expect(ids).toEqual(ids.toSorted((a, b) => a - b))
    // The client can resume if the ring buffer still has its position. Otherwise it gets 410 and must list again.
    const headers = { authorization: `Bearer ${token}`, 'last-event-id': String(ids.at(-1)) }
    const again = await served.fetch('/api/v2/watch?kinds=experiment,event', { headers })
    expect([200, 410]).toContain(again.status)
    await again.body?.cancel()
  })
})
