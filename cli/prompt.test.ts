import { PassThrough } from 'node:stream'
import { expect, it } from 'vitest'
import { askPassword, askText } from './prompt.ts'
import type { Terminal } from './terminal.ts'

it('the CLI hides a typed password even right after another prompt', async () => {
  const stdin = new PassThrough()
  const screen = new PassThrough()
  screen.setEncoding('utf8')
  const terminal = { stdin, screen, err: (text: string) => screen.write(text) } as unknown as Terminal
  const user = askText(terminal, 'User name: ')
  stdin.write('ana\r')
  expect(await user).toBe('ana')
  expect(String(screen.read())).toContain('ana')

  const password = askPassword(terminal, 'Password: ')
  stdin.write('secret\r')
  expect(await password).toBe('secret')
  expect(String(screen.read())).toBe('Password: \n')
})
