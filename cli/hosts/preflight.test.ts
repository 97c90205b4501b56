import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import type { Check, Host } from '../../onboarding/index.ts'
import type { Terminal } from '../terminal.ts'
import { failureHint, planInstall } from './preflight.ts'

test('the hint after failed host checks mentions commands and --fix only if they can help', () => {
  const check = (command: string | null, fixable = false) => ({ command, fixable }) as Check
  expect(failureHint([check(null)])).not.toMatch(/command|--fix/)
  expect(failureHint([check('kill 7')])).toContain('Run the commands above')
  expect(failureHint([check('ufw allow', true)])).toContain('--fix')
  expect(failureHint([check('ufw allow', true)], true)).not.toContain('--fix')
})

test.each([
  ['the proposal after Enter', '', {}, '/raid/submarine'],
  ['the proposal with --yes', '/unasked', { yes: true }, '/raid/submarine'],
  ['the typed directory', '/data/store/', {}, '/data/store'],
  ['the value of --store-dir', '/unasked', { storeDir: '/given' }, '/given'],
])('takes %s as the store directory of a new node', async (_, typed, options, expected) => {
  const lines = ['data=/var/lib/submarine 100 1', 'tasks=/tasks 100 1', 'disk=/raid/submarine 900 2']
  const run: Host['run'] = async (_script, { onLine } = {}) => {
    for (const line of [...lines, '--- end of storage ---']) onLine?.(line)
    return { code: 0, out: lines.join('\n'), err: '' }
  }
  const stdin = new PassThrough()
  stdin.write(`${typed}\n`)
  const terminal = { stdin, interactive: true, err: () => undefined, paint: String } as unknown as Terminal
  const host = { target: 'gpu-1', rights: 'root', run } as Host
  expect((await planInstall(terminal, host, {}, options)).storeDir).toBe(expected)
})
