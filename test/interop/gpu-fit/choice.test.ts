// Which PyTorch a package build chooses. No test here downloads PyTorch, or has a GPU.
import { glob, mkdtemp, readFile, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { type Kernel, packagesOf } from '../../../contract/kernels/kernel.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import { gpuDrivers } from '../../docker/gpu-host.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { build, buildVariables, createImage, exec, type Host, type Job, type Place } from './builds.ts'

let root: string
let python: string
beforeAll(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'gpu-choice-'))
  python = createImage(path.join(root, 'image'))
})
afterAll(() => rm(root, { recursive: true }))

const requiring = (...lines: string[]): Job => ({ files: { 'requirements.txt': lines.join('\n') } })
const oldDriver: Host = ['ampere', 550]

describe('with stand-in wheels', needs.python, () => {
  const wheels = {
    'torch-2.7.1': [],
    'torch-2.10.0': [],
    'torch-2.16.0': [],
    'torchaudio-2.10.0': ['torch==2.10.0'],
    'torchaudio-2.11.1': [],
    'engine-1': ['torch==2.10.0'],
    'engine-2': ['torch==2.16.0'],
    'trainer-1': ['torch'],
    'six-1': [],
    'setuptools-80': [],
  }
  async function indexOf(content: Record<string, string[]>): Promise<string> {
    const directory = await mkdtemp(path.join(root, 'wheels-'))
    await exec(python, [
      path.join(import.meta.dirname, 'write_wheels.py'),
      directory,
      JSON.stringify(content),
    ])
    return directory
  }
  const from = async (content: Record<string, string[]> = wheels): Promise<Place> => ({
    root,
    python,
    env: { KERNEL_INDEX: `file://${await indexOf(content)}` },
  })
  const project = (more = '') => `[project]\nname = "a"\nversion = "1"\ndependencies = ["trainer"]\n${more}`

  test.for([
    ['trainer torchaudio', '2.10.0', /Using torch<2.11, because/],
    ['torch==2.16.0', '2.16.0', /^$/],
    ['engine==2', '2.16.0', /Trying again without torch<2.11/],
  ] as const)('`pip install %s` in a task installs torch %s', async ([words, version, note]) => {
    const directory = await mkdtemp(path.join(root, 'session-'))
    await exec('python3', ['-m', 'venv', directory])
    const env = {
      PYTHONPATH: path.join(import.meta.dirname, '../../../container/hooks'),
      SUBMARINE_API: 'unused',
      SUBMARINE_TORCH_LIMITS: 'torch<2.11 torchaudio<2.11',
      PIP_NO_INDEX: '1',
      PIP_FIND_LINKS: await indexOf(wheels),
      PYTHONDONTWRITEBYTECODE: '1',
    }
    // IPython's %pip runs the module, and a terminal the script.
    const pip = words.includes('==') ? 'pip' : 'python -m pip'
    const script = `bin/${pip} -q install ${words} && bin/python -c 'import torch; print(torch.__version__)'`
    const { stdout, stderr } = await exec('/bin/sh', ['-c', script], { cwd: directory, env })
    expect(stdout.trim().split('\n').at(-1)).toBe(version)
    expect(stderr).toMatch(note)
  })

  test('installs torch 2.10 and its torchaudio for an RTX 3090 with driver 550, and says so', async () => {
    const { versions, notes } = await build(oldDriver, requiring('torch', 'torchaudio'), await from())
    expect(versions).toEqual({ torch: '2.10.0', torchaudio: '2.10.0' })
    expect(notes).toBe(
      'Using torch 2.10.0, because 2.16.0 does not run on NVIDIA GeForce RTX 3090 with driver 550.90.07. To override, pin a version of torch.',
    )
  })

  test.for<[string, Job]>([
    ['a dependency of a dependency', requiring('trainer')],
    ['--with', { fields: { kernel: { with: ['trainer'] } } }],
    ['a script', { files: { 'train.py': '# /// script\n# dependencies = ["torch"]\n# ///\n' } }],
    ['a pyproject.toml', { files: { 'pyproject.toml': project() } }],
    [
      'a uv workspace without a lock',
      { files: { 'pyproject.toml': '[tool.uv.workspace]\n[dependency-groups]\ndev = ["trainer"]' } },
    ],
    [
      '--with on a lock',
      {
        files: { 'pylock.toml': 'lock-version = "1.0"\ncreated-by = "a"\npackages = []' },
        fields: { kernel: { with: ['trainer'] } },
      },
    ],
  ])('limits the torch of %s', async ([, job]) => {
    expect(await build(oldDriver, job, await from())).toMatchObject({
      versions: { torch: '2.10.0' },
      notes: expect.stringContaining('Using torch 2.10.0'),
    })
  })

  test('names a requirement that the limit holds back', async () => {
    expect((await build(oldDriver, requiring('engine'), await from())).notes).toContain(
      'also selects engine 1.',
    )
  })

  test.for([
    ['torch==2.16.0', '2.16.0'],
    ['torch>=2.12', '2.16.0'],
    ['engine==2', '2.16.0'],
    ['torch<2.8', '2.7.1'],
  ])('lets the pin %s win, without a note', async ([line = '', torch]) => {
    expect(await build(oldDriver, requiring(line), await from())).toMatchObject({
      versions: { torch },
      notes: '',
    })
  })

  test("keeps the newest torch of the project's own index", async () => {
    const own = await indexOf({ 'torch-2.16.0+cu126': [], 'torch-2.10.0+cu126': [] })
    const { versions } = await build(
      oldDriver,
      requiring('--no-index', `--find-links ${own}`, 'torch'),
      await from(),
    )
    expect(versions).toEqual({ torch: '2.16.0+cu126' })
  })

  test("keeps the image's torch", async () => {
    const image = createImage(path.join(root, 'torch-image'))
    const links = ['--no-index', '--find-links', await indexOf(wheels)]
    await exec(shippedFiles.uv, ['pip', 'install', '--no-cache', '--python', image, ...links, 'torch'])
    const { versions, notes } = await build(oldDriver, requiring('trainer'), {
      ...(await from()),
      python: image,
    })
    expect([versions, notes]).toEqual([{ trainer: '1' }, ''])
  })

  test('installs the fitting torch first for a package that imports it to build', async () => {
    const backend = `import os, shutil, torch
def build_wheel(directory, *args, **more):
    assert torch.__version__ == "2.10.0"
    return os.path.basename(shutil.copy("${await indexOf({ 'ops-1': [] })}/ops-1-py3-none-any.whl", directory))`
    const files = {
      'requirements.txt': './ops',
      'ops/backend.py': backend,
      'ops/pyproject.toml': '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]',
    }
    expect((await build(oldDriver, { files }, await from())).versions).toMatchObject({ torch: '2.10.0' })
  })

  test('warns if the mirror has only a torch that does not fit', async () => {
    expect(await build(oldDriver, requiring('torch'), await from({ 'torch-2.16.0': [] }))).toMatchObject({
      versions: { torch: '2.16.0' },
      notes: expect.stringMatching(/^Warning: torch 2.16.0 does not run on .* require torch<2.11\.$/),
    })
  })

  test('changes to a Python for which the fitting torch has wheels', async () => {
    const older = Number((await exec(python, ['-V'])).stdout.split('.')[1]) - 1
    const place = await from({ 'torch-2.16.0': [], [`torch-2.7.1-cp3${older}`]: [] })
    await expect(build(['pascal', 580], requiring('torch'), place)).rejects.toMatchObject({
      code: 76,
      stdout: expect.stringMatching(`Changing to Python 3.${older}, because .* no wheels for torch<2.8`),
    })
  })

  test("reuses an earlier build's versions, unless it has a torch and the limit has changed", async () => {
    const place = await from()
    const first = await build(['ampere', 580], requiring('torch'), place)
    const again = (host: Host) => build(host, requiring('torch'), { ...place, earlier: first.directory })
    const limited = await again(oldDriver)
    expect([first.versions, limited.versions]).toEqual([{ torch: '2.16.0' }, { torch: '2.10.0' }])
    expect(await again(oldDriver)).toMatchObject({ versions: limited.versions, notes: limited.notes })
    expect(await again(['ampere', 580])).toMatchObject({ versions: first.versions, notes: '' })
    const { directory: earlier } = await build(['ampere', 580], requiring('six'), place)
    const newer = await from({ ...wheels, 'six-2': [] })
    expect((await build(oldDriver, requiring('six'), { ...newer, earlier })).versions).toEqual({ six: '1' })
  })

  test.for([
    ['trainer', '2.10.0'],
    ['torch>=2.12', '2.16.0'],
  ])('with pip instead of uv, installs for %s torch %s', needs.fullRun, async ([line = '', torch]) => {
    const image = path.join(await mkdtemp(path.join(root, 'pip-')), 'bin/python3')
    await exec('python3', ['-m', 'venv', path.dirname(path.dirname(image))])
    const job = requiring('--prefer-binary', line)
    const { versions, stdout } = await build(oldDriver, job, { ...(await from()), python: image })
    expect(stdout).toContain('Using pip')
    expect(versions).toMatchObject({ torch })
  })
})

