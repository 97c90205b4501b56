import { expect, test, vi } from 'vitest'
import type { LogLine } from '../../../contract/api/objects.ts'
import type { Api } from '../../api/client.ts'
import { experiment } from '../../testing/objects.ts'
import { LogFeed } from './log-feed.svelte.ts'

/** Reads the last four lines of a log with `lines` lines. */
async function read(lines: number) {
  const line = (offset: number): LogLine => ({
    task: 'exp-1-worker-0',
    attempt: 1,
    offset,
    time: '2026-01-31T12:00:00Z',
    stream: 'stdout',
    text: `line ${offset}`,
  })
  const api = {
    events: async function* (_: string, { query }: { query: { tail: number; before?: number } }) {
      const end = query.before === undefined ? lines : query.before - 1
      for (let at = Math.max(0, end - query.tail); at < end; at++)
        yield { id: `0:1:${at + 1}`, data: line(at + 1) }
    },
  } as unknown as Api
  const feed = new LogFeed(api, () => experiment({ state: 'Succeeded' }), 4)
  feed.open('', undefined)
  await ended(feed)
  return feed
}

async function ended(feed: LogFeed) {
  await vi.waitFor(() => expect(feed.status).toBe('ended'))
  feed.model.flush()
  feed.close()
}

test('the console marks a log as truncated only if it has more lines than are shown', async () => {
  const { model: short } = await read(3)
  expect([short.lines.length, short.isCut]).toEqual([3, false])
  const { model: long } = await read(9)
  expect([long.lines.length, long.isCut]).toEqual([4, true])
})

test('the log viewer pages backwards through a log to its first line', async () => {
  const feed = await read(9)
  const shown = () => feed.model.lines.map(({ line }) => line.offset)
  expect([shown(), feed.isEarlier]).toEqual([[6, 7, 8, 9], false])
  feed.earlier?.()
  await ended(feed)
  expect([shown(), feed.isEarlier]).toEqual([[2, 3, 4, 5], true])
  feed.earlier?.()
  await ended(feed)
  expect([shown(), feed.earlier]).toEqual([[1], undefined])
})
