// Compares contract/kernels/torch-releases.ts with PyPI. The index has each release's CUDA version, but not its GPUs.
// After a failure, read TORCH_CUDA_ARCH_LIST in the new release's build scripts, and update the table and the presets.
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { torchLimits } from '../../../contract/kernels/gpu-limits.ts'
import { torchReleases } from '../../../contract/kernels/torch-releases.ts'
import { needs } from '../../setup/needs.ts'

let cache: string
beforeAll(async () => void (cache = await mkdtemp(path.join(os.tmpdir(), 'gpu-facts-'))))
afterAll(() => rm(cache, { recursive: true }))

/** Returns the minor versions of the torch that uv chooses, and of its CUDA runtime if it has one. */
async function resolve(lines: string[], machine = 'x86_64') {
  const target = [
    '--no-python-downloads',
    '--python-version=3.13',
    `--python-platform=${machine}-manylinux_2_39`,
  ]
  const args = ['pip', 'compile', '-', '--no-annotate', '--no-build', '--cache-dir', cache, ...target]
  const running = promisify(execFile)(shippedFiles.uv, args)
  running.child.stdin?.end(['torch', ...lines].join('\n'))
  const { stdout } = await running
  return {
    program: `torch ${/^torch==(\d+\.\d+)/m.exec(stdout)?.[1]}`,
    cuda: /^nvidia-cuda-runtime(?:-cu\d+)?==(\d+\.\d+)/m.exec(stdout)?.[1],
  }
}

describe('the table of PyTorch releases', { ...needs.python, timeout: 300_000 }, () => {
  test.for(torchReleases)('has $program with CUDA $cuda as the last release of its row', async (releases) => {
    const { program, cuda } = releases
    expect(await resolve(torchLimits(releases))).toEqual({ program, cuda })
  })

  test.for(torchReleases.slice(1))('ends the row of $program where CUDA changes', async (releases) => {
    const next = await resolve([`torch==${releases.below}.*`])
    const newer = torchReleases[torchReleases.indexOf(releases) - 1]
    expect(next.cuda).not.toBe(releases.cuda)
    expect(next.cuda?.split('.')[0]).toBe(newer?.cuda.split('.')[0])
  })

  test('has CUDA on Arm only in its newest row', async () => {
    expect((await resolve([], 'aarch64')).cuda).toBe(torchReleases[0]?.cuda)
    expect((await resolve([`torch<${torchReleases[1]?.below}`], 'aarch64')).cuda).toBeUndefined()
  })
})
