// Installs and runs the servers of this suite.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync } from 'node:fs'
import { mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { createCa, createKeyAndRequest, signNode } from '../../../agent/pki/crypto/ca.ts'
import type { Host } from '../../docker/lan.ts'

export const exec = promisify(execFile)

const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/servers')

/** Returns a cached directory that `install` has filled. A new `version` installs again. */
export async function installed(version: string, install: (directory: string) => Promise<unknown>) {
  const directory = path.join(cache, createHash('sha256').update(version).digest('hex').slice(0, 16))
  if (existsSync(directory)) return directory
  await mkdir(cache, { recursive: true })
  const partial = await mkdtemp(`${directory}-`)
  try {
    await install(partial)
    if (!existsSync(directory)) await rename(partial, directory)
  } finally {
    await rm(partial, { recursive: true, force: true })
  }
  return directory
}

/** The processes of one server on a host, and their temporary directory. */
export class Daemons {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'submarine-server-'))
  readonly #host: Host
  readonly #children: ChildProcess[] = []
  #output = ''

  constructor(host: Host) {
    this.#host = host
  }

  start(line: string[]): void {
    const [command = '', ...args] = this.#host.command(['setpriv', '--pdeathsig', 'KILL', ...line])
    const child = spawn(command, args, { cwd: this.directory, stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (part: Buffer) => (this.#output = (this.#output + part.toString()).slice(-8000)))
    this.#children.push(child)
  }

  /** Waits until `probe` succeeds. Stops the server and throws its output if it exits or takes two minutes. */
  async ready(probe: () => Promise<unknown>): Promise<void> {
    const deadline = performance.now() + 120_000
    for (;;) {
      try {
        return void (await probe())
      } catch (cause) {
        if (performance.now() < deadline && this.#children.every(isRunning)) await sleep(200)
        else {
          await this.stop()
          throw new Error(`The server did not start:\n${this.#output}`, { cause })
        }
      }
    }
  }

  /** Writes key.pem and cert.pem for the host's address, and returns the certificate of their CA. */
  async certify(): Promise<string> {
    const ca = await createCa('storage')
    const { key, request } = await createKeyAndRequest()
    const hosts = [this.#host.address]
    const cert = await signNode({ ca, request, cluster: 'storage', member: 1, name: 'storage', hosts })
    await writeFile(path.join(this.directory, 'key.pem'), key)
    await writeFile(path.join(this.directory, 'cert.pem'), cert)
    return ca.cert
  }

  readonly stop = async (): Promise<void> => {
    for (const child of this.#children)
      if (isRunning(child) && child.kill('SIGKILL')) await once(child, 'exit')
    await rm(this.directory, { recursive: true, force: true })
  }
}

const isRunning = (child: ChildProcess) => child.exitCode === null && child.signalCode === null
