import type { Sharing } from '../../../contract/api/sharing.ts'
import type { JobScope, Project } from '../../../contract/kinds/project.ts'
import { isDefaultProject } from '../../../contract/kinds/project-jobs.ts'
import { t } from '../../messages/sharing.ts'

export type Share = Sharing['shares'][number]

/** Adds a share, or replaces the access level of an existing one. */
export const withShare = (shares: readonly Share[], added: Share): Share[] => [
  ...shares.filter((share) => share.with !== added.with),
  added,
]

export const withoutShare = (shares: readonly Share[], who: string): Share[] =>
  shares.filter((share) => share.with !== who)

/** Returns which of a user's jobs a subject can read through a project, or would get with a new share. */
export function jobScopeOf(project: Project, user: string | undefined, subject: string): JobScope {
  if (!project.sharing.shares.some((share) => share.with === subject))
    return isDefaultProject(project) ? 'none' : 'masked'
  return project.job_shares?.find((share) => share.owner === user && share.with === subject)?.jobs ?? 'none'
}

/** Says how many of the user's jobs each subject can read. `project` is the response to a change of its sharing. */
export const sharedJobsTexts = ({ job_shares = [], own_jobs }: Project, user: string | undefined): string[] =>
  job_shares.flatMap(({ owner, with: subject, jobs }) =>
    own_jobs && owner === user && jobs !== 'none' ? t.jobsShared(own_jobs[jobs], named(subject)) : [],
  )

/** Formats a subject: `user:ana` as `ana`, and `team:vision` as `team vision`. */
export const named = (who: string): string =>
  who.startsWith('team:') ? t.team(who.slice(5)) : who.replace(/^user:/, '')

/** Summarises who has access, apart from the owner. */
export function sharingText({ visibility, shares }: Sharing, team: string | null): string {
  const seen = { private: '', team: team === null ? '' : t.team(team), everyone: t.everyone }[visibility]
  return [seen, ...shares.map((share) => named(share.with))].filter(Boolean).join(', ') || t.notShared
}
