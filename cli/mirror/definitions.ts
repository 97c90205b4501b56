// Adds the packages of an environment's definition, or of a project's file.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { asOfTime } from '../../contract/kernels/as-of.ts'
import { type Definition, requirementLines } from '../../contract/kernels/definition.ts'
import { packagesOf } from '../../contract/kernels/kernel.ts'
import { notebookPackages } from '../../contract/kernels/presets.ts'
import { editors, isEditor } from '../../contract/notebooks/editors.ts'
import { UsageError } from '../failure.ts'
import { readText } from '../kernels/definition-file.ts'
import { listAt, packageName, readToml, valueAt } from '../kernels/project-requirements.ts'
import type { Collection } from './collection.ts'
import { addCondaPackages, addInterpreter } from './conda.ts'
import { fitsTarget, minorVersion, type Target } from './distribution.ts'
import type { PythonPackages } from './python-packages.ts'
import type { Requirements } from './resolver.ts'

/** Sessions add `notebookPackages` to these versions of Python. The first one's packages are preferred for the others. */
export const notebookPythons = ['3.14', '3.13', '3.12', '3.11', '3.10', '3.9']
/** The conda packages whose wheels would bring gigabytes of CUDA libraries, with their names on PyPI. */
const largeWheels = {
  pytorch: 'torch',
  torchvision: 'torchvision',
  torchaudio: 'torchaudio',
  tensorflow: 'tensorflow',
}
/** The hashes of a lock decide among its indexes, and PyTorch's index has only old versions of other packages. */
const bestMatch = ['--index-strategy', 'unsafe-best-match']

/** `python` is that of the image, and `sessionPythons` are those for which an editor gets its wheels. */
export async function addDefinition(
  collection: Collection,
  packages: PythonPackages,
  { kernel = {}, cuda }: Definition,
  {
    arch,
    python,
    sessionPythons,
  }: { arch: Target['arch']; python: string | undefined; sessionPythons: string[] },
): Promise<void> {
  const { channels, conda, pip, constraints } = packagesOf(kernel)
  const editor = isEditor(kernel.name) ? editors[kernel.name] : undefined
  const implied = [...(pip.length ? ['pip'] : []), ...(kernel.python ? [`python=${kernel.python}`] : [])]
  const wanted = { channels, conda: [...conda, ...implied] }
  const versions = conda.length
    ? await addCondaPackages(collection, wanted, { arch, cuda, glibc: editor?.glibc })
    : undefined
  if (!conda.length && kernel.python) await addInterpreter(collection, kernel.python, arch)
  const version = versions?.get('python') ?? kernel.python ?? python
  if (pip.length && !version)
    throw new UsageError(
      "Cannot tell the version of the image's Python.",
      'Use --python, for example --python 3.12.',
    )
  if (pip.length && version) {
    const provided = conda.length ? providedByConda(collection, pip) : []
    const lines = [...pip, 'pip']
    const target = { arch, python: minorVersion(version), asOf: kernel.asOf && asOfTime(kernel.asOf) }
    if (!conda.length && (kernel.python ?? kernel.asOf)) await packages.addSetuptools(target)
    await packages.add({ lines, constraints, provided, options: strategyFor(lines), mayBuild: true }, target)
  }
  for (const one of editor ? sessionPythons : [])
    await packages.add({ lines: notebookPackages(), mayBuild: false }, { arch, python: one })
}

/** Returns the large pip packages that the mirror gets from conda instead, unless `lines` name them. */
export function providedByConda({ inventory, files }: Collection, lines: readonly string[]): string[] {
  const paths = [...inventory.keys(), ...files.keys()]
  const has = (start: string) => paths.some((at) => new RegExp(`^${start}-\\d`).test(at))
  return Object.entries(largeWheels)
    .filter(([conda, pip]) => has(`conda/[^/]+/${conda}`) && !has(`wheels/${pip}`))
    .map(([, pip]) => pip)
    .filter((pip) => !lines.some((line) => packageName(line) === pip))
}

/** As in builds, a package comes from the first index that has it, unless all indexes are public. */
function strategyFor(lines: readonly string[]): string[] {
  const indexes = lines.filter((line) => /^(-i|--(extra-)?index-url)/.test(line))
  const isPublic = (line: string) =>
    /https:\/\/(download\.pytorch\.org|pypi\.nvidia\.com|pypi\.org)(\/|$)/.test(line)
  return indexes.length && indexes.every(isPublic) ? bestMatch : []
}

