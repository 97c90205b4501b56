// A new user's computer: an empty home directory, a few standard programs, no Node.js and no root.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, chown, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { Agent, fetch } from 'undici'
import type { CliInstallCommands } from '../../contract/api/routes/cli.ts'

const programs = ['sh', 'curl', 'uname', 'tr', 'sed', 'cat', 'chmod', 'ln', 'mkdir', 'mktemp', 'mv', 'rm']
const nobody = 65_534

/** Returns the install commands that the console at `origin` shows. */
export async function installCommands(origin: string): Promise<CliInstallCommands> {
  const dispatcher = new Agent({ connect: { rejectUnauthorized: false } })
  try {
    return (await (await fetch(`${origin}/api/v2/cli`, { dispatcher })).json()) as CliInstallCommands
  } finally {
    await dispatcher.close()
  }
}

export class Laptop {
  readonly home: string
  readonly env: Record<string, string>
  readonly #directory: string
  readonly #user: { uid?: number; gid?: number }

  private constructor(directory: string, user: { uid?: number; gid?: number }) {
    this.#directory = directory
    this.#user = user
    this.home = path.join(directory, "Ana O'Neil $HOME")
    // The proxy does not exist, and must not be used for a cluster on the LAN.
    this.env = {
      HOME: this.home,
      PATH: `${directory}/bin`,
      SHELL: '/bin/zsh',
      https_proxy: 'http://127.0.0.1:1',
    }
  }

  /** Under root, commands run as `nobody`, unless `keepUser` is set because they need programs in the checkout. */
  static async create({ keepUser = false } = {}): Promise<Laptop> {
    const directory = await mkdtemp('/tmp/submarine-laptop-')
    await chmod(directory, 0o755)
    const switchesUser = process.getuid?.() === 0 && !keepUser
    const laptop = new Laptop(directory, switchesUser ? { uid: nobody, gid: nobody } : {})
    await mkdir(laptop.home)
    if (switchesUser) await chown(laptop.home, nobody, nobody)
    await mkdir(path.join(directory, 'bin'))
    for (const name of programs)
      await laptop.link(name, existsSync(`/usr/bin/${name}`) ? `/usr/bin/${name}` : `/bin/${name}`)
    return laptop
  }

  /** The start of a command line that runs as this computer's user. */
  get asUser(): string[] {
    const { uid, gid } = this.#user
    return uid === undefined ? [] : ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups']
  }

  /** Adds an existing program to the PATH. */
  async link(name: string, target: string): Promise<void> {
    await symlink(target, path.join(this.#directory, 'bin', name))
  }

  /** Replaces a program on the PATH with a shell script. */
  async script(name: string, text: string): Promise<void> {
    const file = path.join(this.#directory, 'bin', name)
    await rm(file, { force: true })
    await writeFile(file, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  }

  pretendToBeMac(): Promise<void> {
    return this.script('uname', '[ "$1" = -s ] && echo Darwin || echo arm64')
  }

  /** Runs a command line, and returns its exit code and its stdout followed by its stderr. */
  run(line: string, shell = ['/bin/sh', '-c']): Promise<{ code: number; out: string }> {
    const [program = '', ...args] = shell
    return new Promise((resolve) => {
      const options = { cwd: this.home, env: this.env, ...this.#user }
      execFile(program, [...args, line], options, (error, stdout, stderr) =>
        resolve({ code: error ? Number(error.code ?? -1) : 0, out: stdout + stderr }),
      ).stdin?.end()
    })
  }

  remove(): Promise<void> {
    return rm(this.#directory, { recursive: true, force: true })
  }
}
