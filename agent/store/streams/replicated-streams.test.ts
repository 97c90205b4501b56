import { appendFile, readFile, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { ProblemError } from '../../../contract/index.ts'
import { ranked } from '../peer-io.ts'
import type { StreamKey, StreamRecord } from '../store.ts'
import { type Agent, Rig, until } from '../testing/rig.ts'
import { maxFollowersPerNode } from './follower-slots.ts'

const log: StreamKey = { task: 'exp-1-worker-0', attempt: 1, kind: 'log' }
const metrics: StreamKey = { ...log, kind: 'metrics' }

let rig: Rig
afterEach(() => rig.stop())

const fileOf = (agent: Agent, key: StreamKey) =>
  path.join(agent.data, 'streams', key.task, `${key.attempt}.${key.kind}.jsonl`)
const contentOf = (agent: Agent, key: StreamKey) => readFile(fileOf(agent, key), 'utf8').catch(() => '')
const numbers = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => ({ n: from + index }))
const lines = (from: number, to: number) =>
  numbers(from, to)
    .map((record) => JSON.stringify(record) + '\n')
    .join('')

/** Returns the agents other than `a` in order of preference for the stream's replica. */
const followersOf = (key: StreamKey) =>
  ranked(
    `${key.task}/${key.attempt}.${key.kind}`,
    rig.network.nodes().filter((node) => node !== 'a'),
  ).map((node) => rig.agent(node))
const puts = (agent: Agent) => agent.peers.served.filter((line) => line.startsWith('PUT'))

async function collect(records: AsyncIterable<StreamRecord>): Promise<unknown[]> {
  const values: unknown[] = []
  for await (const { value } of records) values.push(value)
  return values
}

describe('synchronous stream replication', () => {
  test('acknowledges a metrics write only when it is stored on two nodes', async () => {
    rig = await Rig.start('a', 'b', 'c')
    const a = rig.agent('a')
    expect(await a.streams.append(metrics, numbers(0, 3), 2)).toEqual({ size: lines(0, 3).length, copies: 2 })
    const [first, second] = followersOf(metrics)
    expect(await contentOf(a, metrics)).toBe(lines(0, 3))
    expect(await contentOf(first!, metrics)).toBe(lines(0, 3))
    expect(await contentOf(second!, metrics)).toBe('')
  })

  test('acknowledges a metrics write with only one copy in a single-node cluster', async () => {
    rig = await Rig.start('a')
    expect(await rig.agent('a').streams.append(metrics, numbers(0, 1), 2)).toMatchObject({ copies: 1 })
  })

  test('rejects and rolls back a metrics write when no second node is reachable', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await rig.agent('b').peers.kill()
    await expect(streams.append(metrics, numbers(0, 1), 2)).rejects.toMatchObject({
      code: 'node_unreachable',
    })
    expect(await contentOf(rig.agent('a'), metrics)).toBe('')
    await rig.agent('b').peers.start()
    await streams.append(metrics, numbers(5, 6), 2)
    expect(await contentOf(rig.agent('a'), metrics)).toBe(lines(5, 6))
    expect(await contentOf(rig.agent('b'), metrics)).toBe(lines(5, 6))
  })

  test('the next metrics write removes the records of a failed write from the replica', async () => {
    rig = await Rig.start('a', 'b')
    const a = rig.agent('a')
    const b = rig.agent('b')
    await a.streams.append(metrics, numbers(0, 1), 2)
    // The follower writes the record, and dies before it answers.
    b.peers.before = async (request) => {
      if (request.method !== 'PUT') return
      await appendFile(fileOf(b, metrics), lines(7, 9))
      await rig.crash('b')
    }
    await expect(a.streams.append(metrics, numbers(7, 9), 2)).rejects.toMatchObject({
      code: 'node_unreachable',
    })
    b.peers.before = () => undefined
    const again = await rig.restart('b')
    expect(await contentOf(again, metrics)).toBe(lines(0, 1) + lines(7, 9))
    await a.streams.append(metrics, numbers(1, 2), 2)
    expect(await contentOf(again, metrics)).toBe(lines(0, 2))
    expect(await contentOf(a, metrics)).toBe(lines(0, 2))
  })

  test('replicates concurrent metrics writes in order, batched into few requests', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    const all = numbers(0, 500).map((record) => streams.append(metrics, [record], 2))
    const sizes = (await Promise.all(all)).map(({ size }) => size)
    expect(sizes.at(-1)).toBe(lines(0, 500).length)
    expect(puts(rig.agent('b')).length).toBeLessThanOrEqual(3)
    expect(await contentOf(rig.agent('b'), metrics)).toBe(lines(0, 500))
  })

  test("copies all of a task's metrics to another node when the replica node dies", async () => {
    rig = await Rig.start('a', 'b', 'c')
    const { streams } = rig.agent('a')
    const [first, second] = followersOf(metrics)
    await streams.append(metrics, numbers(0, 10), 2)
    await first!.peers.kill()
    expect(await streams.append(metrics, numbers(10, 12), 2)).toMatchObject({ copies: 2 })
    expect(await contentOf(second!, metrics)).toBe(lines(0, 12))
    // The replica stays on the new follower when the old one returns, to avoid needless copying.
    await first!.peers.start()
    await streams.append(metrics, numbers(12, 13), 2)
    expect(await contentOf(first!, metrics)).toBe(lines(0, 10))
    expect(await contentOf(second!, metrics)).toBe(lines(0, 13))
  })

  test("does not replicate a task's metrics to a node whose disk is full", async () => {
    rig = await Rig.start('a', 'b', 'c')
    const [first, second] = followersOf(metrics)
    first!.space.full = true
    await rig.agent('a').streams.append(metrics, numbers(0, 1), 2)
    expect(await contentOf(second!, metrics)).toBe(lines(0, 1))
  })
})

