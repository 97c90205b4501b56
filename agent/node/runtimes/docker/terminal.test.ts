import { expect, it } from 'vitest'
import { startLine } from './interactive.ts'
import { forReplay } from './terminal.ts'

const replay = (text: string) => forReplay(Buffer.from(text)).toString()

it('removes terminal queries from replayed output, and keeps colors and modes', () => {
  const queries = [
    '[6n',
    '[c',
    '[>c',
    '[18t',
    '[?2026$p',
    '[>q',
    '[?u',
    '[?4m',
    ']11;?\u0007',
    ']52;c;?\u001b\\',
    'P+q544e\u001b\\',
  ]
  const kept = '\u001b[1;31m训练\u001b[m\u001b[?1049h\u001b[2 q\u001b[u\u001b]0;title\u0007\r\n'
  expect(replay(queries.map((query) => `\u001b${query}`).join('') + kept)).toBe(kept)
})

it('replays at most 256 KiB of output', () => {
  expect(replay(`${'x'.repeat(1e6)}end`)).toMatch(/^x{262141}end$/)
})

it('keeps a terminal type from typing into the command, and hides the start line in a replay', () => {
  expect(startLine('xterm\nexit 1')).toBe('submarine-start xtermexit1\n')
  expect(replay(`${startLine('xterm').replace('\n', '\r\n')}hello`)).toBe('hello')
})
