import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { parseSpec } from '../../../contract/index.ts'
import { scriptWith } from '../../../contract/workload/command-text.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { supervisorArguments } from './grace.ts'
import { taskCommand } from './script.ts'

/** Runs the command of a spec, and stops it as a node does once it prints "up". */
async function run(given: string | string[], entrypoint: string[] = []) {
  const parsed = parseSpec({ name: 'job', command: given })
  const stored = 'spec' in parsed ? parsed.spec.roles['worker']?.command : undefined
  const command = [...entrypoint, ...taskCommand(stored ?? [], entrypoint)]
  const words = [...supervisorArguments(shippedFiles.tools.task, 'host'), ...command]
  const child = spawn('bash', words, { detached: true, stdio: ['ignore', 'pipe', 'ignore'] })
  let output = ''
  child.stdout.on('data', (chunk) => {
    if ((output += String(chunk)) === 'up\n') child.kill()
  })
  await once(child, 'close')
  return [child.exitCode, output.trim()]
}

test.each([
  ['sh -c "exit 3"\necho registered', 3, ''],
  ['cd /missing; echo trained', 1, ''],
  ['source <(echo LR=5)\necho $LR $LINENO', 0, '5 2'],
  ['sh -c "exit 3" | tee /dev/null\necho registered', 3, ''],
  ['false | cat', 1, ''],
  ['yes | head -1\necho next', 0, 'y\nnext'],
  ['if seq 999999 | grep -q 1; then echo found; fi', 0, 'found'],
  ['false || true\nset +e\nfalse\necho next', 0, 'next'],
  ['no-such-program', 127, ''],
])('runs the script %j and exits with %i', async (script, code, output) => {
  expect(await run(script)).toEqual([code, output])
})

test('does not change the shell or options of a task command that is given as a list', async () => {
  expect(await run(['/bin/sh', '-c', 'false; echo $0 $#'])).toEqual([0, '/bin/sh 0'])
})

test.each(['env', 'sh -c', 'bash -c'])(
  'runs a script with arguments through the entrypoint %s',
  async (entrypoint) => {
    const command = scriptWith('[[ $1 ]] && echo "$1"\nfalse\necho', ['a  b'])
    expect(await run(command, entrypoint.split(' '))).toEqual([1, 'a  b'])
  },
)

const saver = `sh -c 'trap "sleep 0.2; echo saved; exit 7" 15; sleep 0.1; echo up; while :; do sleep 0.02; done'`
test.each([
  ['in the foreground', `${saver}\necho next`],
  ['in the background', `${saver} &\nsleep 60\necho next`],
  ['that the script signals from a trap', `trap 'kill $!' TERM\n${saver} &\nwait $!\nwait $!`],
])('stopping a task allows a clean exit for a program %s', async (_, script) => {
  expect(await run(script)).toEqual([143, 'up\nsaved'])
})
