import { describe, expect, test } from 'vitest'
import type { LogLine } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { message as text, render } from '../../../contract/messages/cluster.ts'
import { experiment, task } from '../../testing/objects.ts'
import { explain, explainExit } from './explain.ts'
import { filterOf, matches, metricsOf, resultOf, search } from './experiments.ts'
import { followLog, type LogPlace, type LogStatus } from './log-follow.ts'

describe('the experiment list', () => {
  const all = [experiment(), experiment({ id: 'exp-2', name: 'unet-nuclei', owner: 'ana' })]

  test('the experiment search requires every word to match a name, owner, tag or ID', () => {
    expect(search(all, 'UNET ana').map(({ id }) => id)).toEqual(['exp-2'])
    expect(search(all, 'demo')).toHaveLength(2)
    expect(search(all, 'exp-2 digits')).toHaveLength(0)
    expect(search(all, ' ')).toBe(all)
  })

  test('an experiment state filter includes related states, such as Starting under Running', () => {
    expect(matches('Running', 'Starting')).toBe(true)
    expect(matches('Queued', 'Accepted')).toBe(true)
    expect(matches('open', 'Failed')).toBe(false)
    expect(filterOf('nonsense')).toBe('all')
  })

  test('shows live metrics for running experiments and final metrics for finished ones', () => {
    const ended = task({ id: 't-2', state: 'Succeeded', results: { loss: 1 } })
    const withoutResults = task({ id: 't-3', state: 'Failed' })
    const live = new Map<string, Record<string, number>>([['exp-1', { loss: 3, acc: 0.5 }]])
    const listed = [
      experiment(),
      experiment({ state: 'Succeeded', tasks: [ended] }),
      experiment({ state: 'Succeeded', tasks: [withoutResults] }),
      experiment({ tasks: [withoutResults, task()] }),
    ]
    expect(listed.map((one) => resultOf(one, 'loss', live))).toEqual([3, 1, null, 3])
    expect(metricsOf(listed, live)).toEqual(['loss', 'acc'])
    expect(metricsOf([experiment()], live)).toEqual(['acc', 'loss'])
    expect(metricsOf(listed, new Map())).toEqual(['loss'])
  })
})

describe('state explanations', () => {
  const failed = (exit: number, code: string, message: string) => {
    const reason = { code, message }
    return explain(
      experiment({ state: 'Failed', reason, tasks: [task({ state: 'Failed', exit_code: exit, reason })] }),
    )
  }

  test('the console shows the failure reason, with a hint for exit code 127', () => {
    expect(failed(127, 'exit_code', 'it ended with exit code 127')).toEqual({
      text: 'It ended with exit code 127.',
      code: 'exit_code',
      hint: 'Check the spelling of the command, and that it is installed in the image.',
    })
    expect(failed(137, 'oom_killed', 'It needed more memory.')?.hint).toBeNull()
  })

  test.each(['kernel.failed', 'image_build.failed'] as const)(
    'links to the build of %s, and names no command',
    (key) => {
      const cause = text(key, { build: 'bld-1', cause: 'No such package' })
      const reason = { code: 'kernel_failed', message: render(cause), text: cause }
      expect(explain(experiment({ state: 'Failed', reason }))).toMatchObject({
        text: expect.stringMatching(/not installed. No such package.$/),
        build: 'bld-1',
      })
    },
  )

  test('names the failed task in an experiment with several tasks', () => {
    const reason = { code: 'exit_code', message: 'it ended with exit code 127' }
    const tasks = [task({ state: 'Succeeded' }), task({ index: 7, state: 'Failed', exit_code: 127, reason })]
    expect(explain(experiment({ state: 'Failed', reason, tasks }))?.text).toBe(
      'worker-7: It ended with exit code 127.',
    )
  })

  test('the console shows a status reason for pending or stopping experiments, not successful ones', () => {
    const reason = { code: 'no_room', message: 'waits for 1 GPU' }
    const pending = experiment({ state: 'Queued', tasks: [task({ state: 'Queued', reason })] })
    expect(explain(pending)?.text).toBe('Waits for 1 GPU.')
    expect(explain(experiment({ state: 'Succeeded' }))).toBeUndefined()
    expect(explain(experiment({ stop_requested: true }))?.text).toMatch(/^Stopping/)
  })

  test('describes an exit code in a sentence', () => {
    expect(explainExit(0)).toBe('The command succeeded.')
    expect(explainExit(3)).toContain('exit code 3')
  })
})

describe('following a log', () => {
  const line = (offset: number): LogLine => ({
    task: 't',
    attempt: 1,
    offset,
    time: `T${offset}`,
    stream: 'stdout',
    text: '',
  })

  async function follow(streams: (number | Error)[][], overAfter: number) {
    const opened: (LogPlace | undefined)[] = []
    const got: number[] = []
    const states: LogStatus[] = []
    const stop = new AbortController()
    await followLog(
      {
        open: async function* (after) {
          opened.push(after)
          const stream = streams.shift()
          if (!stream) return stop.abort()
          for (const item of stream) {
            if (item instanceof Error) throw item
            yield { id: `0:1:${item}`, data: line(item) }
          }
        },
        line: ({ offset }) => got.push(offset),
        over: () => opened.length >= overAfter,
        status: (now) => states.push(now),
        sleep: async () => {},
      },
      stop.signal,
    )
    return { opened, got, states }
  }

  test('the console resumes a broken log stream at the last offset and ends after the last line', async () => {
    const { opened, got, states } = await follow([[1, 2, new ProblemError('node_unreachable')], [3], []], 2)
    expect(opened).toEqual([undefined, { id: '0:1:2', time: 'T2' }, { id: '0:1:3', time: 'T3' }])
    expect(got).toEqual([1, 2, 3])
    expect(states.at(-1)).toBe('ended')
    expect(states.some((state) => state instanceof ProblemError && state.code === 'node_unreachable')).toBe(
      true,
    )
  })

  test('the console reopens a log stream that ends while the task is running', async () => {
    const { opened } = await follow([[1], [], [2], []], 3)
    expect(opened).toHaveLength(4)
  })
})
