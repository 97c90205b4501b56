// Adds all that the offline build of a project needs: a Python, the packages for it, and the tools that build them.
import path from 'node:path'
import { asOfTime, requireCommitTime } from '../../contract/kernels/as-of.ts'
import { readExport } from '../../contract/kernels/conda-export.ts'
import { packagesOf } from '../../contract/kernels/kernel.ts'
import { requiredPython, Settings } from '../../contract/kernels/project-files.ts'
import { allowedMinors } from '../../contract/kernels/python-versions.ts'
import { git } from '../code-upload/git.ts'
import { readDefinition, readText } from '../kernels/definition-file.ts'
import type { Collection } from './collection.ts'
import { addInterpreter } from './conda.ts'
import { addBuildTools, addDefinition, poetryRequirement, requirementsOf } from './definitions.ts'
import { minorVersion, type Target } from './distribution.ts'
import { readIfPresent } from './network-settings.ts'
import { choosePython, pythonCandidates } from './python-choice.ts'
import type { PythonPackages } from './python-packages.ts'
import type { Requirements } from './resolver.ts'

export interface ProjectOptions {
  readonly arch: Target['arch']
  /** The values of `--python` and `--as-of`. */
  readonly python: string | undefined
  readonly asOf: string | undefined
  /** The image that the project most likely runs on. */
  readonly image: { readonly python: string; readonly hasTorch: boolean }
  /** Further requirements, like those of `run --with`. */
  readonly names: readonly string[]
  readonly exclude: readonly string[]
}

/** A build that loses the image's PyTorch installs these (container/builds/kernel_build/torch_set.py). */
const torchSet = ['torch', 'numpy', 'torchvision', 'torchaudio']

/** Returns the RFC 3339 time for a value of `--as-of`. Throws ProblemError `invalid_spec` for "commit" outside a repository. */
export async function timeOf(asOf: string | undefined, directory: string): Promise<string | undefined> {
  if (asOf !== 'commit') return asOf && asOfTime(asOf)
  return requireCommitTime((await git(directory, 'cat-file', 'commit', 'HEAD'))?.toString())
}

/** Adds the project of a file. Returns the chosen target, and the `names` that are not added yet. */
export async function addProject(
  collection: Collection,
  packages: PythonPackages,
  file: string,
  options: ProjectOptions,
): Promise<{ target: Target; rest: readonly string[] }> {
  const { terminal } = collection
  const { arch, image, names, exclude: provided } = options
  const isDefinition =
    /\.ya?ml$/.test(file) || (/\.(txt|in)$/.test(file) && readExport(await readText(terminal, file), file))
  const definition = isDefinition ? await readDefinition(terminal, file) : undefined
  const { conda, pip, constraints } = packagesOf(definition?.kernel ?? {})
  const asOf = await timeOf(options.asOf ?? definition?.kernel?.asOf, path.dirname(file))
  const inConda = /(?:^|:)python[ =]+(3\.\d+)/m.exec(conda.join('\n'))?.[1]
  const { fixed, candidates } = pythonsOf(file, inConda ?? definition?.kernel?.python, { ...options, asOf })
  const wantedFor = async (pythons: string[]): Promise<Requirements> => ({
    ...(definition
      ? { lines: pip, constraints }
      : await requirementsOf(
          collection,
          packages,
          file,
          pythons.map((python) => ({ arch, python })),
        )),
    provided,
    mayBuild: true,
  })
  if (!fixed) terminal.err(`Choosing a Python for ${path.basename(file)} …\n`)
  const python = await choosePython(
    packages.resolver,
    { ...(await wantedFor(candidates)), added: names },
    { arch, asOf },
    candidates,
  )
  const target = { arch, python, asOf }
  packages.announce(path.basename(file), target)
  const losesImage = !!asOf || python !== image.python
  const wanted = await wantedFor([python])
  if (definition) {
    const kernel = {
      ...definition.kernel,
      asOf,
      python: conda.length && !inConda && (losesImage || fixed) ? (fixed ?? python) : undefined,
    }
    await addDefinition(
      collection,
      packages,
      { ...definition, kernel },
      { ...target, sessionPythons: [python] },
    )
  } else await packages.add(wanted, target)
  await addBuildTools(packages, file, target)
  if (conda.length || !losesImage) return { target, rest: names }
  await addInterpreter(collection, fixed ?? python, arch)
  await packages.addSetuptools(target)
  if (!wanted.isLocked)
    return { target, rest: (await addTogether(packages, wanted, target, options)) ? [] : names }
  // A lock can have newer versions than those of the date.
  const locked = wanted.lines.map((line) => line.replace('===', '==').split(' ', 1)[0])
  return { target, rest: names.filter((name) => !locked.includes(name) && name !== poetryRequirement) }
}

/** Adds the names and a replacement for the image's PyTorch, in versions that suit `wanted`. Returns whether it did. */
async function addTogether(
  packages: PythonPackages,
  wanted: Requirements,
  target: Target,
  { image, names }: ProjectOptions,
): Promise<boolean> {
  for (const torch of image.hasTorch ? [torchSet, torchSet.slice(0, -1), []] : [[]]) {
    const together = { ...wanted, added: [...names, ...torch] }
    if (!together.added.length || !(await packages.resolver.probe(together, target))) continue
    if (torch.length) packages.announce(`${torch.join(', ')}, which replace those of the image,`, target)
    await packages.add(together, target)
    return true
  }
  return false
}

/** Returns the version that the user or the project names, if any, and the minor versions to choose from. */
function pythonsOf(file: string, inFile: string | undefined, { python, image, asOf }: ProjectOptions) {
  const beside = (name: string) => path.join(path.dirname(file), name)
  const limit = python?.startsWith('<=') ? python.slice(2) : undefined
  const pinned = /3\.\d+(\.\d+)?/.exec(readIfPresent(beside('.python-version')))?.[0]
  const fixed = (limit ? undefined : python) ?? inFile ?? pinned
  if (fixed) return { fixed, candidates: [minorVersion(fixed)] }
  const setup = ['setup.cfg', 'setup.py'].map((name) => readIfPresent(beside(name))).join('\n')
  const range =
    requiredPython(new Settings(readIfPresent(beside('pyproject.toml')), 'pyproject.toml'), setup) ?? ''
  const usual = limit ?? image.python
  const distance = (minor: number) => Math.abs(minor - Number(usual.slice(2)))
  const [nearest] = allowedMinors(range, [...Array(30).keys()]).sort((a, b) => distance(a) - distance(b))
  return { fixed, candidates: pythonCandidates(nearest ? `3.${nearest}` : usual, range, asOf) }
}
