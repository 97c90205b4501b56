// Offers --as-of when old code fails with new packages. Nearly any exception counts, because no list of the errors that
// newer packages cause could be complete. The hint names a date, because the last commit is often a README's edit.
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'

/** The times at which the code changed, in milliseconds since 1970. */
export interface CodeTimes {
  readonly commits: readonly number[]
  readonly files: readonly number[]
  /** The same, only for the files in the traceback. */
  readonly traced?: CodeTimes
}

export interface PackageFailure {
  readonly error: string
  /** The advice for this particular error. */
  readonly hint?: Message | undefined
  /** The user's code raised the error deliberately. */
  readonly isOwnError?: boolean
  readonly isBuild: boolean
  /** The file that defines the packages, "" if the spec lists them, or undefined if the run installs none. */
  readonly file: string | undefined
  readonly asOf: string | undefined
  /** In milliseconds since 1970. */
  readonly now: number
  readonly times: () => Promise<CodeTimes>
}

const minPauseMs = 183 * 86_400_000
/** Archives without dates give their files the year 1970 or 1980. */
const minTime = Date.UTC(2010, 0)
const lock = /(^|\/)(uv\.lock|poetry\.lock|pylock\.[^/]*toml|kernel\.lock\.yml)$|\.py\.lock$/
const exception = /^(?:[\w.]*(?:Error|Exception)|(?:\w+\.)+[A-Z]\w*)(?::|$)/
const removedName = /^(?:AttributeError: module |ImportError: cannot import name .*site-packages)/
const aboutPackages = /version|install|import|require|upgrade/i
/** Other versions of packages do not help with files, memory, the network, the GPU or a typing mistake. */
const unrelated = [
  /^[\w.]*(?:FileNotFound|OS|IO|EOF|Memory|Connection|Timeout|HTTP|URL|CalledProcess|Name|UnboundLocal|Syntax|Indentation|ZeroDivision|JSONDecode)Error/,
  /\bno (?:\w+ ){0,3}(?:files?|images?|data|samples?|checkpoints?) (?:\w+ )?found|got num_samples=0|--apt \S+-dev\b/i,
  /\[Errno |No such file|(?:file|dataset|directory|path)\b.{0,200}(?:not found|not exist)|No space left/i,
  /out of memory|allocate|signal: Killed|CUDA|NCCL|NVIDIA|Cannot reach|Failed to fetch|Ask your admin|neither pip nor/,
  // An earlier date only removes versions. It settles a conflict only if the cause is the Python version.
  /^(?!.*(?:Python|wheels)).*you require .*unsatisfiable/,
]

/** Releases that broke much code, which often went unfixed for years. `date` is the day before the upload to PyPI. */
const breakingReleases = [
  { release: 'protobuf 4', date: '2022-05-24', error: /Descriptors cannot (?:not )?be created directly/ },
  {
    release: 'NumPy 1.24',
    date: '2022-12-17',
    error: /'numpy' has no attribute '(?:float|int|bool|object|str|complex)'/,
  },
  {
    release: 'SciPy 1.13',
    date: '2024-04-01',
    error: /'dok_matrix' .* '_update'|'tri[ul]' from 'scipy\.linalg'/,
  },
  {
    release: 'NumPy 2',
    date: '2024-06-15',
    error:
      /in (?:the )?NumPy 2\.0|'numpy' has no attribute '(?:bool8|int0|product|alltrue)'|dtype size changed.*Expected 96 .*got 88|Numpy is not available/,
  },
  { release: 'PyTorch 2.6', date: '2025-01-28', error: /Weights only load failed/ },
]

/** Returns the newest time after which the code was unchanged for half a year. Later changes are those of a new user. */
function lastBeforePause(times: readonly number[], end: number): number | undefined {
  const sorted = times.filter((time) => time > minTime && time <= end).sort((a, b) => b - a)
  return sorted.find((time, at) => (sorted[at - 1] ?? end) - time > minPauseMs)
}

const dayOf = (time: number) => new Date(time).toISOString().slice(0, 10)

function dateOf({ commits, files, traced }: CodeTimes, end: number): string | undefined {
  // Other files may have been changed years later, without the failing code being run.
  const ofTraceback = traced && dateOf(traced, end)
  if (ofTraceback) return ofTraceback
  // The files of a ZIP download have the time of their commit. A few copied files do not make a project old.
  const ofFiles = lastBeforePause([...commits, ...files], end) ?? 0
  const isMost = files.filter((time) => time <= ofFiles).length > files.length / 2
  const time = lastBeforePause(commits, end) ?? (isMost && ofFiles)
  return time ? dayOf(time) : undefined
}

/** Returns a hint if the packages of the day `tooLate` would fail with this error too. */
function releaseHint(error: string, tooLate = ''): Message | undefined {
  const found = breakingReleases.find((one) => one.error.test(error) && one.date < tooLate.slice(0, 10))
  return found && message('hint.as_of_release', { release: found.release, date: found.date })
}

/** Returns the failure's own hint, with advice on `--as-of` if newer packages may be the cause. */
export async function withAsOfHint(failure: PackageFailure): Promise<Message | undefined> {
  const { error, hint, isBuild, file, asOf, now } = failure
  const isExplained = hint && (asOf ?? !['hint.package', 'hint.packages', 'hint.module'].includes(hint.key))
  // A build with a date also fails if that date is too early.
  const isSuspect = (isBuild ? !asOf : exception.test(error)) && !unrelated.some((one) => one.test(error))
  const isAboutInput = failure.isOwnError && !aboutPackages.test(error)
  if (isExplained || isAboutInput || !isSuspect || lock.test(file ?? '')) return hint
  const times = await failure.times()
  const date = dateOf(times, asOf ? Date.parse(asOf) : now)
  const cause = file === undefined ? undefined : releaseHint(error, asOf ?? date)
  if (cause) return cause
  if (asOf)
    return message('hint.earlier_date', {
      used: asOf.slice(0, 10),
      date: date ?? dayOf(Date.parse(asOf) - minPauseMs),
    })
  // The console uploads no commits, and the files of a new clone have today's date.
  const mayBeOld = !times.commits.length && !!file && removedName.test(error)
  if (!date) return hint ?? (mayBeOld ? message('hint.as_of_undated') : undefined)
  if (hint) return message('hint.also_as_of', { hint, date })
  return message(file === undefined ? 'hint.as_of_with' : 'hint.as_of', { date })
}
