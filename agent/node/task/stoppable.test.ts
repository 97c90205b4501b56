import { expect, test } from 'vitest'
import { stoppable } from './stoppable.ts'

const sh = (script: string) => ['/bin/sh', '-c', script]

test.each(['python train.py --part $SUBMARINE_INDEX', './run > log 2>&1', 'python train.py \\\n  --lr 0.1'])(
  'runs the simple shell command %j with exec so that it receives stop signals',
  (script) => expect(stoppable(sh(script))).toEqual({ command: sh(`exec ${script}`), toAll: false }),
)

test.each([
  'cd a && python b',
  'a\nb',
  'a | tee b',
  'a &',
  'A=1 python b',
  'exit 3',
  '. ./run',
  'exec 2>&1; a',
])('signals the whole process group to stop the script %j', (script) =>
  expect(stoppable(sh(script))).toMatchObject({ toAll: true }),
)

test.each([
  [['python', '-c', 'print(1)']],
  [['sh', 'run.sh']],
  [sh('trap "save" TERM; python a & wait')],
  [sh('cd a && exec python b')],
])('does not rewrite the task command %j to forward stop signals', (command) =>
  expect(stoppable(command)).toEqual({ command, toAll: false }),
)
