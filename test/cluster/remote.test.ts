import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { ExperimentInput } from '../../contract/index.ts'
import { eventually, Lab } from './lab.ts'
import spawner from './submitters/spawn/index.ts'

let lab: Lab
const at = (...names: string[]) => join(lab.folder, ...names)
const submit = async (command: string, more: Partial<ExperimentInput> = {}) =>
  (await lab.submit({ name: 'job', cluster: 'big', command, ...more })).id
const linesOf = async (id: string) => (await lab.logOf(id)).filter((line) => !line.startsWith('[submarine]'))
const logged = (id: string, line: string) => eventually(line, async () => (await linesOf(id)).includes(line))
const filesOf = async (experiment: string) =>
  (await lab.client().call('experiments.artifacts', { params: { experiment } })).items.map(({ path }) => path)

async function register(compute: string, settings = {}, more = {}) {
  await mkdir(at(compute))
  const body = { submitter: 'spawn', settings: { directory: at(compute), ...settings }, ...more }
  await lab.client().call('computes.put', { params: { compute }, body })
}

/** Uploads a script as the job's code, and runs it. */
async function run(script: string): Promise<string> {
  await mkdir(at('project'), { recursive: true })
  await writeFile(at('project', 'train.sh'), script)
  const env = { HOME: lab.folder, SUBMARINE_ADDRESS: (await lab.leader()).url, SUBMARINE_TOKEN: lab.token }
  const ended = await runCli(['run', '-d', '--cluster', 'big', '--', 'sh', 'train.sh'], {
    env,
    cwd: at('project'),
  })
  expect(ended).toMatchObject({ code: 0 })
  return ended.stdout.trim()
}

async function deleteJobs(compute: string) {
  const engine = spawner({ settings: { directory: at(compute) } } as never)
  for (const { name } of await engine.observe()) await engine.stop(name)
}

beforeAll(async () => {
  lab = await Lab.start({ args: ['--submitter-dir', join(import.meta.dirname, 'submitters')] })
  await register('big')
  await register('full', { full: 'no GPUs' }, { start_deadline: 8 })
  await register('far', {}, { start_deadline: 8, agent_urls: ['https://127.0.0.1:1'] })
})
afterEach(() => eventually('no job is left', async () => !(await readdir(at('big'))).length))
afterAll(async () => {
  await Promise.allSettled(['big', 'far'].map(deleteJobs))
  await lab.stop()
})

test('saves the log and outputs of a job on an external cluster, and lets the next job use them', async () => {
  const id = await run(
    `echo out; printf '1%%\\r100%%\\n' >/dev/stderr; echo weights >模型.pt; head -c 30000000 /dev/zero >$SUBMARINE_OUTPUT/large`,
  )
  expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded', tasks: [{ isolation: 'none' }] })
  expect((await linesOf(id)).sort()).toEqual(['100%', 'out'])
  expect((await filesOf(id)).sort()).toEqual(['large', '模型.pt'])

  await lab.client().call('secrets.put', { params: { secret: 'key' }, body: { value: "it's" } })
  const next = await submit(
    `wc -c <in/large; echo "$KEY" "$(cat /run/secrets/key)"; python3 -c 'import submarine'
    curl -so /dev/null -w '%{http_code}' --cacert $SUBMARINE_CA $SUBMARINE_API/livez`,
    { inputs: [`${id}/large:in/large`], secrets: [{ name: 'key', env: 'KEY' }, { name: 'key' }] },
  )
  expect(await lab.ended(next)).toMatchObject({ state: 'Succeeded' })
  expect(await linesOf(next)).toEqual(['30000000', "it's it's", '200'])
  expect(await filesOf(next)).not.toContain('in/large')
})

test("makes MLflow on an external cluster trust the cluster's CA and the public ones", async () => {
  const id = await submit(`grep -c BEGIN $MLFLOW_TRACKING_SERVER_CERT_PATH
    curl -s --cacert $MLFLOW_TRACKING_SERVER_CERT_PATH $MLFLOW_TRACKING_URI/health`)
  await lab.ended(id)
  expect(await linesOf(id)).toEqual([expect.stringMatching(/^\d{2,}$/), 'OK'])
})

test('a job retried on an external cluster gets its checkpoint, RANK and MASTER_ADDR', async () => {
  const retried = await submit('[ -e /output/step ] && exit 4; touch /output/step; exit 3', { retries: 1 })
  const { id: gang } = await lab.submit({
    name: 'gang',
    cluster: 'big',
    type: 'distributed-pytorch',
    roles: { worker: { replicas: 2, command: 'echo $RANK $MASTER_ADDR' } },
  })
  expect(await lab.ended(retried)).toMatchObject({ state: 'Failed', tasks: [{ attempt: 2, exit_code: 4 }] })
  expect(await lab.ended(gang)).toMatchObject({ state: 'Succeeded' })
  expect((await linesOf(gang)).sort()).toEqual(['0 127.0.0.1', '1 127.0.0.1'])
})

