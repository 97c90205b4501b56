import { expect, test } from 'vitest'
import { render } from '../../../../contract/messages/cluster.ts'
import { type Failure, hintFor } from './hints.ts'

const python = ['src/mingpt/model.py', 'loggers/__init__.py', 'loggers/wandb.py']
const hint = (error: string, more: Partial<Failure> = {}, crlf: string[] = []) =>
  hintFor({ error, log: [], exitCode: 1, hasGpu: true, code: async () => ({ python, crlf }), ...more })
const noModule = (name: string) => `ModuleNotFoundError: No module named '${name}'`
const noLibrary = (name: string) =>
  `ImportError: ${name}: cannot open shared object file: No such file or directory`
const oldDriver = 'The NVIDIA driver on your system is too old (found version 11040).'
const insufficient = 'RuntimeError: CUDA error: CUDA driver version is insufficient for CUDA runtime version'

// The GPU errors are from public bug reports: pytorch/xla 6971, alphafold 1023, Fooocus 1313 and nunif 702.
test.each([
  [noModule('hydra'), '--with hydra-core'],
  ['job.sh: 4: srun: not found', 'torchrun'],
  ['job.sh: line 3: module: command not found', '`module`'],
  ["CondaError: Run 'conda init' before 'conda activate'", 'conda'],
  ['job.sh: line 5: /apps/etc/profile.d/conda.sh: No such file or directory', 'conda'],
  ['OSError: You are trying to access a gated repo.', '`--home`'],
  ['huggingface_hub.errors.GatedRepoError: 401 Client Error.', '`--secret HF_TOKEN=hf`'],
  [
    "DatasetNotFoundError: Dataset 'a/b' is a gated dataset on the Hub. You must be authenticated.",
    '`--home`',
  ],
  [noModule('wandb'), '--with wandb'],
  ['/usr/bin/python3: No module named pytest', '--with pytest'],
  [noModule('mingpt'), '--env PYTHONPATH=/code/src`'],
  [noLibrary('libGL.so.1'), '--apt libgl1'],
  [noLibrary('libvips.so.42'), '--apt PACKAGE'],
  [
    'RuntimeError: unable to allocate shared memory(shm) for file </torch_4200_1283104461_0>: No space left on device (28)',
    '--memory',
  ],
  ['RuntimeError: DataLoader worker (pid 325) is killed by signal: Bus error.', '--memory'],
  ['torch.OutOfMemoryError: CUDA out of memory. Tried to allocate 158.00 MiB.', '--gpu-memory'],
  [
    'XlaRuntimeError: RESOURCE_EXHAUSTED: Out of memory while trying to allocate 7406166528 bytes.',
    '--gpu-memory',
  ],
  [`RuntimeError: ${oldDriver}`, 'node get'],
  [insufficient, 'node get'],
  [
    'torch._inductor.exc.InductorError: RuntimeError: Failed to find C compiler. Please specify via CC environment variable.',
    '--apt g++',
  ],
  ['==ERROR== ERR_NVGPUCTRPERM - The user does not have permission', 'NVreg_RestrictProfilingToAdminUsers=0'],
  ['RuntimeError: No CUDA GPUs are available', 'CUDA_VISIBLE_DEVICES'],
  ['torch.AcceleratorError: CUDA error: no kernel image is available for execution on the device', 'PyTorch'],
  [
    'RuntimeError: cannot load MPI library /v/lib/libmpi.so: cannot open shared object file: No such file or directory libmpi.so: cannot open shared object file: No such file or directory',
    '--apt libopenmpi-dev',
  ],
  ['/usr/bin/env: ‘bash\\r’: No such file or directory', 'CRLF'],
])('gives a hint in English and Chinese for %s', async (error, advice) => {
  const text = (await hint(error)) ?? { key: 'none' }
  expect(render(text)).toContain(advice)
  expect(render(text, 'zh')).toContain(advice)
  expect(render(text, 'zh')).toMatch(/\p{Script=Han}/u)
})

test('names the share if a task with one runs out of GPU memory', async () => {
  expect(await hint('torch.OutOfMemoryError: CUDA out of memory.', { hasShare: true })).toEqual({
    key: 'hint.gpu_share',
  })
})

test("names Python's headers if a compiler has missed them", async () => {
  const log = ['/tmp/tmpx/main.c:5:10: fatal error: Python.h: No such file or directory']
  const error =
    "subprocess.CalledProcessError: Command '['/usr/bin/gcc', '/tmp/tmpx/main.c']' returned non-zero exit status 1."
  expect(await hint(error, { log })).toEqual({ key: 'hint.python_headers' })
  expect(await hint('ValueError: later', { log })).toBeUndefined()
})

test.each([
  ...['torch._six', '_lzma', 'clip'].map(noModule),
  noLibrary('libcudnn.so.8'),
  'OSError: [Errno 28] No space left on device',
  "KeyError: 'label\\r'",
])('gives no hint for %s', async (error) => {
  expect(await hint(error)).toBeUndefined()
})

test.each(['utils', 'mingpt.data'])(
  "suggests no public package for the project's module %s",
  async (name) => {
    expect((await hint(noModule(name)))?.key).toBe('hint.own_module')
  },
)

test('blames an old driver that PyTorch warned about only if the error is about CUDA', async () => {
  const log = [`UserWarning: CUDA initialization: ${oldDriver}`]
  expect((await hint('RuntimeError: No CUDA GPUs are available', { log }))?.key).toBe('hint.old_driver')
  expect(await hint("KeyError: 'lr'", { log })).toBeUndefined()
})

test('suggests a GPU instead of a newer driver to a task without a GPU', async () => {
  expect((await hint(insufficient, { hasGpu: false }))?.key).toBe('hint.no_gpu')
})

test('blames CRLF in a Python file only if the file itself could not be started', async () => {
  expect((await hint('sh: 1: ./a.py: not found', { exitCode: 127 }, ['a.py']))?.args).toEqual({
    file: 'a.py',
  })
  expect(await hint('sh: 1: python: not found', { exitCode: 127 }, ['a.py'])).toBeUndefined()
})

test.each([
  ["OSError: [Errno 30] Read-only file system: 'checkpoints/last.pt'", 'exp-1'],
  ['RuntimeError: File /code/checkpoints/last.pt cannot be opened.', 'exp-1'],
  ['SafetensorError: Error while serializing: I/O error: Read-only file system (os error 30)', 'exp-1'],
  ["OSError: [Errno 30] Read-only file system: '/data/cache'", undefined],
])('suggests resuming only for a write to an input: %s', async (error, id) => {
  const inputs = [{ experiment: 'exp-1', target: '/code/checkpoints' }]
  const code = async () => ({ python: [], crlf: [] })
  expect((await hintFor({ error, log: [], exitCode: 1, hasGpu: false, code, inputs }))?.args?.id).toBe(id)
})

test("names the packages of all missing modules, but none for the project's own", async () => {
  const missingModules = ['cv2', 'tqdm', 'mingpt', 'utils', 'clip', 'yaml']
  expect(render((await hint(noModule('cv2'), { missingModules })) ?? { key: 'none' })).toBe(
    'These modules are missing: cv2, tqdm, clip, yaml. Add `--with opencv-python-headless --with tqdm --with pyyaml`, or list the packages in requirements.txt. ' +
      "Check the package names that are only the module's name: tqdm. For clip, follow the project's instructions.",
  )
  expect((await hint(noModule('mingpt'), { missingModules }))?.key).toBe('hint.python_path')
})