describe('with PyPI', { ...allOf(needs.fullRun, needs.python, commands('cc')), timeout: 300_000 }, () => {
  const resolve = (host: Host, job: Job) => build(host, job, { root, python, env: { ONLY_METADATA: '1' } })
  beforeAll(async () => {
    const source = path.join(import.meta.dirname, 'driver.c')
    await exec('cc', ['-shared', '-fPIC', '-o', path.join(root, 'libcuda.so.1'), source])
  })

  /** Returns whether the real CUDA runtime among these packages accepts the version of a stand-in driver. */
  async function accepts(versions: Record<string, string>, driver: Host[1]): Promise<boolean> {
    const pin =
      Object.entries(versions)
        .find(([name]) => name.startsWith('nvidia-cuda-runtime'))
        ?.join('==') ?? ''
    const target = path.join(root, pin)
    const options = [
      '--cache-dir',
      path.join(root, 'cache'),
      '--python',
      python,
      '--no-deps',
      '--target',
      target,
    ]
    await exec(shippedFiles.uv, ['pip', 'install', ...options, pin])
    const [library = ''] = await Array.fromAsync(glob(`${target}/**/libcudart.so.*`))
    const [major = 0, minor = 0] = gpuDrivers[driver].cuda.split('.').map(Number)
    const program =
      'import ctypes as c, sys; print(c.CDLL(sys.argv[1]).cudaGetDeviceCount(c.byref(c.c_int())))'
    const env = { LD_LIBRARY_PATH: root, DRIVER_CUDA: String(1000 * major + 10 * minor) }
    const cudaErrorInsufficientDriver = 35
    return (
      Number((await exec(python, ['-c', program, library], { env })).stdout) !== cudaErrorInsufficientDriver
    )
  }

  const drivers = [535, 550, 570, 580] as const
  test.for<[...Host, RegExp]>([
    ...drivers.map((driver): [...Host, RegExp] => ['pascal', driver, /^2\.7\./]),
    ...drivers.map((driver): [...Host, RegExp] => ['volta', driver, /^2\.10\./]),
    ...drivers.slice(0, 3).map((driver): [...Host, RegExp] => ['ampere', driver, /^2\.10\./]),
    ['blackwell', 570, /^2\.10\./],
    ['ampere', 580, /^2\.(1[6-9]|[2-9]\d)/],
    ['blackwell', 580, /^2\.(1[6-9]|[2-9]\d)/],
  ])(
    'chooses for %s with driver %i a torch whose CUDA runtime accepts it',
    async ([model, driver, expected]) => {
      const { versions } = await resolve([model, driver], requiring('torch'))
      expect(versions['torch']).toMatch(expected)
      expect(await accepts(versions, driver)).toBe(true)
    },
  )

  test('the CUDA runtime of the newest torch refuses driver 550', async () => {
    expect(await accepts((await resolve(['ampere', 580], requiring('torch'))).versions, 550)).toBe(false)
  })

  // The pairs are those in the READMEs of torchvision and torchcodec.
  test.for<[Host, object]>([
    [oldDriver, { torch: '2.10.0', torchvision: '0.25.0', torchaudio: '2.10.0', torchcodec: '0.10.0' }],
    [['pascal', 550], { torch: '2.7.1', torchvision: '0.22.1', torchaudio: '2.7.1', torchcodec: '0.5' }],
  ])('chooses matching companions for %j', async ([host, versions]) => {
    const job = requiring('torchvision', 'torchaudio', 'torchcodec', 'xformers')
    expect(await resolve(host, job)).toMatchObject({ versions })
  })

  // See https://github.com/rishikanthc/Scriberr/issues/273.
  test('chooses an older WhisperX for Pascal, because the newest pins torch 2.8', async () => {
    expect(await resolve(['pascal', 550], requiring('whisperx'))).toMatchObject({
      versions: { torch: '2.7.1', torchaudio: '2.7.1' },
      notes: expect.stringContaining('also selects whisperx'),
    })
  })

  test('has no note if --as-of already gives a torch that fits', async () => {
    const job = {
      fields: {
        kernel: {
          with: ['torch'],
          asOf: '2025-07-01',
          python: (await exec(python, ['-V'])).stdout.match(/3\.\d+/)?.[0],
        },
      },
    }
    const { versions, notes } = await resolve(oldDriver, job)
    expect(versions['torch']).toBe('2.7.1')
    expect(notes).not.toContain('torch')
  })

  test.for<[Host, string]>([
    [['pascal', 550], '2.7.1'],
    [oldDriver, '2.10.0'],
    [['blackwell', 580], '2.16.0'],
  ])('resolves the pip packages of the preset transformers-gpu for %j', async ([host, torch]) => {
    const { pip } = packagesOf(presets['transformers-gpu'].kernel)
    const { KERNEL_TORCH_LIMITS: limits = '' } = await buildVariables(host, {
      fields: { kernel: presets['transformers-gpu'].kernel },
    })
    expect(await compile([...pip, ...limits.split('\n').slice(0, 1)], 'x86_64')).toContain(
      `\ntorch==${torch}\n`,
    )
  })

  test('the preset transformers-gpu has CUDA on Arm', async () => {
    const { pip } = packagesOf(presets['transformers-gpu'].kernel)
    expect(await compile(pip, 'aarch64')).toContain('nvidia-cuda-runtime')
  })

  /** Resolves for the preset's Python, which this machine may lack. */
  async function compile(lines: string[], machine: string): Promise<string> {
    const target = ['--python-version=3.13', `--python-platform=${machine}-manylinux_2_28`]
    const options = ['--cache-dir', path.join(root, 'cache'), '--python', python, '--no-annotate', ...target]
    const running = exec(shippedFiles.uv, ['pip', 'compile', '-', ...options])
    running.child.stdin?.end(lines.join('\n'))
    return (await running).stdout
  }
})

