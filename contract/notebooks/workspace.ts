// The workspace of a named session is a volume at /code. See docs/decisions/0100-workspaces.md.
import { z } from 'zod'

/** No spec of a user can mount anything here. */
export const workspaceTarget = '/code'

/** Where a session sees the files that an earlier session of its name left as outputs. */
export const earlierFilesTarget = '/run/submarine/earlier'

/** The paths of a bare git repository and of a `ProjectRecord` in the code of a session. Both are optional. */
export const historyPath = '.submarine/history.git'
export const projectRecordPath = '.submarine/project.json'
/** An optional `{ paths }`: the files and directories that exist on the user's computer, but were not uploaded. */
export const excludedPath = '.submarine/excluded.json'

export const ProjectRecord = z.object({
  /** The name of the uploaded directory. */
  name: z.string(),
  /** The commits without parents in its history. */
  roots: z.array(z.string()).max(100),
  /** The git settings for a new repository. */
  config: z.record(z.string(), z.string()),
  /** The files that git tracks and that were not uploaded. */
  withheld: z.array(z.string()),
})
export type ProjectRecord = z.output<typeof ProjectRecord>

/** The results of applying an upload that the user must know. contract/messages/workspaces.ts explains the kinds. */
export const MergeReport = z.strictObject({
  notes: z
    .array(
      z.strictObject({
        kind: z.enum([
          'conflict',
          'retained',
          'restored',
          'diverged',
          'other_branch',
          'covered',
          'failed',
          'more',
        ]),
        name: z.string().max(600),
        detail: z.string().max(600),
      }),
    )
    .max(11),
})
export type MergeReport = z.output<typeof MergeReport>
