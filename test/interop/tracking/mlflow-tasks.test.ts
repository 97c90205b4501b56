// Unmodified training scripts in containers, which get MLflow's address, CA and token from the cluster.
import { execFile } from 'node:child_process'
import { realpathSync } from 'node:fs'
import { cp } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Run } from '../../../contract/tracking/run.ts'
import { allOf, commands, needs, outside } from '../../setup/needs.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'
import { scripts } from './mlflow-server.ts'
import { mlflowBin, trainersPrefix } from './programs.ts'

const [bin = '', trainers = ''] = needs.engine.skip ? [] : [mlflowBin(), trainersPrefix()]
const installed = outside(!!bin && !!trainers, 'micromamba, conda-forge and PyPI')

describe(
  'MLflow in a task',
  { ...allOf(needs.engine, commands('curl'), installed), timeout: 400_000 },
  () => {
    const prefixes = [path.dirname(bin), trainers]
    const mounts = prefixes.flatMap((prefix) => ['--mount', `${realpathSync(prefix)}:${prefix}`])
    const options = ['--image', pythonImage, '--memory', '2Gi', ...mounts]
    let hosts: Hosts

    beforeAll(async () => {
      hosts = await Hosts.start(1, { share: ['4', '8Gi'] })
      const rules = prefixes.map((prefix) => ({ path: realpathSync(prefix), for: ['user:admin'] }))
      await hosts.cli(['admin', 'policy', 'set', '-'], JSON.stringify({ mounts: rules }))
      await buildPythonImage(hosts.machine('gpu-1').engine.docker, bin)
      await cp(scripts, path.join(hosts.directory, 'code'), { recursive: true })
    }, 300_000)
    afterAll(() => hosts?.stop())

    async function cli(...args: string[]): Promise<string> {
      const { code, stdout, stderr } = await runCli(args, {
        env: hosts.env,
        cwd: path.join(hosts.directory, 'code'),
      })
      expect(code, stdout + stderr).toBe(0)
      return stdout
    }
    const runsOf = async (name: string) =>
      (await hosts.json<{ items: Run[] }>('runs', 'list')).items.filter(({ job }) => job?.name === name)

    it('links MLflow runs from Lightning and the Transformers Trainer to the task that created them', async () => {
      await cli('run', '--name', 'trainers', ...options, '--', `${trainers}/bin/python`, 'trainers.py')
      expect(await runsOf('trainers')).toMatchObject([
        {
          name: 'transformers',
          project: 'admin/bert',
          status: 'FINISHED',
          params: { max_steps: '5' },
          metrics: { loss: { count: 5 } },
        },
        {
          name: 'lightning',
          project: 'admin/lightning_logs',
          status: 'FINISHED',
          params: { lr: '0.1' },
          metrics: { loss: { count: 10 } },
        },
      ])
    })

    it('makes one run of MLflow, TensorBoard and the SDK, and one for each further fold', async () => {
      await cli('run', '--name', 'folds', ...options, '--', `${trainers}/bin/python`, 'folds.py')
      const runs = await runsOf('folds')
      const fold = (last: number) => ({ loss: { last, count: 3 }, 'tensorboard/loss': { last, count: 3 } })
      expect(runs).toMatchObject([
        { name: 'fold-2', metrics: fold(2) },
        { name: 'fold-1', metrics: fold(1) },
        { name: 'search', params: { amp: 'True' }, metrics: { own: { last: 1 }, warmup: { last: 1 } } },
      ])
      await cli('runs', 'move', runs[2]?.id ?? '', '--project', 'best')
      expect((await runsOf('folds')).map(({ project }) => project)).toEqual(Array(3).fill('admin/best'))
    })

    it('tracks a script that names a local server, unless that server is running', async () => {
      await cli('run', '--name', 'local', ...options, '--', 'python', 'local_server.py')
      expect(await runsOf('local')).toMatchObject([
        { project: 'admin/tutorial', metrics: { loss: { last: 0.5 } } },
      ])
      const { stdout, stderr } = await runCli(['logs', 'local'], { env: hosts.env })
      const log = stdout + stderr
      expect(log).toContain('no server is running at 127.0.0.1:5000')
      expect(log).toContain("read {'loss': 0.5}")
      expect(log).toMatch(/uses http:\/\/127.0.0.1:5000.*uses sqlite:/s)
      expect(log).toContain('will not appear in the console')
    })

    it("the MLflow client in a job logs to that job's project, and the logged model can be served", async () => {
      await cli('run', '--name', 'train', '--project', 'flowers', ...options, '--', 'python', 'iris.py')
      expect(await runsOf('train')).toMatchObject([
        { project: 'admin/flowers', params: { max_iter: '500' }, models: [{ name: 'model' }] },
      ])
      const printed = await cli('serve', 'iris@champion', ...options)
      const inputs = JSON.stringify({
        inputs: [
          [5.1, 3.5, 1.4, 0.2],
          [6.3, 3.3, 6, 2.5],
        ],
      })
      const curl = /^curl .*/m.exec(printed)?.[0].replace(/'\{.*\}'/, `'${inputs}'`) ?? 'false'
      const { stdout } = await promisify(execFile)('sh', ['-c', curl])
      expect(JSON.parse(stdout)).toEqual({ predictions: [0, 2] })
    })
  },
)
