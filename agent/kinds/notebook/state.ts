import { limits } from '../../../contract/index.ts'
import type { NotebookRow, NotebookStatus } from '../../state/sessions.ts'
import type { KindTable } from '../../state/kind-table.ts'

export const notebookTable: KindTable<'notebook'> = {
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

  status: {
    initial: (): NotebookStatus => ({ workspace: null, path: null }),
    view({ blobs }, row) {
      const { spec, status } = row as NotebookRow
      const path = status.path && `${status.workspace}/${status.path}`
      return { bytes: blobs.get(spec.content ?? '')?.bytes ?? 0, path }
    },
  },
}
