import type { ContainerCreateOptions, HostConfig } from 'dockerode'
import { type Gpu, isWithin } from '../../../../contract/index.ts'
import { toolsPath } from '../../../../contract/kernels/kernel.ts'
import { cacheTarget } from '../../host/cache/task-view.ts'
import type { Launch } from '../../attempt/runtime.ts'
import { firstBootstrap } from '../../environment/bootstrap.ts'
import { homeOf, personEnvironment, personFiles, usualPath } from '../../environment/task-user.ts'
import { mirrorSettingsOf } from '../../environment/mirror.ts'
import { taskCommand } from '../../environment/script.ts'
import { caBundleOf } from '../../environment/tracking.ts'
import { visibleDevices } from '../../environment/gpus.ts'
import { enteredByUser } from './enter-workdir.ts'
import { deviceOf, type GpuRequest } from './gpu-request.ts'
import type { ImageSetup } from './image-setup.ts'
import { type ToolkitFeatures, toolkitVariables } from './toolkit-features.ts'
import { lowPortsClosed, lowPortsOpen, servesLowPort } from './low-ports.ts'
import type { Owner } from './owner.ts'
import { type TaskView, taskVariables } from '../../environment/variables.ts'
import { withStartupFiles } from './login-shell.ts'

/** The capabilities of the engine's host that affect containers. */
export interface Host {
  readonly cpus: number
  readonly cpuQuota: boolean
  readonly network: 'bridge' | 'host'
  /** The host's address on the default bridge. */
  readonly gateway?: string | undefined
  /** The bridge network that the container joins, if any. */
  readonly tenant?: string
  /** Whether the firewall refuses the container's connections from ports below 1024. */
  readonly isFiltered?: boolean
  /** The holder container whose network namespace it joins, if one is ready. */
  readonly joins?: string
  /** Whether container UIDs differ from the host's, as with user namespaces or a rootless engine. */
  readonly ownUsers?: boolean
  /** The options that attach the attempt's NVIDIA GPUs. */
  readonly nvidia?: GpuRequest | undefined
  readonly toolkit?: ToolkitFeatures | undefined
  /** The devices of the attempt, as far as they are known here. */
  readonly gpus?: readonly Gpu[]
  /** How the attempt runs in its image. Default: the command as it is, in /code. */
  readonly setup?: ImageSetup
  readonly unlimitedMemlock?: boolean
  /** The highest limit of open files that the engine can grant. Without it, the engine's default applies. */
  readonly openFiles?: number | undefined
  /** Groups that own the device files of the GPUs. */
  readonly deviceGroups?: readonly string[]
}

/** The name under which a container finds its agent. See docs/design/node.md#networks. */
export const taskHost = 'host.docker.internal'

/**
 * Returns the extra entries for the container's /etc/hosts. Docker's own `host-gateway` is the last resort: after
 * `systemctl reload docker`, version 28 refuses every container that uses it, and 20.10 loses it in a live restore.
 */
export const hostNames = ({ network, gateway }: Pick<Host, 'network' | 'gateway'>): string[] => [
  `${taskHost}:${network === 'bridge' ? (gateway ?? 'host-gateway') : '127.0.0.1'}`,
]

const codeMount = '/code'
const outputMount = '/output'
const secretsMount = '/run/secrets'
const caMount = '/run/submarine/ca.pem'
export const caBundleMount = '/run/submarine/submarine-cas.pem'
const mirrorMount = '/run/submarine/mirror-settings'

/** The engine's own lower limits; it refuses to create a container below them. */
const leastMemory = 6 * 1024 ** 2
const leastCpu = 0.01

/**
 * Root needs these capabilities to install packages and to change other users' files. None affects the host.
 * Other users have no capabilities at all: nothing in the container can give them any (no-new-privileges).
 */
const rootCapabilities = ['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL', 'SETGID', 'SETUID']

/** High enough for data loaders and numeric libraries, which start hundreds of threads, but stops a fork bomb. */
const pidsLimit = 16_384

/**
 * The log copier reads the engine's log only after its connection broke, and admins can use
 * `docker logs`. Every engine has json-file, whichever driver the host's daemon.json names.
 */
const logConfig = { Type: 'json-file', Config: { 'max-size': '32m', 'max-file': '4', compress: 'false' } }

export const labels = {
  cluster: 'submarine.cluster',
  node: 'submarine.node',
  task: 'submarine.task',
  attempt: 'submarine.attempt',
  /** The launch's `ownFolder`. */
  directory: 'submarine.directory',
} as const

