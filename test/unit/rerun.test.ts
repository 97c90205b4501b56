import { mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { buildController } from '../../agent/kinds/environment/controller.ts'
import { type Command, system } from '../../agent/state/commands.ts'
import { buildsOf } from '../../agent/state/core/references.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Experiment, gitDiffPath, type Gpu } from '../../contract/index.ts'
import { gitRecordPath } from '../../contract/workload/git-record.ts'
import { type Member, memberOf } from './isolation/members.ts'

let served: Served
let ana: Member
let ben: Member
beforeEach(async () => {
  served = await serve({ nodes: 2 })
  for (const name of ['ana', 'ben']) served.world.addUser(name)
  ana = memberOf(served, 'ana')
  ben = memberOf(served, 'ben')
})
afterEach(() => served.close())

const image = 'python:3.12'
const lockOf = (version: string) => `name: project\npip:\n    - "six==${version}"\n`
const project = { 'requirements.txt': 'six', 'train.py': 'lr = 1\n' }
const propose = (command: Command) => served.world.log.propose(command, system)
const row = (id = '') => served.world.log.state.workloads.get(id)!
const buildOf = ({ id }: { id: string }) => buildsOf(row(id).spec).at(-1) ?? ''
const envOf = (build: string) => row(build).spec.roles['build']?.env ?? {}
const upload = (files: Record<string, string>) => served.world.uploadTree(files, 'user:ana')
const cli = (args: string, by = ana) =>
  runCli(args.split(' '), { env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: by.token } })
const submit = (more: object = {}) =>
  ana.call('experiments.create', {
    body: { name: 'train', image, command: 'python train.py', code: { upload: upload(project) }, ...more },
  })
const rerun = ({ id }: Experiment, spec = {}, by = ana) =>
  by.call('experiments.rerun', { params: { experiment: id }, body: { spec } })
const share = ({ id }: Experiment, level: 'read' | 'run') =>
  propose({
    type: 'workload.share',
    id,
    sharing: { visibility: 'private', shares: [{ with: 'user:ben', level }] },
  })

function finishBuild(build: string, lock: string): void {
  served.world.run(build)
  served.world.finish(`${build}-build-0`, { artifacts: served.world.keep({ 'kernel.lock.yml': lock }) })
  buildController().reconcile(served.world.log.state, build, 0).commands?.forEach(propose)
}

/** Runs a job and its missing builds. Its task saves `saved` as its lock. */
function complete<T extends { id: string }>(job: T, lock = lockOf('1.0'), saved = lock, report = {}): T {
  for (const build of buildsOf(row(job.id).spec))
    if (row(build).state !== 'Succeeded') finishBuild(build, lock)
  served.world.run(job.id)
  const artifacts = served.world.keep(saved ? { 'kernel.lock.yml': saved } : { 'model.pt': '' })
  served.world.finish(row(job.id).tasks[0] ?? '', { artifacts, ...report })
  return job
}

const deleteBuilds = ({ id }: { id: string }) =>
  buildsOf(row(id).spec)
    .toReversed()
    .forEach((build) => propose({ type: 'workload.delete', id: build }))

