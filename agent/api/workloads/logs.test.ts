import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { LogLine } from '../../../contract/index.ts'
import { createServices, type Services } from '../../compose/services.ts'
import type { LogRecord } from '../../store/store.ts'
import type { LogQuery } from './logs.ts'
import { admin, World } from '../testing/world.ts'

let world: World
let services: Services
beforeEach(async () => {
  world = await World.create()
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const record = (second: number, text: string, stream: 'o' | 'e' = 'o'): LogRecord => ({
  t: `2026-03-01T08:00:${String(second).padStart(2, '0')}.5Z`,
  s: stream,
  l: text,
})
const write = (task: string, attempt: number, ...records: LogRecord[]) =>
  world.streams.append({ task, attempt, kind: 'log' }, records)
const sealed = { files: 1, bytes: 1, sha256: '0'.repeat(64), holders: ['node-1'] }

async function read(ref: string, query: Partial<LogQuery> = {}, limit = Infinity): Promise<LogLine[]> {
  const control = new AbortController()
  const lines: LogLine[] = []
  for await (const { data } of await services.logs.open(
    admin,
    ref,
    { follow: false, ...query },
    control.signal,
  )) {
    lines.push(data)
    if (lines.length >= limit) break
  }
  control.abort()
  return lines
}
const texts = (lines: readonly LogLine[]) => lines.map((line) => line.text)

describe('log reading', () => {
  it('merges the logs of several tasks by time', async () => {
    const [a = '', b = ''] = world.submit('exp-1', { replicas: 2 })
    world.run('exp-1')
    await write(a, 1, record(1, 'a1'), record(4, 'a4', 'e'))
    await write(b, 1, record(2, 'b2'), record(3, 'b3'), record(9, 'b9'))
    const lines = await read('exp-1')
    expect(texts(lines)).toEqual(['a1', 'b2', 'b3', 'a4', 'b9'])
    expect(lines[3]).toMatchObject({ task: a, attempt: 1, stream: 'stderr', time: '2026-03-01T08:00:04.5Z' })
  })

  it('records an event for a log whose end could not be saved', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    world.finish(task, { log_truncated: true })
    const events = await services.events.ofExperiment(admin, 'exp-1', {
      consistency: 'strong',
      page_size: 100,
    })
    expect(JSON.stringify(events)).toContain('The end of the log could not be saved')
  })

  it('filters a log by tail, since and search', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(
      task,
      1,
      ...Array.from({ length: 10 }, (_, at) => record(at, at % 2 ? `Odd ${at}` : `even ${at}`)),
    )
    expect(texts(await read('exp-1', { tail: 2 }))).toEqual(['even 8', 'Odd 9'])
    expect(await read('exp-1', { tail: 0 })).toEqual([])
    const [first] = await read('exp-1', { tail: 2 })
    const earlier = await read('exp-1', { tail: 2, before: first?.offset })
    expect(texts(earlier)).toEqual(['even 6', 'Odd 7'])
    await expect(read('exp-1', { before: 9, follow: true })).rejects.toMatchObject({
      code: 'invalid_request',
    })
    expect(texts(await read('exp-1', { since: '2026-03-01T08:00:07.5Z' }))).toEqual([
      'Odd 7',
      'even 8',
      'Odd 9',
    ])
    expect(texts(await read('exp-1', { since: '2026-03-01T08:00:09Z' }))).toEqual(['Odd 9'])
    expect(texts(await read('exp-1', { since: '2026-03-01T09:00:09+01:00' }))).toEqual(['Odd 9'])
    await write(task, 1, { t: new Date().toISOString(), s: 'o', l: '\u001b[1mloss\u001b[0m 1' })
    expect(await read('exp-1', { since: '10m' })).toHaveLength(1)
    expect(await read('exp-1', { search: 'loss 1' })).toHaveLength(1)
    expect(texts(await read('exp-1', { search: 'oDD' }))).toEqual([
      'Odd 1',
      'Odd 3',
      'Odd 5',
      'Odd 7',
      'Odd 9',
    ])
  })

  it('resumes a log at an offset without missing or repeated lines', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(task, 1, ...Array.from({ length: 5 }, (_, at) => record(at, `line ${at}`)))
    const all = await read('exp-1')
    for (const [at, { offset }] of all.entries())
      expect(texts(await read('exp-1', { offset }))).toEqual(texts(all.slice(at + 1)))
    world.submit('exp-2', { replicas: 2 })
    await expect(read('exp-2', { offset: 5 })).rejects.toMatchObject({
      errors: [{ pointer: '/query/offset' }],
    })
  })

  it('resumes the merged log stream of several tasks from the last event the client received', async () => {
    const [a = '', b = ''] = world.submit('exp-1', { replicas: 2 })
    world.run('exp-1')
    await write(a, 1, record(1, 'a1'), record(3, 'a3'))
    await write(b, 1, record(2, 'b2'), record(4, 'b4'))
    const received: { id?: string; text: string }[] = []
    const open = await services.logs.open(admin, 'exp-1', { follow: false }, new AbortController().signal)
    for await (const { id, data } of open) received.push({ text: data.text, ...(id ? { id } : {}) })
    for (const [at, { id }] of received.entries())
      expect(texts(await read('exp-1', { lastEventId: id }))).toEqual(
        received.slice(at + 1).map(({ text }) => text),
      )
    expect(await read('exp-1', { lastEventId: 'not one of ours' })).toHaveLength(4)
  })

  it('selects a log by attempt number, and rejects an unknown attempt or task', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(task, 1, record(1, 'only'))
    expect(texts(await read('exp-1', { attempt: 1 }))).toEqual(['only'])
    await expect(read('exp-1', { attempt: 2 })).rejects.toMatchObject({ code: 'not_found' })
    await expect(read('exp-1', { task: 'exp-1-ps-0' })).rejects.toMatchObject({ code: 'not_found' })
  })

  it('returns an empty log for a task that has printed nothing yet', async () => {
    world.submit('exp-1')
    expect(await read('exp-1')).toEqual([])
    world.run('exp-1')
    expect(await read('exp-1')).toEqual([])
  })

  it("streams a job's reachable task logs before it reports an error for an unreachable one", async () => {
    const [a = '', b = ''] = world.submit('exp-1', { replicas: 2 })
    world.run('exp-1')
    await write(b, 1, record(1, 'b1'))
    world.streams.lost.add(`${a}/1.log`)
    const lines: string[] = []
    const open = await services.logs.open(admin, 'exp-1', { follow: false }, new AbortController().signal)
    const reading = (async () => {
      for await (const { data } of open) lines.push(data.text)
    })()
    await expect(reading).rejects.toMatchObject({ code: 'node_unreachable' })
    expect(lines).toEqual(['b1'])
  })
})