describe('with conda-forge', { ...allOf(needs.fullRun, commands('micromamba')), timeout: 300_000 }, () => {
  async function solve(host: Host, kernel: Kernel): Promise<Record<string, string>> {
    const variables = await buildVariables(host, { fields: { kernel } })
    const options = 'create --dry-run --json --yes --override-channels -c conda-forge --prefix'.split(' ')
    const args = [...options, path.join(root, 'conda'), ...packagesOf(kernel).conda]
    const { stdout } = await exec('micromamba', args, {
      env: { ...process.env, ...variables },
      maxBuffer: 1e8,
    })
    const { actions } = JSON.parse(stdout) as {
      actions: { LINK: Record<'name' | 'version' | 'build', string>[] }
    }
    return Object.fromEntries(actions.LINK.map(({ name, version, build }) => [name, `${version} ${build}`]))
  }

  test.for<[...Host, string[], RegExp]>([
    ['pascal', 580, [], /^12\./],
    ['ampere', 580, [], /^13\./],
    ['pascal', 580, ['cuda-version=13'], /^13\./],
  ])('chooses the CUDA for %s with driver %i and the pins %j', async ([model, driver, pins, expected]) => {
    const solved = await solve([model, driver], { dependencies: ['cuda-cudart', ...pins] })
    expect(solved['cuda-version']).toMatch(expected)
  })

  test.for<Host>([['pascal', 580], oldDriver, ['blackwell', 580]])(
    'gives the fine-tuning template a PyTorch with CUDA on %s with driver %i',
    async (host) => {
      const file = path.join(shippedFiles.templates, 'llm-fine-tuning/template.yaml')
      const { experiment } = parse(await readFile(file, 'utf8')) as { experiment: { kernel: Kernel } }
      const { pytorch } = await solve(host, experiment.kernel)
      expect(pytorch).toMatch(host[0] === 'blackwell' ? / cuda1(2[89]|3)/ : / cuda12/)
    },
  )
})
