import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { packageClient } from '../../../resources/client-package/package.ts'
import { Lab } from '../../cluster/lab.ts'
import { install, typeCheck } from './project.ts'

let cwd: string
let readme: string
beforeAll(async () => {
  cwd = await mkdtemp(path.join(tmpdir(), 'submarine-client-'))
  await install(cwd, await packageClient(cwd))
  readme = await readFile(path.join(cwd, 'node_modules/submarine-client/README.md'), 'utf8')
  await writeFile(path.join(cwd, 'example.ts'), /```ts\n([^]*?)```/.exec(readme)![1]!)
}, 180_000)
afterAll(() => rm(cwd, { recursive: true, force: true }))

const mistakes = `
import { connect } from 'submarine-client'
const client = connect({ url: 'gpu-1:7460', token: 'token' })
// @ts-expect-error unknown route
await client.call('runs.nonsense', {})
// @ts-expect-error missing path parameter
await client.call('runs.get', {})
// @ts-expect-error a name is a string
await client.call('runs.create', { body: { name: 1 } })
// @ts-expect-error the total is a number
const total: string = (await client.call('runs.search', { body: {} })).total
`

test("type-checks the TypeScript client's README example, and rejects invalid calls", async () => {
  await writeFile(path.join(cwd, 'mistakes.ts'), mistakes)
  await typeCheck(cwd, ['example.ts', 'mistakes.ts'])
}, 180_000)

test("runs the TypeScript client example over HTTPS only with the cluster's CA and a valid token", async () => {
  const lab = await Lab.start({ agents: 1 })
  onTestFinished(() => lab.stop())
  await writeFile(path.join(cwd, 'ca.pem'), await (await lab.client().raw('ca.get', {})).text())
  const scopes = [...readme.matchAll(/--scope '(.+?)'/g)].map(([, scope]) => scope!)
  const { token } = await lab.client().call('tokens.create', { body: { name: 'script', scopes } })
  const env = {
    NODE_EXTRA_CA_CERTS: 'ca.pem',
    SUBMARINE_ADDRESS: `127.0.0.1:${lab.agents[0]!.tls}`,
    SUBMARINE_TOKEN: token,
  }
  const run = (changes = {}) =>
    promisify(execFile)(process.execPath, ['example.ts'], { cwd, env: { ...env, ...changes } })

  expect((await run()).stdout).toBe('hello\nbaseline 0.25\nnot_found\n')
  await expect(run({ NODE_EXTRA_CA_CERTS: undefined })).rejects.toThrow('certificate')
  await expect(run({ SUBMARINE_TOKEN: 'wrong' })).rejects.toThrow('unauthenticated')
  await expect(run({ SUBMARINE_TOKEN: undefined })).rejects.toThrow('No token specified')
}, 120_000)
