import { invalidSpecField, ProblemError } from '../../../contract/index.ts'
import type { CommandOf } from '../commands.ts'
import { isOnStorage } from './output-storage.ts'
import { isReferenced } from '../core/references.ts'
import type { SourceOutputs } from '../workloads/rows.ts'
import type { BlobRow, State } from '../state.ts'
import type { Transaction } from '../core/transaction.ts'
import { hasOutputs } from '../tasks/outputs.ts'
import { checkStorage, discount, isCheapCopy } from './storage.ts'
import { manifestOf } from '../nodes/upgrade.ts'

/** Registers an upload, or adds replicas to a known one. */
export function create(
  tx: Transaction,
  { sha256, bytes, holders, by, tree, fingerprint, outputs, paid = 0 }: CommandOf<'blob.create'>,
): void {
  const expired = tree?.blobs.find((part) => !tx.get('blobs', part))
  if (expired)
    throw new ProblemError('not_found', `Blob ${expired} has expired.`, { hint: 'Upload it again.' })
  const row = tx.get('blobs', sha256)
  // Uploading the manifest of such a tree must not give access to its files.
  if (row && row.tree?.from_outputs !== tree?.from_outputs)
    throw new ProblemError('conflict', `Blob ${sha256} is in use for another purpose.`)
  if (outputs) checkOnNodes(tx, outputs)
  if (by?.startsWith('user:') && !row?.uploaders?.includes(by)) {
    const user = by.slice('user:'.length)
    if (!isCheapCopy(tx.state, user, bytes - paid, paid)) checkStorage(tx.state, user, bytes - paid)
    discount(tx, user, 'uploads', paid)
  }
  const known = row?.holders ?? []
  const sample = row?.fingerprint ?? fingerprint
  tx.put('blobs', sha256, {
    bytes,
    holders: [...known, ...holders.filter((node) => !known.includes(node))],
    created_at: row?.created_at ?? tx.at,
    // Adding a replica does not count as use.
    used_at: by === undefined && row ? row.used_at : tx.at,
    ...uploadersOf(row, by),
    ...(by === undefined && row?.heir !== undefined && { heir: row.heir }),
    ...(tree ? { tree } : row?.tree && { tree: row.tree }),
    ...(sample && { fingerprint: sample }),
  })
}

function checkOnNodes(tx: Transaction, outputs: SourceOutputs): void {
  if (!hasOutputs(tx.state, outputs, (tree) => !isOnStorage(tree)))
    throw new ProblemError(
      'conflict',
      "The experiment's outputs have just been replaced, moved or deleted.",
      {
        hint: 'Try again.',
      },
    )
}

/** Marks an upload as used. Throws ProblemError `invalid_spec` if it does not exist. */
export function use(tx: Transaction, sha256: string): void {
  const row = tx.get('blobs', sha256)
  if (!row)
    throw invalidSpecField(
      '/code/upload',
      'no upload with this SHA-256 was found',
      'Unused uploads are deleted after a day. Upload the code again.',
    )
  tx.put('blobs', sha256, { ...row, used_at: tx.at })
}

/**
 * Returns the uploads that no in-memory row refers to and that were not used since `since`. The archive is not
 * checked. `among` has the digests to consider.
 */
export function unusedUploads(
  state: State,
  since: string,
  among: readonly string[] = [...state.blobs.keys()],
): string[] {
  const unused = new Set(among.filter((sha256) => (state.blobs.get(sha256)?.used_at ?? since) < since))
  if (!unused.size) return []
  for (const { tree } of state.blobs.values()) for (const part of tree?.blobs ?? []) unused.delete(part)
  for (const { upload } of state.mirrorImports.values()) unused.delete(upload)
  for (const release of state.releases.values())
    for (const { sha256 } of manifestOf(release).files) unused.delete(sha256)
  return [...unused].filter((sha256) => !isReferenced(state, `blob:${sha256}`))
}

/** Deletes the rows of unused uploads. Each agent then frees the bytes by itself. */
export function forget(tx: Transaction, { sha256s, unused_since }: CommandOf<'blobs.forget'>): void {
  const unused = new Set(unusedUploads(tx.state, unused_since, sha256s))
  for (const sha256 of sha256s) if (unused.has(sha256)) tx.delete('blobs', sha256)
}

/** Adds an uploader. Sending the content proves possession, so the uploader may then refer to it by digest. */
function uploadersOf(row: BlobRow | undefined, by: string | undefined): Pick<BlobRow, 'uploaders'> {
  const known = row?.uploaders
  if (by === undefined || known?.includes(by)) return known ? { uploaders: known } : {}
  return { uploaders: [...(known ?? []), by] }
}
