import { expect, test } from 'vitest'
import type { Gpu } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { gpuErrorCause, type TaskGpus } from './gpu-errors.ts'

const on = (model: string, compute_capability: string, driver: string, cuda: string): TaskGpus => ({
  hasGpu: true,
  gpus: [{ vendor: 'nvidia', model, compute_capability, driver, cuda } as Gpu],
})
const ampere = on('RTX 3090', '8.6', '550.90.07', '12.4')
const pascal = on('GTX 1080 Ti', '6.1', '580.65.06', '13.0')
const volta = on('V100', '7.0', '580.65.06', '13.0')
const blackwell = on('RTX 5090', '12.0', '570.86.10', '12.8')
const oldDriver =
  'UserWarning: CUDA initialization: The NVIDIA driver on your system is too old (found version 12040).'
const noDevice = 'RuntimeError: No CUDA GPUs are available'

// The texts are from PyTorch 2.14's torch/cuda/__init__.py, and from pytorch/pytorch 150733 and 172629.
test.each([
  [oldDriver, ampere, "--with 'torch<2.11'"],
  [oldDriver, { ...ampere, isArm: true }, 'node get'],
  [oldDriver, { hasGpu: true }, 'node get'],
  [
    'RuntimeError: CUDA error: no kernel image is available for execution on the device',
    pascal,
    "'torch<2.8'",
  ],
  ['    Found GPU0 NVIDIA GeForce GTX 1080 Ti which is of cuda capability 6.1.', pascal, "'torch<2.8'"],
  ['Found GPU0 Tesla V100-SXM2-32GB which is of compute capability (CC) 7.0.', volta, "'torch<2.11,>=2.8'"],
  [
    'NVIDIA GeForce RTX 5090 D with CUDA capability sm_120 is not compatible with the current PyTorch installation.',
    blackwell,
    "'torch<2.11,>=2.8'",
  ],
  ['AssertionError: Torch not compiled with CUDA enabled', ampere, '`+cpu`'],
  [noDevice, ampere, 'CUDA_VISIBLE_DEVICES'],
  [noDevice, { hasGpu: false }, '--gpu 1'],
  [
    'RuntimeError: Found no NVIDIA driver on your system.',
    { hasGpu: true, gpus: [{ vendor: 'amd' } as Gpu] },
    'ROCm',
  ],
])('explains %s (case %#)', (line, gpus, advice) => {
  const cause = gpuErrorCause(line, gpus) ?? { key: 'none' }
  expect(render(cause)).toContain(advice)
  expect(render(cause, 'zh')).toContain(advice)
})

test.each([
  'Found GPU0 NVIDIA GB10 which is of cuda capability 12.1.',
  'Found GPU0 Orin which is of compute capability (CC) 8.7.',
])('ignores a warning for a GPU on which PyTorch works: %s', (line) => {
  expect(gpuErrorCause(line, ampere)).toBeUndefined()
})
