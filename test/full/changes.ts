// Finds the changes in a checkout, and the suites that they touch.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, lstatSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { isTestCode } from '../lint/sources.ts'
import { reportFile, root, type Suite, suites } from './suites.ts'

/** Runs git, and splits its output at NUL characters. */
const git = (cwd: string, ...args: string[]) =>
  execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity })
    .split('\0')
    .filter(Boolean)

/**
 * Returns the paths that have changed since HEAD branched from `ref`, including uncommitted and untracked files. A
 * renamed file has both of its paths. Throws git's message if `ref` is unknown.
 */
export const changedFiles = (checkout: string, ref: string): string[] => [
  ...git(checkout, 'diff', '--name-only', '--no-renames', '-z', '--merge-base', ref, '--'),
  ...git(checkout, 'ls-files', '--others', '--exclude-standard', '-z'),
]

export const commitOf = (checkout: string) => git(checkout, 'rev-parse', 'HEAD').join().slice(0, 8)

/** Returns a digest of the commit and of all uncommitted changes, except the report that a run writes. */
export function revisionOf(checkout: string): string {
  const digest = createHash('sha256').update(commitOf(checkout))
  for (const name of changedFiles(checkout, 'HEAD').sort()) {
    if (name === reportFile) continue
    const file = path.join(checkout, name)
    const stats = lstatSync(file, { throwIfNoEntry: false })
    digest.update(`${name}\0${stats?.mode}\0`).update(stats?.isFile() ? readFileSync(file) : '')
  }
  return digest.digest('hex')
}

const references = new Map<string, string[]>()

/** Returns the test code and examples that a module names by a relative path: its imports, scripts and fixtures. */
function referencesOf(file: string): string[] {
  if (!/\.[jt]s$/.test(file)) return []
  const found =
    references.get(file) ??
    [...readFileSync(path.join(root, file), 'utf8').matchAll(/(?:['`]|\}\/)([\w.][\w./-]*)/g)]
      .map(([, name = '']) => path.join(path.dirname(file), name))
      .filter((other) => (isTestCode(other) || other.startsWith('examples/')) && !isWithin(file, other))
      .filter((other) => existsSync(path.join(root, other)))
  references.set(file, found)
  return found
}

const isWithin = (file: string, other: string) => file === other || file.startsWith(path.join(other, '/'))

function filesTouching({ files, covers }: Suite, changed: readonly string[]): string[] {
  const own = new Set(files)
  for (const file of own) for (const other of referencesOf(file)) own.add(other)
  const isUnitTest = (file: string) => /\.test\.ts$|\/testing\//.test(file)
  return changed.filter(
    (file) =>
      own.values().some((other) => isWithin(file, other)) ||
      (!isUnitTest(file) && covers.some((prefix) => file.startsWith(prefix))),
  )
}

/** Returns the slow suites that changed paths touch, and the existing product files among them that touch none. */
export function selectSuites(changed: readonly string[]): { selected: Suite[]; uncovered: string[] } {
  const touching = suites.map((suite) => filesTouching(suite, changed))
  const covered = new Set(touching.flat())
  const isProduct = (file: string) =>
    !isTestCode(file) && !/^(docs\/|\.)|\.md$/.test(file) && existsSync(path.join(root, file))
  return {
    selected: suites.filter((_, at) => touching[at]?.length),
    uncovered: changed.filter((file) => !covered.has(file) && isProduct(file)),
  }
}
