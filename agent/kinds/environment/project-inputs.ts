// Finds the files whose change needs a new build. A file too many costs a short build, and one too few leaves a kernel
// stale, so this follows every word that could be a path instead of parsing each tool's format.
import { createHash, hash } from 'node:crypto'
import {
  asTable,
  inlineMetadata,
  pathInCode,
  projectError,
  Settings,
} from '../../../contract/kernels/project-files.ts'
import type { Project } from '../../../contract/kernels/project.ts'
import { nameOf, parentOf } from '../../../contract/trees/path.ts'
import { skippedRecordPath } from '../../../contract/workload/skipped-paths.ts'
import { timeSlices } from '../../time/time-slices.ts'
import type { CodeFiles } from './code-files.ts'

export interface ProjectInputs {
  /** A digest of the files that decide the dependencies. */
  readonly dependencies: string
  /** A digest of the files that the local packages are built from. */
  readonly sources: string
  /** A digest of the settings that decide where a package of a given name and version comes from, or "" for PyPI. */
  readonly origins: string
  /** The project's package indexes, as lines of a requirements file. */
  readonly indexes: string[]
  /** The packages that must come from a particular index, so that the image's copy does not count. */
  readonly pinnedToIndex: string[]
  /** The lines of the definition, to compare it with those of earlier builds. */
  readonly lines: string[]
}

const most = { files: 300, lookups: 2000, words: 50_000, lines: 2000, directoryLength: 512, steps: 1_000_000 }
const metadataNames = ['pyproject.toml', 'setup.py', 'setup.cfg', 'uv.toml', 'poetry.toml']
const requirementsPath = /(requirement|constraint|dependenc|reqs|deps)[^.]{0,200}\.(txt|in)$/i
const nativeSource = /\.(c|cc|cpp|cxx|cu|cuh|h|hh|hpp|hxx|hip|inl|pyx|pxd|pxi|rs|f|f90|i|proto|cmake|in|tp)$/i
const buildFile =
  /^(CMakeLists\.txt|Makefile|meson\.\w+|Cargo\.(toml|lock)|VERSION|version\.txt|(hatch|pdm)_build\.py|_*(version|about)_*\.py)$/
