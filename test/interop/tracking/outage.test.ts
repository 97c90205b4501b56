// Unmodified training scripts start and end on a node whose cluster has lost its only voter.
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Agent, eventually, Lab } from '../../cluster/lab.ts'
import { outside } from '../../setup/needs.ts'
import { scripts } from './mlflow-server.ts'
import { mlflow2Bin, mlflowBin, trainersPrefix } from './programs.ts'

const bin = mlflowBin()
const bin2 = mlflow2Bin()
const trainers = trainersPrefix()
const installed = outside(!!bin && !!bin2 && !!trainers, 'micromamba, conda-forge and PyPI')

describe('MLflow in a task without a leader', { ...installed, timeout: 900_000 }, () => {
  let lab: Lab
  beforeAll(async () => void (lab = await Lab.start({ agents: 2, memory: 8 * 1024 ** 3 })), 120_000)
  afterAll(() => lab?.stop())

  it('logs from Lightning, Transformers and background threads, and registers a model afterwards', async () => {
    const [voter, survivor] = lab.agents as [Agent, Agent]
    const file = (name: string) => path.join(lab.folder, name)
    await lab.client().call('nodes.cordon', { params: { node: voter.node }, body: {} })
    const command = [
      `until [ -e ${file('go')} ]; do sleep 0.2; done`,
      `exec > ${file('log')} 2>&1`,
      `${trainers}/bin/python ${scripts}/trainers.py`,
      `${bin2}/python ${scripts}/background.py`,
      `touch ${file('logged')}`,
      `${bin}/python ${scripts}/iris.py`,
    ].join(' && ')
    const { id } = await lab.submit({
      name: 'train',
      command: `${command} || touch ${file('failed')}`,
      resources: 'cpu=1, memory=4Gi',
    })
    await lab.until(id, ({ state }) => state === 'Running')
    await voter.kill()
    await writeFile(file('go'), '')
    const expectNoFailure = async () =>
      expect(existsSync(file('failed')), await readFile(file('log'), 'utf8')).toBe(false)
    await eventually(
      'the scripts have run',
      () => ['logged', 'failed'].some((name) => existsSync(file(name))),
      600,
    )
    await expectNoFailure()

    const query = { consistency: 'local' } as const
    const { warnings } = await lab.client(survivor).call('cluster.get', { query })
    expect(warnings).toContainEqual(expect.stringMatching(/^host-2.*Spooled writes: \d+/))
    const headers = {
      authorization: `Bearer ${lab.token}`,
      'submarine-allow-stale': '1',
      'content-type': 'application/json',
    }
    const search = () => fetch(`${survivor.url}/api/v2/run-searches`, { method: 'POST', headers, body: '{}' })
    await eventually(
      'the last script has begun to log its model',
      async () => /"models":\[\{/.test(await (await search()).text()),
      300,
    )
    await voter.start()
    await lab.ended(id, 300)
    await expectNoFailure()
    const { items } = await lab.client(voter).call('runs.search', { body: { order_by: ['start_time'] } })
    expect(items).toMatchObject([
      { project: 'admin/lightning_logs', status: 'FINISHED', metrics: { loss: { count: 10 } } },
      { project: 'admin/bert', status: 'FINISHED', metrics: { loss: { count: 5 } } },
      { project: 'admin/background', metrics: { loss: { count: 2000 }, accuracy: { count: 2000 } } },
      { params: { max_iter: '500' }, models: [{ name: 'model' }] },
    ])
    expect((await lab.client().call('models.list', {})).items).toMatchObject([{ id: 'admin/iris' }])
  })
})
