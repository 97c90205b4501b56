import { hash } from 'node:crypto'
import { z } from 'zod'
import {
  type Actor,
  type Artifact,
  ArtifactPath,
  type Experiment,
  ProblemError,
} from '../../../contract/index.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import type { UnsavedTarget } from '../../node/outputs/unsaved/access.ts'
import type { WorkloadRow } from '../../state/state.ts'
import { hasUnsaved, unsavedOf } from '../../state/tasks/unsaved.ts'
import { experimentFor, experimentToRead, taskOf, tasksOf } from '../access/authorize.ts'
import { UserSlots } from '../access/user-slots.ts'
import type { ServiceDeps } from '../context.ts'
import { type Page, type PageQuery, readToken, writeToken } from '../paging.ts'
import { checkPathParameter } from '../path-parameter.ts'
import type { Download, TreeQuery } from '../tree-files.ts'
import { viewOf } from './submit.ts'

/** `unsaved` is the number of an attempt. */
interface Selection extends TreeQuery {
  readonly task?: string | undefined
  readonly unsaved?: number | undefined
}

const Cursor = z.strictObject({ offset: z.int().min(0) })

/** Lists, downloads, saves and deletes the outputs that are only on the node that wrote them. */
export class UnsavedOutputs {
  readonly #deps: ServiceDeps
  readonly #listings = new UserSlots(4, 'listings of unsaved files in progress on one agent', 64)

  constructor(deps: ServiceDeps) {
    this.#deps = deps
  }

  /** Returns a page of the files of one attempt, in no particular order. Parents come first. */
  async list(actor: Actor, ref: string, query: PageQuery & Selection): Promise<Page<Artifact>> {
    const target = await this.#toRead(actor, ref, query)
    const { path = '', list = 'files', page_size: count } = query
    const offset = readToken(Cursor, query.page_token)?.offset ?? 0
    const listing = { ...target, path, childrenOnly: list === 'children', offset, count }
    const { entries, isLast } = await this.#listings.run(actor, () => this.#access.list(listing))
    return {
      items: entries
        .filter(({ type, archive_only }) => list !== 'files' || type === 'file' || archive_only)
        .map((entry) => ({ task: target.task, attempt: target.attempt, ...entry, copies: 0, unsaved: true })),
      next_page_token: isLast ? null : writeToken({ offset: offset + entries.length }),
      resource_version: this.#deps.cluster.status().applied,
    }
  }

  async file(actor: Actor, ref: string, { path = '', ...selection }: Selection): Promise<Download> {
    checkPathParameter(ArtifactPath, path, 'path')
    const target = await this.#toRead(actor, ref, selection)
    const entry = await this.#firstAt(target, path)
    if (entry?.path !== path || entry.type !== 'file') throw notFound(ref, path)
    return {
      name: nameOf(path),
      bytes: entry.bytes,
      etag: hash('sha256', JSON.stringify([target, entry])),
      lacksDigest: true,
      open: (range) => this.#access.open({ ...target, path, range }),
    }
  }

  /** Returns unsaved files of one attempt as a tar file, whose size is not known in advance. */
  async archive(actor: Actor, ref: string, selection: Selection): Promise<Pick<Download, 'name' | 'open'>> {
    const target = await this.#toRead(actor, ref, selection)
    const { path = '' } = selection
    if (path && !(await this.#firstAt(target, path))) throw notFound(ref, path)
    return {
      name: `${nameOf(path) || target.task}.tar`,
      open: () => this.#access.open({ ...target, path, asTar: true }),
    }
  }

  async save(actor: Actor, ref: string): Promise<Experiment> {
    const { cluster } = this.#deps
    const row = await experimentFor(cluster, actor, 'experiment:edit', ref)
    await cluster.barrier()
    if (hasUnsaved(cluster.state(), row)) await cluster.propose({ type: 'workload.save', id: row.id }, actor)
    return viewOf(cluster.state(), row.id)
  }

  async delete(actor: Actor, ref: string, { path, ...selection }: Selection): Promise<Experiment> {
    const { cluster } = this.#deps
    const row = await experimentFor(cluster, actor, 'experiment:delete', ref)
    checkOwner(actor, row)
    await cluster.barrier()
    const attempts: UnsavedTarget[] = []
    for (const target of this.#targetsOf(row, selection))
      if (!path || (await this.#firstAt(target, path))) attempts.push(target)
    if (path && !attempts.length) throw notFound(row.id, path)
    if (attempts.length)
      await cluster.propose({ type: 'workload.delete_unsaved', id: row.id, attempts, path }, actor)
    return viewOf(cluster.state(), row.id)
  }

  get #access() {
    if (!this.#deps.unsavedAccess) throw new ProblemError('unsupported')
    return this.#deps.unsavedAccess
  }

  async #firstAt(target: UnsavedTarget, path: string) {
    // Asking for two entries lets the listing of a file end, so that it does not stay open.
    return (await this.#access.list({ ...target, path, childrenOnly: true, offset: 0, count: 2 })).entries[0]
  }

  async #toRead(actor: Actor, ref: string, selection: Selection): Promise<UnsavedTarget> {
    const { row } = await experimentToRead(this.#deps.cluster, actor, 'artifact:read', ref)
    checkOwner(actor, row)
    const [target, other] = this.#targetsOf(row, selection)
    if (other)
      throw new ProblemError('invalid_request', `Several tasks of ${row.id} have unsaved files.`, {
        hint: 'Name one task.',
      })
    if (!target) throw notFound(row.id)
    return target
  }

  #targetsOf(row: WorkloadRow, { task, unsaved }: Selection): UnsavedTarget[] {
    const state = this.#deps.cluster.state()
    return (task === undefined ? tasksOf(state, row) : [taskOf(state, row, task)]).flatMap((one) =>
      unsavedOf(one)
        .filter(({ attempt }) => attempt === (unsaved ?? attempt))
        .map(({ node, attempt }) => ({ node, attempt, task: one.id })),
    )
  }
}

/** A directory that could not be examined may still have code and credentials, which outputs never show. */
function checkOwner(actor: Actor, { owner, name }: WorkloadRow): void {
  if (actor.kind === 'user' && (actor.name === owner || actor.role === 'admin')) return
  throw new ProblemError(
    'forbidden',
    `Permission denied: only ${owner} and admins may access the unsaved files of ${name}.`,
    {
      hint: `Ask ${owner} to run \`submarine experiment save\`.`,
    },
  )
}

const notFound = (id: string, path?: string) =>
  new ProblemError(
    'not_found',
    path
      ? `${path.slice(0, 200)} not found in the unsaved files of ${id}.`
      : `${id} has no such unsaved files.`,
    {
      hint: `See \`submarine experiment files ${id} --unsaved\`.`,
    },
  )
