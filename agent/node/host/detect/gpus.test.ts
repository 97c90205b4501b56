import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { Gpu } from '../../../../contract/index.ts'
import { parseAmd } from './amd.ts'
import { amd, nvidia } from './gpus.ts'
import { parseNvidia } from './nvidia.ts'
import { endsTasks } from './nvidia-health.ts'
import { listedUuids } from './nvidia-mig.ts'
import { parseTopology } from './nvidia-topology.ts'
import { busKey } from './reading.ts'
import { parseRocm } from './rocm.ts'
import { fixture, standIn } from './testing/stand-in.ts'
import { because } from '../../../cluster/testing/reasons.ts'

const MiB = 1024 ** 2
const capabilityQuery = '--query-gpu=uuid,compute_cap --format=csv,noheader'
const parsed = async (name: string) => parseNvidia(await fixture(`${name}.xml`))

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(path.join(os.tmpdir(), 'gpus-'))
})
afterEach(() => rm(directory, { recursive: true }))

/** Writes a fake vendor tool. */
async function program(name: string, script: string): Promise<string> {
  const file = path.join(directory, name)
  await writeFile(file, `#!/bin/sh\n${script}\n`)
  await chmod(file, 0o755)
  return file
}

describe('nvidia-smi', () => {
  test('parses GPUs, usage and processes from NVIDIA driver 470', async () => {
    const { readings } = await parsed('rtx-3090')
    expect(readings[0]).toEqual({
      gpu: {
        uuid: 'GPU-5f1c4b7e-3a0d-8f52-9c1e-2b6d7a8e9f01',
        index: 0,
        vendor: 'nvidia',
        model: 'NVIDIA GeForce RTX 3090',
        memory: 24268 * MiB,
        driver: '470.256.02',
        cuda: '11.4',
        bus_id: '00000000:17:00.0',
      },
      usage: {
        uuid: 'GPU-5f1c4b7e-3a0d-8f52-9c1e-2b6d7a8e9f01',
        utilization_percent: 97,
        memory_used: 10412 * MiB,
        temperature_c: 66,
        power_w: 341.25,
      },
      processes: [{ pid: 21734, name: 'python', memory: 10403 * MiB, kind: 'compute' }],
      minor: 0,
    })
    expect(readings[1]).toMatchObject({
      gpu: { index: 1, bus_id: '00000000:65:00.0' },
      usage: { utilization_percent: 0, power_w: null },
    })
  })

  test('parses a single GPU from NVIDIA driver 550', async () => {
    expect((await parsed('h100')).readings).toMatchObject([
      {
        gpu: { model: 'NVIDIA H100 80GB HBM3', memory: 81559 * MiB, cuda: '12.4' },
        usage: { memory_used: 4 * MiB, temperature_c: 29, power_w: 69.62 },
        processes: [],
      },
    ])
  })

  test('distinguishes graphics from compute processes in nvidia-smi output', async () => {
    const { readings } = await parsed('rtx-3080')
    expect(readings[0]?.processes).toEqual([
      { pid: 1712, name: '/usr/lib/xorg/Xorg', memory: 612 * MiB, kind: 'graphics' },
      { pid: 2290, name: '/usr/bin/gnome-shell', memory: null, kind: 'compute' },
    ])
    expect(readings[0]).not.toHaveProperty('minor')
  })

  test('ignores the placeholders of deprecated nvidia-smi fields', async () => {
    const { readings } = await parsed('a5000')
    expect(readings[0]?.usage).toMatchObject({ power_w: 6.52, memory_used: 22437 * MiB })
    expect(readings[0]?.gpu).not.toHaveProperty('fault')
  })

  test('identifies a GPU that nvidia-smi cannot reach by its PCI bus ID', async () => {
    const { readings, lost } = await parsed('a100-mig-and-lost')
    expect(readings).toHaveLength(1)
    expect(lost).toEqual(new Map([['0000:41:00', 'GPU is lost']]))
  })

  test('parses MIG slices as devices, with UUIDs from nvidia-smi -L', async () => {
    const { readings } = parseNvidia(await fixture('a100-mig.xml'), await fixture('a100-mig.txt'))
    expect(readings.map(({ gpu }) => gpu)).toMatchObject([
      { uuid: 'GPU-3a71c0d2-5b16-9e44-a0c8-6d2f17b9e035', mig_mode: true, memory: 40960 * MiB },
      {
        uuid: 'MIG-41f0c7d5-9a2e-5c13-8b67-0e9d3f21a4b6',
        mig: { parent: 'GPU-3a71c0d2-5b16-9e44-a0c8-6d2f17b9e035', profile: '3g.20gb' },
        memory: 19968 * MiB,
      },
      { uuid: 'MIG-8e25b3a9-1c7f-5d40-92e1-7ac04f6d5382' },
    ])
    expect(readings.map(({ processes }) => processes?.map(({ pid }) => pid))).toEqual([[30144], [], [30144]])
    for (const { gpu } of readings) expect(Gpu.parse(gpu)).toEqual(gpu)
  })

  test('lists the UUIDs of MIG slices instead of their parent GPU', async () => {
    expect(listedUuids(await fixture('a100-mig.txt'))).toEqual([
      'MIG-41f0c7d5-9a2e-5c13-8b67-0e9d3f21a4b6',
      'MIG-8e25b3a9-1c7f-5d40-92e1-7ac04f6d5382',
    ])
    expect(listedUuids('GPU 0: NVIDIA L4 (UUID: GPU-1)\nGPU 1: NVIDIA L4 (UUID: GPU-2)\n')).toEqual([
      'GPU-1',
      'GPU-2',
    ])
  })

  test('reads the versions under the names of driver 610', async () => {
    const versions = '<kmd_version>610.43.02</kmd_version><cuda_umd_version>13.3</cuda_umd_version>'
    const xml = (await fixture('h100.xml')).replace(/<driver_version>.*<\/cuda_version>/s, versions)
    expect(parseNvidia(xml).readings[0]?.gpu).toMatchObject({ driver: '610.43.02', cuda: '13.3' })
  })

  test('throws on unexpected nvidia-smi output', () => {
    expect(() => parseNvidia('NVIDIA-SMI has failed')).toThrow('unexpected output')
    expect(() => parseNvidia('<html><body/></html>')).toThrow('unexpected output')
    expect(parseNvidia('<nvidia_smi_log><attached_gpus>0</attached_gpus></nvidia_smi_log>').readings).toEqual(
      [],
    )
  })
})

