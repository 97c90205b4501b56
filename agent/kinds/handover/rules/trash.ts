// Deleted parts follow their experiment or model, because only its owner can put them back.
import { mayBeGated, type ModelRow } from '../../../state/resources/models.ts'
import { trashRefs } from '../../../state/core/references.ts'
import type { ResourceRow, State, TrashRow } from '../../../state/state.ts'

export const trashedOutputsOf = ({ trash }: State, workload: string): TrashRow[] =>
  trashRefs.find(trash, `workload:${workload}`).filter(({ kind }) => kind === 'outputs')

/** Gated versions are left out, because they never move. */
export function trashedVersionsOf({ trash }: State, row: ResourceRow): TrashRow<ModelRow>[] {
  if (row.kind !== 'model') return []
  return (trashRefs.find(trash, 'kind:model_version') as TrashRow<ModelRow>[]).filter(
    ({ owner, content }) =>
      owner === row.owner &&
      content.id === row.id &&
      content.created_at === row.created_at &&
      !mayBeGated(content),
  )
}