test('stores another mebibyte of a log on a nearly full disk, but no metrics', async () => {
  rig = await Rig.start('a')
  const { streams, space } = rig.agent('a')
  space.check = (share = 1) => {
    if (share > 0.1) throw new ProblemError('disk_low')
  }
  const long = [{ l: 'x'.repeat(600_000) }]
  await streams.append(log, long, 1)
  await expect(streams.append(log, long, 1)).rejects.toMatchObject({ code: 'disk_low' })
  await expect(streams.append(metrics, numbers(0, 1), 1)).rejects.toMatchObject({ code: 'disk_low' })
  await streams.append(log, [{ l: 'Traceback' }], 1)
  expect(await contentOf(rig.agent('a'), log)).toContain('Traceback')
})

test('stores and seals the last lines of a log below the free-space floor', async () => {
  rig = await Rig.start('a')
  const { streams, space } = rig.agent('a')
  space.check = () => {
    throw new ProblemError('disk_low')
  }
  await streams.append(log, [{ l: 'Traceback' }], 1, { ignoreFloor: true })
  expect(await streams.seal(log, AbortSignal.timeout(30_000))).toMatchObject({ holders: ['a'] })
  expect(await contentOf(rig.agent('a'), log)).toContain('Traceback')
})

describe('diverged stream replicas', () => {
  test("sends only the missing records to a truncated replica of a task's metrics", async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await streams.append(metrics, numbers(0, 10), 2)
    await rig.crash('b')
    await truncate(fileOf(rig.agent('b'), metrics), lines(0, 4).length + 3)
    await rig.restart('b')
    rig.agent('b').peers.served.length = 0
    await streams.append(metrics, numbers(10, 11), 2)
    expect(await contentOf(rig.agent('b'), metrics)).toBe(lines(0, 11))
    expect(puts(rig.agent('b')).map((line) => /offset=(\d+)/.exec(line)?.[1])).toEqual([
      String(lines(0, 10).length),
      String(lines(0, 4).length),
    ])
  })

  test('continues replicating metrics without resending records after the writing node restarts', async () => {
    rig = await Rig.start('a', 'b')
    await rig.agent('a').streams.append(metrics, numbers(0, 10), 2)
    await rig.crash('a')
    const a = await rig.restart('a')
    rig.agent('b').peers.served.length = 0
    await a.streams.append(metrics, numbers(10, 11), 2)
    expect(puts(rig.agent('b'))).toEqual([
      `PUT /streams/exp-1-worker-0/1.metrics?offset=${lines(0, 10).length}&sync=1`,
    ])
  })

  test.each([
    ["longer than the writer's copy", lines(0, 20)],
    ['the same length but different', lines(0, 9) + '{"n":8}\n'],
    ['shorter and different', lines(100, 103)],
  ])("overwrites a replica of a task's metrics that is %s", async (_, content) => {
    rig = await Rig.start('a', 'b')
    await rig.agent('a').streams.append(metrics, numbers(0, 10), 2)
    await rig.crash('a')
    await rig.crash('b')
    await writeFile(fileOf(rig.agent('b'), metrics), content)
    const a = await rig.restart('a')
    const b = await rig.restart('b')
    await a.streams.append(metrics, numbers(10, 11), 2)
    expect(await contentOf(b, metrics)).toBe(lines(0, 11))
  })
})

