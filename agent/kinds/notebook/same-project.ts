import { parseUntrustedJson } from '../../../contract/api/untrusted-json.ts'
import type { Code } from '../../../contract/data/sources.ts'
import { failedWith } from '../../../contract/index.ts'
import { ProjectRecord, projectRecordPath } from '../../../contract/notebooks/workspace.ts'
import { encodeName } from '../../../contract/trees/path.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { codeSearches, openCode } from '../environment/code-files.ts'

const maxComparedFiles = 20_000
const maxComparedDepth = 10
/** Unrelated projects often have equal files of these names. */
const boilerplate = /(^|\/)(\.|__init__\.py$|LICEN[CS]E)/

/**
 * Whether two uploads are versions of one project, wherever its directory is. They are if they have the same URL or
 * first commit, or if half of the smaller one's files are in the other. A changed or moved file counts only if nothing
 * else tells them apart. A subdirectory is another project. Throws ProblemError `node_unreachable`.
 */
export async function isSameProject(
  deps: ServiceDeps,
  owner: string,
  old: Code,
  next: Code,
): Promise<boolean> {
  if (old.upload === next.upload || (old.url && old.url === next.url)) return true
  const read = (code: Code) => codeSearches.run(owner, () => summaryOf(deps, code))
  const a = await read(old).catch((error: unknown) => {
    // A lost upload must not lock its workspace.
    if (!failedWith(error, 'not_found', 'data_damaged')) throw error
  })
  if (!a) return true
  const b = await read(next)
  if (a.roots.some((commit) => b.roots.includes(commit))) return true
  if (isSubdirectory(a, b) || isSubdirectory(b, a)) return false
  const looksDifferent =
    (a.roots.length > 0 && b.roots.length > 0) || (!!a.name && !!b.name && a.name !== b.name)
  const [few, many] = a.files.size < b.files.size ? [a.files, b.files] : [b.files, a.files]
  const contents = new Set(many.values())
  const common = [...few].filter(([path, sha256]) =>
    looksDifferent ? many.get(path) === sha256 : many.has(path) || contents.has(sha256),
  )
  if (few.size) return 2 * common.length >= few.size
  // An empty directory would delete the files of the project.
  return !looksDifferent && (!a.files.size || !!b.name)
}

type Summary = Awaited<ReturnType<typeof summaryOf>>

/** Whether the files of `inner` match a directory of `outer` better than its top level, as in `llama/llama`. */
function isSubdirectory(inner: Summary, outer: Summary): boolean {
  const byDirectory = new Map<string, { paths: number; score: number }>()
  for (const [path, sha256] of outer.files) {
    const starts = [0, ...path.matchAll(/\//g).map(({ index }) => index + 1)]
    for (const start of starts.slice(0, maxComparedDepth)) {
      const own = inner.files.get(path.slice(start))
      if (!own) continue
      const { paths = 0, score = 0 } = byDirectory.get(path.slice(0, start)) ?? {}
      byDirectory.set(path.slice(0, start), { paths: paths + 1, score: score + (own === sha256 ? 2 : 1) })
    }
  }
  const topScore = byDirectory.get('')?.score ?? 0
  return byDirectory.entries().some(([directory, { paths, score }]) => {
    // With another name, the project has only moved its files, for example into src/.
    const hasName = !inner.name || `/${directory}`.endsWith(`/${encodeName(inner.name)}/`)
    return hasName && 2 * paths >= inner.files.size && score > topScore
  })
}

async function summaryOf(deps: ServiceDeps, { upload, url }: Code) {
  const code = await openCode(deps, upload)
  const files = new Map<string, string>()
  for await (const { path, sha256 } of code.entries())
    if (sha256 && !boilerplate.test(path) && files.set(path.slice(-300), sha256).size >= maxComparedFiles)
      break
  const { name = url, roots = [] } = recordIn(await code.read(projectRecordPath))
  return { files, name, roots }
}

/** Only the CLI uploads a record. */
function recordIn(text = ''): Partial<ProjectRecord> {
  try {
    return ProjectRecord.parse(parseUntrustedJson(text, 20_000))
  } catch {
    return {}
  }
}
