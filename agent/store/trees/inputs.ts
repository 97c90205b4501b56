// Whatever reads a job's files as one directory finds them here: inputs, pipelines, models and datasets.
import { createHash, hash } from 'node:crypto'
import { posix } from 'node:path'
import pMap from 'p-map'
import { isFinal, ProblemError, taskName, type TreeEntry } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { comparePaths, isBelow, nameOf, parentOf } from '../../../contract/trees/path.ts'
import { everyTask, type Input } from '../../../contract/workload/inputs.ts'
import { attemptOf, withFiles } from '../../state/tasks/attempts.ts'
import type { Archived, StoredOutput, TaskRow, WorkloadRow } from '../../state/state.ts'
import { checkSaved } from '../../state/tasks/unsaved.ts'
import { readManifest } from './manifest.ts'
import { temporaryTree, type TemporaryStore } from './temporary-tree.ts'
import { Overwrites, shownPath, type UnionEntry, unionOfRanks, unionOfTasks } from './union.ts'
import { TreeView } from './view.ts'

/** A task and its saved outputs. */
export interface TaskOutputs {
  readonly task: TaskRow
  readonly tree: StoredOutput
}

/** A file or directory of a job. */
export interface JobFiles {
  readonly view: TreeView
  /** The path in `view`. "" is all of it. */
  readonly path: string
  /** The outputs that `view` consists of. */
  readonly sources: Sources
  /** Set if `view` is not one task's tree. Its entries are then `UnionEntry`, and its manifest is only on this node. */
  readonly isCombined?: true
  /** Name the files that several ranks have written, and the tasks that have not finished their work. */
  readonly warnings?: readonly Message[]
}

type Sources = readonly [TaskOutputs, ...TaskOutputs[]]

/** Tasks without ranks have written different content to a path that is read. */
export class PathConflict extends ProblemError {
  /** The first sentence, which names the tasks and the path. */
  readonly summary: string

  constructor([a, b]: readonly TaskRow[], conflict: string, input: string) {
    const [first, second] = [a, b].map((task) => task && taskName(task))
    const summary = `The tasks ${first} and ${second} of ${a?.workload} wrote different content to ${conflict}.`
    const form = (task = '') => [a?.workload, task, input.slice(0, 200)].filter(Boolean).join('/')
    const forms = `Use '${form(everyTask)}' to get one directory per task, or ${form(first)} to get one task's files.`
    super('conflict', `${summary} ${forms}`, {
      hint: 'To read them as one directory, give each task its own file names.',
    })
    this.summary = summary
  }
}

/** Whether a task's files come from a later attempt than the one that a reader's owner saw at submission. */
export function hasRunAgain(task: TaskRow, { spec, created_at }: WorkloadRow): boolean {
  const { attempt } = withFiles(task)
  const isLater = (attemptOf(task, attempt)?.started_at ?? '') > created_at
  return attempt > 1 && isLater && !spec.after?.includes(task.workload)
}

/** Returns a digest of the names and the content of an input's files. Throws ProblemError `conflict` unless it is `expected`. */
export async function digestOfInput({ view, path, sources }: JobFiles, expected?: string): Promise<string> {
  const sum = createHash('sha256')
  for await (const entry of contentsOf(view, path))
    sum.update(JSON.stringify([entry.path, entry.type, entry.sha256, entry.target]))
  const digest = sum.digest('hex')
  if (digest === (expected ?? digest)) return digest
  throw new ProblemError(
    'conflict',
    `The files of ${sources[0].task.workload} have changed since this job was submitted. To use the new ones, submit it again, or use \`submarine run --resume\`.`,
  )
}

/**
 * Finds an input in the union of the saved outputs of a job's tasks. A path that starts with a task's name means only
 * that task, and one that starts with `*` means one directory per task. Returns undefined if nothing is there. Throws
 * PathConflict, or ProblemError `node_unreachable`, `too_large`, or `conflict` if files of it may be unsaved.
 */
