import {
  holdsResources,
  isFinal,
  normalImage,
  parseImage,
  type WorkloadSpec,
} from '../../../contract/index.ts'
import { digestToRun } from './image-builds.ts'
import { idsOf } from './queries.ts'
import type { ImageRow, State, WorkloadRow } from '../state.ts'

/** The references that stop working. `ids` is empty if the image keeps another name. */
export interface ImageRemoval {
  readonly names: readonly string[]
  readonly ids: readonly string[]
}

/** Describes the removal of one normalized name, or without a name, of the whole image. */
export const removalOf = (row: ImageRow, name: string | undefined): ImageRemoval =>
  name !== undefined && row.names.length > 1
    ? { names: [name], ids: [] }
    : { names: row.names, ids: idsOf(row) }

export const isRemoved = ({ names, ids }: ImageRemoval, image: string | null | undefined): boolean =>
  !!image && (names.includes(normalImage(image)) || ids.includes(parseImage(image)?.digest ?? image))

/** A role with a digest no longer needs the name that it was submitted with. */
export const needsRemoved = (state: State, removal: ImageRemoval, { roles }: WorkloadSpec): boolean =>
  Object.values(roles).some(
    (role) =>
      isRemoved(removal, role.image_digest ?? role.image) || isRemoved(removal, digestToRun(state, role)),
  )

/** Returns the pending and running workloads that need the removed references, sorted by ID. */
export function workloadsNeeding(state: State, removal: ImageRemoval): WorkloadRow[] {
  const runsIt = (id: string) => {
    const task = state.tasks.get(id)
    return !!task && holdsResources(task.state) && removal.ids.includes(task.image_id ?? '')
  }
  return [...state.workloads.values()]
    .filter(
      (row) => !isFinal(row.state) && (needsRemoved(state, removal, row.spec) || row.tasks.some(runsIt)),
    )
    .sort((a, b) => (a.id < b.id ? -1 : 1))
}
