// Real trainers reach a time limit and continue on another node. The same restart in a plain directory gives the expected values.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cp, mkdtemp, readdir } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { type Artifact, type Experiment, isFinal } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { trainersPrefix } from '../tracking/programs.ts'
import { newest, wandbFor } from '../wandb/programs.ts'
import { Site } from '../wandb/site.ts'

const project = path.join(import.meta.dirname, 'project')
const prefix = needs.engine.skip ? undefined : trainersPrefix()
const wandb = prefix && wandbFor(prefix, newest)
const required = allOf(needs.engine, outside(!!wandb, 'micromamba, conda-forge and PyPI'))
let site: Site

const resultOf = (log: string) => ({
  steps: Array.from(log.matchAll(/^step (\d+) loss (\S+)$/gm), ([, step, loss]) => [
    Number(step),
    Number(loss),
  ]),
  weights: /^weights (\w+)$/m.exec(log)?.[1],
})

/** Runs a trainer outside the cluster until it ends or waits, and returns its output. */
async function runPlainly(cwd: string, script: string): Promise<string> {
  const env = { PATH: `${prefix}/bin:/usr/bin:/bin`, HOME: cwd }
  const shell = spawn('bash', ['train.sh', script], { cwd, env, detached: true })
  let log = ''
  for await (const chunk of shell.stdout) {
    log += String(chunk)
    if (log.includes('saved and waiting')) process.kill(-Number(shell.pid), 'SIGKILL')
  }
  if (shell.exitCode === null && shell.signalCode === null) await once(shell, 'exit')
  return log
}

async function ended(name: string): Promise<Experiment> {
  const get = () => site.hosts.json<Experiment>('experiment', 'get', name)
  await eventually(`${name} has ended`, async () => isFinal((await get()).state), 600)
  return get()
}

const filesOf = async (name: string) =>
  (await site.hosts.json<{ items: Artifact[] }>('experiment', 'files', name)).items

describe('continuing after a time limit', { ...required, timeout: 900_000 }, () => {
  beforeAll(async () => void (site = await Site.start(2, [`${prefix}/bin`], project)), 300_000)
  afterAll(() => site?.hosts.stop())

  describe.for([
    { name: 'transformers', curves: ['loss', 'train/loss'] },
    { name: 'lightning', curves: ['loss', 'wandb/loss'] },
  ])('$name', ({ name, curves }) => {
    const script = `with_${name}.py`
    const command = ['--env', `PYTHONPATH=${wandb}`, '--', 'bash', 'train.sh', script]
    let before: ReturnType<typeof resultOf>
    let after: typeof before
    let checkpoints: string[]
    let firstNode = ''

    beforeAll(async () => {
      const plain = await mkdtemp(path.join(site.hosts.directory, 'plain-'))
      await cp(project, plain, { recursive: true })
      const started = performance.now()
      before = resultOf(await runPlainly(plain, script))
      // The limit follows the machine's speed, because the trainer must have saved by then.
      const limit = `${Math.round(30 + (2 * (performance.now() - started)) / 1000)}s`
      after = resultOf(await runPlainly(plain, script))
      checkpoints = (await readdir(path.join(plain, 'out'))).sort()
      expect([before.steps.at(-1)?.[0], after.steps[0]?.[0], after.weights?.length]).toEqual([4, 5, 64])

      await site.cli('run', '--detach', '--name', name, '--timeout', limit, ...site.options, ...command)
      const { reason, tasks } = await ended(name)
      expect(await site.cli('logs', name)).toContain('saved and waiting')
      expect(reason?.code).toBe('timeout')
      // A run learns why its task has ended a moment after the job does.
      await vi.waitFor(
        async () => expect(await site.runsOf(name)).toMatchObject([{ reason: { code: 'timeout' } }]),
        60_000,
      )
      firstNode = tasks[0]?.node_name ?? ''
      await site.cli('node', 'cordon', firstNode)
      return () => site.cli('node', 'uncordon', firstNode)
    }, 900_000)

    async function expectContinued(job: string): Promise<void> {
      const { state, tasks } = await ended(job)
      const log = await site.cli('logs', job, '--attempt', String(tasks[0]?.attempt))
      expect(state, log).toBe('Succeeded')
      expect(tasks[0]?.node_name).not.toBe(firstNode)
      expect(resultOf(log)).toEqual(after)
      const saved = (await filesOf(job)).flatMap((file) => /^out\/([^/]+)/.exec(file.path)?.[1] ?? [])
      expect([...new Set(saved)].sort()).toEqual(checkpoints)
    }

    it('`run --resume` continues at the next step, and leaves the earlier job as it was', async () => {
      const earlier = async () => [await filesOf(name), await site.runsOf(name)]
      const expected = await earlier()
      await site.cli(
        'run',
        '--detach',
        '--name',
        `${name}-2`,
        '--resume',
        name,
        '--timeout',
        '1h',
        ...site.options,
        ...command,
      )
      await expectContinued(`${name}-2`)
      expect(await earlier()).toEqual(expected)
    })

    it('`experiment retry` continues at the next step, and in the same wandb and MLflow run', async () => {
      await site.cli('experiment', 'retry', name, '--timeout', '1h')
      await expectContinued(name)
      const run = await site.runOf(name)
      expect(run.status).toBe('FINISHED')
      const losses = [...before.steps, ...after.steps].map(([, loss]) => loss)
      for (const key of curves) {
        const points = await site.series(run, key)
        expect(
          points.map(([, loss]) => loss),
          `${key} of ${Object.keys(run.metrics).join()}`,
        ).toEqual(losses)
        expect(new Set(points.map(([step]) => step)).size).toBe(losses.length)
      }
    })
  })
})
