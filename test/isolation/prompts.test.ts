import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { needs } from '../setup/needs.ts'
import { withMembers } from '../unit/isolation/members.ts'
import { cliEntry } from '../setup/cli-entry.ts'

const lab = withMembers()
const plan = [
  'KIND  NAME    OWNER  SIZE  ACTION',
  'team  vision  -      -     delete permanently',
  '',
  'This cannot be undone.',
]

test.for([
  [
    'a corrected answer',
    ['n', 'BSpace', 'y', 'Enter'],
    ['Delete team vision? [y/N] y', 'Deleted team vision.', 'exit 0'],
  ],
  ['Ctrl-C', ['C-c'], ['Delete team vision? [y/N]', 'exit 130']],
  ['Ctrl-D', ['C-d'], ['Delete team vision? [y/N]', 'exit 130']],
] as const)(
  'renders a confirmation prompt correctly in a real terminal after %s',
  needs.tmux,
  async ([, keys, lines]) => {
    const directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-tmux-'))
    const env = {
      PATH: process.env['PATH'],
      HOME: directory,
      SUBMARINE_ADDRESS: lab.served.origin,
      SUBMARINE_TOKEN: lab.admin.token,
    }
    const tmux = (...args: string[]) =>
      promisify(execFile)('tmux', ['-S', path.join(directory, 'socket'), ...args], { env })
    const shows = (wanted: readonly string[]) =>
      vi.waitFor(
        async () =>
          expect((await tmux('capture-pane', '-p')).stdout.trimEnd().split('\n')).toEqual([
            ...plan,
            ...wanted,
          ]),
        20_000,
      )
    onTestFinished(async () => {
      await tmux('kill-server')
      await rm(directory, { recursive: true })
    })
    lab.served.world.addTeam('vision')
    await tmux(
      'new-session',
      '-d',
      'sh',
      '-c',
      '"$0" "$1" team delete vision; echo "exit $?"; cat',
      process.execPath,
      cliEntry,
    )
    await shows(['Delete team vision? [y/N]'])
    await tmux('send-keys', ...keys)
    await shows(lines)
  },
)
