import { limits, permits } from '../../../contract/index.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { resourceRefs, resourceTarget, workloadRefs } from '../../state/core/references.ts'
import type { ResourceRow, SessionOf, State, WorkloadRow } from '../../state/state.ts'
import { volumesOf } from '../../state/volumes/queries.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { message, reasonView } from '../../../contract/messages/cluster.ts'
import { type MergeReport, workspaceTarget } from '../../../contract/notebooks/workspace.ts'

export const notebookTable: KindTable<'notebook'> = {
  deletion: 'trash',
  refs: ({ content }) => (content ? [`blob:${content}`] : []),

  /** Autosave would soon push out yesterday's work, so the older half is thinned where its versions are closest in time. */
  retain(past) {
    if (past.length < limits.notebookVersions) return past
    const time = (at: number) => Date.parse(past[at]?.updated_at ?? '')
    const gap = (at: number) => (time(at - 1) - time(at + 1)) / (Math.abs(time(0) - time(at)) + 1)
    const older = [...past.keys()].slice(limits.notebookVersions / 2, -1)
    return past.toSpliced(
      older.reduce((best, at) => (gap(at) < gap(best) ? at : best)),
      1,
    )
  },

  /** A session may have saved another notebook at the same path since. */
  restored({ state }, row) {
    const { workspace, path } = (row as NotebookRow).status
    const isTaken = (resourceRefs.find(state.resources, `owner:${row.owner}`) as NotebookRow[]).some(
      ({ kind, status }) => kind === 'notebook' && status.workspace === workspace && status.path === path,
    )
    return isTaken ? { ...row, status: { workspace: null, path: null } } : row
  },

  status: {
    initial: (): NotebookStatus => ({ workspace: null, path: null }),
    view({ blobs }, row) {
      const { spec, status } = row as NotebookRow
      const path = status.path && `${status.workspace}/${status.path}`
      return { bytes: blobs.get(spec.content ?? '')?.bytes ?? 0, path }
    },
  },
}

export type SessionRow = WorkloadRow & { readonly session: SessionOf }

/** Where a notebook's file is. Both fields are null if no session has it. */
export interface NotebookStatus {
  readonly workspace: string | null
  readonly path: string | null
}

export type NotebookRow = ResourceRow<SpecOf<'notebook'>> & { readonly status: NotebookStatus }

/** Returns sessions, oldest first. Archived ones are not included. */
export const sessionsOf = ({ workloads }: State, which: 'active' | 'ended') =>
  workloadRefs.find(workloads, `session:${which}`) as SessionRow[]

/** Returns the notebooks in a session's workspace, by path. */
export function notebooksIn(state: State, { owner, session }: SessionRow): Map<string, NotebookRow> {
  const own = resourceRefs
    .find(state.resources, `owner:${owner}`)
    .filter(({ kind }) => kind === 'notebook') as NotebookRow[]
  const user = userActorOf(state, owner)
  // An owner who has left a team loses its notebooks.
  const here = own.filter(
    (row) =>
      row.status.workspace === session.workspace &&
      user &&
      permits(user, 'notebook:edit', resourceTarget(row)),
  )
  return new Map(here.map((row) => [row.status.path ?? '', row]))
}

/** Returns the conflict copies of the volumes that a session can write to, each with its mount. */
export const conflictsOf = (state: State, row: SessionRow) =>
  volumesOf(state, row).flatMap((use) =>
    use.read_only ? [] : use.row.status.conflicts.map((copy) => ({ ...copy, use })),
  )

/** Returns the name of the volume at /code, if a session has one. */
export const workspaceVolumeOf = ({ volumes }: WorkloadRow['spec']): string | undefined =>
  volumes?.find(({ target }) => target === workspaceTarget)?.name

/** A note of a session, or a forecast of one. */
export type WorkspaceNote = Omit<MergeReport['notes'][number], 'kind'> & {
  readonly kind: MergeReport['notes'][number]['kind'] | 'will_delete' | 'will_replace'
}

/** `session` is the session's name. */
export const warningsOf = (session: string, notes: readonly WorkspaceNote[]) =>
  notes.map(({ kind, ...names }) =>
    reasonView({ code: `workspace_${kind}`, text: message(`workspace.${kind}`, { ...names, session }) }),
  )