/** Returns the lock of a pyproject.toml, or else the file itself. */
function mainFile(given: string): string {
  const locks = path.basename(given) === 'pyproject.toml' ? ['uv.lock', 'poetry.lock'] : []
  return locks.map((name) => path.join(path.dirname(given), name)).find(existsSync) ?? given
}

/** Reads the packages of a project's file for any of the targets. Throws UsageError for an unsupported lock. */
export async function requirementsOf(
  { terminal, dates }: Collection,
  { resolver }: PythonPackages,
  given: string,
  targets: readonly Target[],
): Promise<Omit<Requirements, 'mayBuild'>> {
  const lines = requirementLines(await readText(terminal, given))
  const file = mainFile(given)
  const { dir: project, base: name } = path.parse(file)
  if (name === 'uv.lock') {
    const args = 'export --frozen --offline --no-emit-local --project'.split(' ')
    const locked = listAt(readToml(file), 'package')
    dates.learnFromLock(locked)
    const pins = requirementLines(await resolver.uv([...args, project]))
    return { ...fromIndexes(pins, locked, 'source.registry'), project }
  }
  if (name === 'poetry.lock') {
    const locked = listAt(readToml(file), 'package')
    const pins = locked.flatMap((one) => poetryLine(one, targets))
    return fromIndexes(pins, locked, 'source.url')
  }
  if (/\.lock$|^pylock\.|^Pipfile/.test(name))
    throw new UsageError(`Cannot read ${name}.`, 'Export a requirements file with the tool that wrote it.')
  return { lines, file, project, options: strategyFor(lines) }
}

/** Adds the tools that install the project of a file, and its local packages. */
export async function addBuildTools(packages: PythonPackages, given: string, target: Target): Promise<void> {
  const file = mainFile(given)
  const { dir: project, base: name } = path.parse(file)
  if (name === 'poetry.lock')
    await packages.add({ lines: [poetryRequirement], mayBuild: true }, { ...target, asOf: undefined })
  const locked = name === 'uv.lock' ? listAt(readToml(file), 'package') : []
  const locals = locked.flatMap((one) => [
    ...listAt(one, 'source.editable'),
    ...listAt(one, 'source.directory'),
  ])
  if (['pyproject.toml', 'setup.py'].some((one) => existsSync(path.join(project, one)))) locals.push('.')
  for (const local of locals) await packages.addBackend(path.resolve(project, String(local)), project, target)
}

/** container/builds/kernel_build/installers.py installs this. */
export const poetryRequirement = 'poetry<=2.5.3'

/** Lets uv find exactly the locked versions in the lock's indexes. `field` names a package's index. */
function fromIndexes(pins: string[], locked: unknown[], field: string) {
  const urls = new Set(locked.flatMap((one) => listAt(one, field).map(String)))
  const others = [...urls].filter((url) => /^https?:\/\/(?!pypi\.org\/)/.test(url) && !url.endsWith('.whl'))
  // With ==, torch 2.9.0 would also match 2.9.0+cpu.
  const exact = others.length ? pins.map((line) => line.replace(/^([\w.-]+)==/, '$1===')) : pins
  return {
    lines: [...others.map((url) => `--extra-index-url ${url}`), ...exact],
    options: ['--no-deps', ...bestMatch],
    isLocked: true,
  }
}

/** Older locks have no markers, so a package without a file for the target is taken to be for another platform. */
function poetryLine(locked: unknown, targets: readonly Target[]): string[] {
  const [name, version, optional, markers] = ['name', 'version', 'optional', 'markers'].map((key) =>
    valueAt(locked, key),
  )
  const files = listAt(locked, 'files').filter((file) =>
    targets.some((target) => fitsTarget(String(valueAt(file, 'file')), target)),
  )
  if (valueAt(locked, 'source.type') === 'git')
    throw new UsageError(
      `${String(name)} comes from git.`,
      'Clone it, and run `submarine mirror add ./DIRECTORY`.',
    )
  if (optional || !files.length) return []
  // A table has the marker of each dependency group.
  const byGroup = listAt(locked, 'groups').map(
    (group) => valueAt(markers, String(group)) as string | undefined,
  )
  const marker =
    typeof markers === 'string'
      ? markers
      : byGroup.every(Boolean) && byGroup.map((one) => `(${one})`).join(' or ')
  const hashes = files.map((file) => ` --hash=${String(valueAt(file, 'hash'))}`).join('')
  return [`${String(name)}==${String(version)}${marker ? ` ; ${marker}` : ''}${hashes}`]
}
