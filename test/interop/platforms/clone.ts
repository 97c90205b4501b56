// A clone that resembles one on Windows: no file is executable, and npm has installed no package for a Linux agent.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'

const exec = promisify(execFile)

export interface Built {
  readonly archives: string[]
  readonly progress: string
}

/** Copies the repository's files without their modes. */
export async function copySources(directory: string): Promise<void> {
  const { stdout } = await exec('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'])
  for (const name of stdout.split('\0').filter((one) => existsSync(one))) {
    await mkdir(path.dirname(path.join(directory, name)), { recursive: true })
    await writeFile(path.join(directory, name), await readFile(name), { mode: 0o600 })
  }
}

export class Clone {
  readonly #directory: string

  private constructor(directory: string) {
    this.#directory = directory
  }

  /** Installs the packages of macOS. Only the bundler's own bindings are those of this machine, so that it can run. */
  static async create(directory: string): Promise<Clone> {
    await copySources(directory)
    await exec('npm', ['ci', '--os=darwin', '--cpu=arm64'], { cwd: directory })
    const { stdout: linuxOnly } = await exec(
      'find',
      ['node_modules', '-maxdepth', '2', '-name', '*-linux-*'],
      { cwd: directory },
    )
    if (linuxOnly) throw new Error(`npm installed packages for Linux:\n${linuxOnly}`)
    for (const name of ['@rolldown/binding-linux-x64-gnu', 'lightningcss-linux-x64-gnu'])
      await exec('cp', ['-R', `node_modules/${name}`, path.join(directory, 'node_modules', name)])
    return new Clone(directory)
  }

  /** Builds as `cluster create` does. */
  async build(architectures: string[]): Promise<Built> {
    const script = `
      const { buildBundles } = await import('./cli/hosts/build-bundles.ts')
      const { processTerminal } = await import('./cli/terminal.ts')
      // The whole CLI must load too.
      await import('./cli/commands/cluster/hosts.ts')
      console.log(JSON.stringify(await buildBundles(processTerminal(), ${JSON.stringify(architectures)})))`
    const { stdout, stderr } = await exec(process.execPath, ['--input-type=module', '-e', script], {
      cwd: this.#directory,
    })
    return { archives: JSON.parse(stdout) as string[], progress: stderr }
  }
}
