// Chooses the files of pip packages. uv resolves them, because pip would evaluate markers for this computer.
import { copyFile, mkdtemp, readdir, readFile, realpath, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parse, stringify } from 'smol-toml'
import { parseDistribution, wheelsDirectory } from '../../contract/mirror/content.ts'
import { nameOf, parentOf } from '../../contract/trees/path.ts'
import { UsageError } from '../failure.ts'
import { buildRequirements, packageName } from '../kernels/project-requirements.ts'
import type { Collection } from './collection.ts'
import { buildNeeds, fitsTarget, machineOf, type Target } from './distribution.ts'
import { cachedDownload, describeFile, type RemoteFile } from './download-cache.ts'
import { openUv, type Uv } from './uv.ts'

export const hashOption = / --hash[= ][\w:]+/g

/** Packages that are installed together. */
export interface Requirements {
  /** The lines of a requirements file. */
  readonly lines: readonly string[]
  /** A project's file, which uv reads instead of `lines`. Its local packages come with the code of a run. */
  readonly file?: string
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
type LockedFile = { url?: string; path?: string; size?: number; hashes?: { sha256?: string } }
type Locked = {
  name: string
  version?: string
  wheels?: LockedFile[]
  directory?: { path: string }
} & Partial<Record<'sdist' | 'archive', LockedFile>>

type Candidate = RemoteFile & { uploadedAt: string | undefined }
type Pin = { name: string; version: string }

const pathOf = ({ name }: { name: string }) => `${wheelsDirectory}/${name}`

export class PythonPackages {
  readonly #collection: Collection
  readonly #done = new Set<string>()
  #uv: Promise<Uv> | undefined

  constructor(collection: Collection) {
    this.#collection = collection
  }

  readonly uv: Uv = async (args, options) => (await (this.#uv ??= openUv(this.#collection)))(args, options)

  /** Adds the files that the mirror lacks. Without a date, it prefers the versions that the mirror has. */
  async add(wanted: Requirements, target: Target): Promise<void> {
    const key = JSON.stringify([wanted, target])
    if (!wanted.lines.length || this.#done.has(key)) return
    const present = target.asOf ? [] : this.#present(target)
    let packages = await this.#resolve(wanted, target, present)
    // The mirror's torch 2.9.0+cpu satisfies torch 2.9.0, and does not need its CUDA packages.
    const variants = packages
      .filter(({ name, version }) =>
        present.some((one) => one.name === name && one.version.startsWith(`${version}+`)),
      )
      .map(({ name }) => name)
    if (variants.length && !wanted.lines.join().includes('--hash'))
      packages = await this.#resolve(
        { ...wanted, provided: [...(wanted.provided ?? []), ...variants] },
        target,
        present,
      )
    this.#done.add(key)
    for (const one of packages) await this.#addPackage(one, wanted, target)
  }

  /** Returns the files for the target that the mirror has, or that were added before. */
  #present(target: Target) {
    const { inventory, files } = this.#collection
    return [...inventory.keys(), ...files.keys()]
      .filter((at) => parentOf(at) === wheelsDirectory && fitsTarget(nameOf(at), target))
      .map(nameOf)
      .flatMap((file) => {
        const named = parseDistribution(file)
        return named ? { ...named, file } : []
      })
  }

  /** Wheels for glibc 2.28 run in almost every image, but some packages have only newer ones. */
  async #resolve(wanted: Requirements, target: Target, preferred: Pin[]): Promise<Locked[]> {
    const sources = (packages: Locked[]) => packages.filter(({ wheels, sdist }) => sdist && !wheels).length
    const portable = this.#compile(wanted, target, preferred, 28)
    const count = await portable.then(sources, () => Infinity)
    const newer = count
      ? await this.#compile(wanted, target, preferred, 39).catch(() => undefined)
      : undefined
    if (!newer || sources(newer) >= count) return portable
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
      ...[
        'pip',
        'compile',
        file ?? (await write('requirements.in', lines)),
        '--quiet',
        '--output-file',
        output,
      ],
      ...[
        '--constraints',
        await write('constraints.txt', constraints),
        '--excludes',
        await write('excludes.txt', provided),
      ],
      ...[
        '--python-version',
        target.python,
        '--python-platform',
        `${machineOf(target.arch)}-manylinux_2_${glibc}`,
      ],
      ...options,
      ...(target.asOf && !isLocked ? ['--exclude-newer', target.asOf] : []),
      ...(mayBuild ? [] : ['--no-build']),
    ]
    const hasIndex = lines.some((line) => /^(-i|--index-url|--no-index)/.test(line))
    const env = {
      UV_INDEX_URL: undefined,
      UV_DEFAULT_INDEX: hasIndex ? undefined : settings.index,
      UV_EXTRA_INDEX_URL: this.#collection.terminal.env.UV_EXTRA_INDEX_URL ?? settings.pip('extra-index-url'),
    }
    await this.uv(args, { cwd: isLocked ? work : project, env }).catch((error: Error) => {
      if (!error.message.includes('--no-build')) throw error
      throw new UsageError(
        error.message.replace(/\s*hint: .*/s, ''),
        'A package without a wheel runs its own code on this computer. If you trust it, add --allow-build.',
      )
    })
    return (parse(await readFile(output, 'utf8'))['packages'] ?? []) as Locked[]
  }

