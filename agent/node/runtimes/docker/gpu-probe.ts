// Tries a GPU in a container that has only the host's C library. Whatever else it finds there is the toolkit's work.
import type Docker from 'dockerode'
import { within } from '../../host/deadline.ts'
import { deviceGroups, listedInside } from './devices.ts'
import { gone, messageOf, statusOf } from '../../host/docker-engine.ts'
import { type GpuMethod, type GpuRequest, gpuRequest } from './gpu-request.ts'
import { helperLimits } from './helper-limits.ts'
import { hostLibraries, libraryPath } from '../../environment/host-libraries.ts'
import { idleProgram } from './idle-image.ts'
import { nvidiaFiles } from './nvidia-files.ts'
import type { Owner } from './owner.ts'
import { sandboxImageId } from './sandbox.ts'
import type { HostDevices } from '../../host/detect/gpu-watch.ts'
import type { Bind } from '../../attempt/runtime.ts'

export type Probed =
  /** `cause` is part of a sentence. */
  | { readonly cause: string }
  /** `isConfirmed` is false if nothing is wrong, but nvidia-smi could not run. `files` are the GPU's device files. */
  | { readonly isConfirmed: boolean; readonly files: readonly string[] }

const label = 'submarine.gpu-probe'
const memory = 512 * 1024 ** 2
/** nvidia-smi's exit code when it cannot load NVML, which may need more than this container has. */
const libraryNotFound = 12

export class GpuProbe {
  readonly #owner: string

  constructor({ cluster, node }: Owner) {
    this.#owner = `${cluster}/${node}`
  }

  /** Removes the containers that an agent left when it was killed. */
  async clear(docker: Docker): Promise<void> {
    const left = await docker.listContainers({ all: true, filters: { label: [`${label}=${this.#owner}`] } })
    for (const { Id } of left) await docker.getContainer(Id).remove({ force: true }).catch(gone)
  }

  /** Starts no CUDA context, so it does not disturb a task on the GPU. Throws if the engine does not respond. */
  async run(
    docker: Docker,
    method: GpuMethod,
    uuid: string,
    host: HostDevices,
    env: Readonly<Record<string, string>> = {},
  ): Promise<Probed> {
    const spec = await this.#spec(await sandboxImageId(docker), gpuRequest(method, [uuid], []), uuid, host)
    spec.Env.push(...Object.entries(env).map(([name, value]) => `${name}=${value}`))
    let container: Docker.Container | undefined
    try {
      container = await docker.createContainer(spec)
      await within(120_000, container.start(), 'the Docker Engine')
      return await examine(container, uuid, host.minors.get(uuid))
    } catch (error) {
      if (statusOf(error) === undefined) throw error
      return { cause: shortened(messageOf(error)) }
    } finally {
      await container?.remove({ force: true }).catch(gone)
    }
  }

  /** Starts an idle container with these mounts, and enough memory for a CUDA context. The caller removes it. */
  async start(docker: Docker, request: GpuRequest, uuid: string, host: HostDevices, binds: readonly Bind[]) {
    const spec = await this.#spec(await sandboxImageId(docker), request, uuid, host, binds)
    const HostConfig = { ...spec.HostConfig, Memory: 8 * memory, MemorySwap: 8 * memory, IpcMode: 'private' }
    const container = await docker.createContainer({ ...spec, HostConfig })
    await within(120_000, container.start(), 'the Docker Engine').catch(async (error: unknown) => {
      await container.remove({ force: true }).catch(gone)
      throw error
    })
    return container
  }

  async #spec(
    Image: string,
    request: GpuRequest,
    uuid: string,
    { gpus }: HostDevices,
    binds: readonly Bind[] = [],
  ) {
    // Tasks do not run as root. An agent that is not root can only look into containers of its own UID.
    const uid = process.getuid?.() || 65534
    return {
      Image,
      Entrypoint: [idleProgram],
      User: `${uid}:${process.getgid?.() || uid}`,
      Env: [`NVIDIA_VISIBLE_DEVICES=${uuid}`, `LD_LIBRARY_PATH=${libraryPath}`],
      Labels: { [label]: this.#owner },
      StopSignal: 'SIGKILL',
      HostConfig: {
        ...helperLimits,
        Memory: memory,
        MemorySwap: memory,
        CpuQuota: 0,
        PidsLimit: 256,
        ReadonlyRootfs: false,
        NetworkMode: 'none',
        GroupAdd: await deviceGroups(gpus.filter((gpu) => gpu.uuid === uuid)),
        Binds: [...(await hostLibraries()), ...binds].map(({ source, target }) => `${source}:${target}:ro`),
        ...request,
      },
    } satisfies Docker.ContainerCreateOptions
  }
}

async function examine(
  container: Docker.Container,
  uuid: string,
  minor: number | undefined,
): Promise<Probed> {
  const { uuids, warning, exitCode } = await listedInside(container)
  if (uuids && uuids.join() !== uuid)
    return { cause: `a container that asks for it gets ${uuids.join(', ')}` }
  if (warning && exitCode && exitCode !== libraryNotFound) return { cause: warning }
  const root = `/proc/${(await container.inspect()).State.Pid}/root`
  const [inside, outside] = await Promise.all([nvidiaFiles(root), nvidiaFiles('')])
  // The kernel may choose another number for nvidia-uvm at each boot. nvidia-smi does not need that file, but CUDA does.
  const needed = ['/dev/nvidia-uvm', `/dev/nvidia${minor}`]
  for (const file of inside ? needed : [])
    if (outside?.has(file) && inside?.get(file) !== outside.get(file))
      return {
        cause: `${file} ${inside?.has(file) ? 'has the wrong device number' : 'is missing'} in containers`,
      }
  return { isConfirmed: !!uuids, files: [...(inside?.keys() ?? [])].filter((file) => outside?.has(file)) }
}

/** Drops the layers' prefixes, and the container's ID, which would make each try look like a new fault. */
function shortened(error: string): string {
  const text = error
    .replace(
      /^.*(container init|container process|CDI device injection failed|OCI runtime create failed): /s,
      '',
    )
    .replace(/^error running .*?stderr: (Auto-detected mode as '\w+'\s*)?/s, '')
    .replace(/\b[0-9a-f]{64}\b/g, 'ID')
    .replace(/\btime="[^"]*" /g, '')
    .replace(/\s+/g, ' ')
  return text
    .trim()
    .replace(/(: unknown|\.)$/, '')
    .slice(0, 400)
}
