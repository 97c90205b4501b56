// A GPU server in a mount namespace: NVIDIA's real container toolkit, current Docker and an agent. Only the driver is a
// stand-in (driver/). Its device files lead nowhere, so CUDA cannot run.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { loadBaseImage } from '../../../agent/kinds/images/base-image.ts'
import { Lab } from '../../cluster/lab.ts'
import { type Engine, startEngine } from '../../docker/engine.ts'

const exec = promisify(execFile)

const toolkitVersion = 'v1.20.2'
const toolkitPrograms = [
  'nvidia-ctk',
  'nvidia-cdi-hook',
  'nvidia-container-runtime',
  'nvidia-container-runtime-hook',
]
const sources = path.join(import.meta.dirname, 'driver')
const libraries = `/usr/lib/${os.machine()}-linux-gnu`

/** Builds the toolkit with the machine's Go, and returns the directory of its programs. */
export async function toolkit(): Promise<string> {
  const GOBIN = path.join(import.meta.dirname, '../../../node_modules/.cache/nvidia-toolkit', toolkitVersion)
  const missing = toolkitPrograms.filter((name) => !existsSync(path.join(GOBIN, name)))
  const modules = missing.map(
    (name) => `github.com/NVIDIA/nvidia-container-toolkit/cmd/${name}@${toolkitVersion}`,
  )
  // Optimizing takes much of the build's time, and the tests run little of the code.
  const flags = ['-gcflags=all=-N -l -dwarf=false', '-ldflags=-s -w']
  if (missing.length)
    await exec('go', ['install', ...flags, ...modules], {
      env: { ...process.env, GOBIN, GOGC: '400', CGO_CFLAGS: '-O0' },
      maxBuffer: 2 ** 26,
    })
  return GOBIN
}

/** Gives the namespace its own /usr, /etc and /dev, and four GPUs with the render nodes of nvidia-drm. */
const boot = (root: string) => `
  for directory in usr etc; do
    mkdir -p ${root}/$directory/{upper,work}
    mount -t overlay -o lowerdir=/$directory,upperdir=${root}/$directory/upper,workdir=${root}/$directory/work overlay /$directory
  done
  mkdir ${root}/dev && mount -t tmpfs -o mode=755 dev ${root}/dev
  cp -a /dev/{null,zero,full,random,urandom,tty,ptmx,fd,stdin,stdout,stderr} ${root}/dev
  for directory in pts shm; do mkdir ${root}/dev/$directory && mount --bind /dev/$directory ${root}/dev/$directory; done
  mount --move ${root}/dev /dev
  mount -t tmpfs pci /sys/bus/pci/devices
  mount --make-rshared /
  mkdir /dev/dri
  mknod -m 666 /dev/nvidiactl c 195 255
  for minor in 0 1 2 3; do
    card=/sys/bus/pci/devices/0000:0$((minor + 1)):00.0 render=$((128 + minor))
    mkdir -p $card/drm/renderD$render && echo 0x10de >$card/vendor && echo 0x030200 >$card/class
    mknod -m 666 /dev/nvidia$minor c 195 $minor
    mknod -m 666 /dev/dri/renderD$render c 226 $render
  done
  # As on a server, nvidia-uvm is not loaded at boot.
  echo '#!/bin/sh
  mknod -m 666 /dev/nvidia-uvm c 510 0; mknod -m 666 /dev/nvidia-uvm-tools c 510 1' >/usr/bin/nvidia-modprobe
  chmod +x /usr/bin/nvidia-modprobe
  cc -o /usr/bin/nvidia-smi ${sources}/nvidia-smi.c`

export class GpuServer {
  readonly root: string
  /** The CDI specification, which does not exist at first. */
  readonly spec: string
  engine!: Engine
  lab!: Lab
  readonly #pid: number
  readonly #cleanUp: AsyncDisposableStack

  private constructor(root: string, pid: number, cleanUp: AsyncDisposableStack) {
    this.root = root
    this.spec = path.join(root, 'cdi/nvidia.yaml')
    this.#pid = pid
    this.#cleanUp = cleanUp
  }

