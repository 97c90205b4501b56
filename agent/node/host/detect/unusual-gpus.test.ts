import { spawnSync } from 'node:child_process'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Gpu } from '../../../../contract/index.ts'
import { render } from '../../../../contract/messages/cluster.ts'
import { gpu as gpuProbe } from '../../../../onboarding/checks/containers.ts'
import { usableGpu } from '../../../state/scheduling/constraints.ts'
import { GpuWatch } from './gpu-watch.ts'
import { amd, nvidia } from './gpus.ts'
import { attachedGpus } from './pci.ts'
import { fixture, standIn } from './testing/stand-in.ts'

let root: string
beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'gpus-'))
})
afterEach(() => rm(root, { recursive: true }))
const at = (name: string) => path.join(root, name)
const print = (text: string) => `cat <<'END'\n${text}\nEND\n`

function node(shared: string[] = []) {
  const programs = { nvidiaSmi: at('nvidia-smi'), amdSmi: at('amd-smi'), rocmSmi: at('rocm-smi') }
  const tools = { ...programs, root, sysfs: root, driver: at('gpus'), timeoutMs: 1500 }
  const watch = new GpuWatch({
    vendors: { nvidia: nvidia(tools), amd: amd(tools) },
    attached: (vendor) => attachedGpus(vendor, root),
    owners: () => Promise.resolve([]),
    shared,
  })
  return async () => {
    const { gpus, warnings } = await watch.read()
    const states = gpus.map((gpu) => `${Gpu.parse(gpu).index} ${gpu.fault?.code ?? 'ok'}`).sort()
    return { gpus, states, warnings: warnings.map((text) => render(text)).join('\n') }
  }
}

async function plug(bus: string, vendor: string, kind = '0x030200', driver = 'any') {
  const device = at(`bus/pci/devices/${bus}`)
  await mkdir(device, { recursive: true })
  await writeFile(`${device}/vendor`, `${vendor}\n`)
  await writeFile(`${device}/class`, `${kind}\n`)
  await symlink(`../${driver}`, `${device}/driver`)
}

/** The functions of a Ryzen 7000's graphics, as `lspci -n` lists them: display, audio, security processor and USB. */
async function plugRyzen(slot: string) {
  await plug(`${slot}.0`, '0x1002', '0x030000')
  await plug(`${slot}.1`, '0x1002', '0x040300')
  await plug(`${slot}.2`, '0x1022', '0x108000')
  await plug(`${slot}.3`, '0x1022', '0x0c0330')
}

/** Runs the install's real script on the same devices, and returns how many AMD GPUs it counts. */
const amdAtInstall = () =>
  /^amd=(.*)/m.exec(
    spawnSync('sh', ['-c', gpuProbe.script.replaceAll('/sys/', `${root}/`)]).stdout.toString(),
  )?.[1]

test('reports a missing AMD card, but not the integrated graphics or the console beside an NVIDIA card', async () => {
  await standIn(at('nvidia-smi'), ['rtx-3090.xml'])
  await plugRyzen('0000:0e:00')
  await plug('0000:00:02.0', '0x8086', '0x030000')
  await plug('0000:03:00.0', '0x1a03', '0x030000')
  await plug('0000:04:03.0', '0x1002', '0x030000', 'radeon')
  expect((await node()()).warnings).toBe('')
  expect(amdAtInstall()).toBe('')
  // A Radeon RX 6900 XT has a USB controller too.
  await plug('0000:0a:00.0', '0x1002', '0x030000')
  await plug('0000:0a:00.2', '0x1002', '0x0c0330')
  expect((await node()()).warnings).toContain('0 of 1 attached AMD GPUs')
  expect(amdAtInstall()).toBe('1')
})

test('reports a missing AMD card if ROCm lists only the integrated graphics', async () => {
  const listing = await fixture('rx6700xt.json')
  await standIn(at('rocm-smi'), [], { '--showallinfo --showmeminfo vram --showtopo --json': print(listing) })
  await plugRyzen(/"PCI Bus": "(.*?)\.0"/.exec(listing)?.[1]?.toLowerCase() ?? '')
  expect(await node()()).toMatchObject({ states: ['0 ok'], warnings: '' })
  await plug('0000:f1:00.0', '0x1002', '0x030000')
  expect((await node()()).warnings).toContain('1 of 2 attached AMD GPUs')
})

test('offers a GB10 GPU of unknown memory size only to tasks with no GPU memory requirement', async () => {
  await standIn(at('nvidia-smi'), ['gb10.xml'])
  const found = await node()()
  expect(found).toMatchObject({ gpus: [{ memory: null }], states: ['0 ok'], warnings: '' })
  const [gpu] = found.gpus
  expect(usableGpu(gpu, {}, [])).toBe(true)
  expect(usableGpu(gpu, { memory: 1 }, [])).toBe(false)
  expect(usableGpu(gpu, {}, [{ attribute: 'gpu.memory', operator: '<=', values: ['8Gi'] }])).toBe(false)
  expect((await node(['all'])()).warnings).toContain('cannot be shared')
})

