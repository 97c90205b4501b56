import { resourceRefs } from '../core/references.ts'
import type { ResourceRow, State } from '../state.ts'
import type { VolumeRow } from './queries.ts'

/** Returns the workspace of a user's sessions of one name. Its spec marks it, so no other volume can take its place. */
export function workspaceOf(
  { resources }: Pick<State, 'resources'>,
  owner: string,
  { session, shared }: { session: string; shared: boolean },
): VolumeRow | undefined {
  return (resourceRefs.find(resources, `owner:${owner}`) as VolumeRow[]).find(
    ({ kind, spec }) =>
      kind === 'volume' && spec.workspace?.session === session && spec.workspace.shared === shared,
  )
}

/** Turns a workspace into an ordinary volume, which no session opens by itself. */
export function asPlainVolume(row: ResourceRow): ResourceRow {
  const { workspace, ...spec } = (row as VolumeRow).spec
  const { last_start: _, ...status } = (row as VolumeRow).status
  return workspace ? { ...row, spec, status, refs: [] } : row
}
