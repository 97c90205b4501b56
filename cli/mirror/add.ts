import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { asOfLabel } from '../../contract/kernels/as-of.ts'
import { failedWith } from '../../contract/api/problem.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { type PresetName, presets } from '../../contract/kernels/presets.ts'
import type { MirrorImport, MirrorMissInput } from '../../contract/mirror/mirror.ts'
import { type Connection, openConnection } from '../connection/open.ts'
import { describeFailure, exitCode, exitCodeOf, UsageError } from '../failure.ts'
import { plain } from '../output/table.ts'
import { confirmIfInteractive } from '../prompt.ts'
import type { Terminal } from '../terminal.ts'
import { Collection } from './collection.ts'
import { addCondaPackages, addInterpreter } from './conda.ts'
import { addDefinition, providedByConda } from './definitions.ts'
import { minorVersion, type Target } from './distribution.ts'
import { addHubFiles } from './hub-files.ts'
import { importContent } from './import.ts'
import { inTree, writeMirrorFile } from './mirror-file.ts'
import { addProject, type ProjectOptions, timeOf } from './project.ts'
import { choosePython, pythonCandidates } from './python-choice.ts'
import { PythonPackages } from './python-packages.ts'
import { type MirrorRequest, readRequest, requestOf } from './request.ts'

export interface AddOptions {
  readonly file?: string[]
  readonly preset?: PresetName
  readonly python?: string[]
  readonly asOf?: string
  readonly arch?: Target['arch']
  readonly exclude?: string[]
  readonly allowBuild?: boolean
  readonly to?: string
  readonly context?: string
  readonly yes?: boolean
}

/** Neither `imported` nor `file` is set if there was nothing to add. `failed` has the misses that were left out. */
export interface Added {
  readonly imported?: MirrorImport
  readonly file?: string
  readonly failed: string[]
}

/** The version in the image that runs get by default. */
const usualPython = '3.12'
const isRequest = (file: string) => file.endsWith('.json')
const isLocal = (name: string) => /^(\.\.?([/\\]|$)|[/\\]|\w:[/\\])|^[^@:]+\.(whl|tar\.gz)$/.test(name)
const labelOf = ({ type, name }: MirrorMissInput) => (type === 'conda' ? `conda:${name}` : name)

/** Downloads what the names and options ask for, or else the cluster's misses. Imports it, or writes it to a file. */
export async function addToMirror(terminal: Terminal, names: string[], options: AddOptions): Promise<Added> {
  const { file: files = [], preset, to, context } = options
  const [requestFile, ...others] = files.filter(isRequest)
  if (others.length) throw new UsageError('Only one request file can be used at a time.')
  if (preset && options.asOf)
    throw new UsageError('--as-of does not apply to a preset.', 'Add the preset separately.')
  const wantsMisses = !names.length && !files.length && !preset
  // A file may be meant for another cluster than the current one, so it is complete unless the user names the cluster.
  const asksCluster = wantsMisses || (!requestFile && (!to || !!context))
  const [connection, ofCluster] = asksCluster
    ? await reachCluster(terminal, context, !wantsMisses && !context)
    : []
  try {
    const request = requestFile ? await readRequest(terminal, requestFile) : ofCluster
    const misses = requestFile || wantsMisses ? (request?.misses ?? []) : []
    return await Collection.with(
      terminal,
      new Map(Object.entries(request?.files ?? {})),
      async (collection) => {
        collection.dates.inMirror = request?.upload_times ?? {}
        collection.gpus = request?.gpus
        const sources = new Sources(collection, options, request)
        const projects = files.filter((file) => !isRequest(file))
        await sources.addOwn(names, projects)
        const failed = await sources.addMisses(misses)
        const dated = collection.dates.changedCount
        if (dated) terminal.err(`Adding the upload dates of ${counted(dated, 'file')} that the mirror has.\n`)
        if (!collection.files.size && !collection.snapshots.length && !dated) return { failed }
        const fetched = [...new Set(misses.flat().map(labelOf))].filter((label) => !failed.includes(label))
        // Other users chose these names.
        if (fetched.length)
          await confirmIfInteractive(
            terminal,
            `Download ${collection.summary} for ${fetched.join(', ')}?`,
            options.yes,
          )
        const labels = [...names, ...projects].map((name) =>
          isLocal(name) ? path.basename(path.resolve(terminal.cwd, name)) : name,
        )
        const date = options.asOf ? [asOfLabel(options.asOf)] : []
        const requested = [...date, ...labels, ...(preset ? [`--preset ${preset}`] : []), ...fetched]
          .slice(0, 50)
          .map((label) =>
            plain(label)
              .replace(/(https?:\/\/)[^/\s]*@/, '$1')
              .slice(0, 200),
          )
        const content = { requested, files: inTree(await collection.download()) }
        if (connection && !to) return { imported: await importContent(terminal, connection, content), failed }
        const file = path.resolve(
          terminal.cwd,
          to ?? `mirror-${new Date().toISOString().slice(0, 19).replace(/\D/g, '')}.tar`,
        )
        await writeMirrorFile(terminal, file, content)
        return { file, failed }
      },
    )
  } finally {
    connection?.transport.close()
  }
}

