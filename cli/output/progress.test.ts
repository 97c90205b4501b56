import { describe, expect, it } from 'vitest'
import type { Terminal } from '../terminal.ts'
import { ProgressLine } from './progress.ts'

const mib = 1024 ** 2

function progressOn(interactive: boolean) {
  const written: string[] = []
  const clock = { ms: 0 }
  const terminal = { interactive, err: (text: string) => void written.push(text) } as unknown as Terminal
  return { written, clock, line: new ProgressLine(terminal, 'Uploading', () => clock.ms) }
}

describe('a progress line', () => {
  it('the CLI redraws the progress line on a terminal and erases it at the end', () => {
    const { written, clock, line } = progressOn(true)
    line.update(0, 40 * mib)
    clock.ms = 1000
    line.update(10 * mib, 40 * mib)
    line.update(11 * mib, 40 * mib)
    const text = 'Uploading: 10 MiB of 40 MiB (25%), 10 MiB/s, 3s left'
    expect(written).toEqual([`\r${text}`])
    line.clear()
    expect(written.slice(1)).toEqual([`\r${' '.repeat(text.length)}`, '\r'])
  })

  it('the CLI prints a progress line every 10 seconds without a terminal', () => {
    const { written, clock, line } = progressOn(false)
    for (; clock.ms <= 25_000; clock.ms += 1000) line.update((clock.ms / 1000) * mib)
    line.clear()
    expect(written).toEqual(['Uploading: 10 MiB, 1 MiB/s\n', 'Uploading: 20 MiB, 1 MiB/s\n'])
  })
})