describe('GPU faults', () => {
  const codes = async (name: string) =>
    (await parsed(name)).readings.map(({ gpu }) => gpu.fault?.code ?? 'well')

  test('detects GPU faults in the output of different driver versions', async () => {
    expect(await codes('sick')).toEqual([
      'well',
      'gpu_needs_reset',
      'gpu_memory_errors',
      'gpu_repair_pending',
      'gpu_memory_broken',
    ])
    expect(await codes('a5000')).toEqual(['well', 'gpu_needs_reset'])
    expect(await codes('k80')).toEqual(['well', 'gpu_memory_errors'])
    expect(await codes('rtx-3080')).toEqual(['well'])
  })
  test.each([
    ['<dram_uncorrectable>1</dram_uncorrectable>', 'None', false],
    ['<dram_uncorrectable>1</dram_uncorrectable>', 'Drain and Reset', false],
    ['<dram_uncorrectable>1</dram_uncorrectable>', 'Reset', true],
    ['<sram_uncorrectable_parity>1</sram_uncorrectable_parity>', 'Drain and Reset', true],
  ])(
    'withholds all MIG slices after %s and the action %s, and ends their tasks: %s',
    async (count, action, ends) => {
      const added = `<gpu_recovery_action>${action}</gpu_recovery_action><ecc_errors><volatile>${count}</volatile></ecc_errors>`
      const xml = (await fixture('a100-mig.xml'))
        .replace(/<ecc_errors>.*<\/ecc_errors>/s, '')
        .replace('</gpu>', `${added}</gpu>`)
      const { readings } = parseNvidia(xml, await fixture('a100-mig.txt'))
      expect(readings.map(({ gpu }) => gpu.fault && endsTasks(gpu.fault))).toEqual([ends, ends, ends])
    },
  )
  test('distinguishes GPU faults that end running tasks from those that only block new ones', () => {
    const ends = (code: string) => endsTasks(because(code, ''))
    expect(['gpu_lost', 'gpu_needs_reset', 'gpu_memory_errors', 'gpu_failed'].every(ends)).toBe(true)
    expect(['gpu_repair_pending', 'driver_silent', 'gpu_memory_broken'].some(ends)).toBe(false)
  })
})

describe('GPU topology', () => {
  test('parses the topology of eight NVLink GPUs and ignores network cards', async () => {
    const { links, numa } = parseTopology(await fixture('topo-a100.txt'))
    expect(links.size).toBe(8)
    expect(Object.fromEntries(links.get(2) ?? [])).toEqual({
      0: 'NV12',
      1: 'NV12',
      3: 'NV12',
      4: 'NV12',
      5: 'NV12',
      6: 'NV12',
      7: 'NV12',
    })
    expect([numa.get(0), numa.get(7)]).toEqual([0, 1])
  })
  test('parses a space-aligned nvidia-smi topology table without NUMA nodes', async () => {
    const { links, numa } = parseTopology(await fixture('topo-1080ti.txt'))
    expect([...links].map(([from, to]) => [from, ...to])).toEqual([
      [0, [1, 'PHB']],
      [1, [0, 'PHB']],
    ])
    expect(numa.size).toBe(0)
  })
  test('parses an older nvidia-smi topology table without a NUMA column', async () => {
    const { links, numa } = parseTopology(await fixture('topo-k80.txt'))
    expect([links.get(0)?.get(1), links.get(0)?.get(2), links.get(0)?.get(7)]).toEqual(['PIX', 'PHB', 'SYS'])
    expect(numa.size).toBe(0)
  })
  test('finds no links between GPUs when the topology output is empty or an error message', () => {
    expect(parseTopology('').links.size).toBe(0)
    expect(parseTopology('Failed to initialize NVML: Driver/library version mismatch').links.size).toBe(0)
  })
})

