// Resolves pip requirements with uv, because pip would evaluate markers for this computer.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { parse, stringify } from 'smol-toml'
import { UsageError } from '../failure.ts'
import type { Collection } from './collection.ts'
import { machineOf, type Target } from './distribution.ts'
import { ProgramError } from './program.ts'
import { openUv, type Uv } from './uv.ts'

/** Packages that are installed together. */
export interface Requirements {
  /** The lines of a requirements file. */
  readonly lines: readonly string[]
  /** A project's file, which uv reads instead of `lines`. Its local packages come with the code of a run. */
  readonly file?: string | undefined
  /** Requirements in addition to `lines` or `file`. */
  readonly added?: readonly string[]
  /** The directory whose uv settings apply, such as `exclude-newer`. */
  readonly project?: string | undefined
  /** The lines are the pins of a lock. Dates and the project's settings then apply only to build requirements. */
  readonly isLocked?: boolean
  readonly constraints?: readonly string[]
  /** Packages that are installed already. They and their own dependencies are left out. */
  readonly provided?: readonly string[]
  /** More arguments for `uv pip compile`. */
  readonly options?: readonly string[]
  /** Whether the code of source distributions may run on this computer. */
  readonly mayBuild: boolean
}

/** The fields of pylock.toml (PEP 751) that we use. */
export type LockedFile = { url?: string; path?: string; size?: number; hashes?: { sha256?: string } }
export type Locked = {
  name: string
  version?: string
  wheels?: LockedFile[]
  directory?: { path: string }
} & Partial<Record<'sdist' | 'archive', LockedFile>>

type Pin = { name: string; version: string }

/** Older build backends do not start on Python 3.12, which this computer may have. */
const python312Since = '2023-11-01T00:00:00Z'

/** Returns the options of uv that give the common build backends another date. */
export const backendsAsOf = (time: string): string[] =>
  ['setuptools', 'wheel', 'poetry-core', 'flit-core'].map((name) => `--exclude-newer-package=${name}=${time}`)

/** uv exits with 1 if it finds no solution or cannot build a package, and with 2 for other errors. */
const isUnsolved = (error: unknown) => error instanceof ProgramError && error.exitCode === 1

export class Resolver {
  readonly #collection: Collection
  #uv: Promise<Uv> | undefined

  constructor(collection: Collection) {
    this.#collection = collection
  }

  readonly uv: Uv = async (args, options) => (await (this.#uv ??= openUv(this.#collection)))(args, options)

  /** Returns the packages that an image with a current glibc gets, or undefined if there is no solution. */
  probe(wanted: Requirements, target: Target): Promise<Locked[] | undefined> {
    return this.#compile(wanted, target, [], 39).catch((error: unknown) => {
      if (isUnsolved(error)) return undefined
      throw error
    })
  }

  /** Wheels for glibc 2.28 run in almost every image, but some packages have only newer ones. */
  async resolve(wanted: Requirements, target: Target, preferred: Pin[]): Promise<Locked[]> {
    const sources = (packages: Locked[]) => packages.filter(({ wheels, sdist }) => sdist && !wheels).length
    const portable = this.#compile(wanted, target, preferred, 28)
    const count = await portable.then(sources, () => Infinity)
    const newer = count
      ? await this.#compile(wanted, target, preferred, 39).catch(() => undefined)
      : undefined
    if (!newer || sources(newer) >= count) return portable.catch(explain)
    this.#collection.terminal.err(
      'warning: Some of these wheels need an image with a glibc newer than 2.28.\n',
    )
    return newer
  }

  /** `glibc` is the minor version. */
  async #compile(wanted: Requirements, target: Target, preferred: Pin[], glibc: number): Promise<Locked[]> {
    const { work, settings } = this.#collection
    const {
      lines,
      file,
      project = work,
      isLocked,
      constraints = [],
      provided = [],
      options = [],
      mayBuild,
    } = wanted
    const write = async (name: string, content: readonly string[]) => {
      await writeFile(path.join(work, name), content.join('\n'))
      return path.join(work, name)
    }
    settings.learnLogins(lines)
    // uv keeps the versions that it finds in its output file.
    const packages = preferred.map(({ name, version }) => ({ name, version: version.split('+')[0] }))
    const output = await write('pylock.toml', [
      stringify({ 'lock-version': '1.0', 'created-by': 'submarine', packages }),
    ])
    const args = [
      ...['pip', 'compile', '--quiet', '--output-file', output],
      file ?? (await write('requirements.in', lines)),
      await write('added.in', wanted.added ?? []),
      ...['--constraints', await write('constraints.txt', constraints)],
      ...['--excludes', await write('excludes.txt', provided)],
      // Without a patch version, uv assumes 0, which packages such as pandas exclude.
      ...['--python-version', `${target.python}.99`],
      ...['--python-platform', `${machineOf(target.arch)}-manylinux_2_${glibc}`],
      ...options,
      ...dateOptions(wanted, target),
      ...(mayBuild ? [] : ['--no-build']),
    ]
    const hasIndex = lines.some((line) => /^(-i|--index-url|--no-index)/.test(line))
    const env = {
      UV_INDEX_URL: undefined,
      UV_DEFAULT_INDEX: hasIndex ? undefined : settings.index,
      UV_EXTRA_INDEX_URL: this.#collection.terminal.env.UV_EXTRA_INDEX_URL ?? settings.pip('extra-index-url'),
    }
    const run = (more: string[]) => this.uv([...args, ...more], { cwd: isLocked ? work : project, env })
    await run([]).catch((error: unknown) => {
      if (!isUnsolved(error) || !mayBuild || !target.asOf || target.asOf > python312Since) throw error
      return run(backendsAsOf(python312Since))
    })
    return (parse(await readFile(output, 'utf8'))['packages'] ?? []) as Locked[]
  }
}

/** As in builds, a pin such as torch==1.12.1+cu113 needs no date, and its index may have none. */
function dateOptions({ lines, isLocked }: Requirements, { asOf }: Target): string[] {
  if (!asOf || isLocked) return []
  const exact = lines.flatMap((line) => /^([\w.-]+) *===? *[\w.]+\+\w/.exec(line)?.[1] ?? [])
  return ['--exclude-newer', asOf, ...exact.map((name) => `--exclude-newer-package=${name}=false`)]
}

/** Throws uv's error, with advice if there is any. */
function explain(error: Error): never {
  if (/has no publish time|filtered by `exclude-newer`(?![^]*published\s+at)/.test(error.message))
    throw new UsageError(
      error.message,
      'A date needs a package index that lists upload dates (PEP 700), such as PyPI. Set UV_DEFAULT_INDEX to one.',
    )
  if (!error.message.includes('--no-build')) throw error
  throw new UsageError(
    error.message.replace(/\s*hint: .*/s, ''),
    'A package without a wheel runs its own code on this computer. If you trust it, add --allow-build.',
  )
}
