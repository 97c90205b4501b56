// Finds the ignored paths of an upload that a run may need. sdk/python/submarine/_ignored_data.py does the same.
import { parentOf } from '../trees/path.ts'
import type { SkippedPath } from './skipped-paths.ts'

/** Anything that is not known to be clutter is named, because data can have any name. */
const clutterDirectory =
  /^(build|_build|dist|sdist|target|(develop-)?eggs|wheels|htmlcov|site|cmake-build-.*|bazel-.*|__pypackages__|pip-wheel-metadata|.*\.(egg|dist)-info|.*\.egg|venv.*|wandb|mlruns|logs?|te?mp|__MACOSX)$/
const clutterFile =
  /\.(py[cod]|so|o|a|dll|dylib|class|egg|whl|log|pid|sw[a-p]|bak|orig|tmp|iml|code-workspace)$|~$|^(Thumbs\.db|[Dd]esktop\.ini|MANIFEST|(nohup|slurm-.*)\.out|coverage\.xml|tags|_version\.py)$/
/** Hidden names belong to tools, except those such as torchtext's `.data`. */
const hiddenData = /^\.(data|datasets?|models?|checkpoints?|weights)$/
const likelyInput = /data|input|\.(csv|tsv|jsonl|parquet|np[yz])$/i

/** Whether a tool produces this path, so that no run misses it. A directory ends in "/". */
function isClutter(path: string): boolean {
  const names = path.split('/')
  const file = names.pop() ?? ''
  const isHidden = (name: string) => name.startsWith('.') && !hiddenData.test(name)
  return [...names, file].some(isHidden) || clutterFile.test(file) || isInClutter(names)
}

/** `data/logs/` may well be data. */
function isInClutter(directories: readonly string[]): boolean {
  const at = directories.findIndex((name) => clutterDirectory.test(name))
  return at >= 0 && !directories.slice(0, at).some((name) => /^data(sets?)?$/.test(name))
}

export interface IgnoredData {
  /** A file, a directory that ends in "/", or a pattern such as `data/*.csv`. */
  readonly name: string
  /** The line for `.submarineignore` that uploads it. */
  readonly rule: string
  readonly paths: readonly string[]
}

/** Groups the ignored paths that are not clutter. Likely inputs come first, and then the top level. */
export function ignoredData(skipped: readonly SkippedPath[]): IgnoredData[] {
  const paths = skipped
    .filter(({ why, path, isPackage }) => why === 'ignored' && (isPackage ?? !isClutter(path)))
    .map(({ path }) => path)
  const order = ({ name }: IgnoredData) => (likelyInput.test(name) ? 0 : 1000) + name.split(/\/(?!$)/).length
  return [...Map.groupBy(paths, groupOf).values()]
    .map(describe)
    .sort((a, b) => order(a) - order(b) || (a.name < b.name ? -1 : 1))
}

const topOf = (path: string) => path.slice(0, path.indexOf('/') + 1)
const extensionOf = (path: string) => /\.\w+$/.exec(path)?.[0]
/** The files of one type below one top-level directory form a group. */
const groupOf = (path: string) => (extensionOf(path) ? `${topOf(path)}\0${extensionOf(path)}` : path)
const escaped = (path: string) => path.replaceAll(/[*?[\]\\]/g, '\\$&')

function describe(paths: readonly string[]): IgnoredData {
  const [first = ''] = paths
  // A rule for a directory alone would leave out the files in it that another pattern ignores.
  const contents = first.endsWith('/') ? '**' : ''
  if (paths.length === 1) return { name: first, rule: `!/${escaped(first)}${contents}`, paths }
  const areSiblings = paths.every((path) => parentOf(path) === parentOf(first))
  const directory = areSiblings ? first.slice(0, first.lastIndexOf('/') + 1) : topOf(first)
  const pattern = `${areSiblings ? '' : '**/'}*${extensionOf(first)}`
  return { name: directory + pattern, rule: `!/${escaped(directory)}${pattern}`, paths }
}
