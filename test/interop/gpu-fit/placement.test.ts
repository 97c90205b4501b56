// A lab with an old and a new driver. The agents, the engines and uv are real. The GPUs are stand-ins, and so is PyTorch,
// except in the last test.
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Experiment } from '../../../contract/index.ts'
import { torchReleases } from '../../../contract/kernels/torch-releases.ts'
import { eventually } from '../../cluster/lab.ts'
import { needs } from '../../setup/needs.ts'
import { PackageIndex } from '../projects/package-index.ts'
import { builtBy, type Files, Project, pyproject } from '../projects/project.ts'
import { startProxy } from '../serving/cluster.ts'
import { buildPythonImage, pythonImage } from '../serving/programs.ts'
import { Hosts } from '../training/hosts.ts'

const gpusByHost = {
  'gpu-1': [{ uuid: 'GPU-11111111-aaaa-4bbb-8ccc-000000000001', minor: 0, model: 'ampere', driver: 550 }],
  'gpu-2': [{ uuid: 'GPU-11111111-aaaa-4bbb-8ccc-000000000002', minor: 0, model: 'ampere', driver: 580 }],
} as const
const printVersion = ['python3', '-c', 'import torch; print(torch.version.cuda)']

describe('a cluster with drivers 550 and 580', { ...needs.engine, timeout: 900_000 }, () => {
  let hosts: Hosts
  let index: PackageIndex
  let proxy: Awaited<ReturnType<typeof startProxy>>
  let address: string

  /** Adds a wheel with the two parts of PyTorch that describe its CUDA code. */
  async function addTorch(version: string, cuda: string): Promise<void> {
    const project = await Project.create(hosts.directory, {
      'pyproject.toml': pyproject({ name: 'torch', version }, builtBy('uv')),
      'src/torch/__init__.py': 'from . import _C, version\n',
      'src/torch/version.py': `cuda: str = '${cuda}'\n`,
      'src/torch/_C.py': 'def _cuda_getArchFlags(): return "sm_75 sm_80 sm_86 sm_90"\n',
    })
    await project.shell(`uv build --wheel --out-dir ${index.directory}`)
  }

  beforeAll(async () => {
    const agentEnv = async (ours: string) => ((address = ours), {})
    hosts = await Hosts.start(2, { share: ['4', '8Gi'], gpusByHost, agentEnv })
    proxy = await startProxy(address)
    index = await PackageIndex.start(path.join(hosts.directory, 'index'), address)
    // The last test would reuse a stand-in that has the version of a real release.
    await addTorch('2.9.9', '12.8')
    await addTorch('2.12.0', '13.0')
    await hosts.cli(['environment', 'settings', '--pip-index', index.url])
    for (const name of hosts.names) await buildPythonImage(hosts.machine(name).engine.docker, '/usr/bin')
  }, 900_000)
  afterAll(async () => {
    await hosts?.stop()
    index?.stop()
    proxy?.stop()
  })

  const create = (files: Files) => Project.create(hosts.directory, files)
  const run = ({ directory }: Project, ...args: string[]) =>
    runCli(['run', '--image', pythonImage, '--gpu', '1', ...args], { env: hosts.env, cwd: directory })
  const get = (name: string) => hosts.json<Experiment>('experiment', 'get', name)

  async function lockedToCuda13(): Promise<Project> {
    const tool = { uv: { index: [{ url: index.url, default: true }] } }
    const project = await create({ 'pyproject.toml': pyproject({ dependencies: ['torch'] }, { tool }) })
    await project.shell('uv lock')
    return project
  }

  it('makes a locked CUDA 13 project wait for the new node while the old one is free, and says why', async () => {
    const busy = ['--detach', '--name', 'busy', '--constraint', 'node=gpu-2', '--', 'sleep', '600']
    expect((await run(await create({}), ...busy)).code).toBe(0)
    await eventually('the new node is busy', async () => (await get('busy')).state === 'Running')
    const running = run(await lockedToCuda13(), '--name', 'locked', '--', ...printVersion)
    await expect
      .poll(async () => (await get('locked')).reason?.message, { timeout: 300_000 })
      .toContain('gpu-1: torch 2.12.0 needs GPU driver 580 or newer, but the node has 550.90.07')
    await hosts.cli(['stop', '--force', 'busy'])
    expect(await running).toMatchObject({ code: 0, stdout: '13.0\n' })
    expect((await get('locked')).tasks).toMatchObject([{ node_name: 'gpu-2' }])
  })

  it('fails that project before it takes a GPU if it may use only the old node, unless the check is off', async () => {
    const project = await lockedToCuda13()
    const onOldNode = ['--name', 'refused', '--constraint', 'node=gpu-1']
    expect(await run(project, ...onOldNode, '--', ...printVersion)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/needs GPU driver 580.*"torch<2.11"/),
    })
    expect((await get('refused')).tasks).toMatchObject([{ attempt: 0, started_at: null }])
    const anyway = await run(
      project,
      ...onOldNode,
      '--env',
      'NVIDIA_DISABLE_REQUIRE=1',
      '--',
      ...printVersion,
    )
    expect(anyway).toMatchObject({ code: 0, stdout: '13.0\n' })
  })

  it('runs an unpinned project on both nodes', async () => {
    const project = await create({ 'requirements.txt': 'torch\n' })
    const ended = await run(project, '--name', 'unpinned', '--nodes', '2', '--', ...printVersion)
    expect(ended.code, ended.stderr).toBe(0)
    expect(ended.stdout.match(/12\.8$/gm)).toHaveLength(2)
    expect((await get('unpinned')).tasks.map(({ node_name }) => node_name).sort()).toEqual(hosts.names)
  })

  it("gives pip in a task the limits of the cluster's oldest driver", async () => {
    const ended = await run(
      await create({}),
      '--constraint',
      'node=gpu-2',
      '--',
      'sh',
      '-c',
      'echo $SUBMARINE_TORCH_LIMITS',
    )
    expect(ended.stdout).toMatch(/^torch<2.11 /)
  })

  it(
    'records the CUDA version and the architectures that a real PyTorch reports',
    needs.fullRun,
    async () => {
      await hosts.cli(['environment', 'settings', '--pip-index', '', '--proxy', proxy.url])
      onTestFinished(
        async () =>
          void (await hosts.cli(['environment', 'settings', '--pip-index', index.url, '--proxy', ''])),
      )
      // PyTorch lists its architectures only if it finds a GPU.
      const script = `import json, sys, torch
torch.cuda.is_available = lambda: True
own = {"program": "torch " + torch.__version__.split("+")[0], "cuda": torch.version.cuda, "architectures": torch.cuda.get_arch_list()}
print(json.dumps([json.load(open(sys.prefix + "/.submarine/cuda.json")), own]))`
      const project = await create({ 'requirements.txt': 'torch\nnumpy\n' })
      const ended = await run(
        project,
        '--constraint',
        'node=gpu-1',
        '--memory',
        '4Gi',
        '--',
        'python3',
        '-c',
        script,
      )
      expect(ended.code, ended.stderr).toBe(0)
      const [recorded, own] = JSON.parse(ended.stdout) as object[]
      expect(recorded).toEqual(own)
      const { cuda, architectures } = torchReleases.find(({ below }) => below === '2.11') ?? {}
      expect(recorded).toMatchObject({ cuda, architectures })
    },
  )
})
