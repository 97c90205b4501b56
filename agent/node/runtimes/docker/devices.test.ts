import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import type Docker from 'dockerode'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Gpu } from '../../../../contract/index.ts'
import { reasonView } from '../../../../contract/messages/cluster.ts'
import { checkDevices } from './devices.ts'

let proc: string
beforeEach(async () => {
  proc = await mkdtemp(path.join(os.tmpdir(), 'proc-'))
})
afterEach(() => rm(proc, { recursive: true }))

const gpu = (uuid: string, part: Partial<Gpu> = {}): Gpu => ({
  uuid,
  index: 0,
  vendor: 'nvidia',
  model: 'L4',
  memory: 1,
  ...part,
})
const host = {
  gpus: [
    gpu('GPU-a'),
    gpu('GPU-b'),
    gpu('MIG-1', { mig: { parent: 'GPU-a', profile: '1g.5gb' } }),
    gpu('AMD-c', { vendor: 'amd', device: '/dev/dri/renderD128' }),
  ],
  minors: new Map([
    ['GPU-a', 3],
    ['GPU-b', 0],
    ['MIG-1', 3],
  ]),
}

/** Creates the device files that the container's first process can see. */
async function files(...names: string[]) {
  await mkdir(path.join(proc, '7/root/dev/dri'), { recursive: true })
  for (const name of names) await writeFile(path.join(proc, '7/root/dev', name), '')
}

/** Fakes Docker with one container (PID 7). `inside` is the result of nvidia-smi -L, if the image has it. */
function engine(
  inside?: { output: string; exitCode: number },
  running = true,
  granted: string[] = [],
): Docker {
  const exec = {
    start: () => {
      const stream = new PassThrough()
      const payload = Buffer.from(inside?.output ?? '')
      const header = Buffer.alloc(8, 0)
      header[0] = 1
      header.writeUInt32BE(payload.length, 4)
      stream.end(Buffer.concat([header, payload]))
      return Promise.resolve(stream)
    },
    inspect: () => Promise.resolve({ ExitCode: inside?.exitCode }),
  }
  const container = {
    exec: () => (inside ? Promise.resolve(exec) : Promise.reject(new Error('executable file not found'))),
    inspect: () =>
      Promise.resolve({
        State: { Running: running, Pid: 7 },
        HostConfig: { Devices: granted.map((PathInContainer) => ({ PathInContainer })) },
      }),
  }
  return { getContainer: () => container } as unknown as Docker
}
const list = (...uuids: string[]) => ({
  output: uuids.map((uuid, at) => `GPU ${at}: NVIDIA L4 (UUID: ${uuid})\n`).join(''),
  exitCode: 0,
})
test("stops reading the output of a task's own nvidia-smi after 64 kB", async () => {
  const flood = engine({ output: list('GPU-a').output.repeat(10_000), exitCode: 0 })
  expect((await checkDevices(flood, 'id', ['GPU-a'], host, proc)).warning).toContain('too much')
})

const mismatch = async (...args: Parameters<typeof checkDevices>) => (await checkDevices(...args)).mismatch
const check = (docker: Docker, wanted: string[]) => mismatch(docker, 'id', wanted, host, proc)

test("a container's GPU check fails unless the container sees exactly its assigned GPUs", async () => {
  expect(await check(engine(list('GPU-a', 'GPU-b')), ['GPU-b', 'GPU-a'])).toBeUndefined()
  const more = await check(engine(list('GPU-a', 'GPU-b')), ['GPU-a'])
  expect(more).toMatchObject({ code: 'gpu_mismatch' })
  expect(reasonView(more)?.message).toContain('unexpected: GPU-b;')
  expect(reasonView(await check(engine(list('GPU-a')), ['GPU-a', 'GPU-b']))?.message).toContain(
    'missing: GPU-b)',
  )
})

test("a container's GPU check identifies a MIG slice by the slice's own UUID", async () => {
  const output = 'GPU 0: NVIDIA A100 (UUID: GPU-a)\n  MIG 1g.5gb      Device  0: (UUID: MIG-1)\n'
  expect(await check(engine({ output, exitCode: 0 }), ['MIG-1'])).toBeUndefined()
})

test.for([
  [255, 'Failed to initialize NVML: Unknown Error'],
  [18, 'Failed to initialize NVML: Driver/library version mismatch'],
  [139, ''],
  [0, ''],
] as const)(
  "a container's GPU check only warns when nvidia-smi exits with %i and prints %j",
  async ([exitCode, output]) => {
    await files('nvidia3')
    const { mismatch, warning } = await checkDevices(
      engine({ output, exitCode }),
      'id',
      ['GPU-a'],
      host,
      proc,
    )
    expect(mismatch).toBeUndefined()
    expect(warning).toContain(output || `code ${exitCode}`)
    await files('nvidia0')
    expect((await check(engine({ output, exitCode }), ['GPU-a']))?.code).toBe('gpu_mismatch')
  },
)

test.for([0, 1, 128, 137])(
  "a container's GPU check reports no error if the task exits meanwhile (exit code %i)",
  async (exitCode) => {
    expect(
      await checkDevices(engine({ ...list('GPU-b'), exitCode }, false), 'id', ['GPU-a'], host, proc),
    ).toEqual({})
  },
)

test("a container's GPU check allows NVIDIA render devices and explicitly granted devices", async () => {
  await files('nvidia3', 'dri/renderD129')
  expect(await check(engine(), ['GPU-a'])).toBeUndefined()
  await files('dri/renderD128')
  expect(await check(engine(undefined, true, ['/dev/dri/renderD128']), ['GPU-a'])).toBeUndefined()
})

test("a container's GPU check uses device files when the image has no nvidia-smi", async () => {
  await files('nvidia3', 'nvidiactl', 'nvidia-uvm', 'null')
  expect(await check(engine(), ['GPU-a'])).toBeUndefined()
  expect(await check(engine(), ['MIG-1'])).toBeUndefined()
  expect((await check(engine(), ['GPU-b']))?.code).toBe('gpu_mismatch')
  const missing = { output: 'exec failed: nvidia-smi: executable file not found', exitCode: 127 }
  expect(await check(engine(missing), ['GPU-a'])).toBeUndefined()
})

test("a container's GPU check fails when a task without GPUs sees an NVIDIA or AMD device", async () => {
  await files('null')
  expect(await check(engine(), [])).toBeUndefined()
  await files('nvidia0')
  expect(reasonView(await check(engine(), []))?.message).toContain('unexpected: /dev/nvidia0;')
  await rm(path.join(proc, '7/root/dev/nvidia0'))
  await files('dri/renderD128')
  expect(reasonView(await check(engine(), []))?.message).toContain('/dev/dri/renderD128')
})

test("a container's GPU check does not fail when the visible GPUs cannot be determined", async () => {
  expect(await check(engine(), ['GPU-a'])).toBeUndefined()
  await files('nvidia0')
  expect(await check(engine(undefined, false), [])).toBeUndefined()
  expect(await mismatch(engine(), 'id', [], { gpus: [], minors: new Map() }, proc)).toBeUndefined()
  expect(await mismatch(engine(), 'id', ['GPU-a'], { ...host, minors: new Map() }, proc)).toBeUndefined()
})