export const kernelsLabel = 'submarine.kernels'

export function labelFilter(owner: Owner, of: { task?: string; attempt?: number } = {}): string[] {
  const wanted = [`${labels.cluster}=${owner.cluster}`, `${labels.node}=${owner.node}`]
  if (of.task !== undefined) wanted.push(`${labels.task}=${of.task}`)
  if (of.attempt !== undefined) wanted.push(`${labels.attempt}=${of.attempt}`)
  return wanted
}

export function containerName(task: string, attempt: number): string {
  return `sdc-${task.replaceAll(/[^a-zA-Z0-9_.-]/g, '_')}-${attempt}`
}

/** Returns the options with which the container of an attempt is created. */
export function containerSpec(
  launch: Launch,
  image: string,
  owner: Owner,
  host: Host,
): ContainerCreateOptions & { name: string } {
  const command = host.setup?.command ?? taskCommand(launch.command)
  const [program, ...words] = [...firstBootstrap(launch, !host.setup?.ownCode), ...command]
  const env = taskVariables(launch, viewOf(launch, host))
  const spec = {
    name: containerName(launch.task, launch.attempt),
    Image: image,
    ...(launch.peers && { Hostname: launch.peers.hostname }),
    // The command already includes the image's entrypoint.
    Entrypoint: program === undefined ? [] : [program],
    Cmd: words,
    WorkingDir: host.setup?.workdir ?? codeMount,
    // Never the image's own choice, which is root in most.
    User: launch.asks.user === 'root' ? '0:0' : `${launch.person.uid}:${launch.person.uid}`,
    Env: Object.entries(env).map(([key, value]) => `${key}=${value}`),
    Labels: {
      [labels.cluster]: owner.cluster,
      [labels.node]: owner.node,
      [labels.task]: launch.task,
      [labels.attempt]: String(launch.attempt),
      [labels.directory]: launch.ownFolder,
      ...(launch.kernels?.names.length && { [kernelsLabel]: launch.kernels.names.join() }),
    },
    HostConfig: withImage(hostConfig(launch, host), host.setup, homeOf(launch.person)),
  }
  const whole = withStartupFiles(spec, host.setup?.startupFiles, host.setup?.imageEnv['PATH'] ?? usualPath)
  return host.setup?.entersWorkdir ? enteredByUser(whole) : whole
}

function withImage(config: HostConfig = {}, setup: ImageSetup | undefined, home: string): HostConfig {
  const GroupAdd = [...new Set([...(config.GroupAdd ?? []), ...(setup?.groups ?? [])])]
  const Mounts = config.Mounts?.filter(({ Target }) => !setup?.ownCode || Target !== codeMount) ?? []
  if (setup?.homeAlias)
    for (const mount of Mounts.filter(({ Target }) => isWithin(Target, home)))
      Mounts.push({ ...mount, Target: setup.homeAlias + mount.Target.slice(home.length) })
  return { ...config, Mounts, ...(GroupAdd.length ? { GroupAdd } : {}) }
}

/** Returns the paths in the container at which something is mounted. */
export const mountTargets = (launch: Launch): string[] => mounts(launch).map(({ Target }) => Target)

function hostConfig(launch: Launch, host: Host): ContainerCreateOptions['HostConfig'] {
  const memory = Math.max(launch.resources.memory, leastMemory)
  const cpu = Math.min(Math.max(launch.resources.cpu, leastCpu), host.cpus)
  const groups = [...(launch.person.groups ?? []).map(String), ...(host.deviceGroups ?? [])]
  const ofRoot = host.isFiltered ? [...rootCapabilities, 'NET_BIND_SERVICE'] : rootCapabilities
  const network = launch.asks.network ?? host.tenant ?? host.network
  return {
    Init: true,
    Memory: memory,
    // The same limit with swap: no swap, so that a workload is never slowed down unseen.
    MemorySwap: memory,
    ShmSize: Math.floor(memory / 2),
    ...(host.cpuQuota ? { NanoCpus: Math.round(cpu * 1e9) } : {}),
    PidsLimit: pidsLimit,
    Ulimits: [
      // containerd's soft limit is 1,024, and a PyTorch DataLoader holds a descriptor for each tensor that it shares.
      ...(host.openFiles ? [{ Name: 'nofile', Soft: host.openFiles, Hard: host.openFiles }] : []),
      // RDMA and GPUDirect pin their buffers. Locked memory counts towards the memory limit like any other.
      ...(host.unlimitedMemlock ? [{ Name: 'memlock', Soft: -1, Hard: -1 }] : []),
    ],
    SecurityOpt: ['no-new-privileges'],
    Privileged: false,
    CapDrop: ['ALL'],
    CapAdd: launch.asks.user === 'root' ? [...ofRoot, ...(launch.asks.capabilities ?? [])] : [],
    // Otherwise the engine would restart the container after a reboot, without the cluster knowing.
    RestartPolicy: { Name: 'no' },
    LogConfig: logConfig,
    Mounts: mounts(launch),
    // The holder container already has the extra host entries.
    ...(host.joins
      ? { NetworkMode: `container:${host.joins}` }
      : {
          NetworkMode: network,
          ...(network !== 'host' && {
            Sysctls: host.isFiltered && servesLowPort(launch) ? lowPortsOpen : lowPortsClosed,
          }),
          ExtraHosts: [...hostNames(host), ...(launch.peers?.hosts ?? [])],
        }),
    ...devices(launch, host),
    ...(groups.length ? { GroupAdd: groups } : {}),
  }
}

