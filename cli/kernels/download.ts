// Downloads the packages of a kernel for Linux. micromamba does the work, and supplies uv and pip.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFile, mkdir, readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { Exit, exitCode, UsageError } from '../failure.ts'
import type { Terminal } from '../terminal.ts'
import { packageName } from './project-requirements.ts'

export interface Target {
  readonly arch: 'x64' | 'arm64'
  /** The oldest glibc that conda packages must work with, such as 2.28. */
  readonly glibc: string
  readonly cuda?: string | undefined
}

/** An entry of a conda channel's repodata.json. */
type CondaRecord = Record<'name' | 'version' | 'fn' | 'subdir' | 'url' | 'channel', string>

const micromambaVersion = '2.9.0'

export const hashOption = / --hash[= ][\w:]+/g

/** Adds the hashes of the requirements to the pins. Pip needs those with and those without hashes in separate files. */
function withHashes(pins: string[], requirements: string[]): string[][] {
  const byName = Map.groupBy(requirements, packageName)
  const lines = pins.map(
    (pin) => pin + (byName.get(packageName(pin))?.join(' ').match(hashOption)?.join('') ?? ''),
  )
  return [...Map.groupBy(lines, (line) => line.includes(' --hash')).values()]
}

export class Downloader {
  readonly #terminal: Pick<Terminal, 'env' | 'err'>
  readonly #work: string
  readonly #target: Target
  readonly #platform: string
  #pipTools: Promise<unknown> | undefined

  /** `work` is a temporary directory. */
  constructor(terminal: Pick<Terminal, 'env' | 'err'>, work: string, target: Target) {
    this.#terminal = terminal
    this.#work = work
    this.#target = target
    this.#platform = target.arch === 'x64' ? 'linux-64' : 'linux-aarch64'
  }

  /** Writes the packages and their dependencies as a conda channel. Returns the version of its Python, such as 3.12. */
  async conda(channels: string[], packages: string[], channel: string): Promise<string | undefined> {
    const { records, locate } = await this.#fetch(channels, packages)
    for (const subdir of [this.#platform, 'noarch']) {
      await mkdir(path.join(channel, subdir), { recursive: true })
      const index: Record<'packages' | 'packages.conda', Record<string, object>> = {
        packages: {},
        'packages.conda': {},
      }
      for (const { fn, url: _, channel: __, ...record } of records.filter((one) => one.subdir === subdir)) {
        await copyFile(locate(fn), path.join(channel, subdir, path.basename(fn)))
        index[fn.endsWith('.conda') ? 'packages.conda' : 'packages'][fn] = record
      }
      await writeFile(
        path.join(channel, subdir, 'repodata.json'),
        JSON.stringify({ info: { subdir }, ...index }),
      )
    }
    return records
      .find(({ name }) => name === 'python')
      ?.version.split('.', 2)
      .join('.')
  }

  /** Returns the directory of the unpacked micromamba package for the target. */
  async micromamba(): Promise<string> {
    const { records, locate } = await this.#fetch(
      ['conda-forge'],
      [`micromamba=${micromambaVersion}`, '--no-deps'],
    )
    return locate(records[0]?.fn ?? '').replace(/\.(conda|tar\.bz2)$/, '')
  }

