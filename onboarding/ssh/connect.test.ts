import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { HostError } from '../../client/host-error.ts'
import { newHostKey, newKeys, type SshServer, startSshServer } from '../testing/ssh-server.ts'
import { connect } from './connect.ts'
import type { Host } from './host.ts'
import type { Login } from './login.ts'

let dir: string
let known: string
let server: SshServer
const open: Host[] = []

beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'submarine-ssh-'))
  known = path.join(dir, 'config/known_hosts')
  server = await startSshServer()
})
afterEach(async () => {
  vi.unstubAllEnvs()
  for (const host of open.splice(0)) host.close()
  await server.close()
  await rm(dir, { recursive: true })
})

async function logIn(login: Partial<Login> = {}): Promise<Host> {
  const host = await connect(
    { target: server.target, password: server.password, agentSocket: null, ...login },
    known,
  )
  open.push(host)
  return host
}
const refusal = async (login: Partial<Login> = {}): Promise<HostError> => {
  const error = await logIn(login).then(
    () => undefined,
    (reason: unknown) => reason,
  )
  if (error instanceof HostError) return error
  throw new Error(`no HostError: ${String(error)}`)
}

test('requires confirmation of an unknown SSH host key, then saves it', async () => {
  const unknown = await refusal()
  expect(unknown).toMatchObject({
    code: 'host_key_unknown',
    hostKey: { algorithm: 'ssh-ed25519', host: `[127.0.0.1]:${server.port}` },
  })
  const hostKey = unknown.hostKey?.fingerprint ?? ''
  expect(hostKey).toMatch(/^SHA256:[A-Za-z0-9+/]{43}$/)
  const host = await logIn({ hostKey })
  expect(host).toMatchObject({ rights: 'root', user: 'root', address: '127.0.0.1' })
  expect(await readFile(known, 'utf8')).toContain(`[127.0.0.1]:${server.port} ssh-ed25519 AAAA`)
  await logIn()
})

test('rejects a changed SSH host key and suggests `ssh-keygen -R`', async () => {
  await logIn({ hostKey: (await refusal()).hostKey?.fingerprint ?? '' })
  const { port } = server
  await server.close()
  server = await startSshServer({ port, hostKey: newHostKey() })
  const changed = await refusal()
  expect(changed).toMatchObject({
    code: 'host_key_changed',
    command: `ssh-keygen -R '[127.0.0.1]:${port}' -f '${known}'`,
  })
  expect(changed.message).toMatch(/Host key verification failed for \S+: expected SHA256:\S+, got SHA256:/)
  // Confirming the new key does not bypass the check.
  expect(await refusal({ hostKey: changed.hostKey?.fingerprint ?? '' })).toMatchObject({
    code: 'host_key_changed',
  })
})

test('rejects an SSH host key that differs from the confirmed fingerprint', async () => {
  expect(await refusal({ hostKey: 'SHA256:other' })).toMatchObject({ code: 'host_key_changed' })
})

test("lists the host's SSH authentication methods after a wrong password", async () => {
  const hostKey = (await refusal()).hostKey?.fingerprint ?? ''
  const refused = await refusal({ hostKey, password: 'wrong' })
  expect(refused).toMatchObject({
    code: 'login_refused',
    hint: 'Check the user name, password and SSH key. The host accepts: password, publickey.',
  })
  await expect(readFile(known)).rejects.toThrow('ENOENT')
})

test('logs in with an encrypted SSH key only with the correct passphrase', async () => {
  const { private: key, public: publicKey } = newKeys('secret')
  const identity = path.join(dir, 'id')
  await writeFile(identity, key)
  await server.close()
  server = await startSshServer({ publicKey })
  const hostKey = (await refusal()).hostKey?.fingerprint ?? ''
  const login = { target: server.target, identity, hostKey, password: undefined } as unknown as Login
  expect(await refusal(login)).toMatchObject({ code: 'passphrase_needed' })
  expect(await refusal({ ...login, passphrase: 'wrong' })).toMatchObject({ code: 'passphrase_needed' })
  expect((await logIn({ ...login, passphrase: 'secret' })).rights).toBe('root')
})

test('reports a refused SSH connection', async () => {
  await server.close()
  expect(await refusal()).toMatchObject({
    code: 'unreachable',
    message: `Cannot connect to 127.0.0.1 port ${server.port}: connection refused.`,
  })
  server = await startSshServer()
})

test('the SSH client runs a whole script even if it reads stdin, and reports a lost connection', async () => {
  const host = await logIn({ hostKey: (await refusal()).hostKey?.fingerprint ?? '' })
  const lines: string[] = []
  const ended = await host.run('cat\necho "it\'s here"\necho wrong >&2\nexit 3', {
    onLine: (line) => lines.push(line),
  })
  expect(ended).toEqual({ code: 3, out: "it's here\n", err: 'wrong\n' })
  expect(lines.sort()).toEqual(["it's here", 'wrong'])
  const cut = host.run('echo begun; exec sleep 60', { onLine: () => server.cut() })
  await expect(cut).rejects.toMatchObject({ code: 'connection_lost' })
  await expect(host.run('true')).rejects.toMatchObject({ code: 'connection_lost' })
})

test("an SSH command's output excludes text printed by shell startup files", async () => {
  await server.close()
  server = await startSshServer({ greeting: 'Welcome to gpu-1' })
  const lines: string[] = []
  const host = await logIn({ hostKey: (await refusal()).hostKey?.fingerprint ?? '' })
  expect(host).toMatchObject({ rights: 'root', address: '127.0.0.1' })
  expect((await host.run('uname', { onLine: (line) => lines.push(line) })).out).toBe('Linux\n')
  expect(lines).toEqual(['Linux'])
})

test.each([
  '-oProxyCommand=id',
  '-Fx@host',
  'me@-v',
  '$(id)',
  '`id`@host',
  'a;id',
  "a'b@host",
  'a,b',
  'a\nb',
])('rejects the SSH destination %j', async (target) =>
  expect(await refusal({ target })).toMatchObject({ code: 'bad_target' }),
)

test('connects to a host over SSH without OpenSSH installed locally', async () => {
  vi.stubEnv('PATH', dir)
  expect((await logIn({ hostKey: (await refusal()).hostKey?.fingerprint ?? '' })).rights).toBe('root')
})