describe('asynchronous stream replication', () => {
  test('acknowledges a task log write immediately and replicates it in the background', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    expect(await streams.append(log, numbers(0, 5), 1)).toEqual({ size: lines(0, 5).length, copies: 1 })
    await until(async () => (await contentOf(rig.agent('b'), log)) === lines(0, 5))
  })

  test('blocks writes to a task log while its replication lags far behind', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    let copying = false
    let release = () => {}
    const gate = new Promise<void>((resolve) => (release = resolve))
    rig.agent('b').peers.before = ({ method }) => {
      if (method !== 'PUT') return
      copying = true
      return gate
    }
    await streams.append(log, numbers(0, 1), 1)
    await until(() => copying)
    const record = { text: 'x'.repeat(3 * 1024 ** 2) }
    let done = 0
    const appends = [1, 2, 3, 4].map(() => streams.append(log, [record], 1).then(() => (done += 1)))
    const file = await streams.local.file(log)
    await until(() => done === 2 && file.size > 9 * 1024 ** 2)
    for (let turn = 0; turn < 50; turn += 1) await new Promise((resolve) => setImmediate(resolve))
    expect(done).toBe(2)
    release()
    await Promise.all(appends)
    await until(async () => (await rig.agent('b').streams.size(log)) === file.size)
  })

  test('resumes replicating a task log when the only other node comes back', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await rig.agent('b').peers.kill()
    for (let n = 0; n < 50; n += 1) await streams.append(log, numbers(n, n + 1), 1)
    expect(await contentOf(rig.agent('a'), log)).toBe(lines(0, 50))
    await rig.agent('b').peers.start()
    await until(async () => (await contentOf(rig.agent('b'), log)) === lines(0, 50))
  })
})

describe('stream sealing', () => {
  test('finalizing a task log stores it on two nodes and is safe to repeat', async () => {
    rig = await Rig.start('a', 'b', 'c')
    const { streams } = rig.agent('a')
    await streams.append(log, numbers(0, 1000), 1)
    const sealed = await streams.seal(log)
    const [first] = followersOf(log)
    expect(sealed).toMatchObject({ bytes: lines(0, 1000).length, holders: ['a', first!.node] })
    expect(await contentOf(first!, log)).toBe(lines(0, 1000))
    expect(await streams.seal(log)).toEqual(sealed)
    await expect(streams.append(log, numbers(0, 1), 1)).rejects.toMatchObject({ code: 'conflict' })
    await rig.crash('a')
    expect(await (await rig.restart('a')).streams.seal(log)).toEqual(sealed)
  })

  test('stores a finished task log on two nodes even if the log is empty', async () => {
    rig = await Rig.start('a', 'b')
    expect(await rig.agent('a').streams.seal(log)).toMatchObject({ bytes: 0, holders: ['a', 'b'] })
  })

  test("repairs a corrupt replica when a task's metrics are finalized", async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await streams.append(metrics, numbers(0, 10), 2)
    await writeFile(fileOf(rig.agent('b'), metrics), lines(0, 10).replace('3', 'x'))
    expect(await streams.seal(metrics)).toMatchObject({ holders: ['a', 'b'] })
    expect(await contentOf(rig.agent('b'), metrics)).toBe(lines(0, 10))
  })

  test('reports one copy of a finished log if replication to an offline node is cancelled', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await rig.agent('b').peers.kill()
    await streams.append(log, numbers(0, 1), 1)
    const stop = new AbortController()
    const sealing = streams.seal(log, stop.signal)
    const file = await streams.local.file(log)
    await until(() => file.sealed !== undefined)
    stop.abort()
    expect(await sealing).toMatchObject({ holders: ['a'] })
    await rig.agent('b').peers.start()
    expect(await streams.seal(log)).toMatchObject({ holders: ['a', 'b'] })
  })
})

