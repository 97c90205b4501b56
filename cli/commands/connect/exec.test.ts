import { Command } from 'commander'
import { expect, it } from 'vitest'
import { commandOf } from './exec.ts'

const parsed = (...words: string[]) => {
  const verb = new Command('exec').option('-t, --task <task>').passThroughOptions().exitOverride()
  verb.configureOutput({ writeErr: () => undefined, writeOut: () => undefined })
  return { command: commandOf(verb, words), ...verb.opts<{ task?: string }>() }
}

it.each([
  [['ls', '-la', '/code'], { command: ['ls', '-la', '/code'] }],
  [['ls', '-t', 'x'], { command: ['ls', '-t', 'x'] }],
  [['--', 'ls', '-t', 'x'], { command: ['ls', '-t', 'x'] }],
  [['-t', 'worker-1', '--', 'ls', '-t'], { command: ['ls', '-t'], task: 'worker-1' }],
  [['-t', 'worker-1', 'env', 'A=b'], { command: ['env', 'A=b'], task: 'worker-1' }],
  [[], { command: [] }],
])('`exec` separates its own options from the command to run in %j', (words, expected) => {
  expect(parsed(...words)).toEqual(expected)
})

it('`exec` handles --help and rejects an unknown option', () => {
  expect(() => parsed('--help')).toThrow('(outputHelp)')
  expect(() => parsed('--tsk', 'worker-1')).toThrow("unknown option '--tsk'")
})