describe('amd-smi', () => {
  const outputs = async (name: string, ...more: string[]) => {
    const read = (verb: string) => fixture(`${name}-${verb}.json`)
    const [list, fixed, metric] = await Promise.all(['list', 'static', 'metric'].map(read))
    const others = await Promise.all(more.map(async (verb) => [verb, await read(verb)] as const))
    return { list: list ?? '', static: fixed ?? '', metric: metric ?? '', ...Object.fromEntries(others) }
  }

  test('parses GPUs, links and processes from amd-smi', async () => {
    const { readings } = parseAmd(await outputs('mi300x', 'topology', 'process'))
    expect(readings[0]).toEqual({
      gpu: {
        uuid: 'GPU-a71c40e93b5d2f86',
        index: 0,
        vendor: 'amd',
        model: 'AMD Instinct MI300X',
        memory: 196592 * MiB,
        driver: '6.10.5',
        bus_id: '0000:0c:00.0',
        numa: 0,
        links: { 'GPU-3e90d17a68c2b5f4': 'XGMI' },
      },
      usage: {
        uuid: 'GPU-a71c40e93b5d2f86',
        utilization_percent: 83,
        memory_used: 120283 * MiB,
        temperature_c: 61,
        power_w: 702,
      },
      processes: [{ pid: 41877, name: 'python3', memory: 125829120000, kind: 'compute' }],
    })
    expect(readings[1]).toMatchObject({ gpu: { fault: { code: 'gpu_memory_errors' } }, processes: [] })
    for (const { gpu } of readings) expect(Gpu.parse(gpu)).toEqual(gpu)
  })

  test('parses the nested output of amd-smi 26, and a GPU without a serial number', async () => {
    const { readings } = parseAmd(await outputs('w7700'))
    expect(readings).toMatchObject([
      {
        gpu: { uuid: 'GPU-00ff7470-0000-1000-8000-000000000000', model: 'AMD Radeon PRO W7700' },
        usage: { utilization_percent: 42, temperature_c: 47 },
      },
    ])
    expect(readings[0]?.gpu).not.toHaveProperty('numa')
  })

  test('throws on unexpected amd-smi output', () => {
    expect(() => parseAmd({ list: '{"error": 1}', static: '[]', metric: '[]' })).toThrow('unexpected output')
  })
})

describe('rocm-smi', () => {
  test('parses GPUs, links and usage from rocm-smi', async () => {
    const { readings } = parseRocm(`WARNING: a card is in low-power state\n${await fixture('mi100.json')}`)
    expect(readings.map(({ gpu }) => gpu)).toMatchObject([
      {
        uuid: 'GPU-51f3a9c0d7e2846b',
        model: 'Arcturus GL-XL [Instinct MI100]',
        memory: 34342961152,
        numa: 1,
        links: { 'GPU-04bc71e90a25f38d': 'PHB' },
      },
      { uuid: 'GPU-04bc71e90a25f38d', index: 1, driver: '6.3.6' },
    ])
    expect(readings[1]?.usage).toMatchObject({ temperature_c: 55, power_w: 44, memory_used: 6750208 })
  })
  test('identifies an AMD GPU without a unique ID by its PCI address', async () => {
    expect(parseRocm(await fixture('rx6700xt.json')).readings).toMatchObject([
      { gpu: { uuid: 'GPU-at-0000:07:00.0', model: 'AMD GPU', numa: 0 }, usage: { power_w: 6 } },
    ])
  })
})

