// Adds the packages of an environment's definition, or of a project's file.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { type Definition, requirementLines } from '../../contract/kernels/definition.ts'
import { packagesOf } from '../../contract/kernels/kernel.ts'
import { notebookPackages } from '../../contract/kernels/presets.ts'
import { allowedMinors } from '../../contract/kernels/python-versions.ts'
import { editors, isEditor } from '../../contract/notebooks/editors.ts'
import { UsageError } from '../failure.ts'
import { readDefinition, readText } from '../kernels/definition-file.ts'
import { buildRequirements, listAt, packageName, readToml, valueAt } from '../kernels/project-requirements.ts'
import type { Collection } from './collection.ts'
import { addCondaPackages } from './conda.ts'
import { fitsTarget, type Target } from './distribution.ts'
import { readIfPresent } from './network-settings.ts'
import type { PythonPackages, Requirements } from './python-packages.ts'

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
  const wanted = { channels, conda: pip.length ? [...conda, 'pip'] : conda }
  const versions = conda.length
    ? await addCondaPackages(collection, wanted, { arch, cuda, glibc: editor?.glibc })
    : undefined
  const version = versions?.get('python')?.split('.', 2).join('.') ?? python
  if (pip.length && !version)
    throw new UsageError(
      "Cannot tell the version of the image's Python.",
      'Use --python, for example --python 3.12.',
    )
  if (pip.length && version) {
    const provided = conda.length ? providedByConda(collection, pip) : []
    const lines = [...pip, 'pip']
    await packages.add(
      { lines, constraints, provided, options: strategyFor(lines), mayBuild: true },
      { arch, python: version },
    )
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

/** Returns the version of Python that the project of a file asks for, if it rules out `usual`. */
export function projectPython(file: string, usual: string): string {
  const beside = (name: string) => path.join(path.dirname(file), name)
  const pinned = /3\.\d+/.exec(readIfPresent(beside('.python-version')))?.[0]
  const range = String(valueAt(readToml(beside('pyproject.toml')), 'project.requires-python'))
  const distance = (minor: number) => Math.abs(minor - Number(usual.slice(2)))
  const [nearest] = allowedMinors(range, [...Array(30).keys()]).sort((a, b) => distance(a) - distance(b))
  return pinned ?? (nearest ? `3.${nearest}` : usual)
}

/** Adds what a build of the project installs: the packages of the file, and the project's build backend. */
export async function addProjectFile(
  collection: Collection,
  packages: PythonPackages,
  given: string,
  target: Target,
  provided: readonly string[],
): Promise<void> {
  const { terminal } = collection
  if (/\.ya?ml$/.test(given))
    return addDefinition(collection, packages, await readDefinition(terminal, given), {
      ...target,
      sessionPythons: [target.python],
    })
  const [lines, directory] = [requirementLines(await readText(terminal, given)), path.dirname(given)]
  const locks = path.basename(given) === 'pyproject.toml' ? ['uv.lock', 'poetry.lock'] : []
  const file = locks.map((name) => path.join(directory, name)).find(existsSync) ?? given
  const add = (wanted: Omit<Requirements, 'mayBuild'>) =>
    packages.add({ project: directory, ...wanted, provided, mayBuild: true }, target)
  const name = path.basename(file)
  if (name === 'uv.lock') {
    const args = 'export --frozen --offline --no-emit-local --project'.split(' ')
    const locked = listAt(readToml(file), 'package')
    collection.dates.learnFromLock(locked)
    await add(
      fromIndexes(requirementLines(await packages.uv([...args, directory])), locked, 'source.registry'),
    )
    for (const local of locked.flatMap((one) => [
      ...listAt(one, 'source.editable'),
      ...listAt(one, 'source.directory'),
    ]))
      await add({ lines: buildRequirements(path.resolve(directory, String(local))) })
  } else if (name === 'poetry.lock') {
    const locked = listAt(readToml(file), 'package')
    await add(
      fromIndexes(
        locked.flatMap((one) => poetryLine(one, target)),
        locked,
        'source.url',
      ),
    )
    await add({ lines: [poetryRequirement], project: undefined })
  } else if (/\.lock$|^pylock\.|^Pipfile/.test(name))
    throw new UsageError(`Cannot read ${name}.`, 'Export a requirements file with the tool that wrote it.')
  else await add({ lines, file, options: strategyFor(lines) })
  if (/\.(toml|lock)$/.test(name)) await add({ lines: buildRequirements(directory) })
}

/** container/builds/kernel_build/installers.py installs this. */
const poetryRequirement = 'poetry<=2.5.3'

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
function poetryLine(locked: unknown, target: Target): string[] {
  const [name, version, optional, markers] = ['name', 'version', 'optional', 'markers'].map((key) =>
    valueAt(locked, key),
  )
  const files = listAt(locked, 'files').filter((file) => fitsTarget(String(valueAt(file, 'file')), target))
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
