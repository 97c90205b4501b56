import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { runCli } from '../../../cli/testing/run-cli.ts'
import { needs } from '../../setup/needs.ts'
import { base, type DirectoryServer, searcher, startDirectory } from './slapd.ts'

let served: Served
let directory: string
beforeAll(async () => {
  served = await serve({ nodes: 1 })
  directory = await mkdtemp(path.join(os.tmpdir(), 'sign-in-cli-'))
})
afterAll(async () => {
  await served.close()
  await rm(directory, { recursive: true })
})
const cli = (args: string[], input?: string) =>
  runCli(args, {
    env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() },
    ...(input === undefined ? {} : { input }),
  })
async function writeSettings(name: string, settings: object): Promise<string> {
  const file = path.join(directory, name)
  await writeFile(file, stringify(settings))
  return file
}

describe('LDAP providers in the CLI', needs.slapd, () => {
  let server: DirectoryServer
  beforeAll(async () => {
    server = await startDirectory()
  })
  afterAll(() => server?.stop())

  it('creates an LDAP provider from a file and a secret on stdin, checks it and deletes it', async () => {
    const file = await writeSettings('lab.yaml', {
      kind: 'ldap',
      urls: [server.ldap],
      ca: server.ca,
      bind_dn: searcher.dn,
      user_base: `ou=people,${base}`,
      group_base: `ou=groups,${base}`,
    })
    const set = ['admin', 'identity-provider', 'set', 'lab', '-f', file]
    expect(await cli([...set, '--secret-stdin'], `${searcher.password}\n`)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/secret +set \(hidden\)/) as string,
    })
    expect((await cli(['admin', 'identity-provider', 'list'])).stdout).toMatch(/lab +ldap +ldap:\/\/\S+ +yes/)
    const checked = await cli(['admin', 'identity-provider', 'check', 'lab'])
    expect(checked).toMatchObject({ code: 0, stdout: expect.stringContaining('ok     ') as string })
    const unknownUser = await cli(['admin', 'identity-provider', 'check', 'lab', '--user', 'nobody'])
    expect(unknownUser).toMatchObject({ code: 1, stdout: expect.stringContaining('failed ') as string })
    expect(await cli(['admin', 'identity-provider', 'delete', 'lab'])).toMatchObject({ code: 2 })
    expect(await cli(['admin', 'identity-provider', 'delete', 'lab', '--yes'])).toMatchObject({ code: 0 })
    expect(await cli(['admin', 'identity-provider', 'get', 'lab'])).toMatchObject({ code: 3 })
  })

  it('reports an invalid URL in an LDAP settings file', async () => {
    const file = await writeSettings('bad.yaml', { kind: 'ldap', urls: ['http://x'], user_base: 'dc=x' })
    expect(await cli(['admin', 'identity-provider', 'set', 'lab', '-f', file])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('urls.0  expected ldap://HOST') as string,
    })
  })
})
