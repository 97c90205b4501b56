import type { JobScope } from '../../../contract/kinds/project.ts'
import type { Sharing } from '../../../contract/index.ts'

/** These need state level 5. `id` is that of the project. */
export type ProjectCommand =
  | {
      type: 'project.share'
      id: string
      sharing: Sharing
      /** Which of the actor's own jobs each subject gets. */
      jobs: Readonly<Record<string, JobScope>>
      /** Which of them a new share gets, unless `jobs` has its subject. */
      default_jobs: JobScope
      if_version?: number | undefined
    }
  /** Null withdraws or declines the offer. */
  | { type: 'project.offer'; id: string; offer: { to: string; jobs: JobScope } | null }
