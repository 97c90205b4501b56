import { execFile } from 'node:child_process'
import { readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { packPoints, pointBytes } from '../../agent/tracking/points.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { cliEntry } from '../setup/cli-entry.ts'
import { type Agent, eventually, Lab } from './lab.ts'

let lab: Lab
let params: { run: string }
let steps = 0
beforeAll(async () => {
  lab = await Lab.start()
  params = { run: (await lab.client().call('runs.create', { body: { project: 'vision', name: 'long' } })).id }
})
afterAll(() => lab.stop())

async function logBatches(count: number): Promise<void> {
  for (let batch = 0; batch < count; batch++) {
    const metrics = Array.from({ length: 1000 }, () => ({
      key: 'loss',
      step: steps,
      value: ++steps,
      time: steps,
    }))
    await lab.client().call('runs.log', { params, body: { metrics } })
  }
}

async function expectAllPoints(agent: Agent): Promise<void> {
  const get = () => lab.client(agent).call('runs.get', { params })
  await eventually(`${agent.name} serves runs`, () => get().catch(() => false))
  expect((await get()).metrics['loss']).toMatchObject({ count: steps, min: 1, last: steps })
}

async function cli(...args: string[]): Promise<string> {
  const env = { SUBMARINE_ADDRESS: (await lab.leader()).url, SUBMARINE_TOKEN: lab.token }
  const { code, stdout, stderr } = await runCli(args, { env, cwd: lab.folder })
  expect(code, stderr).toBe(0)
  return stdout
}

it('stores each metric point exactly once on all nodes when the leader is killed', async () => {
  const leader = await lab.leader()
  const logging = logBatches(60)
  await eventually('points are being logged', () => steps > 5000)
  await leader.kill()
  await logging
  await leader.start()
  for (const agent of lab.agents) await expectAllPoints(agent)
})

it('replaces a corrupt tracking database with a copy from another node', async () => {
  const agent = await lab.leader()
  await agent.kill('SIGTERM')
  await writeFile(join(agent.data, 'tracking/runs.db'), Buffer.alloc(8192, 7))
  await agent.start()
  await logBatches(2)
  await expectAllPoints(agent)
  await eventually(
    'its own file has the points',
    async () => (await readFile(join(agent.data, 'tracking/runs.db'))).length > 60_000 * pointBytes,
  )
})

it('experiment tracking shows a failed run for a job that exited before it logged any metric', async () => {
  await lab.submit({ name: 'typo', project: 'vision', command: 'exit 3', resources: 'cpu=1, memory=64Mi' })
  const failed = async () =>
    (await lab.client().call('runs.search', { body: { filter: "status = 'FAILED'" } })).items[0]
  await eventually('its run has failed', failed)
  expect(await cli('runs', 'get', (await failed())?.id ?? '')).toMatch(
    /typo[^]*reason .*3[^]*command .*exit 3/,
  )
})

it('lists, exports, downloads, deletes and restores tracked runs in the CLI', async () => {
  await lab.client().raw('runs.upload', { params, query: { path: 'plots/a.txt' } }, 'text')
  expect(await cli('runs', 'list', '--project', 'vision', '--filter', 'metrics.loss > 1')).toMatch(
    /loss\n.* long .*62000\n$/,
  )
  expect((await cli('runs', 'export', params.run)).split('\n')).toHaveLength(steps + 2)
  expect(await cli('runs', 'get', params.run)).toMatch(/media.text +plots\/a.txt/)
  await cli('runs', 'download', params.run, '--to', 'saved')
  expect(await readdir(join(lab.folder, 'saved/plots'))).toEqual(['a.txt'])
  await cli('runs', 'delete', params.run, '--force')
  expect(await cli('runs', 'list')).not.toContain(params.run)
  await cli('runs', 'restore', params.run)
  expect(await cli('runs', 'list')).toContain(params.run)
  expect(await cli('env')).toMatch(
    /^export MLFLOW_TRACKING_URI='http:.*\/mlflow\/~[\w-]{22}'\nexport MLFLOW_TRACKING_TOKEN='sdc_/,
  )
})

it('restores experiment tracking runs from a backup, and replicates them to a new node', async () => {
  const [first, second] = lab.agents as [Agent, Agent]
  await writeFile(join(lab.folder, 'passphrase'), 'a long enough passphrase\n', { mode: 0o600 })
  const files = [join(lab.folder, 'lab.backup'), '--passphrase-file', join(lab.folder, 'passphrase')]
  await cli('cluster', 'backup', ...files)
  for (const agent of lab.agents) {
    await agent.kill()
    await rm(agent.data, { recursive: true })
  }
  const node = ['--data', first.data, '--name', first.name, '--advertise', `127.0.0.1:${first.tls}`]
  await promisify(execFile)(process.execPath, [cliEntry, 'cluster', 'restore', ...files, ...node])
  await first.start()
  await logBatches(1)
  first.node = (await lab.client().call('nodes.get', { params: { node: first.name } })).id
  const { length: logged } = await second.log()
  await lab.join(second)
  await eventually('the new node has its own copy', async () =>
    (await second.log()).slice(logged).includes('the run database has caught up'),
  )
  for (const agent of [first, second]) await expectAllPoints(agent)
})

it('loses only the damaged run when every copy of the tracking database is corrupt', async () => {
  const agents = lab.agents.slice(0, 2)
  const damaged = params
  params = { run: (await lab.client().call('runs.create', { body: { project: 'vision', name: 'next' } })).id }
  for (const agent of agents) {
    await agent.kill('SIGTERM')
    const file = join(agent.data, 'tracking/runs.db')
    const content = await readFile(file)
    const page = content.indexOf(packPoints([[30_500, 30_501, 30_501]])) & ~4095
    await writeFile(file, content.fill(0, page, page + 4096))
  }
  await Promise.all(agents.map((agent) => agent.start()))
  await eventually('the status names the cause', async () =>
    /was damaged.*lost data: 1/s.test((await lab.client().call('cluster.get', {})).warnings.join()),
  )
  await expect(cli('runs', 'export', damaged.run)).rejects.toThrow('has lost some of its metrics')
  steps = 0
  await logBatches(1)
  for (const agent of agents) await expectAllPoints(agent)
  await cli('cluster', 'backup', 'second.backup', '--passphrase-file', 'passphrase')
})