/** Returns the attempt's GPUs and the host devices that it was granted. */
function devices({ gpus, asks }: Launch, host: Host): GpuRequest {
  const ofAmd = gpus.length && vendorOf(host) === 'amd'
  const files = [
    ...(ofAmd ? ['/dev/kfd', ...(host.gpus ?? []).flatMap(({ device }) => device ?? [])] : []),
    ...(asks.devices ?? []),
  ]
  const Devices = [...(host.nvidia?.Devices ?? []), ...files.map(deviceOf)]
  return { ...host.nvidia, ...(Devices.length && { Devices }) }
}

const vendorOf = ({ gpus = [] }: Host) => (gpus[0]?.vendor === 'amd' ? 'amd' : 'nvidia')

function mounts(launch: Launch) {
  const bind = (Source: string, Target: string, ReadOnly: boolean) => ({
    Type: 'bind' as const,
    Source,
    Target,
    ReadOnly,
  })
  const { home, passwd, group } = personFiles(launch.ownFolder)
  const hasHomeVolume = launch.binds?.some(({ target }) => target === homeOf(launch.person))
  return [
    ...(launch.binds?.some(({ target }) => target === codeMount)
      ? []
      : [bind(launch.codeFolder, codeMount, false)]),
    bind(launch.outputFolder, outputMount, false),
    ...(launch.caFile
      ? [bind(launch.caFile, caMount, true), bind(caBundleOf(launch), caBundleMount, true)]
      : []),
    ...(launch.asks.user === 'root'
      ? []
      : [
          ...(hasHomeVolume ? [] : [bind(home, homeOf(launch.person), false)]),
          bind(passwd, '/etc/passwd', true),
          bind(group, '/etc/group', true),
        ]),
    ...(launch.mirrors?.index ? [bind(mirrorSettingsOf(launch), mirrorMount, true)] : []),
    ...(launch.secrets ? [bind(launch.secrets.folder, secretsMount, true)] : []),
    ...(launch.cache ? [bind(launch.cache, cacheTarget, false)] : []),
    ...(launch.binds ?? []).map(({ source, target, readOnly }) => bind(source, target, readOnly)),
  ]
}

function viewOf(launch: Launch, host: Host): TaskView {
  const { asks, cache, caFile, gpus, person, secrets } = launch
  const { setup } = host
  const isRoot = asks.user === 'root'
  const visible = visibleDevices(gpus, vendorOf(host))
  const { CUDA_VISIBLE_DEVICES: _cuda, ROCR_VISIBLE_DEVICES: _rocr, ...forEngine } = visible
  return {
    paths: {
      output: outputMount,
      sdk: `${toolsPath}/python`,
      secrets: secrets && secretsMount,
      cache: cache && cacheTarget,
      ca: caFile && caMount,
      bundle: caBundleMount,
      settings: mirrorMount,
    },
    user: isRoot ? { HOME: '/root', USER: 'root' } : personEnvironment(person, setup?.imageEnv['PATH']),
    image: setup?.imageEnv,
    forImage: {
      // Many entrypoints start a tini of their own, which warns unless it is process 1 or has this variable.
      ...(setup?.command.some((word) => /(^|\/)tini$/.test(word)) && { TINI_SUBREAPER: '1' }),
      ...setup?.env,
    },
    // A container with GPUs sees only its own, numbered from 0, so its programs need no selection.
    enforced: gpus.length
      ? { ...forEngine, ...toolkitVariables(host.toolkit, launch, setup?.imageEnv) }
      : visible,
  }
}
