// The frameworks read a share's variables and hook with their own code. Only test/gpu/ lets them allocate on a GPU.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { shareEnvironment } from '../../../agent/node/environment/gpu-share.ts'
import { outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { presetPython } from '../models/libraries.ts'
import { tensorflowBin } from '../tracking/programs.ts'

const tensorflow = tensorflowBin()
const jax = pythonEnvironment('jax==0.11.2')
const torch = await presetPython()

async function lastLine(python: string, script: string, given = {}): Promise<string | undefined> {
  const env = {
    ...shareEnvironment({ gpuShare: { bytes: 1, fraction: '0.25' } }, given),
    ...given,
    SUBMARINE_API: 'https://cluster.invalid',
    PYTHONPATH: path.join(import.meta.dirname, '../../../container/hooks'),
    PYTHONDONTWRITEBYTECODE: '1',
  }
  const { stdout, stderr } = await promisify(execFile)(python, ['-c', script], { env })
  expect(stderr).not.toContain('submarine:')
  return stdout.trim().split('\n').at(-1)
}

describe(
  'a share of a GPU',
  { ...outside(!!(tensorflow && jax && torch), 'PyPI and conda-forge'), timeout: 120_000 },
  () => {
    it.each([{}, { XLA_CLIENT_MEM_FRACTION: '0.25' }])('limits JAX, given %j', async (given) => {
      const script = `from jaxlib import xla_client
options = xla_client.generate_pjrt_gpu_plugin_options()
print(options["memory_fraction"], options["preallocate"])`
      expect(await lastLine(`${jax}/python`, script, given)).toBe('0.25 False')
    })

    it.each([
      ['pass', '0.25'],
      ['tf.config.experimental.set_memory_growth(gpu, True)', '0.25'],
      // TensorFlow refuses a fraction beside a virtual device.
      [
        'tf.config.set_logical_device_configuration(gpu, [tf.config.LogicalDeviceConfiguration(1024)])',
        '0.0',
      ],
    ])('limits TensorFlow after the line: %s', async (line, fraction) => {
      const script = `import tensorflow as tf
from tensorflow.python.eager.context import context
gpu = tf.config.PhysicalDevice("/physical_device:GPU:0", "GPU")
tf.config.list_physical_devices()
context()._physical_devices.append(gpu)
context()._visible_device_list.append(gpu)
context()._memory_growth_map[gpu] = None
${line}
print(context().config.gpu_options.per_process_gpu_memory_fraction)`
      expect(await lastLine(`${tensorflow}/python`, script)).toBe(fraction)
    })

    // An early start of CUDA breaks every forked worker: https://github.com/pytorch/pytorch/issues/40403
    it('limits PyTorch only when it opens the GPU', async () => {
      const script = `import torch
torch.cuda.set_per_process_memory_fraction = lambda *args: print(*args, torch.cuda.is_initialized())
for call, _ in torch.cuda._queued_calls:
    if call.__name__ == "limit_torch": call()`
      expect(await lastLine(torch ?? '', script)).toBe('0.25 0 False')
    })
  },
)
