/** DOUBLE of a shell in a task: a real one on this machine, in a terminal made by `script`. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import type http from 'node:http'
import type { ShellInput, ShellOutput } from '../../contract/workload/shells.ts'
import { send } from './double-cluster.ts'

interface Shell {
  readonly child: ChildProcessWithoutNullStreams
  readonly output: ShellOutput[]
}
const shells = new Map<string, Shell>()

export function openShell(id: string): void {
  const env = { PATH: process.env['PATH'], PS1: '\\u@worker-0:\\w$ ', TERM: 'xterm-256color', HOME: '/tmp' }
  const child = spawn('script', ['-qfc', 'stty cols 110 rows 28; exec bash --norc', '/dev/null'], {
    env,
    cwd: '/tmp',
  })
  const shell: Shell = { child, output: [] }
  child.stdout.on('data', (bytes: Buffer) =>
    shell.output.push({ kind: 'output', stream: 'stdout', data: bytes.toString('base64') }),
  )
  child.on('close', (code) => shell.output.push({ kind: 'end', exit_code: code, reason: null }))
  shells.set(id, shell)
}

export function showShell(id: string, from: number, response: http.ServerResponse): void {
  let at = from
  const timer = setInterval(() => {
    for (const event of shells.get(id)?.output.slice(at) ?? []) {
      at++
      send(response, event)
      if (event.kind === 'end') response.end()
    }
  }, 20)
  response.on('close', () => clearInterval(timer))
}

export const typeInShell = (id: string, { data }: ShellInput): void =>
  void shells.get(id)?.child.stdin.write(Buffer.from(data ?? '', 'base64'))

export const endShell = (id: string): void => void shells.get(id)?.child.kill()
