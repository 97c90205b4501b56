// Training frameworks, other loggers and a model server, together with wandb.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { mlflowBin, trainersPrefix } from '../tracking/programs.ts'
import { newest, versions, wandbFor } from './programs.ts'
import { Site } from './site.ts'

const required = allOf(needs.engine, commands('curl'))
const [bin = '', prefix = ''] = required.skip ? [] : [mlflowBin(), trainersPrefix()]
const clients = versions.map((version) => prefix && wandbFor(prefix, version))
const installed = outside(!!bin && clients.every(Boolean), 'micromamba, conda-forge and PyPI')
let site: Site

describe('wandb with other libraries', { ...allOf(required, installed), timeout: 600_000 }, () => {
  beforeAll(async () => void (site = await Site.start(1, [bin, `${prefix}/bin`])), 300_000)
  afterAll(() => site?.hosts.stop())

  describe.for(versions)('%s', (version) => {
    const name = (job: string) => `${job}-${version.replaceAll('.', '-')}`
    const python = `${prefix}/bin/python`
    const client = ['--env', `PYTHONPATH=${clients[versions.indexOf(version)]}`]

    it("stores the exact losses of Lightning's WandbLogger and the Transformers Trainer", async () => {
      const log = await site.job(name('trainers'), `${python} trainers.py`, ...client)
      expect(log).not.toMatch(/wandb: (ERROR|Network error)/)
      const losses = JSON.parse(/losses: (.*)/.exec(log)?.[1] ?? '') as Record<string, number[]>
      const runs = await site.runsOf(name('trainers'))
      expect(runs).toMatchObject([
        { name: 'transformers', status: 'FINISHED', params: { max_steps: '5' } },
        { name: 'lightning', status: 'FINISHED', params: { lr: '0.1' } },
      ])
      for (const run of runs)
        expect((await site.series(run, 'train/loss')).map(([, loss]) => loss)).toEqual(losses[run.name])
    })

    it('creates one run for a script that logs to wandb, MLflow and TensorBoard', async () => {
      await site.job(name('three'), `${python} three_loggers.py`, ...client)
      expect(await site.runOf(name('three'))).toMatchObject({
        status: 'FINISHED',
        metrics: { to_wandb: { count: 5 }, to_mlflow: { count: 5 }, to_tensorboard: { count: 5 } },
      })
    })

    // The old client's protobuf cannot load TensorBoard.
    if (version === newest)
      it('gives each trial one run, with one curve for each logger that gets the same values', async () => {
        await site.job(name('all'), `${python} all_loggers.py`, ...client)
        const runs = await site.runsOf(name('all'))
        const counts = (count: number, ...keys: string[]) =>
          Object.fromEntries(keys.map((key) => [key, { count }]))
        const trial = {
          project: 'admin/trials',
          metrics: counts(5, 'loss', 'wandb/loss', 'tensorboard/loss'),
        }
        expect(runs).toMatchObject([
          { name: 'transformers', metrics: counts(3, 'loss', 'train/loss', 'tensorboard/train/loss') },
          { ...trial, name: 'lr-0.01', status: 'FINISHED' },
          { ...trial, name: 'lr-0.1', status: 'FINISHED' },
        ])
        expect(runs[2]?.params).toEqual({ lr: '0.1', amp: 'True', seed: 'None', sizes: '(1, 2)' })
      })

    it('registers and serves a model artifact', async () => {
      await site.job(name('iris'), `PYTHONPATH= python iris.py; ${python} model.py`, ...client)
      await site.cli('model', 'register', name('iris'), '--from', `${name('iris')}/classifier`)
      const printed = await site.cli('serve', name('iris'), ...site.options)
      const inputs = '{"inputs": [[5.1, 3.5, 1.4, 0.2], [6.3, 3.3, 6, 2.5]]}'
      const curl = /^curl .*/m.exec(printed)?.[0].replace(/'\{.*\}'/, `'${inputs}'`) ?? 'false'
      const { stdout } = await promisify(execFile)('sh', ['-c', curl])
      expect(JSON.parse(stdout)).toEqual({ predictions: [0, 2] })
    })
  })
})
