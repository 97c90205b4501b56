import type { CommandOf } from '../commands.ts'
import type { State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { forget } from '../storage/blobs.ts'
import { payersOf } from '../storage/storage-totals.ts'
import { dataUploadsOf } from '../scheduling/datasets.ts'
import { isFinal } from '../../../contract/index.ts'

const endOfTime = '9999-12-31T00:00:00.000Z'

/**
 * Returns, by upload, the owners of the workloads, resources, mirror imports and trash entries that use it, directly or as part of a tree.
 * `archivedCode` adds the code of workloads that are not in `state`.
 */
export function usersOfUploads(
  { blobs, workloads, resources, mirrorImports, trash }: State,
  archivedCode: readonly (readonly [sha256: string, owner: string])[] = [],
): Map<string, Set<string>> {
  const users = new Map<string, Set<string>>()
  const add = (sha256: string, owner: string) => {
    const known = users.get(sha256) ?? new Set()
    if (known.has(owner)) return
    users.set(sha256, known.add(owner))
    for (const part of blobs.get(sha256)?.tree?.blobs ?? [])
      users.set(part, (users.get(part) ?? new Set<string>()).add(owner))
  }
  for (const [sha256, owner] of archivedCode) add(sha256, owner)
  for (const { spec, owner, state, flow } of workloads.values())
    for (const sha256 of [
      spec.code?.upload,
      spec.notebook_content,
      ...(flow?.uploads ?? []),
      ...(isFinal(state) ? [] : dataUploadsOf(spec)),
    ])
      if (sha256) add(sha256, owner)
  for (const { upload, owner } of mirrorImports.values()) add(upload, owner)
  for (const row of resources.values())
    for (const ref of [row, ...row.past].flatMap(({ refs }) => refs))
      if (ref.startsWith('blob:')) add(ref.slice('blob:'.length), row.owner)
  for (const { refs, owner } of trash.values())
    for (const ref of refs) if (ref.startsWith('blob:')) add(ref.slice('blob:'.length), owner)
  return users
}

/**
 * Stops charging a user for uploads that they do not use. If no other user has uploaded the same bytes, an upload is
 * charged to a user who still uses it, or else deleted.
 */
export function release(tx: Transaction, { user, uploads }: CommandOf<'blobs.release'>): void {
  const users = usersOfUploads(tx.state)
  const orphans: string[] = []
  for (const { sha256, heir: archivedUser } of uploads) {
    const row = tx.get('blobs', sha256)
    if (!row || !payersOf(row).includes(user) || users.get(sha256)?.has(user)) continue
    const { heir: _, ...rest } = row
    const uploaders = (row.uploaders ?? []).filter((uploader) => uploader !== `user:${user}`)
    // The order of a table differs between replicas, so the choice must not depend on it.
    const heir = uploaders.length ? null : ([...(users.get(sha256) ?? [])].sort()[0] ?? archivedUser)
    tx.put('blobs', sha256, { ...rest, uploaders, ...(heir === null ? {} : { heir }) })
    if (!uploaders.length && heir === null) orphans.push(sha256)
  }
  const all = { type: 'blobs.forget', sha256s: orphans, unused_since: endOfTime } as const
  forget(tx, all)
  // Deleting trees leaves their parts unused.
  forget(tx, all)
}
