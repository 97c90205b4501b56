import {
  type DeletionKind,
  type Restored,
  type RestoreRequest,
  TrashEntry,
} from '../../../contract/data/deletion.ts'
import { type Actor, permits, ProblemError } from '../../../contract/index.ts'
import { listed } from '../../../contract/messages/format.ts'
import { system } from '../../state/commands.ts'
import { trashAccess } from '../../state/deletion/trash.ts'
import { userOf } from '../access/actors.ts'
import type { ServiceDeps } from '../context.ts'
import { type Page, pageOf, type PageQuery, Position, readToken } from '../paging.ts'
import { checkIsUser, type PlannedDeletion, plannedPurge, type TrashHandler } from './plan.ts'
import type { ResourceRow, TrashRow } from '../../state/state.ts'
import { releaseUploads, uploadUses } from './freed-space.ts'

/** Selects deleted runs, of which there can be too many to load. */
export interface RunFilter {
  readonly id?: string
  readonly name?: string
  readonly owner?: string | undefined
  /** The key of the last entry of the previous page. */
  readonly after?: string | undefined
  readonly limit?: number
  /** Leaves out the runs that the actor can only restore. */
  readonly toPurge?: boolean
}

export interface TrashSources {
  readonly handlers: Readonly<Partial<Record<DeletionKind, TrashHandler<TrashEntry>>>>
  /** Returns the deleted runs that the actor can restore. They are in the run database, and not in the `trash` table. */
  readonly deletedRuns: (actor: Actor, filter: RunFilter) => Promise<readonly TrashEntry[]>
}

/** Lists, restores and purges deleted work. Only its owner, its team's admins and cluster admins can see it. */
export class TrashService {
  readonly #deps: ServiceDeps
  readonly #sources: TrashSources

  constructor(deps: ServiceDeps, sources: TrashSources) {
    this.#deps = deps
    this.#sources = sources
  }

  async list(
    actor: Actor,
    { owner, kind, ...page }: PageQuery & { owner?: string | undefined; kind?: DeletionKind | undefined },
  ): Promise<Page<TrashEntry>> {
    const runs = { owner, after: readToken(Position, page.page_token)?.after, limit: page.page_size + 1 }
    const entries = (await this.#entries(actor, (kind ?? 'run') === 'run' ? [runs] : [])).filter(
      (entry) => entry.owner === (owner ?? entry.owner) && entry.kind === (kind ?? entry.kind),
    )
    const { applied } = this.#deps.cluster.status()
    return pageOf(
      entries,
      page,
      'descending',
      (entry) => `${entry.deleted_at} ${entry.id}`,
      (entry) => TrashEntry.parse(entry),
      applied,
    )
  }

  /** Throws ProblemError `not_found`, `conflict` for a name of several entries, or `already_exists` if the name is taken. */
  async restore(actor: Actor, ref: string, request: RestoreRequest): Promise<Restored> {
    const entry = await this.#find(actor, ref)
    return this.#handlerOf(entry.kind).restore(actor, entry, request)
  }

