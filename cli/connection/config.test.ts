import { chmod, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Terminal } from '../terminal.ts'
import { type Context, loadConfig, saveConfig, withContext } from './config.ts'
import { resolveTarget } from './open.ts'

let dir: string
let messages: string
beforeEach(async () => {
  dir = await mkdtemp(path.join(os.tmpdir(), 'submarine-config-'))
  messages = ''
})
afterEach(() => rm(dir, { recursive: true, force: true }))

const terminal = (env: Terminal['env'] = {}): Terminal => ({
  env: { XDG_CONFIG_HOME: dir, ...env },
  cwd: dir,
  stdin: process.stdin,
  interactive: false,
  out: () => undefined,
  err: (text) => (messages += text),
  paint: (_, text) => text,
})
const context: Context = {
  name: 'lab',
  cluster: { id: 'c1', name: 'lab' },
  addresses: ['https://10.0.0.1:7460', 'https://10.0.0.2:7460'],
  ca: 'PEM',
  user: 'ana',
  token: 'secret',
}
const config = withContext({ version: 1, contexts: [] }, context)

describe('the configuration file', () => {
  it('the CLI saves the configuration with mode 0600 in a directory with mode 0700', async () => {
    await saveConfig(terminal(), config)
    const file = path.join(dir, 'submarine/config.json')
    expect((await stat(file)).mode & 0o777).toBe(0o600)
    expect((await stat(path.dirname(file))).mode & 0o777).toBe(0o700)
    expect(await readdir(path.dirname(file))).toEqual(['config.json'])
    expect(await loadConfig(terminal())).toEqual(config)
  })

  it('the CLI resets a world-readable configuration file to mode 0600 and warns', async () => {
    await saveConfig(terminal(), config)
    const file = path.join(dir, 'submarine/config.json')
    await chmod(file, 0o644)
    await loadConfig(terminal())
    expect((await stat(file)).mode & 0o777).toBe(0o600)
    expect(messages).toContain('readable by other users')
  })

  it('rejects an invalid CLI configuration file', async () => {
    const file = path.join(dir, 'own.json')
    await writeFile(file, '{"version":9}', { mode: 0o600 })
    await expect(loadConfig(terminal({ SUBMARINE_CONFIG: file }))).rejects.toThrow(
      'own.json is not a valid configuration',
    )
  })
})

describe('the connection target', () => {
  const target = (env: Terminal['env']) => resolveTarget(terminal(env), config)

  it('SUBMARINE_TOKEN overrides the login token saved by the CLI', async () => {
    expect(await target({})).toMatchObject({ addresses: context.addresses, token: 'secret' })
    expect(await target({ SUBMARINE_TOKEN: 'other' })).toMatchObject({ token: 'other' })
  })

  it('the CLI does not send the saved login token to an address outside the cluster', async () => {
    expect(await target({ SUBMARINE_ADDRESS: '10.0.0.2' })).toMatchObject({ token: 'secret', ca: 'PEM' })
    expect((await target({ SUBMARINE_ADDRESS: 'http://127.0.0.1:7000' })).token).toBeUndefined()
    await expect(target({ SUBMARINE_ADDRESS: '10.9.9.9' })).rejects.toThrow('No CA certificate is configured')
    await expect(target({ SUBMARINE_ADDRESS: '10.0.0.2,10.9.9.9' })).rejects.toThrow('No CA certificate')
  })

  it('the CLI reports an authentication error if the user has never logged in', async () => {
    const empty = resolveTarget(terminal(), { version: 1, contexts: [] })
    await expect(empty).rejects.toMatchObject({ code: 'unauthenticated' })
  })
})
