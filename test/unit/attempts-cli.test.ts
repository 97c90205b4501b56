import { afterEach, beforeEach, expect, test } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { Experiment } from '../../contract/index.ts'
import { because } from '../../agent/cluster/testing/reasons.ts'

let served: Served
let env: Record<string, string>
beforeEach(async () => {
  served = await serve()
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() }
})
afterEach(() => served.close())
const cli = (...args: string[]) => runCli(args, { env })

/** Submits a job and starts it on the first node. */
async function running(...options: string[]): Promise<{ id: string; tasks: readonly string[] }> {
  const submitted = await cli(
    'run',
    '--no-upload',
    '-d',
    '--cpu',
    '1',
    '--memory',
    '1Gi',
    ...options,
    '--',
    'true',
  )
  const id = submitted.stdout.trim()
  served.world.run(id)
  return { id, tasks: served.world.log.state.workloads.get(id)?.tasks ?? [] }
}

function fail(task = '', more = {}): void {
  const reason = because('exit_code', 'it ended with exit code 3')
  served.world.log.propose(
    {
      type: 'task.report',
      task,
      attempt: 1,
      node: 'node-1',
      state: 'Failed',
      exit_code: 3,
      reason,
      finished_at: '2026-03-01T09:30:00.000Z',
      ...more,
    },
    { kind: 'node', node: 'node-1' },
  )
}

test('`experiment get` shows where and why an earlier attempt ended', async () => {
  const { id, tasks } = await running('--retries', '1')
  expect((await cli('experiment', 'get', id)).stdout).not.toContain('Previous')
  fail(tasks[0])
  expect((await cli('experiment', 'get', id)).stdout).toMatch(
    /Previous attempts:\nTASK .*\nworker-0 +1 +host-1 +2026-03-01T\S+ +3 +it ended with exit code 3/,
  )
})

test('the outputs of a failed attempt stay downloadable if the job is stopped before its retry', async () => {
  const { id, tasks } = await running('--retries', '1')
  fail(tasks[0], { artifacts: served.world.keep({ 'model.pt': 'weights' }) })
  await cli('experiment', 'stop', id)
  expect((await cli('experiment', 'files', id)).stdout).toContain('model.pt')
  const headers = { authorization: `Bearer ${env['SUBMARINE_TOKEN']}` }
  const file = await served.fetch(`/api/v2/experiments/${id}/artifacts/${tasks[0]}/model.pt`, { headers })
  expect(await file.text()).toBe('weights')
})

test('`rerun --failed` submits only the failed indexes of a job array', async () => {
  const { id, tasks } = await running('--array', '5-8')
  expect(await cli('experiment', 'rerun', id, '--failed')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`${id} has no failed or stopped tasks`) as string,
  })
  fail(tasks[0])
  served.world.finish(tasks[1] ?? '')
  fail(tasks[2])
  const again = await cli('experiment', 'rerun', id, '--failed', '-o', 'json')
  expect((JSON.parse(again.stdout) as Experiment).tasks.map((task) => task.array_index)).toEqual([5, 7])
})

test('`rerun --failed` rejects a job that is not an array', async () => {
  const { id, tasks } = await running()
  fail(tasks[0])
  expect(await cli('experiment', 'rerun', id, '--failed')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--failed applies only to job arrays') as string,
  })
})

test('`rerun` changes only the job limits that are given on the command line', async () => {
  const { id } = await running('--cpu', '2')
  const again = await cli('experiment', 'rerun', id, '--memory', '2Gi', '--timeout', '1h', '-o', 'json')
  expect(JSON.parse(again.stdout)).toMatchObject({
    spec: { timeout_seconds: 3600, roles: { worker: { resources: { cpu: 2, memory: 2 * 1024 ** 3 } } } },
  })
})

test('`rerun` rejects --cpu for a distributed job that sets resources separately for each task role', async () => {
  const input = 'name: two\ntype: distributed-tf\ncommand: "true"\nroles: { ps: {}, worker: {} }'
  await runCli(['experiment', 'submit', '-f', '-'], { env, input })
  expect((await cli('experiment', 'rerun', 'two', '--cpu', '2')).stderr).toContain('set for each role')
})

test('`rerun` applies the scheduling options from the command line to the new job', async () => {
  const { id } = await running()
  const again = await cli('experiment', 'rerun', id, '--priority', 'low', '-o', 'json')
  expect(JSON.parse(again.stdout)).toMatchObject({ spec: { priority: 'low' } })
  expect((await cli('experiment', 'rerun', id, '--cluster', 'big')).stderr).toContain('cluster big not found')
})

test('`sweep --nodes` creates distributed trials', async () => {
  const line = 'sweep -d --no-upload -p x=int:1:2 --minimize loss --nodes 2 -- train {{x}}'
  const { stdout, stderr } = await cli(...line.split(' '))
  expect((await cli('experiment', 'spec', stdout.trim())).stdout, stderr).toContain('nodes: 2')
})