describe('the packages of a rerun', () => {
  it('come from the same build while it exists, also with another command and variables', async () => {
    const job = complete(await submit())
    const { stdout } = await cli('experiment rerun train -o json --env SEED=4 -- python train.py --more')
    const again = JSON.parse(stdout) as Experiment
    expect(buildOf(again)).toBe(buildOf(job))
    expect(again.spec).toMatchObject({
      rerun: job.id,
      roles: { worker: { command: ['python', 'train.py', '--more'], env: { SEED: '4' } } },
    })
    expect((await cli(`experiment spec ${again.id}`)).stdout).not.toContain('rerun')
  })

  it('come from the saved lock after the same definition was built with newer versions', async () => {
    const job = complete(await submit())
    deleteBuilds(job)
    const newer = complete(await submit(), lockOf('2.0'))
    const again = complete(await rerun(job))
    expect(envOf(buildOf(again))['KERNEL_LOCK']).toBe('["six==1.0"]')
    expect(buildOf(await rerun(again))).toBe(buildOf(again))
    expect(buildOf(await submit())).toBe(buildOf(newer))
  })

  it('are refused if the build and the lock are gone', async () => {
    const job = complete(await submit(), lockOf('1.0'), '')
    deleteBuilds(job)
    const { code, stderr } = await cli('experiment rerun train')
    expect(code).not.toBe(0)
    expect(stderr).toContain(`package build ${buildOf(job)} was deleted`)
  })

  it('are those of the first job if a rerun in between never started', async () => {
    const job = complete(await submit())
    deleteBuilds(job)
    const stopped = await rerun(job)
    await cli(`stop ${stopped.id}`)
    expect(envOf(buildOf(await rerun(stopped)))['KERNEL_LOCK']).toBe('["six==1.0"]')
  })

  it("get a private build for an environment, with the lock's conda packages", async () => {
    const body = { 'docker-image': image, kernel: { dependencies: ['numpy'] } }
    await ana.call('environments.put', { params: { environment: 'lab' }, body })
    const saved = `${lockOf('1.0')}python: "3.10"\n# Already installed: numpy==2.1\n# name: lab\n# dependencies:\n#   - numpy=2.1=py_0\n`
    const job = complete(await submit({ image: undefined, environment: 'lab' }), '', saved)
    deleteBuilds(job)
    const [below = '', top = ''] = buildsOf((await rerun(job)).spec)
    expect(row(below).build?.environment).toBeNull()
    expect(envOf(below)['KERNEL_CONDA']).toBe('numpy\nnumpy=2.1=py_0')
    expect(envOf(top)).toMatchObject({ KERNEL_LOCK: '["six==1.0"]', KERNEL_PYTHON: '3.10' })
    expect(await ana.call('experiments.lock', { params: { experiment: job.id } })).toEqual({ lock: saved })
  })

  it('are resolved again, with a warning, if their list is changed', async () => {
    const again = await rerun(complete(await submit()), { kernel: { with: ['tqdm'] } })
    expect(envOf(buildOf(again))).not.toHaveProperty('KERNEL_LOCK')
    expect(again.warnings?.[0]?.message).toContain('may have other versions')
  })

  it("are built for a colleague from the job's lock, if she may run its code", async () => {
    const job = complete(await submit())
    share(job, 'read')
    await expect(rerun(job, {}, ben)).rejects.toMatchObject({ code: 'invalid_spec' })
    share(job, 'run')
    const build = buildOf(await rerun(job, {}, ben))
    expect([row(build).owner, envOf(build)['KERNEL_LOCK']]).toEqual(['ben', '["six==1.0"]'])
  })

  it.each([
    [
      'sweep',
      {
        command: 'python train.py {{x}}',
        sweep: { parameters: { x: [1] }, algorithm: 'grid' },
      },
    ],
    ['pipeline', { command: undefined, steps: [{ name: 'fit', command: 'python train.py' }] }],
  ])('of a %s are those of its earlier jobs', async (_, fields) => {
    const childOf = async ({ id }: Experiment) => {
      const find = () => served.world.log.state.workloads.find(({ parent }) => parent === id)
      for (let round = 0; round < 5 && !find(); round++) {
        const { commands = [], effect } = served.services.flowController.reconcile(
          served.world.log.state,
          id,
          0,
        )
        commands.forEach(propose)
        await effect?.()
      }
      return find()!
    }
    const flow = await submit(fields)
    deleteBuilds(complete(await childOf(flow)))
    expect(envOf(buildOf(await childOf(await rerun(flow))))['KERNEL_LOCK']).toBe('["six==1.0"]')
  })
})