const buildScript = /^(setup|build|(hatch|pdm)_build)\.py$/
const importLine = /^(?:from ([\w.]{1,200}) )?import ([\w., ()]{1,400})/
const archive = /\.(whl|zip|tar\.gz)$/
/** A line of a requirements file, also in the list of a conda file, that changes where packages are searched. */
export const indexOption = /^(?:- ["']?)?((?:-[if]|--(?:(?:extra-)?index-url|find-links|no-index))[^"'#]*)/

/** Throws ProblemError `invalid_spec` if the definition has too many files. `more` are the packages of `--with`. */
export async function inputsOf(
  code: CodeFiles,
  project: Project,
  more: readonly string[],
): Promise<ProjectInputs> {
  const scan = new Scan(code, project)
  for (const file of project.files) await scan.file(file)
  await scan.file(pathInCode(project.directory, 'uv.toml') ?? '')
  for (const line of more) await scan.line(line, project.directory, true)
  if (scan.isWorkspace)
    for await (const { path } of code.entries())
      if (nameOf(path) === 'pyproject.toml') await scan.package(parentOf(path), undefined)
  if (scan.hasInnerPackages())
    for await (const { path, target } of code.entries()) if (target) await scan.link(path, target)
  const dependencies = scan.digest
  const sources = createHash('sha256')
  const origins = createHash('sha256')
  origins.update(JSON.stringify([[...scan.indexes], [...scan.origins]]))
  const isFlat = scan.indexes.values().some((line) => !/https?:/.test(line))
  for await (const { path, sha256, target } of code.entries()) {
    const role = scan.roleOf(path)
    const line = `${path} ${role === 'layout' ? '' : (sha256 ?? target)}\n`
    if (role === 'dependencies' || role === 'both') dependencies.update(line)
    if (role && role !== 'dependencies') sources.update(line)
    if (isFlat && archive.test(path)) origins.update(line)
  }
  return {
    dependencies: dependencies.digest('hex'),
    sources: sources.digest('hex'),
    origins: scan.indexes.size || scan.origins.size ? origins.digest('hex') : '',
    indexes: [...scan.indexes],
    pinnedToIndex: [...scan.pinnedToIndex],
    lines: scan.lines,
  }
}

class Scan {
  readonly digest = createHash('sha256')
  readonly indexes = new Set<string>()
  readonly origins = new Set<string>()
  readonly pinnedToIndex = new Set<string>()
  readonly lines: string[] = []
  isWorkspace = false
  readonly #code: CodeFiles
  readonly #project: Project
  readonly #lookedUp = new Map<string, boolean>()
  readonly #pause = timeSlices()
  #files = 0
  #steps = 0
  /** Paths and file names that the definition mentions. */
  readonly #mentioned = new Set<string>()
  /** The modules that a build script imports, as paths without `.py`. */
  readonly #imported = new Set<string>()
  /** The directories of local packages, with false for those that are copied instead of editable. */
  readonly #packages = new Map<string, boolean | undefined>()
  /** The directories of local packages, and their parents. */
  readonly #directories = new Set<string>()

  constructor(code: CodeFiles, project: Project) {
    this.#code = code
    this.#project = project
    const isBuilt =
      project.tool !== 'pip' || project.editable || project.args.some((one) => one.startsWith('--editable'))
    if (isBuilt && !project.script) this.#packages.set(project.directory, true)
  }

  /** Reads a file of the definition, and those that it names. Returns whether it exists. */
  async file(path: string): Promise<boolean> {
    const known = this.#lookedUp.get(path)
    if (known !== undefined) return known
    const whole = await this.#code.read(path)
    this.#lookedUp.set(path, whole !== undefined)
    if (this.#lookedUp.size > most.lookups || (whole && ++this.#files > most.files)) throw tooMany()
    if (whole === undefined) return false
    if (parentOf(path).length > most.directoryLength)
      throw projectError(
        `The directory of ${nameOf(path)} has a path of more than ${most.directoryLength} characters.`,
      )
    const isScript = path === this.#project.script
    const text = isScript ? (inlineMetadata(whole) ?? '') : whole
    this.digest.update(`${path} ${hash('sha256', text)}\n`)
    if (isScript || /(^|\/)(pyproject|uv)\.toml$/.test(path)) this.#readIndexes(text, path)
    const isList = !/\.(toml|py|cfg|python-version)$|(uv|poetry|py)\.lock$/.test(path)
    for (const [line] of text.matchAll(/[^\r\n]{1,4000}/g)) {
      await this.#step()
      await this.line(line.trim(), parentOf(path), isList)
      if (buildScript.test(nameOf(path))) await this.#readImport(line.trim(), parentOf(path))
    }
    return true
  }

  async #readImport(line: string, directory: string): Promise<void> {
    const [, from, names = ''] = importLine.exec(line) ?? []
    for (const name of names ? ['', ...(names.match(/[\w.]+/g) ?? [])] : []) {
      await this.#step()
      const module = (from ? `${from}.${name}` : name).replaceAll('.', '/')
      if (module) this.#imported.add(pathInCode(directory, module) ?? '')
    }
    if (this.#imported.size > most.words) throw tooMany()
  }

  hasInnerPackages(): boolean {
    return this.#directories.size > 0
  }

  /** Adds the target of a symlink that leads to a local package, or that is inside one. */
  async link(path: string, target: string): Promise<void> {
    const real = pathInCode(parentOf(path), target)
    if (!real) return
    const outer = this.#packageOf(path)
    const added = new Map(outer && outer !== this.#packageOf(real) ? [[real, this.#packages.get(outer)]] : [])
    if (this.#directories.has(path))
      for (const [directory, isEditable] of this.#packages) {
        await this.#step()
        if (`${directory}/`.startsWith(`${path}/`)) added.set(real + directory.slice(path.length), isEditable)
      }
    for (const [directory, isEditable] of added)
      if (this.#packages.size < most.lookups && !this.#packages.has(directory))
        this.#packages.set(directory, isEditable)
  }

  /** `isList` marks a line of a requirements or conda file, where a path needs no key. */
  async line(line: string, directory: string, isList: boolean): Promise<void> {
    if (/^(#|--hash)/.test(line)) return
    const index = isList && indexOption.exec(line)?.[1]
    if (index) this.indexes.add(index.trim())
    const origin = /\b(?:registry|index|url) = "(https?:\/\/[^/"]+(?:\/[^/"]+)?)/.exec(line)?.[1]
    if (origin && !/\/\/(pypi|files\.pythonhosted)\.org\//.test(origin)) this.origins.add(origin)
    if (this.indexes.size > 32 || this.origins.size + this.#mentioned.size > most.words) throw tooMany()
    if (origin ?? line.startsWith('{file = ')) return
    if (this.lines.length < most.lines) this.lines.push(line)
    const isEditable = /(^|[\s"'])(-e|--editable)|editable ?= ?(true|")|develop ?= ?true/.test(line)
    const isInclude = isList && /(^|[\s"'])(-r|-c|--requirement|--constraint)/.test(line)
    const mayNamePackage = isList
      ? /(^|[\s"'])\.|\//.test(line) || isEditable
      : /(path|directory|editable|url) ?=|@/.test(line)
    const local = line.replaceAll(
      /https?:\S+|file:(\/\/\/\$\{PROJECT_ROOT\}\/|\/\/)?|\{root:uri\}\/|^-[rce]/g,
      ' ',
    )
    const withSpaces = mayNamePackage ? local.split('"').filter((one, at) => at % 2 && one.includes(' ')) : []
    for (const word of [...(local.match(/[\p{L}\d_./+-]+/gu) ?? []), ...withSpaces])
      for (const path of new Set(
        [directory, this.#project.directory].flatMap((at) => pathInCode(at, word) ?? []),
      )) {
        await this.#step()
        if (word.includes('.')) this.#mentioned.add(path).add(word)
        if (isInclude) await this.file(path)
        else if (mayNamePackage && !/^(-|\d+(\.|$))/.test(word)) await this.package(path, isEditable)
      }
  }

  #step(): Promise<void> {
    if (++this.#steps > most.steps)
      throw projectError("The project's definition has too many lines or words.")
    return this.#pause()
  }

  /** Adds the local package in a directory, if it has one. */
  async package(directory: string, isEditable: boolean | undefined): Promise<void> {
    const files = metadataNames.map((name) => pathInCode(directory, name) ?? '')
    if (!(await this.file(files[0] ?? '')) && !(await this.file(files[1] ?? ''))) return
    const before = this.#packages.get(directory)
    this.#packages.set(directory, before ? true : (isEditable ?? before))
    for (let one = directory; one; one = parentOf(one)) this.#directories.add(one)
    for (const file of files) await this.file(file)
  }

  /** Returns how a file affects the build. For `layout`, only its existence does. */
  roleOf(path: string): 'dependencies' | 'sources' | 'both' | 'layout' | undefined {
    if (path === skippedRecordPath) return undefined
    const name = nameOf(path)
    if (name.endsWith('.py') && this.#imported.has(path.replace(/(\/__init__)?\.py$/, ''))) return 'both'
    // The text of a very large file, or of an archive's file with an unusual name, is incomplete.
    if (this.#lookedUp.get(path) && path !== this.#project.script && !metadataNames.includes(name))
      return 'dependencies'
    const isMentioned = this.#mentioned.has(path) || this.#mentioned.has(name)
    if (isMentioned && (archive.test(name) || /\.(txt|in|pip)$/.test(name))) return 'dependencies'
    const directory = this.#packageOf(path)
    if (directory === undefined) return undefined
    if (requirementsPath.test(path.slice(-255))) return 'dependencies'
    if (
      this.#packages.get(directory) === false ||
      nativeSource.test(name) ||
      buildFile.test(name) ||
      metadataNames.includes(name)
    )
      return 'sources'
    // An editable install records the top-level packages.
    const inside = directory ? path.slice(directory.length + 1) : path
    return /^(src\/)?[^/]+\/__init__\.py$/.test(inside) ? 'layout' : undefined
  }

  #packageOf(path: string): string | undefined {
    if (this.#packages.has(path)) return path
    for (let directory = path.slice(0, most.directoryLength + 1); directory && this.#packages.size;)
      if (this.#packages.has((directory = parentOf(directory)))) return directory
    return undefined
  }

  #readIndexes(text: string, path: string): void {
    // A workspace may hold templates and test data that only look like projects.
    if (!/index|source|workspace|find-links/.test(text) || text.includes('{%')) return
    const settings = new Settings(text, path)
    const uv = nameOf(path) === 'uv.toml' ? '' : 'tool.uv.'
    this.isWorkspace ||= settings.has(`${uv}workspace`)
    for (const index of [...settings.list(`${uv}index`), ...settings.list('tool.poetry.source')].map(asTable))
      if (typeof index['url'] === 'string')
        this.indexes.add(`--${index['default'] ? '' : 'extra-'}index-url ${index['url']}`)
    for (const key of ['index-url', 'extra-index-url', 'find-links'])
      for (const url of [...settings.list(uv + key), ...settings.list(`${uv}pip.${key}`)])
        if (typeof url === 'string') this.indexes.add(`--${key} ${url}`)
    for (const [name, source] of [
      ...settings.entries(`${uv}sources`),
      ...settings.entries('tool.poetry.dependencies'),
    ])
      if ([source].flat().some((one) => asTable(one)['index'] ?? asTable(one)['source'])) {
        this.pinnedToIndex.add(name)
        this.origins.add(JSON.stringify([name, source]))
      }
  }
}

const tooMany = () => projectError("The project's definition names too many files or package indexes.")
