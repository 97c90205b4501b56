// A private Docker Engine for tests, with its own containerd, data, socket and network.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import { mkdir, readdir, readFile, rm, rmdir, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import Docker from 'dockerode'
import { debianPrograms } from '../setup/debian-programs.ts'
import { type Bridge, claimBridge, type Host } from './lan.ts'

const exec = promisify(execFile)

/**
 * `current` is Docker from Debian's testing release, with the containerd image store. `installed` is the machine's, with
 * its default store: on Debian 12 that is 20.10, the oldest supported version.
 */
export type DockerVersion = 'current' | 'installed'

/** The version that tests use unless they name one. */
export const defaultDocker: DockerVersion =
  process.env['SUBMARINE_TEST_DOCKER'] === 'installed' || !existsSync('/etc/debian_version')
    ? 'installed'
    : 'current'

/** Returns the directory with the programs of the current Docker. The first call downloads them. */
export const currentDocker = (): Promise<string> =>
  debianPrograms(
    'testing',
    ['docker.io', 'containerd', 'runc', 'libseccomp2'],
    ['sbin/dockerd', 'sbin/docker-proxy', 'sbin/runc', 'bin/containerd', 'bin/containerd-shim-runc-v2'].map(
      (program) => `usr/${program}`,
    ),
  )

export interface Engine {
  /** Path of the engine's Unix socket. */
  socket: string
  docker: Docker
  /** The address at which containers on the default network reach their host. */
  gateway: string
  readonly pid: number
  /** Kills dockerd with SIGKILL. Containers keep running. */
  crash(): Promise<void>
  /** Starts dockerd again with its existing data. */
  revive(): Promise<void>
  /** Restarts dockerd like `systemctl restart docker`, which stops the containers. */
  restart(whileDown?: () => Promise<void>): Promise<void>
  /** Stops containerd like `systemctl stop containerd`. Containers keep running. */
  stopContainerd(): Promise<void>
  startContainerd(): Promise<void>
  /** Changes settings in daemon.json, and sends the signal of `systemctl reload docker`. */
  reload(settings: object): Promise<void>
  /** The directory that holds the images. */
  readonly imageDirectory: string
  /** Removes the containers, stops the engine and cleans up after it. */
  stop(): Promise<void>
}

/**
 * Starts an engine with its files below `root`, on this machine or on a host of a test network. Containers get a
 * network of their own; those with `--network host` see the machine's, or the host's. The engine looks for
 * programs in `bin` first. `wrap` changes the command lines of its daemons.
 */
export async function startEngine(options: {
  root: string
  host?: Host
  bin?: string | undefined
  version?: DockerVersion
  /** Puts the images on a file system of this size, such as `400m`. */
  imageDisk?: string | undefined
  wrap?: (line: string[]) => string[]
}): Promise<Engine> {
  const { root, host, version = defaultDocker } = options
  const wrap = options.wrap ?? ((line: string[]) => host?.command(line) ?? line)
  const isCurrent = version === 'current'
  const programs = { wrap, directories: [options.bin, isCurrent ? await currentDocker() : undefined] }
  const at = (name: string) => path.join(root, name)
  const socket = at('docker.sock')
  const containerdSocket = at('exec/containerd.sock')
  // The kernel limits the length of a socket path, and containerd appends ".ttrpc".
  if (containerdSocket.length > 100) throw new Error(`${root} is too long a path for an engine's sockets.`)

  await mkdir(at('exec'), { recursive: true })
  const bridge = host ? undefined : await claimBridge()
  const cgroup = `submarine-${path.basename(root)}-${process.pid}`
  await writeFile(at('containerd.toml'), containerdConfig({ root, socket: containerdSocket }))
  await writeFile(
    at('daemon.json'),
    JSON.stringify({
      ...dockerConfig({ root, socket, containerdSocket, cgroup, bridge }),
      ...(isCurrent && { features: { 'containerd-snapshotter': true }, 'cdi-spec-dirs': [at('cdi')] }),
    }),
  )

  const imageDirectory = at(isCurrent ? 'containerd' : 'data')
  if (options.imageDisk)
    await exec('mount', [
      '--mkdir',
      '-t',
      'tmpfs',
      '-o',
      `size=${options.imageDisk}`,
      'images',
      imageDirectory,
    ])
  const spawnContainerd = () =>
    start('containerd', ['--config', at('containerd.toml')], at('containerd.log'), programs)
  let containerd = spawnContainerd()
  const startDockerd = () =>
    start('dockerd', ['--config-file', at('daemon.json')], at('dockerd.log'), programs)
  // After a refused connection to containerd, dockerd answers pings but fails other requests for a while.
  // If containerd has not started, the check of the engine below reports that.
  await waitUntilReady({ ping: () => connectTo(containerdSocket) }, [containerd]).catch(() => undefined)
  let dockerd = startDockerd()
  const docker = new Docker({ socketPath: socket })

  const stop = async () => {
    // If the removal fails, the steps below clean up anyway.
    await removeContainers(docker).catch(() => undefined)
    await removeNetworks(docker).catch(() => undefined)
    await end(dockerd)
    await killCgroup(cgroup)
    await end(containerd)
    await killShims(containerdSocket)
    await unmountBelow(root)
    await removeCgroup(cgroup)
    await bridge?.remove()
    for (const name of ['data', 'exec', 'containerd'])
      await rm(at(name), { recursive: true, force: true, maxRetries: 10 })
    await rm(socket, { force: true })
  }
  try {
    await waitUntilReady(docker, [containerd, dockerd])
  } catch (error) {
    const log = await readFile(at('dockerd.log'), 'utf8').catch(() => '')
    await stop()
    throw new Error(`No Docker Engine came up: ${String(error)}\n${log.slice(-3000)}`, { cause: error })
  }
  const gateway = bridge ? `${bridge.prefix}.1` : await bridgeGateway(docker)
  const ended = async (signal: 'SIGTERM' | 'SIGKILL') => {
    const exited = once(dockerd, 'exit')
    dockerd.kill(signal)
    await exited
  }
  const crash = () => ended('SIGKILL')
  const revive = async () => {
    await rm(at('docker.pid'), { force: true })
    dockerd = startDockerd()
    await waitUntilReady(docker, [containerd, dockerd])
  }
  const restart = async (whileDown?: () => Promise<void>) => {
    await ended('SIGTERM')
    await whileDown?.()
    await revive()
  }
  const startContainerd = async () => {
    containerd = spawnContainerd()
    await waitUntilReady({ ping: () => connectTo(containerdSocket) }, [containerd])
  }
  const reload = async (settings: object) => {
    const before = JSON.parse(await readFile(at('daemon.json'), 'utf8')) as object
    await writeFile(at('daemon.json'), JSON.stringify({ ...before, ...settings }))
    dockerd.kill('SIGHUP')
  }
  const pid = () => dockerd.pid ?? 0
  return {
    socket,
    docker,
    gateway,
    stop,
    crash,
    revive,
    restart,
    stopContainerd: () => end(containerd),
    startContainerd,
    reload,
    imageDirectory,
    get pid() {
      return pid()
    },
  }
}

