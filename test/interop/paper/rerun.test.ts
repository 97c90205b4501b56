// After a result is printed, its code, its package index and its dataset change, and its builds are deleted.
import { readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Experiment } from '../../../contract/index.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import { password } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { PackageIndex } from '../projects/package-index.ts'
import { builtBy, Project, pyproject } from '../projects/project.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const train = `import random, sys, loss, optimizer, schedule
data = float(open("/datasets/samples/value.txt").read())
print("result", repr(random.Random(sys.argv[1]).random() * data * loss.value * optimizer.value * schedule.value))
`

describe("a paper's result", { ...allOf(needs.engine, commands('git')), timeout: 600_000 }, () => {
  let hosts: Hosts
  let index: PackageIndex
  let code: Project
  /** The job of the paper, and the line that it has printed. */
  let paper: { id: string; result: string }

  /** `env` selects the user. */
  async function cli(args: string[], env = hosts.env): Promise<string> {
    const { code: status, stdout, stderr } = await runCli(args, { env, cwd: code.directory })
    expect(status, stdout + stderr).toBe(0)
    return stdout
  }
  const resultOf = async (args: string[], env = hosts.env) =>
    /^result .*/m.exec(await cli(args, env))?.[0] ?? ''
  const rerun = (env = hosts.env, ...more: string[]) =>
    resultOf(['experiment', 'rerun', paper.id, '--wait', ...more], env)
  const run = (name: string, ...more: string[]) =>
    resultOf([
      'run',
      '--name',
      name,
      '--project',
      'paper',
      '--image',
      pythonImage,
      '--dataset',
      'samples',
      ...more,
      '--',
      'python',
      'train.py',
      '1',
    ])

  /** Publishes a version of the dataset and of both packages. Only `optimizer` requires `schedule`. */
  async function publish(version: number): Promise<void> {
    for (const [name, dependencies] of [
      ['optimizer', ['schedule']],
      ['schedule', []],
    ] as const) {
      const source = await Project.create(hosts.directory, {
        'pyproject.toml': pyproject({ name, version: `${version}.0`, dependencies }, builtBy('uv')),
        [`src/${name}/__init__.py`]: `value = ${version}.5\n`,
      })
      await source.shell(`uv build --wheel --out-dir ${index.directory}`)
    }
    const data = await Project.create(hosts.directory, { 'value.txt': `${version}.25` })
    await cli(['dataset', 'set', 'samples', '--upload', data.directory])
  }

  async function deleteBuilds(): Promise<void> {
    const { items } = await hosts.json<{ items: KernelBuild[] }>('environment', 'kernel', 'list')
    for (const { id } of items) await cli(['environment', 'kernel', 'delete', id, '--yes'])
  }

  beforeAll(async () => {
    let address = ''
    hosts = await Hosts.start(1, { share: ['4', '8Gi'], agentEnv: async (ours) => ((address = ours), {}) })
    index = await PackageIndex.start(path.join(hosts.directory, 'index'), address)
    await hosts.cli(['environment', 'settings', '--pip-index', index.url])
    await buildPythonImage(hosts.machine('gpu-1').engine.docker, '/usr/bin')
    code = await Project.create(hosts.directory, { 'requirements.txt': 'optimizer\n', 'train.py': train })
    await code.shell('git init -q; git add .; git -c user.name=Ana -c user.email=a@b commit -qm work')
    await code.write({ 'loss.py': 'value = 3\n' })
    await code.shell('ln -s train.py main.py')
    await publish(1)
    const result = await run('paper')
    paper = { id: (await hosts.json<Experiment>('experiment', 'get', 'paper')).id, result }
    await code.write({ 'loss.py': 'value = 4\n' })
    await publish(2)
    await deleteBuilds()
  }, 600_000)
  afterAll(async () => {
    await hosts?.stop()
    index?.stop()
  })

  it('differs in a new job, and the diff says why', async () => {
    expect(paper.result).toMatch(/^result \d+\.\d{10}/)
    expect(await run('today')).not.toBe(paper.result)
    expect(await cli(['experiment', 'diff', paper.id, 'today'])).toMatch(
      /-.*schedule==1.0.*\+.*schedule==2.0.*samples@1.*samples@2.*-value = 3\n\+value = 4/s,
    )
  })

  it('has the same digits in a rerun, and others with another seed', async () => {
    expect(await rerun()).toBe(paper.result)
    const other = await rerun(hosts.env, '--', 'python', 'train.py', '2')
    expect([other.startsWith('result'), other === paper.result]).toEqual([true, false])
  })

  it('gives back the file that git never had, as a download and as a patch', async () => {
    const to = path.join(hosts.directory, 'download')
    await cli(['experiment', 'download', paper.id, '--code', '--to', to])
    expect(await readFile(path.join(to, 'loss.py'), 'utf8')).toBe('value = 3\n')
    expect(await readFile(path.join(to, '.submarine/kernel.lock.yml'), 'utf8')).toContain('optimizer==1.0')
    await code.write({ '.git/patch': await cli(['experiment', 'diff', paper.id]) })
    await code.shell('rm loss.py main.py; git apply .git/patch; [ $(readlink main.py) = train.py ]')
    expect(await readFile(path.join(code.directory, 'loss.py'), 'utf8')).toBe('value = 3\n')
  })

  it("has the versions that were added to a project's own lock", async () => {
    const tool = { uv: { index: [{ url: index.url, default: true }] } }
    const locked = await Project.create(hosts.directory, {
      'pyproject.toml': pyproject({}, { tool }),
      'paper.py': 'import schedule\nprint("result", schedule.value)\n',
    })
    await locked.shell('uv lock')
    const options = ['--name', 'locked', '--image', pythonImage, '--with', 'optimizer']
    const args = ['run', ...options, '--', 'python', '-c', 'import paper']
    const { stdout, stderr } = await runCli(args, { env: hosts.env, cwd: locked.directory })
    expect(stdout, stderr).toBe('result 2.5\n')
    await publish(3)
    await deleteBuilds()
    expect(await resultOf(['experiment', 'rerun', 'locked', '--wait'])).toBe('result 2.5')
  })

  it('has the same digits for a colleague, once she can read its project and its dataset', async () => {
    await hosts.cli(['user', 'create', 'mia', '--password-stdin'], password)
    const env = { SUBMARINE_CONFIG: path.join(hosts.directory, 'mia.json') }
    const ca = path.join(hosts.directory, 'gpu-1/agent/tls/ca.pem')
    const address = `${hosts.machine('gpu-1').host.address}:7460`
    await runCli(['login', address, '--ca', ca, '--user', 'mia', '--password-stdin'], {
      env,
      input: password,
    })
    const refusal = async () => (await runCli(['experiment', 'rerun', paper.id], { env })).stderr
    expect(await refusal()).toContain('not found')
    await cli(['project', 'set', 'paper'])
    await cli(['project', 'share', 'paper', '--with', 'user:mia'])
    expect(await refusal()).toContain('admin/samples')
    await cli(['dataset', 'share', 'samples', '--with', 'user:mia'])
    await deleteBuilds()
    expect(await rerun(env)).toBe(paper.result)
  })

  // This removes a package for good, so it comes last.
  it('is not repeated with another version after the index has lost one', async () => {
    await rm(path.join(index.directory, 'schedule-1.0-py3-none-any.whl'))
    await deleteBuilds()
    const failed = await runCli(['experiment', 'rerun', paper.id, '--wait'], { env: hosts.env })
    expect(failed.code).not.toBe(0)
    expect(failed.stderr).toContain('schedule==1.0')
  })
})
