import os from 'node:os'
import si from 'systeminformation'
import type { Gpu, Inventory, RuntimeName } from '../../../../contract/index.ts'
import { measureDisk, tasksFolder } from '../../../store/space.ts'
import { type DockerEngine, hasOwnUsers } from '../docker-engine.ts'
import { canMapIds } from '../mounts/mapped-mount.ts'
import { ask } from '../tool.ts'

export interface DetectOptions {
  /** Its file system is the node's disk. */
  readonly dataDir: string
  /** null: containers are switched off. */
  readonly engine: DockerEngine | null
  readonly processRuntime: boolean
  readonly defaultImage: string | null
  readonly agentVersion: string
  readonly stateLevel?: number
  /** Whether the agent can upgrade itself. */
  readonly selfUpgrade?: boolean
  /** Takes a new reading of the host's GPUs. */
  readonly gpus: () => Promise<readonly Gpu[]>
}

/** These are cached, because they do not change while the host is up and each query starts several processes. */
const system = once(() => si.osInfo())
const chip = once(() => si.cpu())

function once<T>(ask: () => Promise<T>): () => Promise<T> {
  let answer: Promise<T> | undefined
  return () => (answer ??= ask())
}

export type DockerFacts = NonNullable<Inventory['docker']>

/**
 * Detects the host's hardware and software. Anything that cannot be detected now, such as a stopped engine, is left
 * out.
 */
export async function detectInventory(options: DetectOptions): Promise<Inventory> {
  const [{ distro, release }, cpu, gpus, docker, kerberos] = await Promise.all([
    system(),
    chip(),
    options.gpus(),
    options.engine ? detectDocker(options.engine, options.dataDir).catch(() => null) : null,
    kerberosVersion(),
  ])
  return {
    hostname: os.hostname(),
    os: [distro, release].filter(Boolean).join(' ') || os.type(),
    kernel: os.release(),
    arch: os.arch() === 'arm64' ? 'arm64' : 'x64',
    // Cores that this agent may use: a cpuset or a virtual machine's limit counts, not the chip's label.
    cpu: { model: [cpu.manufacturer, cpu.brand].filter(Boolean).join(' '), cores: os.availableParallelism() },
    memory: os.totalmem(),
    disk: { path: options.dataDir, ...measureDisk(tasksFolder(options.dataDir)) },
    gpus: [...gpus],
    docker,
    runtimes: runtimesOf(docker !== null, options.processRuntime),
    ...(kerberos === undefined ? {} : { kerberos }),
    default_image: options.defaultImage,
    agent_version: options.agentVersion,
    ...(options.stateLevel === undefined ? {} : { state_level: options.stateLevel }),
    ...(options.selfUpgrade ? { self_upgrade: true } : {}),
    node_version: process.version,
  }
}

/** Detects only MIT Kerberos (`Kerberos 5 version 1.20.1`), because we rely on its error messages. */
async function kerberosVersion(): Promise<string | undefined> {
  const output = await ask('klist', ['-V']).catch(() => undefined)
  return /^Kerberos 5 version (\S+)/m.exec(output ?? '')?.[1]
}

async function detectDocker(engine: DockerEngine, dataDir: string): Promise<DockerFacts> {
  engine.reset()
  const { version, api } = await engine.version()
  const info = await engine.refresh()
  return {
    version,
    api,
    storage_driver: info.Driver,
    // Engines before 20.10 support only cgroup v1 and omit this field.
    cgroup: `v${info.CgroupVersion ?? '1'} (${info.CgroupDriver})`,
    runtimes: Object.keys(info.Runtimes ?? {}).sort(),
    ...(info.CDISpecDirs?.length ? { cdi: true } : {}),
    ...(!hasOwnUsers(info) && (await canMapIds(tasksFolder(dataDir))) ? {} : { id_mapped_mounts: false }),
  }
}

function runtimesOf(docker: boolean, process: boolean): RuntimeName[] {
  return [...(docker ? ['docker' as const] : []), ...(process ? ['process' as const] : [])]
}