  /** Plans to purge one entry, those of `user:NAME`, or with `user:*` all that the actor can see. */
  async planPurge(actor: Actor, ref: string): Promise<PlannedDeletion> {
    const runs = { owner: ref === 'user:*' ? undefined : ref.slice('user:'.length), toPurge: true }
    const chosen = ref.startsWith('user:')
      ? (await this.#entries(actor, [runs])).filter(
          ({ owner }) => ref === 'user:*' || ref === `user:${owner}`,
        )
      : [await this.#find(actor, ref)]
    const byId = new Map(chosen.map((entry) => [entry.id, entry]))
    for (const [kind, some] of Map.groupBy(chosen, (entry) => entry.kind))
      for (const entry of (await this.#handlerOf(kind).purgedWith?.(some)) ?? []) byId.set(entry.id, entry)
    const entries = [...byId.values()]
    for (const entry of entries) this.#handlerOf(entry.kind).checkPurge?.(actor, entry)
    const groups = [...Map.groupBy(entries, ({ kind }) => this.#handlerOf(kind))]
    return {
      objects: entries.map(plannedPurge),
      dependants: [],
      fingerprint: '',
      isIndependent: entries.every(({ kind }) => kind === 'run'),
      async released() {
        const all = await Promise.all(groups.map(async ([handler, some]) => handler.released(some, actor)))
        return {
          items: all.flatMap(({ items }) => items),
          unsaved: all.flatMap(({ unsaved = [] }) => unsaved),
          uploads: all.flatMap(({ uploads = [] }) => uploads),
        }
      },
      async apply() {
        for (const [handler, some] of groups) await handler.purge(actor, some)
        return []
      },
    }
  }

  /** Purges the entries that expired between `since` and `now` (ms). One that fails does not hold up the others. */
  async expire(now: number, since = 0): Promise<void> {
    const errors: unknown[] = []
    for (const row of this.#deps.cluster.state().trash.values())
      if (Date.parse(row.expires_at) <= now && Date.parse(row.expires_at) >= since)
        await this.#expire(row).catch((error: unknown) => errors.push(error))
    if (errors.length) throw errors[0]
  }

  async #expire(row: TrashRow): Promise<void> {
    const handler = this.#handlerOf(row.kind)
    const uses = uploadUses(await handler.released([row], system))
    await handler.purge(system, [row])
    const { blobs } = this.#deps.cluster.state()
    // The owner may have uploaded the same files again, for another purpose.
    await releaseUploads(
      this.#deps,
      uses.filter(({ sha256 }) => (blobs.get(sha256)?.used_at ?? '') <= row.deleted_at),
    )
  }

  async #entries(actor: Actor, filters: readonly RunFilter[]): Promise<TrashEntry[]> {
    const { cluster } = this.#deps
    checkIsUser(actor)
    await cluster.barrier()
    const rows = [...cluster.state().trash.values()].filter((row) => permits(actor, ...trashAccess(row)))
    const runs = await Promise.all(filters.map((filter) => this.#sources.deletedRuns(actor, filter)))
    return [...rows, ...runs.flat()]
  }

  /** A bare name never means another user's entry. */
  async #find(actor: Actor, ref: string): Promise<TrashEntry> {
    const row = this.#deps.cluster.state().trash.get(ref)
    if (row && permits(actor, ...trashAccess(row))) return row
    const [run] = await this.#sources.deletedRuns(actor, { id: ref })
    if (run) return run
    checkIsUser(actor)
    const [, prefix, rest] = /^([^/]+)\/(.+)$/.exec(ref) ?? []
    const entries = await this.#entries(actor, [
      { id: ref },
      { owner: userOf(actor), name: ref },
      ...(rest ? [{ owner: prefix, name: rest }] : []),
    ])
    const byId = entries.find(
      ({ id, kind, detail }) => id === ref || (kind === 'experiment' && detail === ref),
    )
    const named = entries.filter(
      ({ id, owner, name }) =>
        [ref, `${userOf(actor)}/${ref}`].includes(`${owner}/${name}`) || ref === this.#formerId(id),
    )
    const found = byId ?? named[0]
    if (!found)
      throw new ProblemError('not_found', `${ref} is not in the trash.`, {
        hint: 'Run `submarine trash list` to see what you can restore.',
      })
    if (!byId && named.length > 1)
      throw new ProblemError('conflict', `The trash has ${named.length} entries named ${ref}.`, {
        hint: `Use an ID: ${listed(
          named.map(({ id, kind, deleted_at }) => `${id} (${kind}, deleted ${deleted_at})`),
          5,
        )}.`,
      })
    return found
  }

  /** After a handover, the ID of a deleted resource or model version does not start with its owner. */
  #formerId(entry: string): string | undefined {
    const row = this.#deps.cluster.state().trash.get(entry)
    return row && (row.content as Partial<ResourceRow> | null)?.id?.replace(/\/.*/, `/${row.name}`)
  }

  #handlerOf(kind: DeletionKind): TrashHandler<TrashEntry> {
    const handler = this.#sources.handlers[kind]
    if (!handler) throw new Error(`The trash has no handler for the kind ${kind}.`)
    return handler
  }
}
