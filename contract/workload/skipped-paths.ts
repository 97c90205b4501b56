// An upload lists the paths that it leaves out, so that a node can explain a missing file.
// sdk/python/submarine/_code.py writes the same record.
import { z } from 'zod'

export const skippedRecordPath = '.submarine/skipped.json'
export const maxSkippedPaths = 5000

export const SkippedPath = z.object({
  /** Relative to the uploaded directory. A directory ends in "/", and its contents are not listed. */
  path: z.string(),
  why: z.enum(['tool', 'key', 'credentials', 'ignored', 'environment']),
  /** FILE:LINE:PATTERN, as `git check-ignore -v` prints it. A built-in rule has none. */
  rule: z.string().optional(),
  /** Set for an ignored directory with an `__init__.py`. */
  isPackage: z.literal(true).optional(),
})
export type SkippedPath = z.output<typeof SkippedPath>

/** No program misses these, and they would change the upload's digest whenever they appear. */
const unlisted = /(^|\/)(\.git|\.submarine|__pycache__|\.mypy_cache|\.ipynb_checkpoints)\/?$/

/** Returns the text of the record, or undefined if it would be empty. Above the limit, the deepest paths are dropped. */
export function skippedRecord(skipped: readonly SkippedPath[]): string | undefined {
  const listed = skipped
    .filter(({ path }) => !unlisted.test(path))
    .map((one) => ({ one, depth: one.path.slice(0, -1).split('/').length }))
    .sort((a, b) => a.depth - b.depth || (a.one.path < b.one.path ? -1 : 1))
  return listed.length ? JSON.stringify(listed.slice(0, maxSkippedPaths).map(({ one }) => one)) : undefined
}