export async function locateInput(
  blobs: TemporaryStore,
  all: readonly TaskRow[],
  { path: given = '' }: Pick<Input, 'path'>,
): Promise<JobFiles | undefined> {
  const [first = ''] = given.split('/', 1)
  const named = all.length > 1 ? all.filter((task) => taskName(task) === first) : []
  const tasks = named.length ? named : all
  const path = named.length || first === everyTask ? given.slice(first.length + 1) : given
  const read = first === everyTask ? eachTask : tasks.length > 1 ? together : ofOneTask
  const [source, ...others] = tasks.flatMap((task) => {
    const tree = withFiles(task).artifacts
    // A rank without files may have deleted those of its peers.
    return tree && (tree.files || (tasks.length > 1 && tree.stored)) ? [{ task, tree }] : []
  })
  const sources = source && ([source, ...others] as const)
  const found = sources?.some(({ tree }) => tree.files) ? await read(blobs, sources, path) : undefined
  const entry = tasks.length === 1 && found?.path ? await found.view.find(found.path) : undefined
  if (entry?.type !== 'file' || entry.outdated)
    for (const task of tasks) checkSaved(task, `${given.slice(0, 200) || 'its outputs'} may be incomplete`)
  return found && { ...found, warnings: [...(found.warnings ?? []), ...unfinishedWarning(tasks)] }
}

/** A summary of three folds out of four looks complete. Ranks end together, so their files belong together once they have. */
function unfinishedWarning(tasks: readonly TaskRow[]): Message[] {
  const unfinished = tasks.filter(({ rank, state }) =>
    rank === undefined ? state !== 'Succeeded' : !isFinal(state),
  )
  if (tasks.length < 2 || !unfinished[0]) return []
  const names = unfinished.slice(0, 3).map(taskName)
  return [message('input.unfinished', { job: unfinished[0].workload, names, count: unfinished.length })]
}

async function ofOneTask(
  blobs: TemporaryStore,
  sources: Sources,
  path: string,
): Promise<JobFiles | undefined> {
  const view = await TreeView.ofOutputs(blobs, sources[0].tree)
  return !path || (await view.find(path)) ? { view, path, sources } : undefined
}

async function together(
  store: TemporaryStore,
  sources: Sources,
  path: string,
): Promise<JobFiles | undefined> {
  if (sources.length === 1) return ofOneTask(store, sources, path)
  const areRanks = sources[0].task.rank !== undefined
  const trees = sources.map(({ tree }) => tree)
  const union = () => (areRanks ? unionOfRanks : unionOfTasks)(store, trees)
  const { blobs, tree } = await temporaryTree(store, keyOf(areRanks, trees), union)
  const overwrites = new Overwrites()
  // This sees every entry that the input depends on, also behind symlinks.
  const trial = await TreeView.ofOutputs(blobs, tree, (entry) => {
    const { task, rival } = entry as UnionEntry
    if (rival === undefined) return
    if (areRanks) return overwrites.add(entry)
    const tasks = [task, rival].flatMap((at) => sources[at]?.task ?? [])
    throw new PathConflict(tasks, shownPath(entry), path)
  })
  if (path && !(await trial.find(path))) return undefined
  for await (const _ of trial.list(path, { selfContained: true }));
  const view = await TreeView.ofOutputs(blobs, tree)
  const job = sources[0].task.workload
  const warnings = overwrites.count ? [message('input.overwritten', { job, ...overwrites.sample() })] : []
  const split = areRanks && (await findUnrenamed(readManifest(blobs, tree), view, path))
  if (split) warnings.push(message('input.unrenamed', { job, ...split }))
  return { view, path, sources, isCombined: true, warnings }
}

/** Matches what trainers add to the name of a checkpoint until it is complete, as in `tmp-checkpoint-500` or `step-5.tmp`. */
const temporaryMark = /^\.?te?mp[-_.]|[-_.](orbax-checkpoint-tmp.*|te?mp|partial|incomplete)$/

/**
 * Often all ranks write to a temporary directory, and one renames it. That renames only its own part. Returns such a pair
 * of directories if `path` reads the renamed one.
 */
async function findUnrenamed(entries: AsyncIterable<TreeEntry>, view: TreeView, path: string) {
  for await (const entry of entries) {
    if (entry.type !== 'directory' || !temporaryMark.test(nameOf(entry.path))) continue
    const temporary = shownPath(entry)
    const directory = posix.join(parentOf(temporary), nameOf(temporary).replace(temporaryMark, ''))
    const isRead = directory === path || isBelow(directory, path) || isBelow(path, directory)
    if (isRead && (await view.find(directory))?.type === 'directory') return { temporary, directory }
  }
  return undefined
}