describe('stream reads', () => {
  test('reads a metrics file from the start, from an offset or only its last records', async () => {
    rig = await Rig.start('a', 'b')
    const a = rig.agent('a')
    const b = rig.agent('b')
    await a.streams.append(metrics, numbers(0, 10), 2)
    for (const { streams } of [a, b]) {
      const read = (options: object) =>
        collect(streams.read(metrics, { from: 0, follow: false, nodes: ['a', 'b'], ...options }))
      expect(await read({})).toEqual(numbers(0, 10))
      expect(await read({ from: lines(0, 7).length })).toEqual(numbers(7, 10))
      expect(await read({ tail: 2 })).toEqual(numbers(8, 10))
      expect(await read({ tail: 50 })).toEqual(numbers(0, 10))
      const before = lines(0, 7).length
      expect(await read({ tail: 2, before })).toEqual(numbers(4, 6))
      expect(await read({ tail: 50, before })).toEqual(numbers(0, 6))
      expect(await read({ from: lines(0, 3).length, before })).toEqual(numbers(3, 6))
      expect(await read({ tail: 5, before: lines(0, 1).length })).toEqual([])
      expect(await read({ from: 100_000 })).toEqual([])
      await expect(read({ from: 3 })).rejects.toMatchObject({ code: 'invalid_request' })
    }
  })

  test('streams a live progress bar through any node without storing it in the log', async () => {
    rig = await Rig.start('a', 'b')
    const a = rig.agent('a')
    const bar = [{ t: '', s: 'e', l: '1/2' }]
    await a.streams.setLive(log, bar)
    const options = { from: 0, nodes: ['a'], live: true }
    const followed = rig
      .agent('b')
      .streams.read(log, { ...options, follow: true })
      [Symbol.asyncIterator]()
    expect((await followed.next()).value).toEqual({ next: 0, value: bar, live: true })
    await a.streams.append(log, numbers(0, 1), 1)
    for (const { streams } of [a, rig.agent('b')]) {
      expect(await collect(streams.read(log, { ...options, follow: false }))).toEqual([{ n: 0 }, bar])
      expect(await collect(streams.read(log, { ...options, follow: false, live: false }))).toEqual([{ n: 0 }])
    }
    await a.streams.seal(log)
    const rest = await collect({ [Symbol.asyncIterator]: () => followed })
    expect([rest[0], rest.at(-1)]).toEqual([{ n: 0 }, []])
    expect(await contentOf(a, log)).toBe(lines(0, 1))
  })

  test('streams a log through any node until the log is finalized', async () => {
    rig = await Rig.start('a', 'b', 'c')
    const { streams } = rig.agent('a')
    const readers = ['a', 'b', 'c'].map((node) =>
      collect(rig.agent(node).streams.read(log, { from: 0, follow: true, nodes: ['a'] })),
    )
    for (let n = 0; n < 20; n += 1) await streams.append(log, numbers(n, n + 1), 1)
    await streams.seal(log)
    for (const values of await Promise.all(readers)) expect(values).toEqual(numbers(0, 20))
  })

  test('the reader of an idle live log does not see the keep-alives sent between nodes', async () => {
    rig = await Rig.start('a', 'b')
    const { streams } = rig.agent('a')
    await streams.append(log, numbers(0, 1), 1)
    const seen: StreamRecord[] = []
    const reading = (async () => {
      const options = { from: 0, follow: true, nodes: ['a'] }
      for await (const record of rig.agent('b').streams.read(log, options)) seen.push(record)
    })()
    await until(() => seen.length === 1)
    // Wait for three 50 ms keep-alives. No event signals them.
    await new Promise((resolve) => setTimeout(resolve, 160))
    await streams.append(log, numbers(1, 2), 1)
    await streams.seal(log)
    await reading
    expect(seen).toEqual([
      { value: { n: 0 }, next: lines(0, 1).length },
      { value: { n: 1 }, next: lines(0, 2).length },
    ])
  })

  test('resumes reading a task log from another replica when the source node dies', async () => {
    rig = await Rig.start('a', 'b', 'c')
    const { streams } = rig.agent('a')
    const many = numbers(0, 2_000).map((record) => ({ ...record, text: 'x'.repeat(10_000) }))
    await streams.append(log, many, 1)
    const { holders } = await streams.seal(log)
    const reader = rig.network.nodes().find((node) => !holders.includes(node))!
    const seen: unknown[] = []
    const options = { from: 0, follow: true, nodes: holders }
    for await (const { value } of rig.agent(reader).streams.read(log, options)) {
      seen.push(value)
      if (seen.length === 10) await rig.agent('a').peers.kill()
    }
    expect(seen).toEqual(many)
    const [served] = rig.agent(holders[1]!).peers.served.filter((line) => line.startsWith('GET'))
    expect(Number(/from=(\d+)/.exec(served!)?.[1])).toBeGreaterThan(0)
  })

  test('keeps following live metrics across a restart of the node that writes them', async () => {
    rig = await Rig.start('a', 'b')
    await rig.agent('a').streams.append(metrics, numbers(0, 2), 2)
    await rig.crash('a')
    const stop = new AbortController()
    const seen: unknown[] = []
    const options = { from: 0, follow: true, nodes: ['a', 'b'], signal: stop.signal }
    const reading = (async () => {
      for await (const { value } of rig.agent('b').streams.read(metrics, options)) seen.push(value)
    })()
    await until(() => seen.length === 2)
    const a = await rig.restart('a')
    await a.streams.append(metrics, numbers(2, 3), 2)
    await until(() => seen.length === 3)
    stop.abort()
    await reading
    expect(seen).toEqual(numbers(0, 3))
  })

  test('reads the log of a task that has printed nothing as empty while another node is down', async () => {
    rig = await Rig.start('a', 'b', 'c')
    await rig.agent('c').peers.kill()
    const read = (name: string, sealed: { sha256: string; holders: string[] } | null = null) =>
      collect(rig.agent(name).streams.read(log, { from: 0, follow: false, nodes: ['a', 'b', 'c'], sealed }))
    expect([await read('a'), await read('b')]).toEqual([[], []])
    await expect(read('a', { sha256: 'a'.repeat(64), holders: ['c'] })).rejects.toMatchObject({
      code: 'node_unreachable',
    })
  })

  test('throws node_unreachable when no replica of a task log is reachable', async () => {
    rig = await Rig.start('a', 'b', 'c')
    await rig.agent('a').streams.append(log, numbers(0, 2), 1)
    const [, second] = followersOf(log)
    await rig.agent('a').peers.kill()
    const read = second!.streams.read(log, { from: 0, follow: false, nodes: ['a'] })
    await expect(collect(read)).rejects.toMatchObject({ code: 'node_unreachable' })
  })
})

test('followers beyond the limit poll instead of holding a connection, and miss no record', async () => {
  rig = await Rig.start('a', 'b')
  const a = rig.agent('a')
  const follow = (key: StreamKey) =>
    collect(rig.agent('b').streams.read(key, { from: 0, follow: true, nodes: ['a'] }))
  const gets = (part: string) =>
    a.peers.served.filter((line) => line.startsWith('GET') && line.includes(part))
  await a.streams.append(log, numbers(0, 1), 1)
  const readers = Array.from({ length: maxFollowersPerNode + 10 }, () => follow(log))
  // On a busy machine, followers time out and connect again, so the numbers are not exact.
  await until(() => gets('follow=1').length >= maxFollowersPerNode)
  await until(() => gets('').length - gets('follow=1').length >= 10)
  await a.streams.append(log, numbers(1, 3), 1)
  await a.streams.seal(log)
  for (const records of await Promise.all(readers)) expect(records).toEqual(numbers(0, 3))

  await a.streams.append(metrics, numbers(0, 1), 1)
  const later = follow(metrics)
  await until(() => gets('metrics').length > 0)
  expect(gets('metrics')[0]).toContain('follow=1')
  await a.streams.seal(metrics)
  await later
})