test.each([
  ['usr/lib/wsl/lib/nvidia-smi', 'wsl2.xml', ['0 ok'], /^$/],
  ['usr/lib/wsl/lib/nvidia-smi', 'rtx-3090.xml', ['0 ok', '1 ok'], /^WSL2 cannot/],
  ['nvidia-smi', 'vgpu.xml', ['0 ok'], /is unlicensed/],
  ['nvidia-smi', 'orin.xml', ['0 gpu_unsupported'], /^$/],
  ['etc/nv_tegra_release', 'orin.xml', [], /Jetson GPUs are not supported/],
  ['nvidia-smi', 'a100-mig-and-lost.xml', ['0 ok'], /1 of 2 .*0000:41:00: GPU is lost/],
])('detects GPUs on a host with %s and the output %s', async (tool, name, states, warning) => {
  await standIn(at(tool), [name])
  const found = await node()()
  expect(found.states).toEqual(states)
  expect(found.warnings).toMatch(warning)
})

test('detects the memory and NUMA node of an MI100', async () => {
  await standIn(at('opt/rocm/bin/rocm-smi'), ['mi100.json'])
  expect((await node()()).gpus[0]).toMatchObject({ memory: 34342961152, numa: 1 })
})

test('warns about GPUs that are on the PCI bus but that no driver reports', async () => {
  await plug('0000:01:00.0', '0x10de')
  await plug('0000:01:00.1', '0x10de', '0x040300')
  await plug('0000:02:00.0', '0x10de')
  await plug('0000:03:00.0', '0x10de', '0x030200', 'vfio-pci')
  const read = node()
  expect((await read()).warnings).toContain('0 of 2 attached NVIDIA GPUs')
  await standIn(at('nvidia-smi'), ['h100.xml'])
  expect((await read()).warnings).toContain('1 of 2 attached NVIDIA GPUs')
})

// The first three messages follow public bug reports. The rest, and the exit codes, are invented.
test.each([
  ['echo "Unable to determine the device handle for GPU 0000:17:00.0: GPU is lost."; exit 15', 'gpu_lost'],
  [
    'echo "Unable to determine the device handle for GPU0: 0000:17:00.0: Unknown Error"; exit 255',
    'gpu_lost',
  ],
  ['echo "Unable to detect the device handle for GPU0000:17:00.0: Unknown Error"', 'gpu_lost'],
  ['echo "No devices were found"; exit 6', 'gpu_lost'],
  ['echo "<nvidia_smi_log><attached_gpus>2</attached_gpus>"', 'gpu_lost'],
  ['kill -9 $$', 'gpu_lost'],
  ['exec sleep 60', 'driver_silent'],
])(
  'keeps the healthy GPU usable when nvidia-smi fails for another with: %s',
  { timeout: 20_000 },
  async (failure, code) => {
    for (const bus of ['0000:17:00.0', '0000:65:00.0']) await mkdir(at(`gpus/${bus}`), { recursive: true })
    await standIn(at('nvidia-smi'), ['rtx-3090.xml'])
    const read = node()
    await read()
    const second = (await fixture('rtx-3090.xml')).replace(/<gpu .*?<\/gpu>/s, '')
    await standIn(at('nvidia-smi'), [], {
      '-q -x': failure,
      '-q -x -i 0000:17:00.0': failure,
      '-q -x -i 0000:65:00.0': `${print(second)}exit 14`,
    })
    const { states, warnings } = await read()
    expect(states).toEqual([`0 ${code}`, '1 ok'])
    expect(warnings).toContain('1 of 2')
  },
)

test('retains known MIG slices when nvidia-smi -L fails', async () => {
  await standIn(at('nvidia-smi'), ['a100-mig.xml', 'a100-mig.txt'])
  const read = node()
  const before = await read()
  await standIn(at('nvidia-smi'), ['a100-mig.xml'])
  expect(await read()).toEqual(before)
})

test.each(['amd-smi', 'rocm-smi'])(
  'keeps the healthy AMD GPU usable when %s fails for another',
  async (tool) => {
    for (const bus of ['0000:07:00.0', '0000:08:00.0']) await plug(bus, '0x1002')
    const answers: Record<string, string> = {
      '--showallinfo --showmeminfo vram -d 0 --json': `${print(await fixture('rx6700xt.json'))}exit 2`,
    }
    for (const verb of ['list', 'static', 'metric'])
      answers[`${verb} -g 0 --json`] = print(await fixture(`w7700-${verb}.json`))
    await standIn(at(tool), [], answers)
    const { states, warnings } = await node()()
    expect(states).toEqual(['0 ok'])
    expect(warnings).toContain('1 of 2 attached AMD GPUs')
  },
)
