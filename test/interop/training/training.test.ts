// Real PyTorch, in a script that knows nothing of the cluster (project/), through the real CLI.
import { cp, readdir } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli, startCli } from '../../../cli/testing/run-cli.ts'
import type { Artifact, Experiment, Node } from '../../../contract/index.ts'
import { eventually } from '../../cluster/lab.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { Hosts } from './hosts.ts'

const pytorch = needs.engine.skip ? undefined : condaEnvironment('pytorch-cpu=2.14.1', 'tqdm=4')
const epochs = 30

describe('PyTorch training', allOf(needs.engine, outside(!!pytorch, 'micromamba and conda-forge')), () => {
  let hosts: Hosts
  let project: string

  beforeAll(async () => {
    hosts = await Hosts.start(3)
    // Mounting the environment avoids loading a 1.7 GB image into three engines.
    await hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: pytorch, for: ['user:admin'] }] }),
    )
    project = path.join(hosts.directory, 'circle')
    await cp(path.join(import.meta.dirname, 'project'), project, { recursive: true })
  }, 300_000)
  afterAll(() => hosts?.stop())

  /** Returns the arguments of `submarine run` for a Python script. */
  const run = (options: string[], ...script: string[]) => [
    ...['run', '--cpu', '1', '--memory', '1Gi', '--mount', `${pytorch}:/opt/conda`, ...options],
    ...['--', '/opt/conda/bin/python', ...script],
  ]
  const experiment = () => hosts.json<Experiment>('experiment', 'get', 'circle')
  async function lastSavedEpoch(): Promise<number> {
    const { items } = await hosts.json<{ items: Artifact[] }>('experiment', 'files', 'circle')
    return Math.max(
      0,
      ...items.map((file) => Number(/^checkpoints\/epoch-(\d+)\.pt$/.exec(file.path)?.[1] ?? 0)),
    )
  }

  it(
    'a training job resumes from its last synced checkpoint after its node is destroyed',
    { timeout: 420_000 },
    async () => {
      const options = ['--loss-policy', 'lease 10s', '--sync-interval', '5s']
      const cli = startCli(run(options, 'train.py', '--epochs', String(epochs)), {
        env: hosts.env,
        cwd: project,
      })
      onTestFinished(() => cli.kill())
      await cli.saw('threads: ')
      expect.soft(cli.said()).toContain('threads: 1\n')
      // tqdm writes a newline only when its epoch is complete, so an unfinished bar arrived without one.
      const lastBar = () =>
        cli
          .said()
          .match(/epoch \d+: +\d+%/g)
          ?.at(-1) ?? '100%'
      await eventually('the CLI shows an unfinished progress bar', () => !lastBar().endsWith('100%'), 20)

      await expect.poll(lastSavedEpoch, { timeout: 60_000, interval: 500 }).toBeGreaterThanOrEqual(3)
      const [first] = (await experiment()).tasks
      await hosts.destroy((await hosts.json<Node>('node', 'get', first?.node ?? '')).name)
      const synced = await lastSavedEpoch()
      expect(synced).toBeLessThan(epochs)

      const { code, stdout, stderr } = await cli.ended
      expect(code, stdout + stderr).toBe(0)
      expect(stdout.match(/^resumed from epoch \d+$/gm)).toEqual([`resumed from epoch ${synced}`])
      const [second] = (await experiment()).tasks
      expect(second).toMatchObject({
        state: 'Succeeded',
        attempt: 2,
        past: [{ reason: { code: 'node_lost' } }],
      })
      expect(second?.node).not.toBe(first?.node)
    },
  )

  it('a retried training job saves the checkpoints of both attempts, but not its code or .pyc files', async () => {
    const names = [
      ...Array.from({ length: epochs }, (_, index) => `epoch-${index + 1}.pt`),
      'model.pt',
    ].sort()
    const results = path.join(hosts.directory, 'results')
    await hosts.cli(['experiment', 'download', 'circle', '--to', results])
    expect(await readdir(results)).toEqual(['checkpoints'])
    expect((await readdir(path.join(results, 'checkpoints'))).sort()).toEqual(names)
  })

  it('a second job reads the trained model with --input and evaluates the model', async () => {
    const options = ['--name', 'evaluate', '--input', 'circle/checkpoints:/model']
    const { code, stdout, stderr } = await runCli(run(options, 'evaluate.py', '/model/model.pt'), {
      env: hosts.env,
      cwd: project,
    })
    expect(code, stdout + stderr).toBe(0)
    expect(Number(/accuracy: ([\d.]+)/.exec(stdout)?.[1])).toBeGreaterThan(0.9)
  })
})
