// The parts of the trash that all kinds share. Each kind has its own rules to delete, restore and purge.
import type { DeletionKind, TrashEntry } from '../../../contract/data/deletion.ts'
import {
  type AccessTarget,
  type Action,
  formatBytes,
  jsonBytes,
  ProblemError,
} from '../../../contract/index.ts'
import { isKindName } from '../../../contract/kinds/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { memoize } from '../core/memoize.ts'
import { trashRefs } from '../core/references.ts'
import { type State, type StoredOutput, theCluster, type TrashRow } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { recheckAccess } from '../workloads/sharing.ts'

const maxEntriesPerUser = 10_000
/** Every node has the trash in memory. Small entries are limited only by their number. */
const metadataBytes = { perUser: 32 * 1024 ** 2, small: 2048 }

/** Returns how long deleted work can be restored, in seconds. */
export const trashSeconds = ({ cluster }: State): number =>
  cluster.get(theCluster)?.trash_seconds ?? 7 * 86_400

const actionOfKind: Partial<Record<DeletionKind, Action>> = {
  experiment: 'experiment:delete',
  outputs: 'experiment:delete',
  model_version: 'model:delete',
  run: 'project:log',
}

/** Returns the permission that restores or purges an entry. Shares and team membership do not count in the trash. */
export function trashAccess({
  kind,
  owner,
  team,
}: Pick<TrashEntry, 'kind' | 'owner' | 'team'>): [Action, AccessTarget] {
  const action = isKindName(kind) ? (`${kind}:delete` as const) : (actionOfKind[kind] ?? 'cluster:admin')
  const belongsToTeam = action !== 'experiment:delete'
  return [action, { owner, team, sharing: { visibility: 'private', shares: [] }, belongsToTeam }]
}

type NewEntry = Omit<TrashRow, 'id' | 'deleted_by' | 'deleted_at' | 'expires_at' | 'resource_version'>

/** Adds an entry, and returns its ID. Throws ProblemError `limit_exceeded` if the owner's trash is full. */
export function putInTrash(tx: Transaction, entry: NewEntry, seconds = trashSeconds(tx.state)): string {
  checkCapacity(tx.state, entry)
  let id = `trash-${tx.index}`
  for (let next = 2; tx.get('trash', id); next++) id = `trash-${tx.index}-${next}`
  const expires_at = new Date(Date.parse(tx.at) + seconds * 1000).toISOString()
  tx.put('trash', id, { ...entry, id, deleted_by: tx.who, deleted_at: tx.at, expires_at })
  return id
}

const sizeOf = memoize(({ content }: NewEntry) => jsonBytes(content))

function checkCapacity({ trash }: State, entry: NewEntry): void {
  const key = `owner:${entry.owner}`
  const full = (what: string) =>
    new ProblemError('limit_exceeded', `The trash of ${entry.owner} is full: it has ${what}.`, {
      hint: 'Run `submarine trash empty`, or delete with `--permanent`.',
    })
  if (trashRefs.count(trash, key) >= maxEntriesPerUser) throw full(`${maxEntriesPerUser} entries`)
  if (sizeOf(entry) <= metadataBytes.small) return
  if (trashRefs.find(trash, key).reduce((sum, row) => sum + sizeOf(row), 0) >= metadataBytes.perUser)
    throw full(`${formatBytes(metadataBytes.perUser)} of descriptions, tags and other metadata`)
}

/** Removes an entry, records why, and returns it. Throws ProblemError `not_found` or `forbidden`. */
export function takeFromTrash<Content>(
  tx: Transaction,
  id: string,
  why: 'restored' | 'purged',
): TrashRow<Content> {
  const row = tx.getOrThrow('trash', id, 'trash entry')
  recheckAccess(tx, ...trashAccess(row))
  tx.delete('trash', id)
  const { kind, owner, name } = row
  tx.event(
    `trash.${why}`,
    { kind: 'trash', id },
    message(`trash.${why}`, { who: tx.who, kind, id: `${owner}/${name}` }),
  )
  return row as TrashRow<Content>
}

/** Returns a tree of an entry's content with the holders that it has now. */
export const withCurrentHolders = <T extends StoredOutput>({ trees }: TrashRow, tree: T): T => ({
  ...tree,
  holders: trees.find(({ sha256 }) => sha256 === tree.sha256)?.holders ?? tree.holders,
})
