import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Screen } from './screen.ts'

const up = '\u001b[A'

function open() {
  const lines: string[] = []
  const screen = new Screen((line) => lines.push(line))
  let now = 1
  return {
    lines,
    write: (...chunks: (string | Buffer)[]) =>
      chunks.forEach((chunk) => screen.write(Buffer.from(chunk), now)),
    wait: (ms: number) => screen.release((now += ms)),
    live: () => screen.live(now).map(({ text }) => text),
    end: () => (screen.end(now), lines),
  }
}

function linesOf(...chunks: (string | Buffer)[]): string[] {
  const screen = open()
  screen.write(...chunks)
  return screen.end()
}

describe('plain output', () => {
  test("logs each line of a task's plain output as soon as the line is complete", () => {
    const screen = open()
    screen.write('a\nb', 'c\r', '\n', '\n', 'd')
    expect(screen.lines).toEqual(['a', 'bc', ''])
    expect(screen.end()).toEqual(['a', 'bc', '', 'd'])
  })

  test('shows task output without a final newline in the live log after a short delay', () => {
    const screen = open()
    screen.write('Loading')
    expect(screen.live()).toEqual([])
    screen.wait(200)
    screen.write('.')
    expect([screen.lines, screen.live()]).toEqual([[], ['Loading.']])
  })

  test("decodes a task's output as UTF-8 across chunks and replaces invalid bytes", () => {
    expect(linesOf(Buffer.from([0xc3]), Buffer.from([0xa9, 0xff, 0x0a]))).toEqual(['é\ufffd'])
  })

  test('splits a log line at 64 KiB without waiting for its end', () => {
    const screen = open()
    for (let part = 0; part < 9; part++) screen.write('x'.repeat(16_384))
    expect(screen.lines.map(({ length }) => length)).toEqual([65_536, 65_536])
    expect(screen.end().at(-1)).toHaveLength(16_384)
  })
})

describe('redrawn output', () => {
  test.each([
    ['10%\r50%\r100%\n', '100%'],
    ['100%\r', '100%'],
    ['long text\rab\n', 'abng text'],
    ['long text\rab\u001b[K\n', 'ab'],
    ['long text\u001b[2K\u001b[1Gab\n', 'ab'],
    ['1/3\b\b\b2/3\n', '2/3'],
    ['\u001b[?25l\u001b[32m1\u001b[0m\r\u001b[31m2\u001b[0m\n', '\u001b[0m\u001b[31m2\u001b[0m'],
  ])('logs the task output %j as a terminal would display it', (output, line) => {
    expect(linesOf(output)).toEqual([line])
  })

  test('a progress bar that updates for a day is shown live but stored as one log line', () => {
    const screen = open()
    for (let step = 1; step <= 86_400; step++) {
      screen.write(`\rstep ${step}`)
      screen.wait(1000)
    }
    expect([screen.lines, screen.live()]).toEqual([[], ['step 86400']])
    expect(screen.end()).toEqual(['step 86400'])
  })

  test('keeps nested tqdm bars on their own rows', () => {
    const screen = open()
    screen.write('start\n', '\repoch 0/2')
    for (const epoch of [1, 2]) {
      for (const batch of [0, 1, 2]) {
        screen.write('\n', `\rbatch ${batch}/2`, up)
        screen.wait(60_000)
        expect(screen.live()).toEqual([`epoch ${epoch - 1}/2`, `batch ${batch}/2`])
      }
      screen.write('\n', '\r         ', up, `\repoch ${epoch}/2`)
    }
    screen.write('\n')
    expect(screen.end()).toEqual(['start', 'epoch 2/2'])
  })

  test('stores only the first and last frame of a multi-line progress display', () => {
    const screen = open()
    for (let frame = 0; frame < 100; frame++) {
      screen.write(frame ? '\u001b[2A' : '', `a ${frame}\nb ${frame}\n`)
      screen.wait(1000)
    }
    expect(screen.live()).toEqual(['a 99', 'b 99'])
    screen.wait(10_000)
    expect(screen.lines).toEqual(['a 0', 'b 0', 'a 99', 'b 99'])
  })

  test("limits memory use when a task's output moves the terminal cursor very far", () => {
    const screen = open()
    screen.write('\u001b[999999999A', '\u001b[999999999Cx\n'.repeat(1000))
    expect(screen.live().length).toBeLessThanOrEqual(32)
    expect(screen.end().map(({ length }) => length)).toEqual(Array(1000).fill(251))
  })
})

test("produces the same log lines however a task's output is split into chunks", async () => {
  const parts = fc.constantFrom('a', 'é', '😀', '\n', '\r', '\b', up, '\u001b[K', '\u001b[31m', '\u001b[2C')
  await fc.assert(
    fc.property(fc.array(parts, { maxLength: 40 }), fc.integer({ min: 1, max: 7 }), (output, size) => {
      const bytes = Buffer.from(output.join(''))
      const chunks = []
      for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size))
      expect(linesOf(...chunks)).toEqual(linesOf(bytes))
    }),
  )
})
