import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli, startCli } from '../../cli/testing/run-cli.ts'
import { client, type Issuer, startIssuer, Visitor } from '../setup/issuer.ts'

let served: Served
let dir: string
beforeAll(async () => {
  served = await serve({ nodes: 1 })
  // The CLI checks the expiry of the device code against the real clock.
  served.world.now = Date.now()
  dir = await mkdtemp(path.join(os.tmpdir(), 'sign-in-cli-'))
})
afterAll(async () => {
  await served.close()
  await rm(dir, { recursive: true })
})
const cli = (args: string[], input?: string) =>
  runCli(args, {
    env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() },
    ...(input === undefined ? {} : { input }),
  })
async function writeSettings(name: string, settings: object): Promise<string> {
  const file = path.join(dir, name)
  await writeFile(file, stringify(settings))
  return file
}

describe('browser login', () => {
  let issuer: Issuer
  beforeAll(async () => {
    issuer = await startIssuer({
      people: { dana: { preferred_username: 'dana' } },
      redirectUris: [`${served.origin}/api/v2/login/campus/callback`],
    })
    const file = await writeSettings('campus.yaml', {
      kind: 'oidc',
      issuer: issuer.url,
      client_id: client.id,
      title: 'Campus',
    })
    const set = await cli(
      ['admin', 'identity-provider', 'set', 'campus', '-f', file, '--secret-stdin'],
      `${client.secret}\n`,
    )
    expect(set).toMatchObject({ code: 0 })
  })
  afterAll(() => issuer?.stop())

  it('`login` waits until the user confirms the device code, then saves the login', async () => {
    const config = path.join(dir, 'config.json')
    const env = { SUBMARINE_CONFIG: config }
    const login = startCli(['login', served.origin, '--provider', 'campus'], { env })
    await login.saw('confirm the code')
    await login.saw('user_code=')
    const [page = ''] = /http\S+user_code=\S+/.exec(login.said()) ?? []
    expect(await readFile(config, 'utf8').catch(() => '')).toBe('')
    await new Visitor('dana').walk(page, 'never').catch(() => undefined)
    expect(await login.ended).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('Logged in to lab as dana.') as string,
    })
    expect((await runCli(['account', 'whoami'], { env })).stdout).toMatch(/name +dana\nrole +member/)
  })
})
