import { Command } from 'commander'
import { expect, it } from 'vitest'
import { fieldName, optionForField } from './field.ts'

const command = new Command('run')
  .argument('<subject>')
  .option('--gpu-model <name>')
  .option('--env <key=value>')
  .option('--with <who>')
  .option('--deadline <duration>')
  .option('--constraint <text>')
  .option('--to <time>')
  .option('--for <holder>')

it.each([
  ['/resources/gpu.model', '--gpu-model', 'resources.gpu.model'],
  ['/env/SUBMARINE_X', '--env SUBMARINE_X', 'env.SUBMARINE_X'],
  ['/shares/0/with', '--with', 'shares.0.with'],
  ['/deadline_seconds', '--deadline', 'deadline_seconds'],
  ['/constraints/2', '--constraint', 'constraints.2'],
  ['/ends_at', '--to', 'ends_at'],
  ['/holders/0', '--for', 'holders.0'],
  ['/path/subject', 'subject', 'subject'],
  ['/labels/a~1b', 'labels.a/b', 'labels.a/b'],
  ['', '(top level)', '(top level)'],
])('the CLI reports an error in the API field %j under the option %s', (pointer, given, name) => {
  expect(optionForField(command, pointer)).toBe(given)
  expect(fieldName(pointer)).toBe(name)
})
