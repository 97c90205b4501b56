import { type ModelRow, treesOfModel } from '../resources/models.ts'
import type { ResourceRow, State, TrashRow } from '../state.ts'
import { quotaBytesOfVolume, treesOfVolume, type VolumeRow } from '../volumes/queries.ts'

/** Returns the uploads and trees of all versions of a resource, and their size in bytes. */
export function contentOfResource(
  { blobs }: Pick<State, 'blobs'>,
  row: ResourceRow,
): Pick<TrashRow, 'bytes' | 'trees' | 'refs'> {
  const refs = [...new Set([row, ...row.past].flatMap((version) => version.refs))]
  if (row.kind === 'volume')
    return { refs, trees: treesOfVolume(row as VolumeRow), bytes: quotaBytesOfVolume(row as VolumeRow) }
  const trees = row.kind === 'model' ? treesOfModel(row as ModelRow) : []
  const sizes = new Map(trees.map(({ sha256, stored }) => [sha256, stored]))
  for (const upload of uploadsAmong(refs))
    for (const part of [upload, ...(blobs.get(upload)?.tree?.blobs ?? [])])
      sizes.set(part, blobs.get(part)?.bytes ?? 0)
  return { refs, trees, bytes: sizes.values().reduce((sum, bytes) => sum + bytes, 0) }
}

export const uploadsAmong = (refs: readonly string[]): string[] =>
  refs.flatMap((ref) => (ref.startsWith('blob:') ? ref.slice('blob:'.length) : []))

/** Returns the trash entry for a resource. */
export function trashEntryOf(state: State, row: ResourceRow) {
  const { kind, id, owner, team } = row
  const name = id.slice(id.indexOf('/') + 1)
  return { kind, name, detail: null, owner, team, ...contentOfResource(state, row), content: row }
}