/** Our own file in place of /etc/docker/daemon.json, which would clash with flags. */
function dockerConfig(options: {
  root: string
  socket: string
  containerdSocket: string
  cgroup: string
  bridge: Bridge | undefined
}) {
  return {
    'data-root': path.join(options.root, 'data'),
    'exec-root': path.join(options.root, 'exec'),
    pidfile: path.join(options.root, 'docker.pid'),
    hosts: [`unix://${options.socket}`],
    // Otherwise dockerd would use the machine's containerd where one runs, and share its containers.
    containerd: options.containerdSocket,
    // All containers share a parent cgroup, so that the cleanup finds every one.
    'cgroup-parent': `/${options.cgroup}`,
    // systemd, the default on cgroup v2, would not let the engine choose that cgroup.
    'exec-opts': ['native.cgroupdriver=cgroupfs'],
    ...(options.bridge && {
      // docker0 belongs to the machine's own Docker.
      bridge: options.bridge.name,
      // The machine's firewall and forwarding rules are shared with other engines. Without them, containers
      // still reach the machine and each other, and docker-proxy publishes ports. Only external networks are
      // unreachable. On a simulated host, the engine sets up its rules as usual.
      iptables: false,
      ip6tables: false,
      'ip-forward': false,
      'ip-masq': false,
      // The agents of this engine must leave the machine's firewall alone too.
      labels: ['submarine.firewall=off'],
    }),
  }
}

function containerdConfig({ root, socket }: { root: string; socket: string }) {
  // The Kubernetes interface and NRI would listen on a port and a socket of the machine; devmapper only warns.
  return `version = 2
root = "${path.join(root, 'containerd')}"
state = "${path.join(root, 'exec/containerd')}"
disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.nri.v1.nri", "io.containerd.snapshotter.v1.devmapper"]
[grpc]
  address = "${socket}"
`
}

/** Starts a daemon that exits with this process, even if this process is killed. */
function start(
  name: string,
  args: string[],
  log: string,
  { wrap, directories }: { wrap: (line: string[]) => string[]; directories: (string | undefined)[] },
): ChildProcess {
  // containerd's own unit has set no limit of open files since version 2, which leaves systemd's soft limit of 1,024.
  const line = ['prlimit', '--nofile=1024:', 'setpriv', '--pdeathsig', 'TERM', name, ...args]
  const [command = name, ...rest] = wrap(line)
  const output = openSync(log, 'a')
  const path = [...directories, process.env['PATH'], '/usr/sbin', '/sbin'].filter(Boolean).join(':')
  const child = spawn(command, rest, {
    stdio: ['ignore', output, output],
    // Docker 29 refuses older versions of the API, and older engines ignore this variable.
    env: { ...process.env, PATH: path, DOCKER_MIN_API_VERSION: '1.44' },
  })
  closeSync(output)
  return child
}