describe('a job whose build was deleted', () => {
  it('is retried with its lock', async () => {
    const job = complete(await submit(), lockOf('1.0'), lockOf('1.0'), { state: 'Stopped' })
    deleteBuilds(job)
    await ana.call('experiments.retry', { params: { experiment: job.id }, body: {} })
    expect(envOf(buildOf(job))['KERNEL_LOCK']).toBe('["six==1.0"]')
  })

  it.each([
    ['train.py', '["six==1.0"]'],
    ['requirements.txt', undefined],
  ])('is resumed after an edit of %s with the pins %s', async (file, pins) => {
    const job = complete(await submit())
    deleteBuilds(job)
    const resumed = await submit({ resume: job.id, code: { upload: upload({ ...project, [file]: 'tqdm' }) } })
    expect(envOf(buildOf(resumed))['KERNEL_LOCK']).toBe(pins)
  })
})

describe('the image and data of a rerun', () => {
  const digest = (digit: string) => `sha256:${digit.repeat(64)}`
  const onNode = (...images: { id: string; names: string[]; digests?: string[] }[]) => {
    const facts = {
      bytes: 1,
      os: 'linux',
      architecture: 'amd64',
      brought: null,
      since: '2026-03-01T08:00:00.000Z',
    }
    propose({ type: 'node.images', node: 'node-1', images: images.map((one) => ({ ...facts, ...one })) })
  }
  const plainJob = async (more = {}) =>
    complete(await submit({ code: undefined, ...more }), '', '', { image_id: digest('1') })

  it('has the digest that ran, although its tag has moved', async () => {
    const job = await plainJob()
    onNode(
      { id: digest('1'), names: [], digests: [digest('a')] },
      { id: digest('2'), names: [image], digests: [] },
    )
    expect((await rerun(job)).spec.roles['worker']).toMatchObject({ image, image_digest: digest('a') })
  })

  it('is refused after an image that was built on the host is replaced', async () => {
    const job = await plainJob()
    onNode({ id: digest('1'), names: [image] })
    await rerun(job)
    onNode({ id: digest('2'), names: [image] })
    expect((await cli(`experiment rerun ${job.id}`)).stderr).toContain(`its image ${image} (sha256:1111`)
  })

  it("has the dataset's version, and not another dataset of that name", async () => {
    const put = (text: string) =>
      ana.call('datasets.put', { params: { dataset: 'data' }, body: { upload: upload({ 'a.csv': text }) } })
    await put('1')
    const job = complete(await submit({ datasets: ['data'] }))
    await put('2')
    const again = complete(await submit({ datasets: ['data'], rerun: job.id }))
    expect(again.spec.datasets).toEqual(job.spec.datasets)
    await cli('dataset delete data --yes --force --permanent')
    expect((await cli(`experiment rerun ${job.id}`)).stderr).toContain('ana/data')
    await put('3')
    expect((await cli(`experiment rerun ${job.id}`)).stderr).toContain('dataset ana/data@1 was deleted')
  })

  it('keeps the GPU model with another number of GPUs', async () => {
    const gpus = ['a', 'b'].map((uuid, index): Gpu => ({
      uuid,
      index,
      vendor: 'nvidia',
      model: 'A100',
      memory: 2 ** 35,
    }))
    served.world.report('node-1', { gpuIds: ['a', 'b'], gpus })
    await submit({ code: undefined, resources: { gpu: { count: 1, model: 'A100' } } })
    const { stdout, stderr } = await cli('experiment rerun train --gpu 2 -o json')
    expect(stdout && JSON.parse(stdout), stderr).toMatchObject({
      spec: { roles: { worker: { resources: { gpu: 2 }, gpu: { model: 'A100' } } } },
    })
  })
})

it.for([
  [{ secrets: ['key'] }, 'secrets'],
  [{ home: true }, 'home'],
  [{ call_endpoints: true }, 'endpoints'],
] as const)("gives a colleague's code nothing of the caller's: %j", async ([fields, what]) => {
  for (const user of [ana, ben])
    await user.call('secrets.put', { params: { secret: 'key' }, body: { value: 'a value' } })
  const job = complete(await submit(fields))
  share(job, 'run')
  await expect(rerun(job, {}, ben)).rejects.toThrow(`the code of ana with your ${what}.`)
  expect((await rerun(job)).owner).toBe('ana')
})