async function reachCluster(
  terminal: Terminal,
  context: string | undefined,
  isOptional: boolean,
): Promise<[Connection, MirrorRequest] | []> {
  let connection: Connection | undefined
  try {
    connection = await openConnection(terminal, context)
    return [connection, await requestOf(connection.client)]
  } catch (error) {
    connection?.transport.close()
    const isAbsent = failedWith(error, 'unauthenticated') || exitCodeOf(error) === exitCode.unreachable
    if (!isOptional || !isAbsent) throw error
    terminal.err(`${plain((error as Error).message)} Writing a file instead.\n`)
    return []
  }
}

/** Resolves names, files and misses into the files of a collection. */
class Sources {
  readonly #collection: Collection
  readonly #packages: PythonPackages
  readonly #options: AddOptions
  readonly #image: ProjectOptions['image']

  constructor(collection: Collection, options: AddOptions, request: MirrorRequest | undefined) {
    this.#collection = collection
    this.#packages = new PythonPackages(collection)
    this.#options = options
    this.#image = { python: request?.python ?? usualPython, hasTorch: !!request?.has_torch }
  }

  async addOwn(names: string[], files: string[]): Promise<void> {
    const collection = this.#collection
    const { terminal } = this.#collection
    const { arch = 'x64', python: pythons, asOf, preset, exclude = [] } = this.#options
    const conda = names.flatMap((name) => /^conda:(\w.*)/.exec(name)?.[1] ?? [])
    const pip = names.filter((name) => !/^(hf:\/\/|conda:\w)/.test(name))
    for (const name of names) if (name.startsWith('hf://')) await addHubFiles(collection, name)
    const lines = pip.filter((name) => !isLocal(name))
    for (const python of pythons ?? [undefined]) {
      const options = { arch, python, asOf, exclude, image: this.#image, names: lines }
      for (const file of files) {
        const { target, rest } = await addProject(
          collection,
          this.#packages,
          path.resolve(terminal.cwd, file),
          options,
        )
        await this.#addPip([...rest, ...pip.filter(isLocal)], target)
      }
      if (!preset && !conda.length && (files.length || !pip.length)) continue
      const target = await this.#targetOf(python, asOf, arch)
      if (preset)
        await addDefinition(collection, this.#packages, presets[preset], {
          ...target,
          sessionPythons: [target.python],
        })
      if (conda.length) await this.#addConda(conda, target)
      if (!files.length) await this.#addPip(pip, target)
    }
  }

