import { execFile } from 'node:child_process'
import { mkdir, readdir, readFile, readlink, rename, rm, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { promisify } from 'node:util'
import { extract } from 'tar'
import { compareVersions } from '../../contract/index.ts'
import { syncFolder, whenAbsent } from '../store/disk.ts'

/**
 * Versions of the agent beside the one that its package installed, in `<data>/versions`:
 *
 *     0.2.0/      as it lies in the tar
 *     current     a link to the one to be started; none: the package's own
 *     trial       the version that has still to show that it comes up, and where `current` led before
 *     starts      how often it was started
 *     failed      the version that did not, and why
 *
 * `bin/start-agent` reads them, and goes back by itself: it works whatever is wrong with a version.
 */
export class Versions {
  readonly #directory: string
  /** The version that the package installed. */
  readonly #installed: string

  private constructor(directory: string, installed: string) {
    this.#directory = directory
    this.#installed = installed
  }

  /** Opens the version store. Returns undefined if the agent was not started by `start-agent`. */
  static async open(env: NodeJS.ProcessEnv): Promise<Versions | undefined> {
    const { SUBMARINE_VERSIONS: directory, SUBMARINE_INSTALLED: installed } = env
    if (!directory || !installed) return undefined
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const versions = new Versions(directory, installed)
    // Tasks and sandboxes run these files as other users, but the previous version unpacked them with the service's umask.
    const current = await versions.#current()
    if (current && (await versions.has(current)) && current !== installed)
      await promisify(execFile)('chmod', ['-R', 'go+rX', path.join(directory, current)])
    return versions
  }

  has(version: string): Promise<boolean> {
    if (version === this.#installed) return Promise.resolve(true)
    return readFile(path.join(this.#directory, version, 'SHA256SUMS')).then(
      () => true,
      () => false,
    )
  }

  /** Returns why this version would not be started even if installed, or undefined if it would. */
  refusal(version: string): string | undefined {
    if (compareVersions(version, this.#installed) >= 0) return undefined
    return `the installed package (${this.#installed}) takes precedence; install the ${version} package on this node`
  }

  /** Installs a version atomically from its tar.gz file, after checking that it runs on this host. */
  async install(version: string, content: Readable): Promise<void> {
    const staging = path.join(this.#directory, `${version}.new`)
    await rm(staging, { recursive: true, force: true })
    await mkdir(staging)
    try {
      await extract({ input: content, cwd: staging, strip: 1, strict: true, preserveOwner: false })
      await this.#prove(version, staging)
      // After a power failure, the files would otherwise be empty.
      await promisify(execFile)('sync', ['--file-system', staging])
      await rm(path.join(this.#directory, version), { recursive: true, force: true })
      await rename(staging, path.join(this.#directory, version))
      await syncFolder(this.#directory)
    } finally {
      await rm(staging, { recursive: true, force: true })
    }
  }

  /** Checks that the version runs on this host, before the agent restarts for it. */
  async #prove(version: string, directory: string): Promise<void> {
    const program = path.join(directory, 'bin/submarine')
    const { stdout } = await promisify(execFile)(program, ['--version'], { timeout: 60_000 })
    if (stdout.trim() !== version)
      throw new Error(
        `the installed agent reports version ${JSON.stringify(stdout.trim())}, expected ${version}`,
      )
  }

  /** Selects this version for the next start. It is on trial until `confirm` is called. */
  async switchTo(version: string): Promise<void> {
    const before = (await this.#current()) ?? ''
    await rm(this.#at('starts'), { force: true })
    await rm(this.#at('failed'), { force: true })
    await this.#write('trial', `${version}\n${before}\n`)
    await this.#link(version === this.#installed ? undefined : version)
  }

  /** Confirms that the version started, and deletes all versions except it and the previous one. */
  async confirm(version: string): Promise<void> {
    const trial = await this.#read('trial')
    if (trial === undefined) return
    const [, before = ''] = trial.split('\n')
    await rm(this.#at('trial'), { force: true })
    await rm(this.#at('starts'), { force: true })
    await syncFolder(this.#directory)
    for (const name of await readdir(this.#directory))
      if (/^\d+\.\d+\.\d+(\.new)?$/.test(name) && ![version, before].includes(name))
        await rm(this.#at(name), { recursive: true, force: true })
  }

  /** Returns the version that failed to start, until the failure has been reported. */
  async failed(): Promise<{ version: string; message: string } | undefined> {
    const [version, message = ''] = (await this.#read('failed'))?.split('\n') ?? []
    return version ? { version, message } : undefined
  }

  async forgetFailed(): Promise<void> {
    await rm(this.#at('failed'), { force: true })
  }

  async #current(): Promise<string | undefined> {
    return readlink(this.#at('current')).catch(whenAbsent)
  }

  async #link(version: string | undefined): Promise<void> {
    if (version === undefined) await rm(this.#at('current'), { force: true })
    else {
      await rm(this.#at('current.new'), { force: true })
      await symlink(version, this.#at('current.new'))
      await rename(this.#at('current.new'), this.#at('current'))
    }
    await syncFolder(this.#directory)
  }

  #read(name: string): Promise<string | undefined> {
    return readFile(this.#at(name), 'utf8').catch(whenAbsent)
  }

  async #write(name: string, text: string): Promise<void> {
    await writeFile(this.#at(`${name}.new`), text, { flush: true })
    await rename(this.#at(`${name}.new`), this.#at(name))
    await syncFolder(this.#directory)
  }

  #at(name: string): string {
    return path.join(this.#directory, name)
  }
}