  /** Downloads wheels. uv chooses them, because pip would evaluate markers for this machine instead of the target. */
  async wheels(
    requirements: string[],
    constraints: string[],
    python: string,
    directory: string,
  ): Promise<void> {
    const machine = this.#target.arch === 'x64' ? 'x86_64' : 'aarch64'
    // Many projects no longer publish wheels for a glibc before 2.28.
    const minor = 28
    const tags = [
      'linux',
      'manylinux2014',
      ...Array.from({ length: minor - 4 }, (_, at) => `manylinux_2_${minor - at}`),
    ]
    await writeFile(path.join(this.#work, 'requirements.in'), [...requirements, 'pip'].join('\n'))
    await writeFile(path.join(this.#work, 'constraints.txt'), constraints.join('\n'))
    const compile = `uv pip compile requirements.in -c constraints.txt --no-header --no-annotate --index-strategy unsafe-best-match --python-version ${python} --python-platform ${machine}-manylinux_2_${minor}`
    const pins = (await this.#pipTool(compile.split(' '))).trim().split(/\r?\n/)
    const pip = async (lines: string[], args: string[]) => {
      await writeFile(
        path.join(this.#work, 'pins.txt'),
        [...requirements.filter((one) => /^--\w+-(index|url|links)/.test(one)), ...lines].join('\n'),
      )
      await this.#pipTool(['python', '-m', 'pip', ...args, '--no-deps', '-r', 'pins.txt'])
    }
    const download = [
      'download',
      '-d',
      directory,
      '--only-binary=:all:',
      `--python-version=${python}`,
      ...tags.map((tag) => `--platform=${tag}_${machine}`),
    ]
    this.#terminal.err(`Downloading ${pins.length} wheels for Python ${python} …\n`)
    for (const group of withHashes(pins, [...requirements, ...constraints]))
      await pip(group, download).catch(async () => {
        // A package without a wheel is built here, which gives a usable wheel if it is pure Python.
        for (const pin of group)
          await pip([pin], download).catch(() => pip([pin], ['wheel', '-w', directory]))
      })
  }

  /** Runs a program in the temporary directory and returns its stdout. Throws Exit with its output if it fails. */
  async run(program: string, args: string[], more: Record<string, string> = {}): Promise<string> {
    const env = { ...this.#terminal.env, CONDA_PKGS_DIRS: path.join(this.#work, 'cache'), ...more }
    const child = spawn(program, args, { cwd: this.#work, env, stdio: ['ignore', 'pipe', 'pipe'] })
    const [stdout, stderr] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ]).catch(() => {
      throw new UsageError(`${program} not found.`, 'Install it, and add it to your PATH.')
    })
    if (child.exitCode === 0) return stdout
    throw new Exit(
      exitCode.failure,
      `${(stdout + stderr).slice(-4000).trim()}\nerror: Cannot download the packages. The output above has the reason.`,
    )
  }

  async #pipTool(command: string[]): Promise<string> {
    const prefix = ['--prefix', path.join(this.#work, 'tools')]
    await (this.#pipTools ??= this.run('micromamba', [
      'create',
      '--yes',
      ...prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      'python',
      'pip',
      'uv',
    ]))
    return this.run('micromamba', ['run', ...prefix, ...command], {
      UV_NO_CACHE: '1',
      UV_PYTHON_DOWNLOADS: 'never',
    })
  }

  async #fetch(channels: string[], packages: string[]) {
    const { glibc, cuda = '', arch } = this.#target
    const options =
      `create --yes --json --download-only --override-channels --platform ${this.#platform}`.split(' ')
    const args = [
      ...options,
      '--prefix',
      path.join(this.#work, crypto.randomUUID()),
      ...channels.flatMap((one) => ['-c', one]),
      ...packages,
    ]
    const CONDA_OVERRIDE_ARCHSPEC = arch === 'x64' ? 'x86_64_v3' : 'aarch64'
    const printed = await this.run('micromamba', args, {
      CONDA_OVERRIDE_GLIBC: glibc,
      CONDA_OVERRIDE_CUDA: cuda,
      CONDA_OVERRIDE_ARCHSPEC,
    })
    const cache = path.join(this.#work, 'cache')
    const files = new Map(
      (await readdir(cache, { recursive: true })).map((file) => [path.basename(file), file]),
    )
    const { actions } = JSON.parse(printed) as { actions: { LINK: CondaRecord[] } }
    return { records: actions.LINK, locate: (name: string) => path.join(cache, files.get(name) ?? name) }
  }
}