/** Returns a tree with a directory such as `worker-0` for each task that has the path. */
async function eachTask(
  store: TemporaryStore,
  sources: Sources,
  path: string,
): Promise<JobFiles | undefined> {
  const saved = sources.filter(({ tree }) => tree.files)
  return sideBySide(store, saved, async (one) => [taskName(one.task), await ofOneTask(store, [one], path)])
}

/** Whether an input means every trial of a sweep, and not only its best. */
export const readsEveryTrial = ({ spec }: WorkloadRow, { path = '' }: Pick<Input, 'path'>): boolean =>
  !!spec.sweep && path.split('/', 1)[0] === everyTask

/** Like `locateInput` for a path that starts with `*`, with a directory such as `0` for each trial in a sweep's `family`. */
export async function locateInTrials(
  store: TemporaryStore,
  family: readonly Archived[],
  { path = '' }: Pick<Input, 'path'>,
): Promise<JobFiles | undefined> {
  const trials = family.filter(
    ({ workload: { child, trashed } }) => child?.parameters && !child.replaced && !trashed,
  )
  const numberOf = ({ workload }: Archived) => workload.child?.name ?? ''
  const lacking: string[] = []
  const found = await sideBySide(store, trials, async (trial) => {
    const files = await locateInput(store, trial.tasks, { path: path.slice(2) })
    if (!files || trial.workload.state !== 'Succeeded') lacking.push(numberOf(trial))
    return [numberOf(trial), files]
  })
  const names = lacking.sort((a, b) => +a - +b).slice(0, 3)
  const job = trials[0]?.workload.parent ?? ''
  const warnings = names.length
    ? [message('input.trials_lacking', { job, names, count: lacking.length })]
    : []
  return found && { ...found, warnings }
}

async function sideBySide<Part>(
  store: TemporaryStore,
  all: readonly Part[],
  locate: (part: Part) => Promise<[name: string, files: JobFiles | undefined]>,
): Promise<JobFiles | undefined> {
  const parts = (await pMap(all, locate, { concurrency: 8 }))
    .flatMap(([name, files]) => (files ? { name, ...files } : []))
    .sort((a, b) => comparePaths(a.name, b.name))
  const [source, ...others] = parts.flatMap(({ sources }) => sources)
  if (!source) return undefined
  async function* entries(): AsyncGenerator<UnionEntry> {
    let first = 0
    for (const { name, view, path, sources } of parts) {
      yield { path: name, type: 'directory', mode: 0o755, mtime_us: 0, bytes: 0, task: first }
      for await (const entry of contentsOf(view, path)) {
        const { task = 0, holders = sources[0].tree.holders } = entry as Partial<UnionEntry>
        yield { ...entry, path: `${name}/${entry.path}`, task: first + task, holders }
      }
      first += sources.length
    }
  }
  const key = keyOf(parts.map(({ name, path, sources }) => [name, path, sources.map(({ tree }) => tree)]))
  const { blobs, tree } = await temporaryTree(store, key, entries)
  return { view: await TreeView.open(blobs, tree), path: '', sources: [source, ...others], isCombined: true }
}

const keyOf = (...parts: unknown[]) => hash('sha256', JSON.stringify(parts))

/**
 * Yields what is inside a directory of a view ("" is all of it), or the file at that path, as a tree of its own. Symlinks
 * to other outputs are replaced by their targets.
 */
export async function* contentsOf(view: TreeView, path: string): AsyncGenerator<TreeEntry> {
  if (path) {
    for await (const { entry } of view.list(path, { selfContained: true }))
      yield { ...entry, path: entry.path.slice(path.length + 1) || nameOf(path) }
    return
  }
  // The top level of outputs is listed root by root, which is not the order of a tree.
  const tops = await Array.fromAsync(view.list('', { childrenOnly: true }), ({ entry }) => entry)
  for (const top of tops.sort((a, b) => comparePaths(a.path, b.path))) {
    yield top
    if (top.type === 'directory') for await (const { entry } of view.list(top.path)) yield entry
  }
}
