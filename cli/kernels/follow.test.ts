import { expect, it, onTestFinished, vi } from 'vitest'
import type { Experiment } from '../../contract/api/objects.ts'
import type { Connection } from '../connection/open.ts'
import type { Terminal } from '../terminal.ts'
import { followBuilds } from './follow.ts'

const log = Array.from({ length: 200 }, (_, at) => `package-${at}`)
const heading = 'Installing packages for app (bld-1). Later runs reuse them.'
const summary = 'Installed the packages. To see the log: submarine logs bld-1'
const prefixed = (lines: string[]) => lines.map((line) => `app | ${line}`)

/** Follows a build that prints `log` and ends in `outcome`. Returns the lines that stay, and each redrawn view. */
async function follow(outcome: string, { isTerminal = true, onLine = () => {} } = {}) {
  let state = 'Running'
  const client = {
    call: async () => ({ id: 'bld-1', name: 'app', spec: {}, state, tasks: [{ state }] }),
    async *events() {
      for (const [offset, text] of log.entries()) {
        onLine()
        yield { data: { task: 'build', attempt: 1, offset, text } }
      }
      state = outcome
    },
  }
  const printed: string[] = []
  const views: (readonly string[])[] = []
  const terminal = {
    err: (text) => void printed.push(text.trimEnd()),
    live: isTerminal ? (rows) => void views.push(rows) : undefined,
    paint: (_style, text) => text,
  } as Terminal
  const workload = { spec: { roles: { worker: { kernels: [{ build: 'bld-1' }] } } } } as unknown as Experiment
  await followBuilds(terminal, { client } as unknown as Connection, workload, new AbortController().signal)
  return { printed, views }
}

it("shows a build's last lines on a terminal, and erases them when it succeeds", async () => {
  const { printed, views } = await follow('Succeeded')
  expect(printed).toEqual([heading, summary])
  expect(views.slice(-2)).toEqual([prefixed(log.slice(-6)), []])
})

it("keeps the end of a failed build's log", async () => {
  expect((await follow('Failed')).printed).toEqual([heading, ...prefixed(log.slice(-40))])
})

it("prints a failed build's whole log without a terminal", async () => {
  expect((await follow('Failed', { isTerminal: false })).printed).toEqual([heading, ...prefixed(log)])
})

it('prints one line of a build every ten seconds without a terminal, and then a summary', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  const onLine = () => void vi.advanceTimersByTime(100)
  const { printed } = await follow('Succeeded', { isTerminal: false, onLine })
  expect(printed).toEqual([heading, 'bld-1: app | package-99', 'bld-1: app | package-199', summary])
})
