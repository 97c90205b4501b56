import { statSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { type Agent, eventually, Lab } from './lab.ts'

it('logs and reads through a node that copies the run database, and resumes its copy after a kill', async () => {
  const lab = await Lab.start({ agents: 2 })
  onTestFinished(() => lab.stop())
  const [first, second] = lab.agents as [Agent, Agent]
  const { id: run } = await lab.client().call('runs.create', { body: { project: 'vision', name: 'long' } })
  let steps = 0
  const metrics = () =>
    Array.from({ length: 1000 }, () => ({ key: 'loss', step: steps, value: ++steps, time: steps }))
  const log = (agent: Agent) =>
    lab.client(agent).call('runs.log', { params: { run }, body: { metrics: metrics() } })
  const post = async (path: string, body: object) => {
    const headers = { authorization: `Bearer ${lab.token}`, 'content-type': 'application/json' }
    return (await fetch(second.url + path, { method: 'POST', headers, body: JSON.stringify(body) })).text()
  }
  while (steps < 400_000) await log(first)
  await second.kill()
  await rm(join(second.data, 'tracking'), { recursive: true })
  await lab.client().call('config.set', { params: { setting: 'bandwidth' }, body: { value: '1Mi' } })
  await second.start()
  const partial = () =>
    statSync(join(second.data, 'tracking/incoming', first.node), { throwIfNoEntry: false })?.size ?? 0
  await eventually('a part has arrived', () => partial() > 1 << 20)
  await second.kill()
  const arrived = partial()
  await second.start()
  await eventually('the status shows the progress', async () => {
    expect(partial()).toBeGreaterThanOrEqual(arrived)
    return (
      partial() > arrived &&
      /Copying the run database from host-1/.test(
        (await lab.client().call('cluster.get', {})).warnings.join(),
      )
    )
  })
  const setRate = (value: string) =>
    post('/mlflow/api/2.0/mlflow/runs/log-parameter', { run_id: run, key: 'rate', value })
  expect(await setRate('1')).toBe('{}')
  expect(await setRate('2')).toContain('Parameter rate already has another value')
  const query = '{project(name:"vision",entityName:"admin"){runs{edges{node{displayName config}}}}}'
  expect(await post('/wandb/graphql', { query })).toMatch(/"long".*rate/)
  while (!(await second.log()).includes('the run database has caught up')) await log(second)
  expect((await lab.client(second).call('runs.get', { params: { run } })).metrics['loss']?.count).toBe(steps)
})
