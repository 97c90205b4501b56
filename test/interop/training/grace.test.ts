// The real DataLoader, torchrun, Lightning and Open MPI save a checkpoint when their job is stopped.
import { cp } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Artifact, Experiment } from '../../../contract/index.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { Hosts } from './hosts.ts'

const packages = ['pytorch-cpu=2.14.1', 'tqdm=4', 'lightning=2', 'openmpi=5']
const prefix = needs.engine.skip ? undefined : condaEnvironment(...packages)
const patiently = { timeout: 120_000, interval: 500 }

describe(
  'stopping a real trainer',
  allOf(needs.engine, outside(!!prefix, 'micromamba and conda-forge')),
  () => {
    let hosts: Hosts
    let cwd: string

    beforeAll(async () => {
      hosts = await Hosts.start(1, { share: ['2', '4Gi'] })
      await hosts.cli(
        ['admin', 'policy', 'set', '-'],
        JSON.stringify({ mounts: [{ path: prefix, for: ['user:admin'] }] }),
      )
      cwd = path.join(hosts.directory, 'savers')
      await cp(path.join(import.meta.dirname, 'savers'), cwd, { recursive: true })
    }, 300_000)
    afterAll(() => hosts?.stop())

    it.each<[string, string, number, string[]?]>([
      ['a DataLoader worker', 'cd . && python loop.py 1 2', 1],
      ['Lightning under a script', 'bash train.sh python fit.py', 1],
      ['torchrun and a save of 45 s', 'torchrun loop.py 0 45', 1],
      ['torchrun and DataLoader workers', 'bash train.sh torchrun --nproc-per-node 2 loop.py 1 2', 2],
      ['mpirun in two tasks', 'mpirun python loop.py 1 5', 2, ['--type', 'mpi', '--nodes', '2']],
    ])('saves a checkpoint with %s', async (_, script, ranks, options = []) => {
      const args = [
        ...['run', '-d', '--cpu', '1', '--memory', '2Gi', '--grace', '2m', '--mount', `${prefix}:${prefix}`],
        ...['--env', `PATH=${prefix}/bin:/usr/bin:/bin`, ...options, '--', 'bash', '-c', script],
      ]
      const { code, stdout, stderr } = await runCli(args, { env: hosts.env, cwd })
      expect(code, stderr).toBe(0)
      const id = stdout.trim()
      const log = async () => Object.values(await runCli(['logs', id], { env: hosts.env })).join('\n')
      await expect.poll(log, patiently).toMatch(new RegExp(`(training$.*){${ranks}}`, 'ms'))
      await hosts.cli(['stop', id])
      const state = async () => (await hosts.json<Experiment>('experiment', 'get', id)).state
      await expect.poll(state, patiently).toBe('Stopped')
      const { items } = await hosts.json<{ items: Artifact[] }>('experiment', 'files', id)
      const checkpoints = items.map((file) => file.path).filter((name) => name.endsWith('.ckpt'))
      expect(checkpoints.sort(), await log()).toEqual(
        Array.from({ length: ranks }, (_, at) => `rank-${at}.ckpt`),
      )
      expect(await log()).not.toMatch(/SIGKILL|DataLoader worker.*killed/)
    })
  },
)
