// The supervisor with real shells and launchers. test/docker/grace.test.ts has the usual ones, in a cluster.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { commands } from '../../../test/setup/needs.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { signalGroup } from '../host/proc.ts'
import { trainer } from '../testing/saver.ts'
import { supervisorArguments } from './grace.ts'

const python = { ...commands('python3'), timeout: 30_000 }

/** Runs a command, and signals it once it has printed "up" `count` times. Returns its other output. */
async function run(command: string[], count = 1, signal: NodeJS.Signals = 'SIGTERM') {
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'grace-'))
  await writeFile(path.join(directory.path, 't.py'), trainer)
  const child = spawn('bash', [...supervisorArguments(shippedFiles.tools.task, 'host'), ...command], {
    cwd: directory.path,
    env: {
      PATH: `/usr/bin:${process.env['PATH']}`,
      SUBMARINE_GRACE_SECONDS: '60',
      'a.b': 'c',
      TERM: 'xterm',
      main: 'm',
    },
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const timer = setTimeout(() => signalGroup(child.pid!, 'SIGKILL'), 25_000)
  let stdout = ''
  let stderr = ''
  child.stderr.on('data', (chunk) => (stderr += String(chunk)))
  child.stdout.on('data', (chunk) => {
    stdout += String(chunk)
    if (!child.killed && stdout.match(/^up$/gm)?.length === count) child.kill(signal)
  })
  await once(child, 'close')
  clearTimeout(timer)
  return { code: child.exitCode, lines: stdout.split('\n').filter((line) => line && line !== 'up'), stderr }
}

const relay = `import subprocess as s
for line in s.Popen("python3 t.py; echo next", shell=True, stdout=s.PIPE, text=True).stdout: print(line, end="", flush=True)`
const forwarder = `import signal, subprocess as s
child = s.Popen("python3 t.py; echo next", shell=True, stderr=s.PIPE)
signal.signal(signal.SIGTERM, lambda *_: child.terminate()); child.communicate()`
const withTracker = `import time, multiprocessing.resource_tracker as r
r.ensure_running(); time.sleep(0.5); print("up", flush=True); time.sleep(600)`

test.concurrent.for<[string, string[]]>([
  ['exec > >(tee log) 2>&1; python3 t.py; echo next', ['saved']],
  ['python3 t.py | cat | while read -r line; do echo $line; done; echo next', ['saved']],
  ['yes | python3 t.py | tee log', ['saved']],
  ['seq 3 | xargs -n1 python3 t.py', ['saved']],
  ['python3 t.py & python3 t.py', ['saved', 'saved']],
  ['(setsid python3 t.py &); sleep 600', ['saved']],
  ['env -i PATH="$PATH" python3 t.py; echo next', ['saved']],
  [`python3 -c '${relay}'`, ['saved']],
  [`python3 -c '${forwarder}'`, ['saved']],
  [`python3 -c '${withTracker}'`, []],
  ['trap "echo cleanup" EXIT; python3 t.py; echo next', ['saved', 'cleanup']],
  ['trap "echo cleanup" EXIT; python3 t.py & wait; echo next', ['saved', 'cleanup']],
  ['trap "echo trapped" TERM; python3 t.py | tee log; echo next', ['saved', 'trapped', 'next']],
  ['trap "" TERM; python3 t.py; sleep 0.3 && echo next', ['saved', 'next']],
  [`trap 'kill $!; exit' TERM; python3 t.py & wait`, ['saved']],
  [
    `trap 'kill $! 2>&-; wait' TERM; trap 'echo cleanup' EXIT; python3 t.py handles-all & wait`,
    ['saved', 'cleanup'],
  ],
])('stopping the script %j prints %j', python, async ([script, expected], { expect }) => {
  const { code, lines, stderr } = await run(['bash', '-c', script], script.match(/t\.py/g)?.length)
  expect(lines, stderr).toEqual(expected)
  expect([0, 143]).toContain(code)
})

test('a supervised command keeps its variables, signals and exit code', async () => {
  expect((await run(['printenv', 'a.b', 'TERM', 'main'])).lines).toEqual(['c', 'xterm', 'm'])
  expect((await run(['grep', '-cE', '^Sig(Ign|Blk):.0+$', '/proc/self/status'])).lines).toEqual(['2'])
  expect(await run(['sh', '-c', 'kill -9 $$'])).toEqual({ code: 137, lines: [], stderr: '' })
  expect(await run(['typo'])).toMatchObject({
    code: 127,
    stderr: expect.stringContaining('typo: command not'),
  })
})

test.each(['TERM', 'USR1', 'INT'] as const)(
  'returns the exit code of a command that handles SIG%s',
  async (name) => {
    const script = `trap 'exit 7' ${name}; echo up; while :; do sleep 0.05; done`
    expect((await run(['sh', '-c', script], 1, `SIG${name}`)).code).toBe(7)
  },
)

test('the supervisor names the programs that it kills, without workers and arguments', python, async () => {
  const { code, stderr } = await run(['bash', '-c', '(cd . && python3 -u t.py --key secret; true) >log &'])
  expect([code, stderr]).toEqual([0, expect.stringMatching(/^\[submarine\] .* ended: python3 t\.py\. .*\n$/)])
})

test('lets a filter write the last lines of a command, without a note', async () => {
  const ended = await run(['bash', '-c', 'exec > >(sort); echo b; echo a'])
  expect(ended).toEqual({ code: 0, lines: ['a', 'b'], stderr: '' })
})