  /** Returns the misses that cannot be fetched. One user's typing error must not block the others. */
  async addMisses(byWorkload: MirrorRequest['misses']): Promise<string[]> {
    const { python: pythons = [undefined], asOf, arch = 'x64' } = this.#options
    const failed = new Set<string>()
    const seen = new Set<string>()
    const add = async (misses: MirrorMissInput[]): Promise<void> => {
      const [first] = misses
      const names = misses.map(({ name }) => name)
      if (!first || seen.size === seen.add(JSON.stringify(misses)).size) return
      try {
        if (first.type === 'hub') return await addHubFiles(this.#collection, first.name, true)
        for (const python of first.python ? [first.python] : pythons) {
          const target = await this.#targetOf(python, first.as_of ?? asOf, first.arch ?? arch)
          await (first.type === 'conda'
            ? this.#addConda(names, target)
            : this.#addRequirements(names, target))
        }
      } catch (error) {
        if (misses.length > 1) for (const miss of misses) await add([miss])
        if (misses.length > 1) return
        failed.add(labelOf(first))
        this.#collection.terminal.err(
          describeFailure(error).replace('error:', `warning: Skipping ${labelOf(first)}:`),
        )
      }
    }
    // The packages of one workload must suit each other, and its pip packages can depend on its conda packages.
    const keyOf = ({ type, name, python, arch: its, as_of }: MirrorMissInput) =>
      type === 'hub' ? name : `${type} ${python} ${its} ${as_of}`
    for (const misses of byWorkload)
      for (const group of Map.groupBy(
        misses.toSorted((a, b) => a.type.localeCompare(b.type)),
        keyOf,
      ).values())
        await add(group)
    return [...failed]
  }

  async #addConda(conda: string[], target: Target): Promise<void> {
    this.#packages.announce(conda.join(', '), { ...target, asOf: undefined })
    // A name such as python=3.11 decides the version itself.
    const python = conda.some((name) => /^python\b(?!-)/.test(name)) ? undefined : target.python
    await addCondaPackages(this.#collection, { channels: ['conda-forge'], conda }, { ...target, python })
  }

  async #addPip(names: string[], target: Target): Promise<void> {
    if (!names.length) return
    const { cwd } = this.#collection.terminal
    const lines = names.map((name) => (isLocal(name) ? pathToFileURL(path.resolve(cwd, name)).href : name))
    // The user's own directory has to be built.
    const mayBuild = names.some((name) => isLocal(name) && !name.endsWith('.whl'))
    await this.#addRequirements(lines, target, mayBuild).catch(async (error: unknown) => {
      if (lines.length === 1) throw error
      // The names may be for different projects, such as two versions of one package.
      for (const name of names) await this.#addPip([name], target)
    })
  }

  async #addRequirements(lines: string[], given: Target, isOwn = false): Promise<void> {
    const { allowBuild = false, exclude = [] } = this.#options
    const provided = [...exclude, ...(given.asOf ? [] : providedByConda(this.#collection, lines))]
    const wanted = { lines, provided, mayBuild: allowBuild || isOwn }
    const what = lines.length > 3 ? counted(lines.length, 'package') : lines.join(', ')
    let target = given
    this.#packages.announce(what, target)
    try {
      await this.#packages.add(wanted, target)
    } catch (error) {
      // An offline build cannot know that its old pins have no wheels for the Python that its hint names.
      const candidates = pythonCandidates(given.python, '', undefined)
      target = {
        ...given,
        python: await choosePython(
          this.#packages.resolver,
          { ...wanted, mayBuild: false },
          given,
          candidates,
        ),
      }
      if (target.python === given.python) throw error
      this.#collection.terminal.err(
        `warning: Python ${given.python} has no wheels for ${plain(what)}. Adding those for Python ${target.python} instead. Run your code with --python ${target.python}.\n`,
      )
      await this.#packages.add(wanted, target)
    }
    if (target === given && !target.asOf) return
    if (target.python !== this.#image.python)
      await addInterpreter(this.#collection, target.python, target.arch)
    await this.#packages.addSetuptools(target)
  }

  /** `python` and `date` are values of `--python` and `--as-of`. */
  async #targetOf(
    python: string | undefined,
    date: string | undefined,
    arch: Target['arch'],
  ): Promise<Target> {
    const asOf = await timeOf(date, this.#collection.terminal.cwd)
    if (python && !python.startsWith('<=')) return { arch, asOf, python: minorVersion(python) }
    const [best = ''] = pythonCandidates(python?.slice(2) ?? this.#image.python, '', asOf)
    return { arch, asOf, python: best }
  }
}
