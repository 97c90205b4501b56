import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import type { ExperimentInput } from '../../contract/index.ts'
import type { Lab } from './lab.ts'
import { PythonScript } from './python.ts'
import { sharedLab } from './shared-lab.ts'

const job = (name: string, command: string, more: Partial<ExperimentInput> = {}): ExperimentInput => ({
  name,
  command,
  resources: 'cpu=0.5, memory=128Mi',
  grace: 1,
  ...more,
})

async function filesOf(lab: Lab, experiment: string): Promise<string[]> {
  const { items } = await lab.client().call('experiments.artifacts', { params: { experiment } })
  return items.map((item) => item.path)
}

const read = async (lab: Lab, experiment: string, file: string) =>
  (
    await lab.client().raw('experiments.artifact', { params: { experiment, task: 'worker-0', path: file } })
  ).text()

/** Submits `sh train.sh` from a directory with these files, as a user does. */
async function run(
  lab: Lab,
  files: Record<string, string>,
  options = ['--memory', '128Mi', '--', 'sh', 'train.sh'],
): Promise<string> {
  const home = await mkdtemp(path.join(tmpdir(), 'outputs-'))
  onTestFinished(() => rm(home, { recursive: true }))
  const cwd = path.join(home, 'project')
  for (const [name, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(cwd, name)), { recursive: true })
    await writeFile(path.join(cwd, name), text)
  }
  const env = { HOME: home, SUBMARINE_ADDRESS: lab.agents[0]?.url ?? '', SUBMARINE_TOKEN: lab.token }
  const ended = await runCli(['run', '-d', ...options], {
    env,
    cwd,
  })
  expect(ended).toMatchObject({ code: 0 })
  return ended.stdout.trim()
}

/** Returns a new directory, and a function that runs the CLI there and returns all that it printed. */
async function terminalOf(lab: Lab) {
  const cwd = await mkdtemp(path.join(tmpdir(), 'outputs-'))
  onTestFinished(() => rm(cwd, { recursive: true }))
  const env = { HOME: cwd, SUBMARINE_ADDRESS: lab.agents[0]?.url ?? '', SUBMARINE_TOKEN: lab.token }
  const cli = async (...args: string[]) => {
    const { code, stdout, stderr } = await runCli(args, { env, cwd })
    expect(code, stderr).toBe(0)
    return stdout + stderr
  }
  return { cwd, cli }
}

