// A script that downloads ./data if it is missing does so once on a plain server, and here in every run.
import { createHash, type Hash } from 'node:crypto'
import { parseDatasetMount } from '../../../contract/kinds/dataset.ts'
import { formatBytes, type TreeEntry } from '../../../contract/index.ts'
import { isBelow, nameOf } from '../../../contract/trees/path.ts'
import { commandText } from '../../../contract/workload/command-text.ts'
import { resourceOf } from '../../state/core/references.ts'
import type { State, StoredOutput, WorkloadRow } from '../../state/state.ts'
import { uidOf } from '../../state/users/user-ids.ts'
import { unlessAborted } from '../../store/peer-io.ts'
import { readManifest } from '../../store/trees/manifest.ts'
import { type OutputRoot, shownName } from '../../store/trees/output-names.ts'
import { TreeView } from '../../store/trees/view.ts'
import { timeLimited } from '../../time/time-limit.ts'
import type { Attempt } from '../attempt/attempt.ts'
import { readBaseline } from '../attempt/baseline.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { taskPath } from '../attempt/output-rules.ts'
import { homeOf } from '../environment/task-user.ts'

const minBytes = 50 * 1024 ** 2
/** Directories are compared down to code/a/b/c. */
const maxDepth = 4
/** The job is not Succeeded before the comparison has ended. */
const timeoutMs = 20_000
/** A mount may hide these uploaded files, which only keep a directory in git. */
const placeholder = /^(\.git(keep|ignore)|\.keep|README(\.\w+)?)$/

interface Directory {
  readonly path: string
  readonly bytes: number
}

/** Returns lines for the log if a job has saved the same large directory as its predecessor. Never rejects. */
export async function repeatedDirectoryNotes(
  attempt: Attempt,
  context: RunnerContext,
  tree: StoredOutput,
  signal: AbortSignal,
): Promise<string[]> {
  const { workload, task } = attempt
  if (workload.kind !== 'experiment' || workload.spec.cluster || workload.spec.resume) return []
  if (task.id !== workload.tasks[0] || tree.bytes < minBytes) return []
  const limited = timeLimited(signal, timeoutMs)
  const compare = async () => {
    const before = await predecessorOf(workload, context)
    if (!before) return []
    const now = readManifest(context.blobs, tree)
    const earlier = readManifest(context.blobs, before.tree)
    const uploaded = readBaseline(context.folders.of(task.id, task.attempt))
    const directory = await findRepeated({ now, earlier, uploaded }, limited)
    return directory ? notesFor(attempt, context, { ...directory, tree, predecessor: before.id }) : []
  }
  return (await unlessAborted(compare(), limited).catch(() => undefined)) ?? []
}

/** Returns the owner's latest experiment with large outputs, preferably one with the same name. */
async function predecessorOf({ id, owner, name }: WorkloadRow, { cluster }: RunnerContext) {
  const { workloads, tasks, nodes } = cluster.state()
  const live = [...workloads.values()]
    .filter((workload) => workload.owner === owner)
    .map((workload) => ({ workload, tasks: [tasks.get(workload.tasks[0] ?? '')] }))
  const archived = (await cluster.archive?.().find('name', name, 10)) ?? []
  const candidates = [...live, ...archived].flatMap(({ workload, tasks: [task] }) => {
    const tree = task?.artifacts
    if (workload.owner !== owner || workload.id === id || workload.kind !== 'experiment') return []
    if (!tree || tree.bytes < minBytes || !workload.finished_at || workload.trashed) return []
    const isReachable = tree.holders.some((node) => nodes.has(node) && !nodes.get(node)?.unreachable_since)
    return isReachable
      ? { id: workload.id, tree, name: workload.name, at: Date.parse(workload.finished_at) }
      : []
  })
  candidates.sort((a, b) => b.at - a.at)
  return candidates.find((one) => one.name === name) ?? candidates[0]
}

