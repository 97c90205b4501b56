import { describe, expect, it } from 'vitest'
import type { ExperimentSummary } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { describeFailure, exitCodeOf, UsageError } from '../failure.ts'
import { type Terminal, wantsColour, writerTo } from '../terminal.ts'
import { experimentTable } from './experiment-table.ts'
import { plain, table } from './table.ts'

describe('output', () => {
  it('the CLI labels jobs that run as host processes "no isolation", but not remote jobs', () => {
    const terminal = { paint: (_: string, text: string) => text } as unknown as Terminal
    const job = {
      id: 'a',
      name: 'a',
      owner: 'ana',
      state: 'Succeeded',
      spec: {},
      nodes: [],
      created_at: '2026-01-01',
    }
    const listed = (runtime: string) =>
      experimentTable(terminal, [{ ...job, runtimes: [runtime] } as unknown as ExperimentSummary])
    expect(listed('process')).toContain('no isolation')
    expect(listed('remote')).not.toContain('no isolation')
  })

  it('aligns coloured table cells and trims trailing spaces', () => {
    const red = '\u001b[31mno\u001b[39m'
    const text = table(
      [
        { title: 'A', cell: (x: string) => x },
        { title: 'B', cell: () => '' },
      ],
      ['longer', red],
    )
    expect(text).toBe(`A       B\nlonger\n${red}\n`)
  })

  it('removes control characters from untrusted text', () => {
    expect(plain('a\u001b[2Jb\nc\u0007d\u009b1m')).not.toMatch(/[\u0000-\u001f\u007f-\u009f]/)
    expect(plain('a\u2028b\u202ec\u2066d\u200fe')).toBe('a b c d e')
  })

  it('the CLI strips non-colour escape sequences when it writes to a terminal, but not to a file', () => {
    const hostile =
      '\r10 %\u001b[31mred\u001b[39m\tb\r\n\u001b]0;title\u0007\u001b[2J\u009b2Jover\rwritten\u202e\n'
    const written = (isTTY: boolean) => {
      let text = ''
      writerTo({ isTTY, write: (more: string | Uint8Array) => ((text += String(more)), true) })(hostile)
      return text
    }
    expect(written(true)).toBe('\r10 %\u001b[31mred\u001b[39m\tb\r\n ]0;title  [2J 2Jover written \n')
    expect(written(false)).toBe(hostile)
  })

  it('the CLI uses colour only on a terminal and respects NO_COLOR', () => {
    expect(wantsColour(true, {})).toBe(true)
    expect(wantsColour(true, { NO_COLOR: '1' })).toBe(false)
    expect(wantsColour(true, { NO_COLOR: '' })).toBe(true)
    expect(wantsColour(true, { TERM: 'dumb' })).toBe(false)
    expect(wantsColour(false, {})).toBe(false)
  })

  it("the CLI prints an API error's details and hint, and picks the matching exit code", () => {
    const error = new ProblemError('invalid_spec', 'wrong', {
      errors: [{ pointer: '/name', message: 'expected a name' }],
    })
    expect(describeFailure(error)).toBe(
      'error: wrong\n  name  expected a name\nhint: Correct the listed fields.\n',
    )
    const message = 'there is no user eve'
    const twice = new ProblemError('invalid_request', message, {
      errors: [{ pointer: '/path/subject', message }],
    })
    expect(describeFailure(twice)).toMatch(/^error: subject: there is no user eve\nhint: /)
    const codes = ['not_found', 'forbidden', 'conflict', 'no_leader', 'internal', 'invalid_spec'] as const
    expect(codes.map((code) => exitCodeOf(new ProblemError(code)))).toEqual([3, 4, 5, 6, 1, 2])
    expect(exitCodeOf(new UsageError('x'))).toBe(2)
    expect(exitCodeOf('anything')).toBe(1)
  })
})
