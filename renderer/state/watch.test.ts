import { describe, expect, test } from 'vitest'
import type { ServerEvent } from '../../contract/api/client.ts'
import type { WatchEvent } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { experiment } from '../testing/objects.ts'
import { type Connection, watchCluster } from './watch.ts'

const modified = (id: string): ServerEvent<WatchEvent> => ({
  id,
  data: { kind: 'experiment', type: 'MODIFIED', object: experiment() },
})
const bookmark = (version: number): ServerEvent<WatchEvent> => ({
  id: undefined,
  data: { kind: 'bookmark', type: 'BOOKMARK', object: { resource_version: version, leader: null } },
})

/** Runs the watch loop until the scripted streams are used up. */
async function run(streams: (ServerEvent<WatchEvent> | Error)[][], lists: (number | Error)[] = [10]) {
  const stop = new AbortController()
  const seen = {
    opened: [] as number[],
    listed: 0,
    changes: 0,
    connection: [] as Connection[],
    waits: [] as number[],
  }
  await watchCluster(
    {
      list: async () => {
        const answer = lists[Math.min(seen.listed++, lists.length - 1)] ?? 10
        if (answer instanceof Error) throw answer
        return answer
      },
      open: async function* (after) {
        seen.opened.push(after)
        const stream = streams.shift() ?? []
        if (!streams.length) stop.abort()
        for (const item of stream) {
          if (item instanceof Error) throw item
          yield item
        }
      },
      change: () => seen.changes++,
      connection: (now) => {
        if (seen.connection.at(-1) !== now) seen.connection.push(now)
      },
      sleep: async (ms) => void seen.waits.push(ms),
    },
    stop.signal,
  )
  return seen
}

describe('the watch stream', () => {
  test('the console resumes live updates after a disconnect without reloading all data', async () => {
    const seen = await run([[modified('11'), modified('12')], [modified('13'), bookmark(20)], []])
    expect(seen.opened).toEqual([10, 12, 20])
    expect(seen.listed).toBe(1)
    expect(seen.changes).toBe(4)
  })

  test('the console reloads all data when it has missed too many live updates to resume', async () => {
    const seen = await run([[modified('11'), new ProblemError('watch_expired')], []], [10, 500])
    expect(seen.opened).toEqual([10, 500])
    expect(seen.listed).toBe(2)
    expect(seen.connection).toEqual(['live'])
  })

  test('the console reports lost live updates and reconnects with exponential backoff', async () => {
    const down = () => [new ProblemError('no_leader')]
    const seen = await run([[modified('11')], down(), down(), down(), [modified('12')], []])
    expect(seen.connection).toEqual(['live', 'lost', 'live'])
    expect(seen.opened).toEqual([10, 11, 11, 11, 11, 12])
    expect(seen.waits.slice(0, 5)).toEqual([400, 800, 1600, 3200, 400])
  })

  test('the console stops live updates when the login expires', async () => {
    const seen = await run([[new ProblemError('unauthenticated')], [modified('11')]])
    expect(seen.opened).toEqual([10])
  })

  test('the console retries its first load of the cluster state until it succeeds', async () => {
    const seen = await run([[]], [new ProblemError('no_leader'), new ProblemError('no_leader'), 30])
    expect(seen.opened).toEqual([30])
    expect(seen.connection).toEqual(['lost', 'live'])
  })
})