test('applies the stop grace period and the timeout to jobs on an external cluster', async () => {
  const ignoresSigterm = await submit(`trap '' TERM; sleep 600`, { timeout: 1, grace: 1 })
  const id = await submit(`trap 'touch last; exit' TERM; echo ready; sleep 600 & wait`)
  await logged(id, 'ready')
  await lab.client().call('experiments.stop', { params: { experiment: id } })
  expect(await lab.ended(id)).toMatchObject({ state: 'Stopped' })
  expect(await filesOf(id)).toEqual(['last'])
  expect((await lab.ended(ignoresSigterm)).tasks).toMatchObject([
    { reason: { code: 'timeout' }, exit_code: 137 },
  ])
})

test('reports why a job cannot start on an external cluster', async () => {
  const cases = [
    [await submit('true', { cluster: 'full' }), /start deadline.*Unschedulable.*no GPUs/],
    [await submit('true', { cluster: 'far' }), /has not reached an agent.*ECONNREFUSED/],
    [await submit('true', { environment: { image: 'python:3' } }), /big ignored the image/],
  ] as const
  await lab.until(cases[0][0], ({ tasks }) => tasks[0]?.reason?.code === 'remote_unschedulable')
  for (const [id, why] of cases) expect((await lab.ended(id)).tasks[0]?.reason?.message).toMatch(why)
})

test('fails a job that is deleted directly on its external cluster, and retains its synced outputs', async () => {
  const id = await submit('echo 1 >/output/step; sleep 600')
  await eventually('the checkpoint is synced', async () => (await filesOf(id)).length)
  await deleteJobs('big')
  expect((await lab.ended(id)).tasks).toMatchObject([{ reason: { code: 'remote_lost' } }])
  expect(await filesOf(id)).toEqual(['step'])
})

test('routes requests from every node to a serving endpoint on an external cluster', async () => {
  const params = { endpoint: 'echo' }
  const server = `require('http').createServer((a, b) => a.pipe(b)).listen(process.env.PORT, '{host}')`
  const body = { cluster: 'big', command: [process.execPath, '-e', server], min_replicas: 1 }
  await lab.client().call('endpoints.put', { params, body })
  for (const agent of lab.agents) {
    const { url } = await lab.client(agent).call('gateway.get', {})
    for (const bytes of [1, 3_000_000]) {
      const request = { method: 'POST', headers: { 'x-api-key': lab.token }, body: 'x'.repeat(bytes) }
      expect((await (await fetch(`${url}/endpoints/admin/echo`, request)).text()).length).toBe(bytes)
    }
  }
  await lab.client().call('endpoints.delete', { params })
})

test('a job pending on an external cluster still gets its API token after its managing agent dies', async () => {
  await writeFile(at('big.hold'), '')
  const id = await submit('echo ${SUBMARINE_TOKEN%%-*}')
  const {
    tasks: [first],
  } = await lab.until(id, ({ tasks }) => tasks[0]?.reason?.code === 'remote_unconnected')
  const agent = lab.agentOf(first?.node ?? null)
  await agent.kill()
  await lab.until(id, ({ tasks }) => tasks[0]?.node !== agent.node)
  await agent.start()
  await lab.ready()
  await rm(at('big.hold'))
  expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }] })
  expect(await linesOf(id)).toEqual(['task'])
})

test('runs a job on an external cluster exactly once when its managing agent restarts and then dies', async () => {
  const gate = (name: string) => `until [ -e ${at(name)} ]; do sleep 0.1; done`
  const id = await run(
    `echo run >>${at('runs')}; touch early; seq 1 500; ${gate('a')}; seq 501 1000; ${gate('b')}; seq 1001 1500; touch late`,
  )
  const killSupervisor = async (line: string, opens: string) => {
    await logged(id, line)
    const agent = lab.agentOf((await lab.get(id)).tasks[0]?.node ?? null)
    await agent.kill()
    await writeFile(at(opens), '')
    return agent
  }
  await (await killSupervisor('500', 'a')).start()
  await killSupervisor('1000', 'b')
  expect(await lab.ended(id, 120)).toMatchObject({ state: 'Succeeded', tasks: [{ attempt: 1 }] })
  expect(await linesOf(id)).toEqual(Array.from({ length: 1500 }, (_, line) => String(line + 1)))
  expect(await filesOf(id)).toEqual(['early', 'late'])
  expect(await readFile(at('runs'), 'utf8')).toBe('run\n')
}, 180_000)
