import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createWriteStream, statfsSync, type WriteStream } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { findNode } from '../../cli/pinned-node.js'
import { type Engine, startEngine } from '../docker/engine.ts'
import type { Host } from '../docker/lan.ts'
import { buildPythonImage } from '../interop/serving/programs.ts'
import { faketime } from '../setup/needs.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
/** The tmpfs size limit, which allocates nothing. It is above the agent's low-disk threshold. */
const diskKiB = 6 * 1024 ** 2
const restartMs = 500
const faultGraceMs = 10_000

export interface AgentOptions {
  readonly host: Host
  readonly folder: string
  readonly name: string
  readonly password: string
}

/** A real agent with its own network, disk and clock. It restarts whenever it exits. */
export class ChaosAgent {
  readonly name: string
  readonly host: Host
  readonly disk: string
  readonly logFile: string
  /** Exits that no injected fault explains. */
  readonly surprises: string[] = []
  starts = 0
  readonly #clockFile: string
  readonly #password: string
  /** Runs the sessions. Its own files are not on the disk that fills up. */
  #engine: Engine | undefined
  #log: WriteStream | undefined
  #process: ChildProcess | undefined
  /** The active faults that may make the agent exit. */
  readonly #excuses = new Set<string>()
  /** Whether the current process was exposed to a fault that may make it exit. */
  #isExcused = false
  #isDown = false
  #stopped = false

  constructor({ host, folder, name, password }: AgentOptions) {
    this.name = name
    this.host = host
    this.disk = join(folder, name)
    this.logFile = join(folder, `${name}.log`)
    this.#clockFile = join(folder, `${name}.clock`)
    this.#password = password
  }

  get origin(): string {
    return `https://${this.host.address}:7460`
  }
  get data(): string {
    return join(this.disk, 'data')
  }
  get pid(): number | undefined {
    return this.running ? this.#process?.pid : undefined
  }
  get running(): boolean {
    return this.#process?.exitCode === null && this.#process.signalCode === null
  }

  async prepare(): Promise<void> {
    await mkdir(this.disk, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskKiB}k`, 'tmpfs', this.disk])
    await this.setClock(0)
    this.#log = createWriteStream(this.logFile, { flags: 'a' })
    this.#engine = await startEngine({ root: `${this.disk}-docker`, host: this.host })
    await buildPythonImage(this.#engine.docker, '/usr/bin')
  }

  /** Starts the agent. Only the first start passes arguments: --create or --join. */
  start(firstStartArgs: readonly string[] = []): void {
    const listen = `${this.host.address}:7460`
    const line = this.host.command([
      findNode(),
      'cli/index.ts',
      'agent',
      'start',
      '--data',
      this.data,
      '--name',
      this.name,
      '--bind',
      '0.0.0.0:7460',
      '--advertise',
      listen,
      '--docker-socket',
      this.#engine?.socket ?? '',
      '--process-runtime',
      '--share-cpu',
      '2',
      '--share-memory',
      '4Gi',
      ...firstStartArgs,
    ])
    const [program = '', ...args] = line
    const child = spawn(program, args, {
      cwd: root,
      env: {
        ...process.env,
        SUBMARINE_ADMIN_PASSWORD: this.#password,
        LD_PRELOAD: faketime,
        FAKETIME_TIMESTAMP_FILE: this.#clockFile,
        FAKETIME_CACHE_DURATION: '1',
        // Timers use the monotonic clock, which a real clock jump does not affect.
        FAKETIME_DONT_FAKE_MONOTONIC: '1',
      },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    this.starts++
    this.#isExcused = this.#excuses.size > 0
    if (this.#log) for (const stream of [child.stdout, child.stderr]) stream.pipe(this.#log, { end: false })
    child.once('exit', (code, signal) => this.#ended(code, signal))
    this.#process = child
  }

  /** Restarts the agent as an init system would, unless a fault keeps it down. */
  #ended(code: number | null, signal: NodeJS.Signals | null): void {
    this.#log?.write(
      `--- ended: ${signal ?? code} (${[...this.#excuses].join(', ') || (this.#isExcused ? 'a fault just before' : 'no fault explains it')})\n`,
    )
    if (this.#stopped) return
    if (!this.#isExcused) this.surprises.push(`${this.name} ended with ${signal ?? code}`)
    setTimeout(() => {
      if (!this.#isDown && !this.#stopped && !this.running) this.start()
    }, restartMs)
  }

  /** Attributes exits and failed starts to this fault from now on. */
  excuse(fault: string): void {
    this.#excuses.add(fault)
    this.#isExcused = true
  }

  /** Ends a fault. It still explains an exit of the current process for a short time, but not of a later process. */
  takeBack(fault: string): void {
    this.#excuses.delete(fault)
    const { pid } = this
    setTimeout(() => {
      if (this.pid === pid && this.#excuses.size === 0) this.#isExcused = false
    }, faultGraceMs).unref()
  }

  /** Sends SIGKILL. The agent stays down until `revive`. */
  async kill(): Promise<void> {
    this.#isDown = true
    this.excuse('killed')
    await this.#end('SIGKILL')
  }

  revive(): void {
    this.#isDown = false
    this.takeBack('killed')
    if (!this.running) this.start()
  }

  pause(): void {
    this.#process?.kill('SIGSTOP')
  }
  resume(): void {
    this.#process?.kill('SIGCONT')
  }

  /** Sets the offset of the agent's wall clock, in seconds. */
  async setClock(seconds: number): Promise<void> {
    await writeFile(this.#clockFile, `${seconds < 0 ? '' : '+'}${seconds}\n`)
  }

  /** Shrinks the disk until only 64 KiB are free. */
  fillDisk(): void {
    for (let tries = 1; ; tries++) {
      const { blocks, bfree, bsize } = statfsSync(this.disk)
      const used = Math.ceil(((blocks - bfree) * bsize) / 1024)
      try {
        this.#resizeDisk(used + 64)
        return
      } catch (error) {
        // The agent may have written more since, and a file system cannot shrink below its used size.
        if (tries === 20) throw error
      }
    }
  }
  freeDisk(): void {
    this.#resizeDisk(diskKiB)
  }
  #resizeDisk(kib: number): void {
    execFileSync('mount', ['-o', `remount,size=${kib}k`, this.disk], { stdio: 'pipe' })
  }

  log(): Promise<string> {
    return readFile(this.logFile, 'utf8').catch(() => '')
  }

  async stop(): Promise<void> {
    this.#stopped = true
    await this.#end('SIGKILL')
    await this.#engine?.stop()
    this.#log?.end()
  }

  removeDisk(): void {
    execFileSync('umount', ['-l', this.disk], { stdio: 'ignore' })
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#process
    if (!child || !this.running) return
    const gone = once(child, 'exit')
    child.kill(signal)
    await gone
  }
}