describe('GPU detection on a host', () => {
  test('GPU detection queries MIG slices every time, but caches the GPU topology', async () => {
    const smi = await standIn(path.join(directory, 'nvidia-smi'), [
      'a100-mig.xml',
      'a100-mig.txt',
      'topo-1080ti.txt',
    ])
    const devices = path.join(directory, 'sys/bus/pci/devices/0000:00:04.0')
    await mkdir(devices, { recursive: true })
    await writeFile(path.join(devices, 'numa_node'), '1\n')
    const read = nvidia({ nvidiaSmi: smi, sysfs: path.join(directory, 'sys') })
    const found = await read()
    expect(found?.readings.map(({ gpu }) => gpu.numa)).toEqual([1, 1, 1])
    await read()
    expect(await readFile(`${smi}.calls`, 'utf8')).toBe(`-q -x\n-L\ntopo -m\n${capabilityQuery}\n-q -x\n-L\n`)
  })

  test('takes the compute capability from nvidia-smi, also for MIG instances, or else from the generation', async () => {
    const [{ gpu } = { gpu: undefined }] = (await parsed('a100-mig')).readings
    const capabilities = async (more: Record<string, string>) => {
      const nvidiaSmi = await standIn(
        path.join(directory, 'nvidia-smi'),
        ['a100-mig.xml', 'a100-mig.txt'],
        more,
      )
      return (await nvidia({ nvidiaSmi })())?.readings.map((one) => one.gpu.compute_capability)
    }
    expect(await capabilities({ [capabilityQuery]: `echo '${gpu?.uuid}, 8.1'` })).toEqual([
      '8.1',
      '8.1',
      '8.1',
    ])
    expect((await parsed('h100')).readings[0]?.gpu.compute_capability).toBe('9.0')
    expect((await parsed('a5000')).readings[0]?.gpu.compute_capability).toBe('8.6')
    expect((await parsed('k80')).readings[0]?.gpu.compute_capability).toBeUndefined()
  })

  test('finds no GPUs without a driver, and throws when the driver hangs or fails', async () => {
    expect(await nvidia({ nvidiaSmi: path.join(directory, 'absent') })()).toBeUndefined()
    expect(
      await amd({ amdSmi: path.join(directory, 'a'), rocmSmi: path.join(directory, 'b') })(),
    ).toBeUndefined()
    const hangs = await program('nvidia-smi', 'exec sleep 60')
    await expect(nvidia({ nvidiaSmi: hangs, timeoutMs: 100 })()).rejects.toThrow(
      'did not respond within 0.1 s',
    )
    const fails = await program('nvidia-smi', 'echo "Driver/library version mismatch"; exit 18')
    await expect(nvidia({ nvidiaSmi: fails })()).rejects.toThrow('exit code 18: Driver/library version')
  })

  test('treats "No devices were found" as an empty GPU list', async () => {
    const smi = await program('nvidia-smi', 'echo "No devices were found"; exit 6')
    expect(await nvidia({ nvidiaSmi: smi })()).toMatchObject({ readings: [] })
  })

  test('prefers amd-smi and falls back to rocm-smi', async () => {
    const outputs = ['list', 'static', 'metric'].map((verb) => `mi300x-${verb}.json`)
    const amdSmi = await standIn(path.join(directory, 'amd-smi'), outputs)
    const rocmSmi = await standIn(path.join(directory, 'rocm-smi'), ['mi100.json'])
    const drm = path.join(directory, 'sys/bus/pci/devices/0000:0c:00.0/drm')
    await mkdir(path.join(drm, 'renderD129'), { recursive: true })
    const newer = await amd({ amdSmi, rocmSmi, sysfs: path.join(directory, 'sys') })()
    expect(newer?.readings.map(({ gpu }) => gpu.device)).toEqual(['/dev/dri/renderD129', undefined])
    const kfd = path.join(directory, 'sys/class/kfd/kfd')
    const files = {
      'topology/nodes/0/gpu_id': '0\n',
      'topology/nodes/1/gpu_id': '20611\n',
      'topology/nodes/1/properties': 'simd_count 480\nlocation_id 33536\ndomain 0\n',
      'topology/nodes/2/gpu_id': '4561\n',
      'topology/nodes/2/properties': 'simd_count 480\nlocation_id 41728\ndomain 0\n',
      'proc/4711/pasid': '32770\n',
      'proc/4711/vram_20611': '0\n',
      'proc/4711/vram_4561': '15053770752\n',
    }
    for (const [name, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(kfd, name)), { recursive: true })
      await writeFile(path.join(kfd, name), text)
    }
    const older = await amd({
      amdSmi: path.join(directory, 'absent'),
      rocmSmi,
      sysfs: path.join(directory, 'sys'),
    })()
    expect(older?.readings[0]?.gpu.model).toContain('MI100')
    expect(older?.readings.map(({ processes }) => processes)).toEqual([
      [],
      [{ pid: 4711, name: '', memory: 15053770752, kind: 'compute' }],
    ])
  })
})

test('normalizes different formats of a PCI bus ID', () => {
  expect(new Set(['00000000:3B:00.0', '0000:3b:00.0', '0000:3b:00', '3B:00.0'].map(busKey))).toEqual(
    new Set(['0000:3b:00']),
  )
  expect(busKey('00010000:3B:00.0')).toBe('10000:3b:00')
})
