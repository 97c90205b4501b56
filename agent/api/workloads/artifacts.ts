import type { Readable } from 'node:stream'
import { z } from 'zod'
import {
  type Actor,
  type Artifact,
  ArtifactPath,
  ProblemError,
  Sha256,
  type TreeEntry,
} from '../../../contract/index.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import { withFiles } from '../../state/tasks/attempts.ts'
import { checkNotExpired } from '../../state/deletion/retention.ts'
import type { TaskRow } from '../../state/state.ts'
import { TreeView } from '../../store/trees/view.ts'
import { experimentToRead, taskOf, tasksOf } from '../access/authorize.ts'
import type { ServiceDeps } from '../context.ts'
import { type Page, type PageQuery, readToken, writeToken } from '../paging.ts'
import { checkPathParameter } from '../path-parameter.ts'
import {
  archiveDownload,
  type Download,
  fileDownload,
  pageOfTree,
  started,
  type TreeQuery,
} from '../tree-files.ts'
import { replicaCount } from '../../state/storage/replication.ts'
import { codeTask } from '../../../contract/api/routes/files.ts'
import { codeDiff, jobWithCode, listJobCode, openJobCode, tarName, uploadedTar } from './code.ts'
import { joinLocks, locksOf } from './locks.ts'

interface Selection extends TreeQuery {
  readonly task?: string | undefined
}
interface Version {
  readonly path: string
  readonly sha256?: string | undefined
}

const Count = z.int().min(0)
/** Where the next page begins: the index of a task, and a position in one of its trees. */
const Cursor = z.strictObject({
  version: Count,
  task: Count,
  at: z.strictObject({ tree: Sha256, position: z.tuple([Count, Count]) }).optional(),
})

/** A listing asks for a fresh sync only if it covers no more running tasks than this. */
const mostSynced = 16

export function createArtifacts(deps: ServiceDeps) {
  const { cluster, blobs } = deps
  const select = async (actor: Actor, ref: string, task: string | undefined, sync = false) => {
    const { row, state } = await experimentToRead(cluster, actor, 'artifact:read', ref)
    checkNotExpired(state(), row, 'outputs')
    const tasks = () => (task === undefined ? tasksOf(state(), row) : [taskOf(state(), row, task)])
    // Only a leader can publish a sync.
    const maySync = sync && cluster.status().leader !== null
    const running = maySync ? tasks().filter((one) => one.state === 'Running') : []
    if (running.length <= mostSynced) await Promise.all(running.map(async (one) => deps.syncNow?.(one)))
    return { row, tasks: tasks() }
  }
  const codeOf = async (actor: Actor, ref: string) =>
    openJobCode(deps, await jobWithCode(deps, actor, ref, 'artifact:read'))
  const finder = async (actor: Actor, ref: string, task: string) =>
    task === codeTask
      ? codeFinder(await codeOf(actor, ref))
      : finderOf(deps, (await select(actor, ref, task)).tasks[0])
  return {
    /** Lists outputs. The first page of a running task is preceded by a sync, if that is quick. */
    async list(actor: Actor, ref: string, query: PageQuery & Selection): Promise<Page<Artifact>> {
      if (query.task === codeTask) {
        const job = await jobWithCode(deps, actor, ref, 'artifact:read')
        const { items, next_page_token, copies } = await listJobCode(deps, job, query)
        const common = { task: codeTask, attempt: 0, copies }
        const resource_version = cluster.status().applied
        return { items: items.map((entry) => ({ ...common, ...entry })), next_page_token, resource_version }
      }
      return page(deps, (await select(actor, ref, query.task, query.page_token === undefined)).tasks, query)
    },
    async file(actor: Actor, ref: string, task: string, path: string, sha256?: string): Promise<Download> {
      checkPathParameter(ArtifactPath, path, 'path')
      const isTar = task === codeTask && path === tarName
      const tar = isTar && uploadedTar(deps, await jobWithCode(deps, actor, ref, 'artifact:read'))
      if (tar) return tar
      const find = await finder(actor, ref, task)
      const { view, entry } = await find({ path, sha256 })
      return fileDownload(view, entry)
    },
    /** Returns the contents of several files, concatenated. */
    async batch(actor: Actor, ref: string, task: string, files: readonly Version[]): Promise<Readable> {
      const find = await finder(actor, ref, task)
      const found: Awaited<ReturnType<typeof find>>[] = []
      for (const file of files) found.push(await find(file))
      return started(concatenated(found))
    },
    async archive(actor: Actor, ref: string, { task, path = '' }: Selection): Promise<Download> {
      if (task === codeTask) {
        const job = await jobWithCode(deps, actor, ref, 'artifact:read')
        const tar = path ? undefined : uploadedTar(deps, job)
        if (tar) return tar
        const code = await openJobCode(deps, job)
        if (path && !(await code.find(path))) throw notInCode(path)
        return archiveDownload(code, path, nameOf(path) || job.name)
      }
      const { row, tasks } = await select(actor, ref, task)
      const tree = tasks[0] && withFiles(tasks[0]).artifacts
      const view = tree && (await TreeView.ofOutputs(blobs, tree))
      if (!view || (path && !(await view.find(path)))) throw notFound(path || 'Outputs', tasks[0])
      return archiveDownload(view, path, nameOf(path) || row.name)
    },
    codeDiff: codeDiff.bind(null, deps),
    /** Returns the lock of the first role that has packages. */
    async lock(actor: Actor, ref: string): Promise<{ lock: string | null }> {
      const { row, state } = await experimentToRead(cluster, actor, 'artifact:read', ref)
      const [role = ''] = Object.entries(row.spec.roles).find(([, { kernels }]) => kernels?.length) ?? []
      return { lock: joinLocks(await locksOf(deps, { row, state: state() }, role)) }
    },
  }
}

