import { afterAll, beforeAll, expect, it } from 'vitest'
import { createLog } from '../../agent/http/log.ts'
import { RecentLog } from '../../agent/http/recent-log.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli, startCli } from '../../cli/testing/run-cli.ts'

const recent = new RecentLog()
const log = createLog('info', { write: () => undefined }, (line) => recent.add(line))
let served: Served
let env: Record<string, string>
beforeAll(async () => {
  served = await serve({ services: { agentLog: (query) => recent.read(query) } })
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() }
  log.info({ gpus: 2 }, 'reported')
  log.error(new Error('the disk is full'))
})
afterAll(() => served.close())

it("`node logs` prints, filters and follows an agent's log", async () => {
  const all = await runCli(['node', 'logs', 'host-1'], { env })
  expect(all).toMatchObject({ code: 0, stderr: '' })
  expect(all.stdout).toMatch(
    / INFO {2}reported gpus=2\n.* ERROR the disk is full\n {4}Error: the disk is full\n {4,}at /,
  )
  const bad = await runCli(['node', 'logs', 'host-1', '--level', 'warn', '-o', 'json'], { env })
  expect(JSON.parse(bad.stdout)).toMatchObject({ level: 'error', message: 'the disk is full' })

  const following = startCli(['node', 'logs', 'host-1', '-f', '--tail', '1'], { env })
  await following.saw('the disk is full')
  log.warn('trying again')
  await following.saw('WARN  trying again')
  following.interrupt()
  expect((await following.ended).stdout).not.toContain('reported')
})

it('`node logs` exits with 3 for an unknown node', async () => {
  expect(await runCli(['node', 'logs', 'host-9'], { env })).toMatchObject({ code: 3, stdout: '' })
})