describe('task outputs', () => {
  const cluster = sharedLab()

  it('saves files that a job writes in its code directory as outputs, except caches and credentials', async () => {
    const lab = await cluster()
    const script = `echo weights > model.pt; echo more >> config.yaml; echo score > $SUBMARINE_OUTPUT/result.txt
      mkdir -p src/__pycache__ env/lib .cache; touch src/__pycache__/a.pyc env/pyvenv.cfg env/lib/b.py .cache/c
      echo KEY=1 > .env`
    const id = await run(lab, {
      'train.sh': script,
      '.gitignore': '*.pt',
      'config.yaml': 'lr\n',
      'src/net.py': '',
    })
    const { state, tasks } = await lab.ended(id)
    expect([state, tasks[0]?.artifacts]).toMatchObject(['Succeeded', { files: 3, copies: 2 }])
    expect(await filesOf(lab, id)).toEqual(['config.yaml', 'model.pt', 'result.txt'])
    expect(await read(lab, id, 'model.pt')).toBe('weights\n')
    expect((await lab.logOf(id)).filter((line) => line.includes('Not saved')).sort()).toEqual([
      '[submarine] Not saved: /code/.env (may hold credentials)',
      '[submarine] Not saved: /code/env (virtual environment)',
    ])
  })

  it('warns on the job about results in a cache directory, but not about uploaded files there', async () => {
    const lab = await cluster()
    const script =
      'echo 0.93 > .cache/score; mkdir runs; touch runs/CACHEDIR.TAG; echo long weights > runs/a.pt'
    const id = await run(lab, { 'train.sh': script, '.cache/vocabulary': 'the longest of the files' })
    const { state, warnings } = await lab.ended(id)
    expect([state, warnings]).toMatchObject([
      'Succeeded',
      [{ message: expect.stringContaining('Not saved: /code/runs/a.pt (13 B) and 1 more. ') }],
    ])
  })

  it("restores a task's output files for its retry, with their permissions, times and symlinks", async () => {
    const lab = await cluster()
    const script = `list() { find . $SUBMARINE_OUTPUT -mindepth 1 -printf '%P %y %m %.17T@ %l\\n' | sort; }
      if [ $SUBMARINE_ATTEMPT = 1 ]; then
        rm -r old; echo changed > src/net.py
        for dir in . $SUBMARINE_OUTPUT; do
          for step in 800 900 1000 1100; do echo $step > $dir/step_$step; touch -d @$((1700000000 + step)) $dir/step_$step; done
          ln -s step_1100 $dir/latest; mkdir $dir/empty; touch $dir/tool; chmod 750 $dir/tool
        done
      fi
      list; [ $SUBMARINE_ATTEMPT = 3 ]`
    const { code } = (await lab.get(await run(lab, { 'train.sh': '', 'old/a': '', 'src/net.py': '' }))).spec
    const { id } = await lab.submit(job('retried', script, { code, retries: { limit: 2, backoff: 0 } }))
    expect((await lab.ended(id)).state).toBe('Succeeded')
    const first = await lab.logOf(id, { attempt: 1 })
    expect(first).toContainEqual(expect.stringMatching(/^latest l 777 \S+ step_1100$/))
    expect(await lab.logOf(id, { attempt: 3 })).toEqual(first)
    expect(await read(lab, id, 'latest')).toBe('1100\n')
  })

  it('resumes a job with new code and its own checkpoint, which stays unchanged in the earlier job', async () => {
    const lab = await cluster()
    const first = await run(lab, {
      'train.sh':
        'echo 7 > last.pt; echo old > net.py; rm -r src; ln -s last.pt best; echo 1 > $SUBMARINE_OUTPUT/a; exit 1',
      'src/a.py': '',
    })
    const files = { 'last.pt': 'stale\n', 'net.py': 'new\n', 'src/a.py': 'back\n' }
    const script = 'cat best net.py src/a.py $SUBMARINE_OUTPUT/a; echo 8 > last.pt'
    const second = await run(lab, { ...files, 'train.sh': script }, ['--resume', first])
    expect((await lab.ended(second)).state).toBe('Succeeded')
    expect((await lab.logOf(second)).filter((line) => !line.startsWith('['))).toEqual([
      '7',
      'new',
      'back',
      '1',
    ])
    expect(await filesOf(lab, second)).toEqual(expect.arrayContaining(['a', 'last.pt']))
    expect(await filesOf(lab, second)).not.toContain('net.py')
    expect([await read(lab, first, 'last.pt'), await read(lab, second, 'last.pt')]).toEqual(['7\n', '8\n'])
    const { cli } = await terminalOf(lab)
    expect(await cli('experiment', 'get', second)).toMatch(
      new RegExp(`${first}.*last\\.pt.*net\\.py, src`, 's'),
    )
  })

  it('keeps absolute symlinks between outputs working in a retry, an input and a download', async () => {
    const lab = await cluster()
    const script = `cat export/LATEST/model && exit
      mkdir -p ckpt/7 export; echo seven > ckpt/7/model; ln -s $PWD/ckpt/7 export/LATEST; exit 1`
    const { id } = await lab.submit(job('linked', script, { retries: { limit: 1, backoff: 0 } }))
    expect((await lab.ended(id)).state).toBe('Succeeded')
    const inputs = ['linked:all', 'linked/export:part']
    const reader = await lab.submit(
      job('follower', 'cat all/export/LATEST/model part/LATEST/model', { inputs }),
    )
    await lab.ended(reader.id)
    expect(await lab.logOf(reader.id)).toEqual(['seven', 'seven'])
    const { cwd, cli } = await terminalOf(lab)
    await cli('experiment', 'download', id, '--to', 'saved')
    const env = { SUBMARINE_API: lab.agents[0]?.url, SUBMARINE_TOKEN: lab.token }
    const python = `import submarine; submarine.get_experiment("${id}").download_outputs("sdk")`
    await new PythonScript(python, { cwd, env }).succeeded()
    for (const to of ['saved', 'sdk'])
      expect(await readFile(path.join(cwd, to, 'export/LATEST/model'), 'utf8')).toBe('seven\n')
  })

  it('saves and restores results in the home and beside the code without a container', async () => {
    const lab = await cluster()
    const script = `cat ../results/a ~/results/b && exit
      mkdir ../results ~/results; echo 1 > ../results/a; echo 2 > ~/results/b; exit 1`
    const { id } = await lab.submit(job('outside', script, { retries: { limit: 1, backoff: 0 } }))
    expect((await lab.ended(id)).state).toBe('Succeeded')
    expect(await filesOf(lab, id)).toEqual(['results/b', 'results~parent/a'])
    expect(await read(lab, id, 'results~parent/a')).toBe('1\n')
  })

  it('serves the outputs of a running task without waiting for the sync interval', async () => {
    const lab = await cluster()
    const { id } = await lab.submit(
      job('live', 'echo early > early.txt; exec sleep 600', { sync_interval: '10m' }),
    )
    await expect.poll(() => filesOf(lab, id), { timeout: 60_000, interval: 500 }).toEqual(['early.txt'])
    expect(await read(lab, id, 'early.txt')).toBe('early\n')
    expect((await lab.get(id)).tasks[0]).toMatchObject({ state: 'Running', artifacts: { copies: 2 } })
  })

  it('syncs a growing table, also in a volume, and warns of a checkpoint that is never complete', async () => {
    const lab = await cluster()
    const script = `exec 3> model.pt
      while :; do echo part >&3; echo 1,2 >> loss.csv; echo 1,2 >> ~/loss.csv; sleep 0.02; done`
    const { id } = await lab.submit(job('busy', script, { sync_interval: 1, home: true }))
    onTestFinished(async () => {
      await lab.client().call('experiments.stop', { params: { experiment: id } })
      await lab.ended(id)
    })
    await expect
      .poll(() => lab.logOf(id), { timeout: 60_000, interval: 500 })
      .toContain('[submarine] /code/model.pt changes constantly, so it may be saved only when the task ends')
    const patiently = { timeout: 60_000, interval: 500 }
    await expect.poll(() => filesOf(lab, id), patiently).toEqual(['loss.csv'])
    expect(await read(lab, id, 'loss.csv')).toMatch(/^(1,2\n)+$/)
    await expect
      .poll(() => lab.client().call('volumes.files', { params: { volume: 'home' } }), patiently)
      .toMatchObject({ items: [{ path: 'loss.csv' }] })
  })

  it('a job resumes from its last synced output files after its node is lost', async () => {
    const lab = await cluster()
    const leader = await lab.leader()
    const doomed = lab.agents.findLast((agent) => agent !== leader)
    const script = `if [ -f ckpt/step ]; then echo resumed from $(cat ckpt/step); exit; fi
      mkdir ckpt; head -c 3000000 /dev/urandom > ckpt/big; echo 41 > ckpt/step; exec sleep 600`
    const more = {
      sync_interval: 1,
      loss_policy: 'replace-now',
      affinities: [`node = ${doomed?.name} weight 100`],
    }
    const { id } = await lab.submit(job('trainer', script, more))
    const synced = await lab.until(id, ({ tasks }) => tasks[0]?.artifacts?.files === 2)
    expect(synced.tasks[0]).toMatchObject({ node: doomed?.node, artifacts: { copies: 2 } })
    await doomed?.kill()
    expect((await lab.ended(id)).state).toBe('Succeeded')
    expect(await lab.logOf(id)).toEqual(['resumed from 41'])

    const reader = await lab.submit(
      job('reader', 'cat model/step; wc -c < model/big', { inputs: ['trainer/ckpt:model'] }),
    )
    expect(reader.spec.inputs).toEqual([{ experiment: id, path: 'ckpt', target: '/code/model' }])
    await lab.ended(reader.id)
    expect([await lab.logOf(reader.id), await filesOf(lab, reader.id)]).toEqual([['41', '3000000'], []])
  })

  it("saves a job's outputs up to twice the storage quota, and fails for the files beyond that limit", async () => {
    const lab = await cluster()
    const params = { subject: 'user:admin' }
    await lab.client().call('quotas.put', { params, body: { limits: { storage: '20Mi' } } })
    onTestFinished(() => lab.client().call('quotas.delete', { params }))
    const { id } = await lab.submit(job('large', 'truncate -s 25M a; truncate -s 30M b; echo small > c'))
    expect((await lab.ended(id)).state).toBe('Failed')
    expect(await filesOf(lab, id)).toEqual(['a', 'c'])
    expect(await lab.logOf(id)).toEqual(['[submarine] Not saved: /code/b (30 MiB, over the storage quota)'])
  })

  // This test comes after the one with a small quota.
  it('prints working commands for a dataset when two runs save the same large directory', async () => {
    const { cli } = await terminalOf(await cluster())
    const script =
      'test -d data || { echo downloading; mkdir data; yes | head -c 53000000 > data/train; }; wc -c data/train'
    const train = (...options: string[]) =>
      cli('run', '--no-upload', '--memory', '128Mi', ...options, '--', 'sh', '-c', script)
    expect(await train()).not.toContain('dataset')
    const [, command = '', option = ''] =
      /: submarine (dataset set .*)\n[^]*: (--dataset .*)/.exec(await train()) ?? []
    await cli(...command.split(' '))
    const third = await train(...option.split(' '))
    expect(third).toContain('53000000 data/train')
    expect(third).not.toContain('downloading')
  })
})
