// Hides the store directory in a mount of a directory above it. This is a part of the program in walker.ts.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'

/** A path at which the store directory `of` may appear. */
export interface Hidden {
  readonly path: string
  readonly of: string
}

/** Whether the path really leads to the directory. Another mount may cover it. */
export function isExposed({ path: alias, of }: Hidden): boolean {
  const [one, other] = [alias, of].map((at) => fs.statSync(at, { throwIfNoEntry: false }))
  return !!one && one.dev === other?.dev && one.ino === other.ino && fs.realpathSync(alias) === alias
}

const mount = (...args: string[]) => execFileSync('mount', ['--no-canonicalize', ...args], { stdio: 'pipe' })

/**
 * Covers the relative paths `hidden` in the private mount `draft` with empty directories, and mounts the result at `pin`.
 * Only a finished tree propagates whole to an engine that has a mount namespace of its own.
 */
export function pinWithout(hidden: readonly string[], draft: string, pin: string, isReadOnly = false): void {
  const parents = new Set<string>()
  for (const one of hidden)
    for (let at = path.dirname(one); at !== '.'; at = path.dirname(at)) parents.add(path.join(draft, at))
  // Not even root can rename a mount point. Before version 25, Docker leaves submounts writable.
  for (const at of [...parents].sort()) mount('-o', isReadOnly ? 'rbind,ro' : 'rbind', at, at)
  for (const one of hidden) mount('-t', 'tmpfs', '-o', 'ro,size=4k,mode=555', 'tmpfs', path.join(draft, one))
  fs.mkdirSync(pin)
  mount('--rbind', '--make-rprivate', draft, pin)
}
