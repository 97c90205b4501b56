import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import type { Terminal } from '../terminal.ts'
import { offerPytorch } from './checks.ts'

test.each([
  ['asks in a terminal', 'passed', true, false, true],
  ['only prints the command in a script', 'passed', false, false, false],
  ['only prints the command with --yes', 'passed', true, true, false],
  ['says nothing without a working GPU', 'skipped', true, false, false],
] as const)('the offer to test PyTorch %s', async (_, status, interactive, yes, isAccepted) => {
  const stdin = new PassThrough()
  stdin.write('y\n')
  let printed = ''
  const terminal = { interactive, stdin, err: (text: string) => (printed += text) } as unknown as Terminal
  expect(await offerPytorch(terminal, [{ node: 'gpu-1', check: 'gpu', status, message: '' }], yes)).toBe(
    isAccepted,
  )
  expect(printed.includes('submarine doctor --pytorch')).toBe(status === 'passed')
})