  /** Starts a server with the toolkit installed, but not configured. `prepare` runs before Docker starts. */
  static async start(prepare?: (server: GpuServer) => Promise<void>): Promise<GpuServer> {
    await using cleanUp = new AsyncDisposableStack()
    const programs = await toolkit()
    const root = await mkdtemp('/tmp/n-')
    cleanUp.defer(() => rm(root, { recursive: true, force: true, maxRetries: 10 }))
    // The namespace lasts until the input of cat closes.
    const holder = spawn('unshare', ['--mount', 'cat'], { stdio: ['pipe', 'pipe', 'inherit'] })
    cleanUp.defer(async () => void (holder.stdin.end(), await once(holder, 'exit')))
    holder.stdin.write('\n')
    await once(holder.stdout, 'data')
    const server = new GpuServer(root, holder.pid ?? 0, cleanUp.move())
    try {
      await server.run(`${boot(root)}; cp ${programs}/* /usr/bin`)
      await server.installDriver('550.163.01')
      await prepare?.(server)
      await server.#startCluster()
      return server
    } catch (error) {
      await server.stop()
      throw error
    }
  }

  async #startCluster(): Promise<void> {
    const { root, wrap } = this
    await mkdir(path.dirname(this.spec), { recursive: true })
    const engine = (this.engine = await startEngine({ root, wrap, version: 'current' }))
    this.#cleanUp.defer(() => engine.stop())
    const { tag } = await loadBaseImage(engine.docker)
    const lab = (this.lab = await Lab.start({
      agents: 1,
      args: ['--share-gpu', 'all'],
      wrap,
      docker: { socket: engine.socket, image: tag },
    }))
    this.#cleanUp.defer(() => lab.stop())
  }

  readonly wrap = (line: string[]): string[] => [
    'nsenter',
    `--target=${this.#pid}`,
    '--mount',
    '--wd',
    ...line,
  ]

  /** Runs a script as root on the server, and returns its output. Throws if it fails. */
  async run(script: string): Promise<string> {
    const [command = '', ...args] = this.wrap(['bash', '-ec', script])
    return (await exec(command, args, { env: { PATH: '/usr/sbin:/usr/bin' } })).stdout
  }

  /** Installs a version of the driver. The previous libraries are removed, or else no longer match the kernel module. */
  async installDriver(version: string, { keepsPrevious = false } = {}): Promise<void> {
    const library = (name: string, file: string, ...words: string[]) =>
      `cc -shared -fPIC -Wl,-soname,${name}.so.1 -o ${this.root}/new.so ${words.join(' ')} && mv ${this.root}/new.so ${file}`
    const nvml = (file: string, flag = '') =>
      library('libnvidia-ml', file, `-DVERSION='"${version}"'`, flag, `${sources}/nvml.c`)
    await this.run(`cd ${libraries}
      previous=$(find . -maxdepth 1 -type f -name 'libnvidia-ml.so.*' -o -type f -name 'libcuda.so.*')
      ${nvml(`libnvidia-ml.so.${version}`)}
      ${library('libcuda', `libcuda.so.${version}`, '-xc /dev/null')}
      ldconfig
      for file in $previous; do ${keepsPrevious ? nvml('$file', '-DOUTDATED') : 'rm $file'}; done`)
  }

  async generateSpec(): Promise<void> {
    await this.run(`nvidia-ctk cdi generate --output=${this.spec}`)
  }

  /** Registers NVIDIA's runtime with Docker, or removes it, and restarts Docker. */
  async setRuntime(isRegistered: boolean): Promise<void> {
    const config = path.join(this.root, 'daemon.json')
    await this.run(
      isRegistered
        ? `cp ${config} ${config}.plain; nvidia-ctk runtime configure --runtime=docker --config=${config}`
        : `mv ${config}.plain ${config}`,
    )
    await this.engine.restart()
  }

  async installHookProgram(): Promise<void> {
    await this.run(`cp ${sources}/nvidia-container-cli /usr/bin`)
  }

  stop(): Promise<void> {
    return this.#cleanUp.disposeAsync()
  }
}
