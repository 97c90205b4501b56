import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { serve, type Served } from '../../../agent/http/testing/served.ts'
import { runCli } from '../../testing/run-cli.ts'

let served: Served
let dir: string
beforeAll(async () => {
  served = await serve()
  dir = await mkdtemp(path.join(os.tmpdir(), 'secret-cli-'))
})
afterAll(async () => {
  await served.close()
  await rm(dir, { recursive: true })
})

const secret = (args: string[], input = '') =>
  runCli(['secret', ...args], {
    env: {
      SUBMARINE_ADDRESS: served.origin,
      SUBMARINE_TOKEN: served.world.logIn(),
      SUBMARINE_CONFIG: path.join(dir, 'config.json'),
    },
    cwd: dir,
    input,
  })

it('`secret set` reads stdin or a file, and never prints the value', async () => {
  const line = await secret(['set', 's3', '--value-stdin', '--kind', 's3'], 'hunter2\n')
  expect(line, line.stderr).toMatchObject({ code: 0 })
  expect(line.stdout).toMatch(/^NAME .*\nadmin\/s3 +s3 +1 +- +private /)
  const bytes = Buffer.from([0, 255, 104, 117, 110, 116, 101, 114, 50])
  await writeFile(path.join(dir, 'key.tab'), bytes)
  const file = await secret(['set', 's3', '--from-file', 'key.tab'])
  expect(file.stdout).toMatch(/admin\/s3 +s3 +2 /)
  const row = served.world.log.state.resources.get('secret:admin/s3')
  expect(row).toMatchObject({ version: 2, spec: { bytes: bytes.length }, owner: 'admin' })
  const one = await secret(['get', 's3'])
  expect(one.stdout, one.stderr).toMatch(/^NAME .*\nadmin\/s3 +s3 +2 /)
  const all = await secret(['list', '--output', 'json'])
  expect(all.stdout).toContain('"id": "admin/s3"')
  for (const { stdout, stderr } of [line, file, one, all]) {
    expect(stdout + stderr).not.toContain('hunter2')
    expect(stdout + stderr).not.toContain(row?.sealed)
  }
})

it('the CLI manages Kerberos keytabs and realms', async () => {
  const env = {
    SUBMARINE_ADDRESS: served.origin,
    SUBMARINE_TOKEN: served.world.logIn(),
    SUBMARINE_CONFIG: path.join(dir, 'config.json'),
  }
  const kerberos = (...args: string[]) => runCli(['admin', 'kerberos', ...args], { env, cwd: dir })
  await writeFile(path.join(dir, 'ana.keytab'), Buffer.from([5, 2, 0, 0]))
  const created = await secret(['set', 'hdfs', '--principal', 'ana@LAB.EXAMPLE', '--from-file', 'ana.keytab'])
  expect(created.stdout, created.stderr).toMatch(/admin\/hdfs +keytab \(ana@LAB\.EXAMPLE\) /)
  await kerberos('set', 'LAB.EXAMPLE', '--kdc', 'kdc1', 'kdc2:88', '--domain', '.lab.example')
  await kerberos('set', 'OTHER.TEST', '--kdc', '10.0.0.5')
  const again = await kerberos('set', 'LAB.EXAMPLE', '--kdc', 'kdc3')
  expect(again.stdout, again.stderr).toMatch(/OTHER\.TEST +10\.0\.0\.5 +-\nLAB\.EXAMPLE +kdc3 +-\n/)
  expect(await kerberos('delete', 'OTHER.TEST')).toMatchObject({ code: 0 })
  expect(await kerberos('delete', 'OTHER.TEST')).toMatchObject({ code: 3 })
  const wrong = await kerberos('set', 'lab', '--kdc', 'kdc')
  expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringContaining('upper-case realm')])
})

it('`secret set` explains a missing value or file', async () => {
  const none = await secret(['set', 'git'])
  expect(none.code).toBe(2)
  expect(none.stderr).toContain('Use --from-file or --value-stdin.')
  const missing = await secret(['set', 'git', '--from-file', 'not-there'])
  expect([missing.code, missing.stderr]).toEqual([
    2,
    expect.stringContaining('Cannot read not-there: no such file'),
  ])
})

it('`secret delete` fails for a secret that is already deleted', async () => {
  await secret(['set', 'old', '--value-stdin'], 'x\n')
  expect((await secret(['delete', 'old'])).stdout).toBe('Deleted secret old.\n')
  expect(served.world.log.state.resources.has('secret:admin/old')).toBe(false)
  const again = await secret(['delete', 'old'])
  expect(again.code).not.toBe(0)
  expect(again.stderr).toContain('Secret old not found.')
})

it('`secret set` preserves multi-line input, but trims the newline of a single line', async () => {
  const bytesOf = async (input: string) =>
    (
      JSON.parse((await secret(['set', 'key', '--value-stdin', '-o', 'json'], input)).stdout) as {
        bytes: number
      }
    ).bytes
  expect([await bytesOf('abc\n'), await bytesOf('l1\nl2\n')]).toEqual([3, 6])
})
