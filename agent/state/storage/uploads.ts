import { largestPackedFile } from '../../../contract/trees/entry.ts'
import { derived } from '../core/derived.ts'
import type { BlobRow, State } from '../state.ts'

type Uploads = State['blobs']
const recentMs = 15 * 24 * 3600_000
const subsets = derived<Uploads, { readonly since: string; readonly rows: Uploads }>()

const isRecentOrLarge = ({ used_at, bytes, tree }: BlobRow, since: string) =>
  used_at >= since || bytes >= largestPackedFile || !!tree?.from_outputs

/**
 * Returns the uploads that were used in the 15 days before `now` (ms), have at least 1 MiB, or were made from outputs. The
 * others are the code of old jobs, and too many to read for each request. They are read once a day.
 */
export function recentOrLargeUploads({ blobs }: Pick<State, 'blobs'>, now: number): Uploads {
  const since = new Date(now - recentMs).toISOString().slice(0, 'YYYY-MM-DD'.length)
  const known = subsets.get(blobs)
  if (known?.since === since) return known.rows
  const rows = blobs.filter((row) => isRecentOrLarge(row, since))
  subsets.set(blobs, { since, rows })
  return rows
}

/** Carries that subset over to a table in which one upload changed. */
export function updateRecentUploads(before: Uploads, after: Uploads, id: string): void {
  const known = subsets.get(before)
  if (!known) return
  const { since, rows } = known
  const row = after.get(id)
  subsets.set(after, {
    since,
    rows: row && isRecentOrLarge(row, since) ? rows.set(id, row) : rows.delete(id),
  })
}

/** Returns an uploaded tree, with every node that stores one of its blobs. */
export function uploadedTree(
  { blobs }: Pick<State, 'blobs'>,
  sha256: string,
): { sha256: string; holders: string[] } {
  const parts = [sha256, ...(blobs.get(sha256)?.tree?.blobs ?? [])]
  return { sha256, holders: [...new Set(parts.flatMap((part) => blobs.get(part)?.holders ?? []))] }
}