describe('log following', () => {
  /** Collects lines in the background. */
  function follow(ref: string, query: Partial<LogQuery> = {}) {
    const lines: string[] = []
    const control = new AbortController()
    const ended = (async () => {
      for await (const { data } of await services.logs.open(
        admin,
        ref,
        { ...query, follow: true },
        control.signal,
      ))
        lines.push(data.text)
    })()
    const until = (count: number) => vi.waitFor(() => expect(lines).toHaveLength(count), { interval: 5 })
    return { lines, control, ended, until }
  }

  it('follows a log from before the task starts until it finishes', async () => {
    const [task = ''] = world.submit('exp-1')
    const { lines, ended, until } = follow('exp-1')
    world.run('exp-1')
    await write(task, 1, record(1, 'first'))
    await until(1)
    await write(task, 1, record(2, 'last'))
    await world.streams.seal({ task, attempt: 1, kind: 'log' })
    world.finish(task, { log: sealed })
    await ended
    expect(lines).toEqual(['first', 'last'])
  })

  it('keeps a followed log stream open after its last line until the task is reported finished', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(task, 1, record(1, 'only'))
    await world.streams.seal({ task, attempt: 1, kind: 'log' })
    const { lines, ended, until } = follow('exp-1')
    await until(1)
    world.finish(task, { log: sealed })
    await ended
    expect(lines).toEqual(['only'])
  })

  it('returns the logs of finished tasks in follow mode, then ends the stream', async () => {
    const [a = '', b = ''] = world.submit('exp-1', { replicas: 2 })
    world.run('exp-1')
    for (const task of [a, b]) {
      await write(task, 1, record(1, task))
      await world.streams.seal({ task, attempt: 1, kind: 'log' })
      world.finish(task, { log: sealed })
    }
    const { lines, ended } = follow('exp-1', { tail: 10 })
    await ended
    expect(lines.toSorted()).toEqual([a, b])
  })

  it('stops following a log when the task is stopped before it starts', async () => {
    world.submit('exp-1')
    const { lines, ended } = follow('exp-1')
    world.log.propose({ type: 'workload.stop', id: 'exp-1' }, admin)
    await ended
    expect(lines).toEqual([])
  })

  it('stops following a log when the client disconnects', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    const { lines, control, ended, until } = follow('exp-1')
    await write(task, 1, record(1, 'x'))
    await until(1)
    control.abort()
    await ended
    await write(task, 1, record(2, 'y'))
    expect(lines).toEqual(['x'])
  })

  it('continues to follow a log when its node is reachable again', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(task, 1, record(1, 'kept'))
    world.streams.lost.add(`${task}/1.log`)
    const { control, ended, until } = follow('exp-1')
    world.streams.lost.clear()
    await until(1)
    control.abort()
    await ended
  })

  it('stops following a task log about 10 seconds after the task ends if the log stays open', async () => {
    const [task = ''] = world.submit('exp-1')
    world.run('exp-1')
    await write(task, 1, record(1, 'before the node died'))
    const { lines, ended, until } = follow('exp-1')
    await until(1)
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    try {
      world.finish(task)
      await vi.advanceTimersByTimeAsync(11_000)
      await ended
    } finally {
      vi.useRealTimers()
    }
    expect(lines).toEqual(['before the node died'])
  })
})
