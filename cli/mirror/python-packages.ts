// Chooses the files of pip packages.
import { copyFile, mkdtemp, readdir, realpath } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import * as pep440 from '@renovatebot/pep440'
import { torchLimits } from '../../contract/kernels/gpu-limits.ts'
import { bestTorchFor, torchReleases } from '../../contract/kernels/torch-releases.ts'
import { parseDistribution, wheelsDirectory } from '../../contract/mirror/content.ts'
import { nameOf, parentOf } from '../../contract/trees/path.ts'
import { UsageError } from '../failure.ts'
import { buildRequirements, packageName } from '../kernels/project-requirements.ts'
import { plain } from '../output/table.ts'
import type { Collection } from './collection.ts'
import { buildNeeds, fitsTarget, type Target } from './distribution.ts'
import { cachedDownload, describeFile, type RemoteFile } from './download-cache.ts'
import { backendsAsOf, type Locked, type LockedFile, type Requirements, Resolver } from './resolver.ts'

export const hashOption = / --hash[= ][\w:]+/g

type Candidate = RemoteFile & { uploadedAt: string | undefined }

/** Builds install a directory with backends of at least this date (container/builds/kernel_build/installers.py). */
const editableSince = '2022-11-01T23:59:59Z'

/** These releases run on Volta to Blackwell, also with drivers for CUDA 12. */
const forMostClusters = torchReleases.find(({ cuda }) => cuda === '12.8')

const pathOf = ({ name }: { name: string }) => `${wheelsDirectory}/${name}`

export class PythonPackages {
  readonly #collection: Collection
  readonly #done = new Set<string>()
  readonly resolver: Resolver

  constructor(collection: Collection) {
    this.#collection = collection
    this.resolver = new Resolver(collection)
  }

  announce(what: string, { python, arch, asOf }: Target): void {
    const date = asOf ? ` as of ${asOf.slice(0, 10)}` : ''
    this.#collection.terminal.err(`Resolving ${plain(what)} for Python ${python} on ${arch}${date} …\n`)
  }

  /** Adds the setuptools that builds give to older code, which imports pkg_resources without requiring it. */
  async addSetuptools(target: Target): Promise<void> {
    if (target.asOf || Number(target.python.slice(2)) < 12)
      await this.add({ lines: ['setuptools<81'], mayBuild: false }, target)
  }

  /** Adds what the editable installation of a directory needs. `project` is as in `Requirements`. */
  async addBackend(directory: string, project: string | undefined, target: Target): Promise<void> {
    const wanted = { lines: buildRequirements(directory), project, mayBuild: true }
    await this.add(wanted, target)
    if (target.asOf && target.asOf < editableSince)
      await this.add({ ...wanted, options: backendsAsOf(editableSince) }, target)
  }

  /** Adds the files that the mirror lacks. Without a date, it prefers the versions that the mirror has. */
  async add(wanted: Requirements, target: Target): Promise<void> {
    const key = JSON.stringify([wanted, target])
    if (!(wanted.lines.length || wanted.added?.length) || this.#done.has(key)) return
    const present = target.asOf ? [] : this.#present(target)
    let packages = await this.resolver.resolve(wanted, target, present)
    // The mirror's torch 2.9.0+cpu satisfies torch 2.9.0, and does not need its CUDA packages.
    const variants = packages
      .filter(({ name, version }) =>
        present.some((one) => one.name === name && one.version.startsWith(`${version}+`)),
      )
      .map(({ name }) => name)
    if (variants.length && !wanted.lines.join().includes('--hash'))
      packages = await this.resolver.resolve(
        { ...wanted, provided: [...(wanted.provided ?? []), ...variants] },
        target,
        present,
      )
    const limited = await this.#withinGpuLimits(packages, wanted, target)
    if (limited) await this.add(limited, target)
    this.#done.add(key)
    for (const one of limited ? [] : packages) await this.#addPackage(one, wanted, target)
  }

  /**
   * Returns the requirements with the limits of the cluster's GPUs, if `packages` exceed them and no pin prevents it.
   * The rule is that of container/builds/kernel_build/gpu_fit.py.
   */
  async #withinGpuLimits(packages: Locked[], wanted: Requirements, target: Target) {
    const { gpus, terminal } = this.#collection
    const releases = gpus ? bestTorchFor(gpus.filter(({ arch }) => arch === 'x64')) : forMostClusters
    const version = packages.find(({ name }) => name === 'torch')?.version
    if (!version || version.includes('+') || wanted.isLocked || target.arch !== 'x64') return undefined
    if (!releases?.below || !pep440.satisfies(version, `>=${releases.below}`)) return undefined
    const limits = torchLimits(releases)
    const limited = { ...wanted, constraints: [...(wanted.constraints ?? []), ...limits] }
    const fits = await this.resolver.probe(limited, target)
    const which = `torch ${version}, which does not run on ${gpus ? "all of the cluster's GPUs" : 'older GPUs and drivers'}`
    terminal.err(
      fits
        ? `Choosing ${limits[0]} instead of ${which}. To override, pin a version.\n`
        : `warning: With Python ${target.python}, the requirements need ${which}.\n`,
    )
    return fits && limited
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

  async #addPackage(locked: Locked, wanted: Requirements, target: Target): Promise<void> {
    const { files, dates, work, cache, terminal } = this.#collection
    const { project, mayBuild } = wanted
    if (locked.directory) {
      const directory = path.resolve(work, locked.directory.path)
      if (wanted.file) return this.addBackend(directory, project, target)
      if (await this.#build(directory, undefined, (name) => fitsTarget(name, target))) return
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
    if (target.asOf && !best.uploadedAt && !wanted.isLocked && !best.name.includes('+'))
      terminal.err(`warning: ${best.name} has no upload date, so a run with --as-of cannot use it.\n`)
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
      const wheel = await this.#build(source, target.asOf, (name) => name.endsWith('-any.whl')).catch(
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
    asOf: string | undefined,
    accepts: (name: string) => boolean,
  ): Promise<string | undefined> {
    const { work, files, terminal, settings } = this.#collection
    terminal.err(`Building ${path.basename(source)} …\n`)
    const output = await mkdtemp(path.join(work, 'wheel-'))
    await this.resolver.uv(['build', '--wheel', '--out-dir', output, source], {
      env: { UV_DEFAULT_INDEX: settings.index, ...(asOf && { UV_EXCLUDE_NEWER: asOf }) },
    })
    const name = (await readdir(output)).find((one) => one.endsWith('.whl') && accepts(one))
    if (name) files.set(`${wheelsDirectory}/${name}`, await describeFile(path.join(output, name)))
    return name
  }
}
