// The facts from which a node creates a task's `.git`.
import { z } from 'zod'

/** The path of the record in the code. */
export const gitRecordPath = '.submarine/git.json'

/** A record leaves out whatever exceeds these. Only the first changes have `contents`. The Python SDK has the same values. */
export const gitRecordLimits = {
  changes: 10_000,
  untracked: 10_000,
  contents: 200,
  contentBytes: 1024 ** 2,
} as const

const Path = z.string().max(4096)

/** Describes the commit of uploaded code. Paths are relative to the code's directory, and encoded as in a tree. */
export const GitRecord = z.object({
  /** The output of `git cat-file commit`. */
  commit: z.string(),
  /** The outputs of `git describe --long --always`. Only the first is limited to annotated tags. */
  descriptions: z.array(z.string().max(1000)).max(8),
  /** The URL of the remote `origin` without credentials, or an empty string. */
  origin: z.string().max(4096),
  untracked: z.array(Path).max(gitRecordLimits.untracked).default([]),
  /** Changed files as they are in the commit. A new file has the mode 000000. Withheld content is null. */
  changes: z
    .array(z.object({ path: Path, mode: z.string().regex(/^[0-7]{6}$/), base64: z.string().nullable() }))
    .max(gitRecordLimits.changes)
    .default([]),
  /** The times of the last commits that changed Python code or its dependencies, in seconds since 1970. */
  times: z.array(z.number()).max(100).optional(),
  /** For each of `times`, the Python files that the commit changed. Those of the oldest commits may be missing. */
  files: z.array(z.array(Path)).max(100).optional(),
})
export type GitRecord = z.output<typeof GitRecord>

/** Marks changed code as `git describe --dirty` does, where a sentence does not fit. */
export const commitText = ({ commit, dirty }: { commit: string; dirty: boolean }): string =>
  commit.slice(0, 12) + (dirty ? '-dirty' : '')

const anyTag = ['--tags']
/** setuptools_scm, hatch-vcs and versioneer skip tags that do not look like versions. */
const tagFilters = [[], anyTag, ['--tags', '--match=*[0-9]*'], ['--tags', '--match=v[0-9]*']]

/** Returns the record of a commit without changes. `git` runs git in the repository, and returns its exact output. */
export async function recordCommit(
  git: (...args: string[]) => Promise<string>,
  id: string,
): Promise<GitRecord> {
  const describe = (filter: string[]) => git('describe', '--long', '--always', ...filter, id)
  const [commit, url, byAnyTag] = await Promise.all([
    git('cat-file', 'commit', id),
    git('config', '--get', 'remote.origin.url'),
    describe(anyTag),
  ])
  // Without a tag, every filter gives the abbreviated commit.
  const isUntagged = /^[0-9a-f]+\s*$/.test(byAnyTag)
  const descriptions = await Promise.all(
    tagFilters.map(async (filter) => (isUntagged || filter === anyTag ? byAnyTag : describe(filter))),
  )
  return {
    commit,
    descriptions: descriptions.map((one) => one.trim()),
    origin: withoutCredentials(url.trim()),
    untracked: [],
    changes: [],
  }
}

/** The address of a remote helper (`NAME::…`) can hold a secret anywhere. */
const withoutCredentials = (url: string): string =>
  /\s|::/.test(url) ? '' : url.replace(/^(?!git@)([\w+]+:\/\/)?.*@/, '$1').replace(/[?#].*/, '')
