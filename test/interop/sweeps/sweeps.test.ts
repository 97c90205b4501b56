// The cluster installs Optuna for the sampler itself. The same version, without a cluster, gives the expected trials.
import { execFileSync } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Experiment } from '../../../contract/index.ts'
import type { Child } from '../../../contract/flows/children.ts'
import { needs } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { startProxy } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const loss = '(math.log10(lr) + 3) ** 2 + abs(depth - 4) + (act == "tanh")'
const trial = `import math, sys, submarine
lr, depth, act = float(sys.argv[1]), int(sys.argv[2]), sys.argv[3]
submarine.log_metric("loss", ${loss})`
const space =
  '--param lr=loguniform:1e-5:1e-1 --param depth=int:1:8 --param act=choice:relu,tanh --minimize loss'
const plainOptuna = `import json, math, optuna
def objective(trial):
    lr, depth = trial.suggest_float("lr", 1e-5, 1e-1, log=True), trial.suggest_int("depth", 1, 8)
    act = trial.suggest_categorical("act", ["relu", "tanh"])
    return ${loss}
study = optuna.create_study(sampler=optuna.samplers.TPESampler(seed=7))
study.optimize(objective, n_trials=20)
print(json.dumps([trial.params for trial in study.trials]))`

/** A trial with a loss above 5 ends only if it is stopped. */
const scripted = `import signal, sys, time, submarine
level = float(sys.argv[1])
for step in range(10):
    submarine.log_metric("loss", level + 1 / (step + 1), step=step)
    time.sleep(0.2)
if not level <= 5:
    signal.pause()`

describe('sweeps', { ...needs.engine, timeout: 600_000 }, () => {
  let hosts: Hosts
  let proxy: Awaited<ReturnType<typeof startProxy>>
  beforeAll(async () => {
    hosts = await Hosts.start(1, {
      share: ['4', '6Gi'],
      agentEnv: async (address) => ((proxy = await startProxy(address)), {}),
    })
    await buildPythonImage(hosts.machine('gpu-1').engine.docker, '/usr/bin')
    await hosts.cli(['environment', 'settings', '--proxy', proxy.url])
  }, 400_000)
  afterAll(async () => {
    await hosts?.stop()
    proxy?.stop()
  })

  const sweep = (name: string, options: string, ...script: string[]) =>
    hosts.cli([
      'sweep',
      '--name',
      name,
      '--no-upload',
      '--image',
      pythonImage,
      ...options.split(' '),
      '--',
      'python',
      '-c',
      ...script,
    ])
  const trialsOf = async (name: string) =>
    (await hosts.json<{ items: Child[] }>('experiment', 'children', name)).items.filter(
      (one) => one.parameters,
    )
  const get = (name: string) => hosts.json<Experiment>('experiment', 'get', name)
  async function plainTrials(name: string): Promise<unknown> {
    const version = /Optuna (\S+)/.exec(await hosts.cli(['logs', `${name}.sampler`]))?.[1]
    const python = `${pythonEnvironment(`optuna==${version}`)}/python`
    return JSON.parse(execFileSync(python, ['-c', plainOptuna], { encoding: 'utf8', stdio: 'pipe' }))
  }

  it("a sweep chooses the same trials as Optuna's own TPE sampler, even if the sampler restarts", async () => {
    await sweep(
      'tpe',
      `${space} --algorithm tpe --seed 7 --trials 20 --parallel 1 --detach`,
      trial,
      '{{lr}}',
      '{{depth}}',
      '{{act}}',
    )
    // TPE's first ten trials are random.
    await expect
      .poll(async () => (await get('tpe')).reason?.message ?? (await trialsOf('tpe')).length > 12, {
        timeout: 400_000,
        interval: 500,
      })
      .not.toBe(false)
    expect((await get('tpe')).reason).toBeNull()
    const [task] = (await get('tpe.sampler')).tasks
    const { Processes } = (await hosts
      .machine('gpu-1')
      .engine.docker.getContainer(`sdc-${task?.id}-1`)
      .top()) as { Processes: string[][] }
    process.kill(Number(Processes.at(-1)?.[1]), 'SIGKILL')
    await hosts.cli(['logs', '--follow', 'tpe'])
    expect((await get('tpe.sampler')).tasks[0]?.attempt).toBe(2)
    expect((await trialsOf('tpe')).map(({ parameters }) => parameters)).toEqual(await plainTrials('tpe'))
  })

  /** Stops a sweep after some trials, and resumes it. Returns its trials before and after. */
  async function stopAndResume(name: string, options: string, after: number) {
    await sweep(
      name,
      `${space} ${options} --detach`,
      `${trial}\nimport time; time.sleep(1)`,
      '{{lr}}',
      '{{depth}}',
      '{{act}}',
    )
    await expect
      .poll(async () => (await trialsOf(name)).length, { timeout: 400_000, interval: 200 })
      .toBeGreaterThan(after)
    await hosts.cli(['experiment', 'stop', name])
    await expect.poll(async () => (await get(name)).state, { timeout: 60_000 }).toBe('Stopped')
    const before = await trialsOf(name)
    await hosts.cli(['experiment', 'retry', name, '--wait'])
    return [before, await trialsOf(name)] as const
  }

  it('a resumed sweep keeps its finished trials, and chooses the same trials as an uninterrupted Optuna study', async () => {
    const [before, after] = await stopAndResume(
      'resumed',
      '--algorithm tpe --seed 7 --trials 20 --parallel 1',
      12,
    )
    for (const [number, { id, state }] of before.entries())
      expect(after[number]).toMatchObject(state === 'Succeeded' ? { id } : { earlier: [id] })
    expect(after.map(({ parameters }) => parameters)).toEqual(await plainTrials('resumed'))
  })

  it('a resumed parallel QMC sweep does not repeat its points', async () => {
    const [, after] = await stopAndResume('sobol', '--algorithm qmc --trials 10 --parallel 2', 5)
    expect(new Set(after.map(({ parameters }) => parameters?.['lr'])).size).toBe(10)
  })

  it.each(['tpe', 'cmaes', 'qmc'])('runs parallel sweep trials with %s', async (algorithm) => {
    await sweep(
      'parallel',
      `${space} --algorithm ${algorithm} --trials 5 --parallel 2`,
      trial,
      '{{lr}}',
      '{{depth}}',
      '{{act}}',
    )
    expect(new Set((await trialsOf('parallel')).map(({ value }) => value)).size).toBe(5)
  })

  it('a hyperparameter sweep stops the bad trials with ASHA, and lets the good ones finish', async () => {
    await sweep(
      'asha',
      '--param level=choice:3,9,2,nan,8,1 --algorithm grid --minimize loss --early-stopping 2 --parallel 1',
      scripted,
      '{{level}}',
    )
    const trials = await trialsOf('asha')
    expect(trials.map(({ state, pruned }) => (pruned ? 'pruned' : state)).join(' ')).toBe(
      'Succeeded pruned Succeeded pruned pruned Succeeded',
    )
    expect((await get('asha')).progress).toMatchObject({ result: trials[5]?.id, value: 1.1 })
  })
})