/** Returns the largest directory with the same files in both trees. A mount there must hide no `uploaded` file. */
export async function findRepeated(
  { now, earlier, uploaded }: Record<'now' | 'earlier' | 'uploaded', AsyncIterable<TreeEntry>>,
  signal: AbortSignal,
): Promise<Directory | undefined> {
  const own = await largeDirectories(now, signal)
  if (!own.size) return undefined
  const others = await largeDirectories(earlier, signal)
  let same = [...own]
    .flatMap(([digest, directory]) => (others.has(digest) ? directory : []))
    .sort((a, b) => b.bytes - a.bytes || a.path.length - b.path.length)
    .slice(0, 20)
  if (!same.length) return undefined
  for await (const { path, type } of uploaded)
    if (type !== 'directory' && !placeholder.test(nameOf(path)))
      same = same.filter((one) => !isBelow(path, one.path))
  return same[0]
}

/** The key is a digest of the paths and contents. It leaves out the times, which each download changes. */
async function largeDirectories(entries: AsyncIterable<TreeEntry>, signal: AbortSignal) {
  const found = new Map<string, Directory>()
  const open: { path: string; bytes: number; hash: Hash }[] = []
  const closeBefore = (next: string) => {
    for (let last = open.at(-1); last && !isBelow(next, last.path); last = open.at(-1)) {
      if (last.bytes >= minBytes) found.set(last.hash.digest('hex'), { path: last.path, bytes: last.bytes })
      open.pop()
    }
  }
  for await (const { path, type, bytes, sha256, target } of entries) {
    signal.throwIfAborted()
    closeBefore(path)
    // Files in /output are results on purpose.
    if (!path.includes('/') || isBelow(path, 'output')) continue
    if (type === 'directory' && path.split('/').length <= maxDepth)
      open.push({ path, bytes: 0, hash: createHash('sha256') })
    for (const directory of open) {
      directory.bytes += bytes
      directory.hash.update(`${path}\0${sha256 ?? target ?? type}\0`)
    }
  }
  closeBefore('')
  return found
}

async function notesFor(
  { workload: { id, owner }, record }: Attempt,
  { blobs, cluster }: RunnerContext,
  { path, bytes, tree, predecessor }: Directory & { tree: StoredOutput; predecessor: string },
): Promise<string[]> {
  const state = cluster.state()
  const [root, top = '', ...rest] = path.split('/')
  const home = record.layer?.home
    ? `/${record.layer.home}`
    : homeOf({ name: owner, uid: uidOf(state, owner) })
  const name = unusedName(state, owner, nameOf(path))
  const mount = `${name}:${taskPath(path)
    .replace(/^~/, home)
    .replace(/^\/code\//, '')}`
  const isMountable = !path.includes('%') && (root === 'code' || record.runtime === 'docker')
  if (!isMountable || 'error' in parseDatasetMount(mount)) return []
  const { rootOf } = await TreeView.ofOutputs(blobs, tree)
  const from = [id, await shownName(root as OutputRoot, top, rootOf), ...rest].join('/')
  return [
    `${taskPath(path)} (${formatBytes(bytes)}) is the same as in ${predecessor}. Each run saves it again, and it counts against your quota each time.`,
    `If it is input data, store it once: ${commandText(['submarine', 'dataset', 'set', name, '--from', from])}`,
    `Then mount it read-only, by adding this to \`submarine run\`: ${commandText(['--dataset', mount])}`,
  ]
}

/** With the name of an existing dataset, the command would change what other jobs read. */
function unusedName(state: State, owner: string, directory: string): string {
  const base =
    directory
      .slice(0, 40)
      .toLowerCase()
      .match(/[a-z0-9]+/g)
      ?.join('-') ?? 'data'
  let name = base
  for (let number = 2; resourceOf(state, 'dataset', `${owner}/${name}`); number++) name = `${base}-${number}`
  return name
}
