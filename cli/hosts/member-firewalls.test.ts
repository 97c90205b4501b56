import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { HostError } from '../../onboarding/index.ts'
import { type SshServer, startSshServer } from '../../onboarding/testing/ssh-server.ts'
import type { Terminal } from '../terminal.ts'
import { type Join, openMemberFirewalls } from './member-firewalls.ts'
import type { HostPlan } from './preflight.ts'
import { sshLogin } from './ssh-login.ts'

let server: SshServer
let home: string
let terminal: Terminal
let output: string
let fixes: string[]
let hostKey: string[]

/** Answers as the node `old`, whose ufw is open only to users. */
function respond(script: string): string {
  if (script.includes('identity.json')) return 'cluster=lab\nnode=old\n'
  fixes.push(...(script.match(/(?<=^# )ufw .*/m) ?? []))
  if (!script.includes('ufw status')) return '0\n'
  const rules = [
    '7460:7461,17000:17999/tcp ALLOW IN Anywhere',
    ...fixes.map(() => '1024:65535/tcp ALLOW IN 192.0.2.7'),
  ]
  return `kind=ufw\n--- rules ---\n${rules.join('\n')}\n`
}

beforeEach(async () => {
  server = await startSshServer({ respond })
  home = await mkdtemp(path.join(tmpdir(), 'firewalls-'))
  output = ''
  fixes = []
  const err = (text: string) => void (output += text)
  terminal = { env: { XDG_CONFIG_HOME: home }, err, paint: String } as unknown as Terminal
  const unknown = await sshLogin(terminal, server.target, {}, { current: {} }).catch(
    (error: unknown) => error,
  )
  hostKey = [(unknown as HostError).hostKey?.fingerprint ?? '']
})
afterEach(() => Promise.all([server.close(), rm(home, { recursive: true })]))

function join(options: Join['options'], id = 'old'): Promise<void> {
  const members = [
    { id, name: 'localhost', address: '127.0.0.1:7460' },
    { id: 'new', name: 'gpu-2', address: '192.0.2.7:7460' },
  ]
  return openMemberFirewalls(terminal, {
    members,
    nodes: ['127.0.0.1', '192.0.2.7'],
    plans: [
      { host: { user: 'root', target: `root@gpu-2:${server.port}` }, checks: [] } as unknown as HostPlan,
    ],
    joined: [{ node: 'new' }],
    credentials: { password: server.password },
    options,
  })
}

test("opens another node's firewall to a new node", async () => {
  await join({ fix: true, hostKey })
  expect(fixes).toEqual(['ufw allow from 192.0.2.7 to any port 1024:65535 proto tcp'])
  expect(output).not.toContain('host check')
})

test.each([
  ['without --fix', () => join({ hostKey })],
  ['with --ignore firewall', () => join({ fix: true, hostKey, ignore: ['firewall'] })],
  ['if the host key is unknown', () => join({ fix: true })],
  ['if another host has the address', () => join({ fix: true, hostKey }, 'other')],
])('only prints the command %s', async (_, run) => {
  await run()
  expect(fixes).toEqual([])
  expect(output).toContain('submarine cluster host check --fix USER@127.0.0.1\n')
})
