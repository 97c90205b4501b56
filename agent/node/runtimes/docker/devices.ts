import { readdir, stat } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import type Docker from 'dockerode'
import type { Gpu, StoredReason } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { listedUuids } from '../../host/detect/nvidia-mig.ts'
import { within } from '../../host/deadline.ts'
import { absent } from '../../host/files.ts'
import type { DeviceCheck } from '../../attempt/runtime.ts'
import { FrameParser } from './frames.ts'
import type { HostDevices } from '../../host/detect/gpu-watch.ts'

/** Returns the groups that a container's user needs to open the device files of these GPUs. */
export async function deviceGroups(gpus: readonly Gpu[]): Promise<string[]> {
  const files = gpus.flatMap(({ vendor, device }) =>
    vendor === 'amd' ? ['/dev/kfd', ...(device ? [device] : [])] : ['/dev/nvidiactl'],
  )
  const found = await Promise.all([...new Set(files)].map((file) => stat(file).catch(absent)))
  const closed = found.filter((one) => one !== undefined).filter(({ mode }) => (mode & 0o006) !== 0o006)
  return [...new Set(closed.map(({ gid }) => String(gid)))]
}

/**
 * Checks that a running container sees exactly its allocated GPUs. It uses nvidia-smi inside the container if that works,
 * and otherwise inspects it from outside. Throws if the engine is unreachable.
 */
export async function checkDevices(
  docker: Docker,
  id: string,
  wanted: readonly string[],
  host: HostDevices,
  proc = '/proc',
): Promise<DeviceCheck> {
  // A host without GPUs has none to show.
  if (!host.gpus.length) return {}
  const container = docker.getContainer(id)
  const vendor = host.gpus.find(({ uuid }) => wanted.includes(uuid))?.vendor
  const { uuids, warning } = vendor === 'nvidia' ? await listedInside(container) : {}
  const { State: state, HostConfig: config } = await container.inspect()
  if (!state.Running) return {}
  const granted = ((config.Devices ?? []) as { PathInContainer: string }[]).map((one) => one.PathInContainer)
  const mismatch = uuids
    ? judge(uuids, wanted)
    : judgeOutside(await deviceFiles(proc, state.Pid), wanted, granted, host)
  return { mismatch, warning }
}

/** Runs nvidia-smi in the container. Returns no field if the image lacks it. */
export async function listedInside(
  container: Docker.Container,
): Promise<{ uuids?: string[]; warning?: string; exitCode?: number | null }> {
  try {
    const exec = await container.exec({
      Cmd: ['nvidia-smi', '-L'],
      AttachStdout: true,
      AttachStderr: true,
    })
    const stream = (await exec.start({})) as unknown as Readable
    const rawOutput = await within(30_000, boundedOutput(stream), 'nvidia-smi in the container').finally(() =>
      stream.destroy(),
    )
    const output = Buffer.concat(new FrameParser().push(rawOutput).map(({ payload }) => payload)).toString()
    const { ExitCode: exitCode } = await exec.inspect()
    if (exitCode === 126 || exitCode === 127) return {}
    const uuids = exitCode === 0 ? listedUuids(output) : []
    if (uuids.length) return { uuids }
    // A process that has opened its GPUs keeps them when NVML fails for new ones, for example after a systemd reload.
    return {
      warning: `nvidia-smi exited with code ${exitCode} (${firstLine(output) || 'no output'})`,
      exitCode,
    }
  } catch (error) {
    return { warning: firstLine((error as Error).message) }
  }
}

/** The program may be the task's own. A list of 56 MIG instances has 6 kB. */
const mostOutputBytes = 64 * 1024

async function boundedOutput(stream: Readable): Promise<Buffer> {
  let output = Buffer.alloc(0)
  for await (const chunk of stream)
    if ((output = Buffer.concat([output, chunk as Buffer])).length > mostOutputBytes)
      throw new Error('nvidia-smi printed too much')
  return output
}

/** From outside the container, a MIG slice is visible only as its parent device. */
function judgeOutside(
  files: readonly string[] | undefined,
  wanted: readonly string[],
  granted: readonly string[],
  { gpus, minors }: HostDevices,
): StoredReason | undefined {
  if (!files) return undefined
  const fileOf = ({ uuid, device }: Gpu) =>
    device ?? (minors.has(uuid) ? `/dev/nvidia${minors.get(uuid)}` : undefined)
  const mine = gpus.filter(({ uuid }) => wanted.includes(uuid)).map(fileOf)
  // Without minor numbers, device files cannot be matched to GPUs.
  if (mine.some((file) => file === undefined)) return undefined
  const own = [...new Set(mine.flatMap((file) => file ?? []))]
  // NVIDIA's toolkit also adds the render node of each GPU. Only an AMD GPU is allocated by its render node.
  const isGpu = (file: string) => file.startsWith('/dev/nvidia') || gpus.some(({ device }) => device === file)
  const isGranted = (file: string) => granted.some((one) => file === one || file.startsWith(`${one}/`))
  return judge(
    files.filter((file) => own.includes(file) || (isGpu(file) && !isGranted(file))),
    own,
  )
}

function judge(seen: readonly string[], wanted: readonly string[]): StoredReason | undefined {
  const more = seen.filter((one) => !wanted.includes(one))
  const less = wanted.filter((one) => !seen.includes(one))
  if (!more.length && !less.length) return undefined
  return {
    code: 'gpu_mismatch',
    text: message('gpu.mismatch', { extra: more, missing: less }),
  }
}

/** Returns the GPU device files in the container, or undefined if the agent cannot list them. */
async function deviceFiles(proc: string, pid: number): Promise<string[] | undefined> {
  const at = `${proc}/${pid}/root/dev`
  const names = await readdir(at).catch(() => undefined)
  if (!names) return undefined
  const render = await readdir(`${at}/dri`).catch((): string[] => [])
  return [
    ...names.filter((name) => /^nvidia\d+$/.test(name)).map((name) => `/dev/${name}`),
    ...render.filter((name) => name.startsWith('renderD')).map((name) => `/dev/dri/${name}`),
  ]
}

const firstLine = (output: string) => (output.trim().split('\n')[0] ?? '').replace(/\.$/, '').slice(0, 300)
