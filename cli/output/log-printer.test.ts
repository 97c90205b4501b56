import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { LogLine } from '../../contract/api/objects.ts'
import type { Terminal } from '../terminal.ts'
import { LiveArea } from './live-area.ts'
import { LogPrinter } from './log-printer.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const line = (text: string): LogLine => ({
  task: 't',
  attempt: 1,
  offset: 0,
  time: '',
  stream: 'stdout',
  text,
})
const live = (...rows: string[]): LogLine => ({ ...line(''), live: rows.map(line) })

function piped(follow: boolean) {
  const written = { out: '', err: '' }
  const terminal = {
    out: (text: string) => void (written.out += text),
    err: (text: string) => void (written.err += text),
  } as Terminal
  return { written, printer: new LogPrinter(terminal, () => '', follow) }
}

test('the CLI prints progress bars to stderr once per second when the output is piped', () => {
  const { written, printer } = piped(true)
  for (const step of [1, 2, 3]) printer.print(live(`step ${step}`))
  expect(written.err).toBe('step 1\n')
  vi.advanceTimersByTime(1000)
  printer.print(line('step 4'))
  printer.close()
  expect(written).toEqual({ out: 'step 4\n', err: 'step 1\nstep 3\n' })
})

test("the CLI prints a task's current progress bars after its log when --follow is not set", () => {
  const { written, printer } = piped(false)
  printer.print(line('start'))
  printer.print(live('step 1'))
  expect(written).toEqual({ out: 'start\nstep 1\n', err: '' })
})

test("the CLI draws a task's progress bars below its log, within the terminal's height", () => {
  let shown = ''
  const write = (text: string | Uint8Array) => Boolean((shown += String(text)))
  const area = new LiveArea({ write, rows: 3 })
  area.show(['a\u001b[9A\n\u001b]52;c;x\u0007', 'b', 'c'])
  const drawn = '\r\u001b[?7la [9A  ]52;c;x \u001b[0m\u001b[K\nb\u001b[0m\u001b[J\u001b[?7h\r\u001b[1A'
  area.above(write)('line\n')
  vi.runAllTimers()
  area.show([])
  expect(shown).toBe(`${drawn}\r\u001b[Jline\n${drawn}\r\u001b[J`)
})