  async #addPackage(locked: Locked, wanted: Requirements, target: Target): Promise<void> {
    const { files, dates, work, cache, terminal } = this.#collection
    const { project, mayBuild } = wanted
    if (locked.directory) {
      const directory = path.resolve(work, locked.directory.path)
      if (wanted.file)
        return this.add({ lines: buildRequirements(directory), project, mayBuild: true }, target)
      if (await this.#build(directory, target, (name) => fitsTarget(name, target))) return
      throw new UsageError(
        `The wheel of ${directory} does not fit Python ${target.python} on ${target.arch} Linux.`,
        'Build the wheel on such a machine, and add that file.',
      )
    }
    const { candidates, isPinned } = await this.#candidatesOf(locked, wanted)
    const isPresent = this.#reuse(locked, candidates, isPinned, target)
    const [best] = candidates
    // A source distribution in the mirror may still lack the build requirements of this date.
    if (!best || (isPresent && (!target.asOf || best.name.endsWith('.whl')))) return
    dates.add(best.name, best.uploadedAt)
    const local =
      locked.archive?.path && (await describeFile(await realpath(path.resolve(work, locked.archive.path))))
    if (best.name.endsWith('.whl')) return void files.set(pathOf(best), local || best)

    const stored = await cachedDownload(cache, best)
    const { requirements, compiles } = await buildNeeds(stored.location, best.name)
    // Compiled code would be for this computer. The source is added too, because a lock has only its hash.
    if (!isPresent && !isPinned && !compiles && mayBuild) {
      const source = path.join(await mkdtemp(path.join(work, 'source-')), best.name)
      await copyFile(stored.location, source)
      // If this fails, the cluster builds the source.
      const wheel = await this.#build(source, target, (name) => name.endsWith('-any.whl')).catch(
        () => undefined,
      )
      if (wheel) dates.add(wheel, best.uploadedAt)
    }
    if (!isPresent) files.set(pathOf(best), stored)
    if (compiles)
      terminal.err(`warning: ${best.name} has no wheel. Installing it may need a compiler in the image.\n`)
    await this.add({ lines: requirements, project, mayBuild }, target)
  }

  /** Dates the mirror's files of a package, and returns whether they make a download needless. */
  #reuse(locked: Locked, candidates: Candidate[], isPinned: boolean, target: Target): boolean {
    const { inventory, dates } = this.#collection
    const present = this.#present(target).filter(
      ({ name, version }) => name === locked.name && version === locked.version,
    )
    const named = candidates.filter((one) => inventory.has(pathOf(one)))
    const same = named.filter(
      (one) => inventory.get(pathOf(one)) === one.checksum || !(one.checksum || isPinned),
    )
    // If the index has only the source, an earlier `mirror add` has built the pure wheel.
    const built = locked.wheels
      ? []
      : present.map(({ file }) => file).filter((file) => file.endsWith('-any.whl'))
    for (const one of same)
      for (const name of [one.name, ...built])
        dates.update(name, inventory.get(pathOf({ name })) ?? '', one.uploadedAt)
    if (isPinned) return same.length > 0
    if (!target.asOf) return present.length > 0
    const [best] = candidates
    if (best && named.includes(best) && !same.includes(best))
      throw new UsageError(
        `Cannot date ${best.name}: the mirror's file differs from that of the package index.`,
        `Delete its import, or leave the package out with --exclude ${locked.name}.`,
      )
    return same.some((one) => one === best || one.name.endsWith('.whl'))
  }

  /** Returns the files that may be installed, best first. `isPinned` means that only their content will do. */
  async #candidatesOf(
    { name, version, wheels = [], sdist, archive }: Locked,
    { lines, constraints = [] }: Requirements,
  ) {
    const own = [...lines, ...constraints].filter((line) => packageName(line) === name)
    const hashes: string[] =
      own
        .join(' ')
        .match(hashOption)
        ?.map((option) => option.slice(-64)) ?? []
    // Compiled wheels are faster than pure ones, and those for an older glibc run in more images.
    const rank = ({ url, path: at = '' }: LockedFile) =>
      (url ?? at).endsWith('-any.whl') ? 100 : Number(/manylinux_2_(\d+)/.exec(url ?? at)?.[1] ?? 17)
    const candidates: Candidate[] = []
    for (const file of [...wheels.toSorted((a, b) => rank(a) - rank(b)), archive ?? [], sdist ?? []].flat()) {
      const url = file.url ?? pathToFileURL(path.resolve(this.#collection.work, file.path ?? '')).href
      let remote = this.#collection.remote(url, file.size, file.hashes?.sha256)
      // Not every index lists hashes.
      if (hashes.length && !remote.checksum)
        remote = { ...remote, checksum: (await cachedDownload(this.#collection.work, remote)).sha256 }
      if (parseDistribution(remote.name) && (!hashes.length || hashes.includes(remote.checksum ?? '')))
        candidates.push({ ...remote, uploadedAt: this.#collection.dates.timeOf(file, remote.checksum) })
    }
    if (candidates.length) return { candidates, isPinned: hashes.length > 0 || !!archive }
    throw hashes.length
      ? new UsageError(
          `No file of ${name} ${version} for this platform has one of the required hashes.`,
          'Check --python, --arch and the package index.',
        )
      : new UsageError(
          `${name} does not come from an index or a wheel.`,
          'Download its source, and run `submarine mirror add ./DIRECTORY`.',
        )
  }

  /** Builds a wheel, and adds it if its name is accepted. Returns that name. */
  async #build(
    source: string,
    { asOf }: Target,
    accepts: (name: string) => boolean,
  ): Promise<string | undefined> {
    const { work, files, terminal, settings } = this.#collection
    terminal.err(`Building ${path.basename(source)} …\n`)
    const output = await mkdtemp(path.join(work, 'wheel-'))
    await this.uv(['build', '--wheel', '--out-dir', output, source], {
      env: { UV_DEFAULT_INDEX: settings.index, ...(asOf && { UV_EXCLUDE_NEWER: asOf }) },
    })
    const name = (await readdir(output)).find((one) => one.endsWith('.whl') && accepts(one))
    if (name) files.set(`${wheelsDirectory}/${name}`, await describeFile(path.join(output, name)))
    return name
  }
}
