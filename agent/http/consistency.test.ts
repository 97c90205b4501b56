import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { type Route, routes } from '../../contract/index.ts'
import { needs } from '../../test/setup/needs.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let token: string
let isolatedHours = 0
beforeAll(async () => {
  served = await serve({
    services: { recordAudit: async () => undefined, isolatedMs: () => isolatedHours * 3600_000 },
  })
})
beforeEach(async () => {
  await served.reset()
  isolatedHours = 0
  token = served.world.logIn('admin')
})
afterAll(() => served.close())

const allow = { 'submarine-allow-stale': '1' }
const get = (path: string, headers: object = allow, init: RequestInit = {}) =>
  served.fetch(`/api/v2${path}`, { ...init, headers: { authorization: `Bearer ${token}`, ...headers } })

test('no read that accepts stale state fails for lack of a leader', async () => {
  served.world.log.setLeader(null)
  const refused: string[] = []
  for (const [id, route] of Object.entries<Route>(routes)) {
    if (route.method !== 'GET' || route.stream === 'events') continue
    const response = await get(route.path.replaceAll(/\{.*?\}/g, 'x'))
    if ((await response.text()).includes('"code":"no_leader"')) refused.push(id)
  }
  expect(refused).toEqual([])
})

test('a read is stale only if it accepts that and there is no leader, and is then marked', async () => {
  const marks = async (response: Promise<Response>) => {
    const { status, headers } = await response
    return [status, headers.get('submarine-consistency'), headers.get('submarine-age')]
  }
  expect(await marks(get('/experiments'))).toEqual([200, null, null])
  served.world.log.setLeader(null)
  expect(await marks(get('/experiments'))).toEqual([200, 'stale', '13'])
  expect(await marks(get('/experiments', {}))).toEqual([503, null, '13'])
  const write = { method: 'POST', body: '{"name":"a","command":"true","environment":{"image":"python"}}' }
  const json = { ...allow, 'content-type': 'application/json' }
  expect(await marks(get('/experiments?dry_run=1', json, write))).toEqual([503, null, null])
})

test('the log, outputs and metrics of an archived experiment can be read without a leader', async () => {
  const { world } = served
  const [task = ''] = world.submit('old')
  world.run('old')
  world.finish(task)
  world.log.propose({ type: 'workloads.archive', ids: ['old'] }, { kind: 'system' })
  world.log.setLeader(null)
  for (const part of ['logs', 'artifacts', 'metrics', 'events'])
    expect((await get(`/experiments/old/${part}`)).status, part).toBe(200)
})

test('after 96 hours without a leader, a node refuses the tokens of users but not those of tasks', async () => {
  served.world.submit('job')
  const [ofTask = ''] = served.world.run('job')
  served.world.log.setLeader(null)
  const { account } = served.services
  isolatedHours = 95.9
  expect(await account.actorOf(token)).toMatchObject({ kind: 'user' })
  isolatedHours = 96
  await expect(account.actorOf(token)).rejects.toThrow('only 96 hours')
  expect(account.stillThere(token)).toBeUndefined()
  expect(await account.actorOf(ofTask)).toMatchObject({ kind: 'task' })
})

test(
  'each notebook save during an outage becomes a version later, also across a rename',
  needs.python,
  async () => {
    const { world, services, origin } = served
    world.addSession('admin', 'lab')
    const [ofTask = ''] = world.run('ses-lab')
    const cwd = await mkdtemp(join(tmpdir(), 'workspace-'))
    onTestFinished(() => rm(cwd, { recursive: true }))
    const script = `
import os, pathlib, workspace
here = workspace.Workspace(pathlib.Path("."))
def save(name, number):
    pathlib.Path(name).write_text('{"n": %d}' % number)
    os.utime(name, (number, number))
    here.saved.add(name)
    try: here.sync()
    except OSError: print("held", number)
save("a.ipynb", 1)
agent, os.environ["SUBMARINE_API"] = os.environ["SUBMARINE_API"], "http://127.0.0.1:1"
save("a.ipynb", 2)
os.rename("a.ipynb", "b.ipynb")
here.move("a.ipynb", "b.ipynb")
save("b.ipynb", 3)
save("b.ipynb", 4)
os.environ["SUBMARINE_API"] = agent
print(here.sync(), pathlib.Path("b.ipynb").read_text())`
    const PYTHONPATH = join(import.meta.dirname, '../../container/notebooks')
    const env = { PATH: process.env.PATH, PYTHONPATH, SUBMARINE_API: origin, SUBMARINE_TOKEN: ofTask }
    const { stdout } = await promisify(execFile)('python3', ['-B', '-c', script], { cwd, env })
    expect(stdout).toBe('held 2\nheld 3\nheld 4\n[] {"n": 4}\n')
    const actor = await services.account.actorOf(token)
    for (const number of [1, 2, 3, 4])
      expect(await text(await (await services.notebooks.content(actor, `b@${number}`)).open())).toBe(
        `{"n": ${number}}`,
      )
  },
)
