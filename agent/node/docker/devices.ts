import { readdir, stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import type { Readable } from 'node:stream'
import type Docker from 'dockerode'
import type { Gpu, StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { listedUuids } from '../detect/nvidia-mig.ts'
import { within } from '../deadline.ts'
import { FrameParser } from './frames.ts'

/** What the node knows of its host's devices. */
export interface HostDevices {
  readonly gpus: readonly Gpu[]
  /** The N of `/dev/nvidiaN`, by UUID. */
  readonly minors: ReadonlyMap<string, number>
}

/** Returns the groups that own the device files of AMD GPUs. The container's user needs them to open the devices. */
export async function deviceGroups(gpus: readonly Gpu[]): Promise<string[]> {
  const nodes = ['/dev/kfd', ...gpus.flatMap(({ device }) => device ?? [])]
  const owners = await Promise.all(nodes.map((node) => stat(node).catch(() => undefined)))
  return [...new Set(owners.flatMap((found) => (found ? [String(found.gid)] : [])))]
}

/**
 * Returns a reason if a running container does not see exactly its allocated GPUs. It uses nvidia-smi inside the
 * container if possible, and otherwise inspects it from outside. Returns undefined if it cannot tell.
 */
export async function mismatch(
  docker: Docker,
  id: string,
  wanted: readonly string[],
  host: HostDevices,
  proc = '/proc',
): Promise<StoredReason | undefined> {
  // A host without GPUs has none to show.
  if (!host.gpus.length) return undefined
  const container = docker.getContainer(id)
  const vendor = host.gpus.find(({ uuid }) => wanted.includes(uuid))?.vendor
  const listing = vendor === 'nvidia' ? await listedInside(container) : undefined
  if (listing !== undefined) return judgeInside(listing, wanted)
  const { State: state } = await container.inspect()
  return state.Running ? judgeOutside(await deviceFiles(proc, state.Pid), wanted, host) : undefined
}

interface Listing {
  readonly output: string
  readonly exitCode: number
}

/** Runs nvidia-smi in the container. Returns undefined if the image lacks it or the container has exited. */
async function listedInside(container: Docker.Container): Promise<Listing | undefined> {
  try {
    const exec = await container.exec({
      Cmd: ['nvidia-smi', '-L'],
      AttachStdout: true,
      AttachStderr: true,
    })
    const stream = (await exec.start({})) as unknown as Readable
    const told = await within(30_000, buffer(stream), 'nvidia-smi in the container')
    const output = Buffer.concat(new FrameParser().push(told).map(({ payload }) => payload)).toString()
    const { ExitCode: exitCode } = await exec.inspect()
    // 126 and 127 mean that it could not start. 137 means that it was killed, as happens when a short task ends first.
    return exitCode === null || [126, 127, 137].includes(exitCode) ? undefined : { output, exitCode }
  } catch {
    return undefined
  }
}

function judgeInside({ output, exitCode }: Listing, wanted: readonly string[]): StoredReason | undefined {
  if (exitCode !== 0)
    return {
      code: 'gpu_unreachable',
      text: message('gpu.unreachable', { cause: firstLine(output) }),
    }
  return judge(listedUuids(output), wanted)
}

/** From outside the container, a MIG slice is visible only as its parent device. */
function judgeOutside(
  files: readonly string[] | undefined,
  wanted: readonly string[],
  { gpus, minors }: HostDevices,
): StoredReason | undefined {
  if (!files) return undefined
  const fileOf = ({ uuid, device }: Gpu) =>
    device ?? (minors.has(uuid) ? `/dev/nvidia${minors.get(uuid)}` : undefined)
  const mine = gpus.filter(({ uuid }) => wanted.includes(uuid)).map(fileOf)
  // Without minor numbers, device files cannot be matched to GPUs.
  if (mine.some((file) => file === undefined)) return undefined
  const own = [...new Set(mine.flatMap((file) => file ?? []))]
  return judge(files, own)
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