async function* concatenated(files: readonly { view: TreeView; entry: TreeEntry }[]): AsyncGenerator<Buffer> {
  for (const { view, entry } of files) yield* view.content.read(entry)
}

const notFound = (path: string, task: TaskRow | undefined) =>
  new ProblemError('not_found', `${path.slice(0, 200)} not found in the artifacts of ${task?.id}.`, {
    hint: 'Run `submarine experiment files ID` to list the saved files.',
  })

const notInCode = (path: string) =>
  new ProblemError('not_found', `${path.slice(0, 200)} not found in the code.`)

const codeFinder =
  (view: TreeView) =>
  async ({ path }: Version) => {
    const entry = await view.find(path)
    if (entry?.type !== 'file') throw notInCode(path)
    return { view, entry }
  }

const replaced = () =>
  new ProblemError('conflict', 'A newer sync or attempt has replaced these files.', {
    hint: 'List the files again from the first page.',
  })

/** Returns a task's outputs and the sync before them, which serves clients that listed it. */
function treesOf(task: TaskRow | undefined) {
  const tree = task && withFiles(task).artifacts
  return tree ? [tree, ...(tree.previous ? [tree.previous] : [])] : []
}

function finderOf({ blobs }: ServiceDeps, task: TaskRow | undefined) {
  const views: TreeView[] = []
  return async ({ path, sha256 }: Version) => {
    for (const [at, tree] of treesOf(task)
      .slice(0, sha256 === undefined ? 1 : 2)
      .entries()) {
      const view = (views[at] ??= await TreeView.ofOutputs(blobs, tree))
      const entry = await view.find(path)
      if (entry?.type === 'file' && (sha256 ?? entry.sha256) === entry.sha256) return { view, entry }
    }
    throw sha256 !== undefined && views.length ? replaced() : notFound(`File ${path}`, task)
  }
}

async function page(
  deps: ServiceDeps,
  tasks: readonly TaskRow[],
  query: PageQuery & Selection,
): Promise<Page<Artifact>> {
  const begin = readToken(Cursor, query.page_token)
  const version = begin?.version ?? deps.cluster.status().applied
  const items: Artifact[] = []
  const result = (next?: object) => ({
    items,
    next_page_token: next ? writeToken({ version, ...next }) : null,
    resource_version: version,
  })
  for (const [index, task] of [...tasks.entries()].slice(begin?.task ?? 0)) {
    const at = index === begin?.task ? begin.at : undefined
    const tree = treesOf(task).find(({ sha256 }) => !at || sha256 === at.tree)
    if (!tree && at) throw replaced()
    if (!tree || tree.stored === 0) continue
    if (items.reduce((sum, { path }) => sum + path.length, 0) > 2 ** 20) return result({ task: index })
    const view = await TreeView.ofOutputs(deps.blobs, tree)
    const { entries, next } = await pageOfTree(view, query, query.page_size - items.length, at?.position)
    const { attempt } = withFiles(task)
    const copies = replicaCount(deps.cluster.state(), tree)
    items.push(...entries.map((entry) => ({ task: task.id, attempt, ...entry, copies })))
    if (next) return result({ task: index, at: { tree: tree.sha256, position: next } })
  }
  return result()
}