describe('the code of a job', () => {
  const git = { commit: 'c'.repeat(40), dirty: true }
  const untracked = { 'loss.py': 'def loss(): ...\n', 'table.bin': '\0' }
  const record = { commit: '', descriptions: [], origin: '', untracked: Object.keys(untracked) }
  const files = {
    ...project,
    ...untracked,
    [gitDiffPath]: '# tracked\n',
    [gitRecordPath]: JSON.stringify(record),
  }
  const edited = () => submit({ code: { upload: upload(files), git } })

  it('is downloaded with its lock and its spec', async () => {
    deleteBuilds(complete(await edited()))
    const to = await mkdtemp(path.join(os.tmpdir(), 'code-'))
    onTestFinished(() => rm(to, { recursive: true }))
    expect(await cli(`experiment download train --code --to ${to}`)).toMatchObject({ code: 0 })
    const read = (name: string) => readFile(path.join(to, name), 'utf8')
    expect(await read('loss.py')).toBe(untracked['loss.py'])
    expect(await read('.submarine/kernel.lock.yml')).toBe(lockOf('1.0'))
    expect(await read('.submarine/spec.yaml')).toContain('command: python train.py')
  })

  it('needs the level "run"', async () => {
    const job = await edited()
    share(job, 'read')
    for (const line of [
      'files ID --code',
      `download ID --code --archive ${os.tmpdir()}/refused.tar`,
      'diff ID',
    ])
      expect((await cli(`experiment ${line.replace('ID', job.id)}`, ben)).stderr).toContain(
        'may not read the code',
      )
    share(job, 'run')
    expect((await cli(`experiment files ${job.id} --code`, ben)).stdout).toContain('loss.py')
  })

  it('has its untracked files in its diff', async () => {
    await edited()
    expect((await cli('experiment diff train')).stdout).toBe(`# tracked
diff --git a/loss.py b/loss.py
new file mode 100644
--- /dev/null
+++ b/loss.py
@@ -0,0 +1,1 @@
+def loss(): ...
# New file, not shown (binary or too large): "table.bin"
`)
  })

  it("is compared with another job's, with the packages and the spec", async () => {
    const first = complete(await edited())
    deleteBuilds(first)
    const code = { upload: upload({ ...project, 'train.py': 'lr = 2\n' }) }
    const second = complete(await submit({ code, env: { SEED: 4 } }), lockOf('2.0'))
    const { stdout } = await cli(`experiment diff ${first.id} ${second.id}`)
    expect(stdout).toMatch(/^- +- "six==1.0"\n\+ +- "six==2.0".*^\+ +SEED.*^-def loss.*^-lr = 1\n\+lr = 2/ms)
    expect(stdout).not.toMatch(/requirements|git\.json/)
    expect((await cli('experiment diff train train')).stderr).toContain('Both arguments mean')
  })

  it('is marked as changed beside its commit', async () => {
    const changed = await edited()
    const clean = await submit({ code: { upload: upload(project), git: { ...git, dirty: false } } })
    expect((await cli(`experiment get ${changed.id}`)).stdout).toMatch(
      /^command:? +python train.py$.*^commit:? +c{40} \(with uncommitted changes\)$/ms,
    )
    expect((await cli(`experiment compare ${clean.id} ${changed.id}`)).stdout).toMatch(/c{12} +c{12}-dirty/)
  })
})

it('`ps` lists a build, which stops with the last job that waits for it', async () => {
  const first = await submit()
  const second = await submit()
  await cli(`stop ${first.id}`)
  expect((await cli('ps')).stdout).toMatch(new RegExp(`^build +${buildOf(first)}`, 'm'))
  await cli(`stop ${second.id}`)
  expect(row(buildOf(first)).state).toBe('Stopped')
  expect((await cli('ps')).stdout).not.toContain('bld-')
})
