// The other tests use the Python of .python-version, which the heavy frameworks hold back.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../../cluster/lab.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { newestClientsBin } from './programs.ts'

const bin = needs.fullRun.skip ? undefined : newestClientsBin()

describe('Python 3.15', allOf(needs.fullRun, outside(!!bin, 'micromamba, conda-forge and PyPI')), () => {
  let lab: Lab
  beforeAll(async () => void (lab = await Lab.start({ agents: 1 })))
  afterAll(() => lab?.stop())

  async function run(name: string, ...args: string[]) {
    const { id } = await lab.submit({
      name,
      command: [`${bin}/python`, ...args],
      resources: 'cpu=1, memory=1Gi',
    })
    const { state } = await lab.ended(id, 150)
    const log = (await lab.logOf(id)).join('\n')
    expect(state, log).toBe('Succeeded')
    return log
  }

  it('logs to one run with the SDK, MLflow and wandb', async () => {
    const { stdout } = await promisify(execFile)(`${bin}/python`, ['--version'])
    expect(stdout).toMatch(/^Python 3\.15\./)
    const script = [
      'import warnings; warnings.filterwarnings("error", module="submarine|sitecustomize")',
      'import mlflow, submarine, wandb',
      'wandb.init(); wandb.log({"a": 1}); mlflow.log_metric("b", 2)',
      'submarine.log_params({"lr": 0.1}); submarine.log_metric("c", 3); assert submarine.flush()',
      'wandb.finish()',
    ]
    expect(await run('loggers', '-c', script.join('\n'))).not.toContain('The hook for')
    expect((await lab.client().call('runs.search', { body: {} })).items).toMatchObject([
      {
        status: 'FINISHED',
        params: { lr: '0.1' },
        metrics: { a: { last: 1 }, b: { last: 2 }, c: { last: 3 } },
      },
    ])
  })

  it('runs unusual programs with the hooks as without them', async () => {
    expect(await run('unusual', path.join(import.meta.dirname, 'project/unusual.py'))).toContain('failed: []')
  })
})