async function connectTo(socket: string) {
  const connection = connect(socket)
  await once(connection, 'connect')
  connection.destroy()
}

async function waitUntilReady(server: { ping(): Promise<unknown> }, daemons: ChildProcess[]) {
  const deadline = Date.now() + 60_000
  for (;;) {
    const pingError = await server.ping().then(
      () => undefined,
      (error: Error) => error,
    )
    if (!pingError) return
    if (!daemons.every(isRunning)) throw new Error('a daemon ended')
    if (Date.now() > deadline) throw pingError
    await delay(100)
  }
}

async function bridgeGateway(docker: Docker) {
  const network = (await docker.getNetwork('bridge').inspect()) as { IPAM: { Config: { Gateway: string }[] } }
  return network.IPAM.Config[0]?.Gateway ?? ''
}

/** Tries to remove every container, and ignores failures. */
export async function removeContainers(docker: Docker): Promise<void> {
  const containers = await docker.listContainers({ all: true })
  const remove = ({ Id }: { Id: string }) => docker.getContainer(Id).remove({ force: true, v: true })
  // Some containers may already be in removal.
  await Promise.allSettled(containers.map(remove))
}

/** Removes custom networks, whose bridges would outlive the engine. */
async function removeNetworks(docker: Docker) {
  const networks = await docker.listNetworks({ filters: { type: ['custom'] } })
  await Promise.allSettled(networks.map(({ Id }) => docker.getNetwork(Id).remove()))
}

function isRunning(child: ChildProcess) {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null
}

async function end(child: ChildProcess) {
  if (!isRunning(child)) return
  const exited = once(child, 'exit')
  child.kill('SIGTERM')
  const killTimer = setTimeout(() => child.kill('SIGKILL'), 30_000)
  await exited
  clearTimeout(killTimer)
}

/** Returns the possible directories of a cgroup: one on cgroup v2, one per controller on v1. */
async function cgroupDirectories(name: string) {
  const directories = [path.join('/sys/fs/cgroup', name)]
  for (const controller of await readdir('/sys/fs/cgroup'))
    directories.push(path.join('/sys/fs/cgroup', controller, name))
  return directories
}

/** Ends containers that a killed engine left running. */
async function killCgroup(name: string) {
  for (const directory of await cgroupDirectories(name)) {
    const names = await readdir(directory, { recursive: true }).catch(() => [])
    for (const file of names.filter((one) => path.basename(one) === 'cgroup.procs')) {
      const pids = await readFile(path.join(directory, file), 'utf8').catch(() => '')
      for (const pid of pids.split('\n').filter(Boolean)) kill(Number(pid))
    }
  }
}

/** Kills the containerd shims, which have the containerd socket on their command line. */
async function killShims(containerdSocket: string) {
  const lineOf = (pid: string) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')
  for (const pid of await readdir('/proc')) {
    if (!/^\d+$/.test(pid)) continue
    const line = await lineOf(pid)
    if (!line.includes('containerd-shim') || !line.split('\0').includes(containerdSocket)) continue
    kill(Number(pid))
    while ((await lineOf(pid)) === line) await delay(10)
  }
}

function kill(pid: number) {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Unmounts the network namespaces and container file systems that Docker leaves behind. */
async function unmountBelow(root: string) {
  const mounts = await readFile('/proc/self/mounts', 'utf8')
  const points = mounts.split('\n').map((line) => line.split(' ')[1] ?? '')
  for (const point of points.filter((one) => one.startsWith(`${root}/`)).reverse())
    await exec('umount', ['-l', point])
}

/** Kills the processes in a cgroup and removes it. Retries while it is busy with exiting processes. */
export async function removeCgroup(name: string) {
  const deadline = Date.now() + 30_000
  for (const directory of await cgroupDirectories(name))
    while (!(await removeDirectories(directory))) {
      if (Date.now() > deadline) throw new Error(`${directory} is still in use`)
      await killCgroup(name)
      await delay(50)
    }
}

async function removeDirectories(directory: string): Promise<boolean> {
  const inside = await readdir(directory, { withFileTypes: true, recursive: true }).catch(() => [])
  const directories = inside
    .filter((one) => one.isDirectory())
    .map((one) => path.join(one.parentPath, one.name))
  let gone = true
  for (const each of [...directories.sort().reverse(), directory]) {
    const error = await rmdir(each).catch((cause: NodeJS.ErrnoException) => cause)
    if (error?.code === 'EBUSY') gone = false
    else if (error && !['ENOENT', 'ENOTDIR'].includes(error.code ?? '')) throw error
  }
  return gone
}
