// Decides who has access to a workload: by its own sharing, and by the shares of its project that include its owner's jobs.
import { type AccessTarget, permits } from '../../../contract/index.ts'
import { memoize } from '../core/memoize.ts'
import { resourceRefs, resourceTarget } from '../core/references.ts'
import { sharingOf } from '../resources/visibility.ts'
import type { State, WorkloadRow } from '../state.ts'
import type { JobShare, ProjectRow } from '../tracking/projects.ts'
import { userActorOf } from '../users/user-ids.ts'
import { isUnmasked, namesOfProject, projectOfJob, type ProjectTables } from './projects.ts'

/** `state` need not contain the row, which may be archived. */
export function workloadTarget(state: ProjectTables, row: WorkloadRow): AccessTarget {
  const own = sharingOf(row)
  // The level `run` adds only the code to `read`. A shell, and with it secrets and volumes, needs `write`.
  const more = projectReadersOf(state, row).map((subject) => ({ with: subject, level: 'run' }) as const)
  return {
    owner: row.owner,
    team: row.spec.team ?? null,
    sharing: more.length ? { ...own, shares: [...own.shares, ...more] } : own,
    workload: row.id,
    isTrashed: !!row.trashed,
    isPrivateSession: row.session?.shared === false,
    volumeTeams: row.volume_teams,
  }
}

/** Returns who can read a job through its project, as `user:NAME` and `team:NAME`. */
export function projectReadersOf(state: ProjectTables, row: WorkloadRow): string[] {
  const all = jobSharesByLabel(state)
  const shares = (all.size > 0 && row.kind === 'experiment' && all.get(jobLabel(row))) || []
  return shares.filter(({ since }) => since > (row.received ?? 0)).map((share) => share.with)
}

const label = (owner: string, project: string, unmasked: boolean) =>
  `${unmasked ? 'unmasked-jobs' : 'jobs'}:${owner}:${project}`

/** Names the group of jobs that a share of a project gives as a whole. */
export const jobLabel = (row: WorkloadRow): string => label(row.owner, projectOfJob(row), isUnmasked(row))

/** Returns the labels of the jobs that projects share with any of these subjects. */
export const jobLabelsFor = (state: ProjectTables, subjects: readonly string[]): string[] =>
  [...jobSharesByLabel(state)].flatMap(([key, shares]) =>
    shares.some((share) => subjects.includes(share.with)) ? key : [],
  )

/** Returns the job shares of a project that are in force. Each ends as soon as its user can no longer revoke it. */
export function jobSharesOf(state: ProjectTables, project: ProjectRow): JobShare[] {
  return (project.status.job_shares ?? []).filter((share) => {
    const isShared = project.sharing.shares.some((one) => one.with === share.with)
    // The shares of a deleted or disabled user stay, like those of their single experiments.
    const owner = userActorOf(state, share.owner)
    return isShared && (!owner || permits(owner, 'project:share', resourceTarget(project)))
  })
}

/** Every access check needs this, so it is cached until one of its tables changes. */
export const jobSharesByLabel = ({ resources, users, teams }: ProjectTables) =>
  cached(resources)(users)(teams)

const cached = memoize((resources: State['resources']) =>
  memoize((users: State['users']) =>
    memoize((teams: State['teams']) => indexJobShares({ resources, users, teams })),
  ),
)

function indexJobShares(state: ProjectTables): ReadonlyMap<string, readonly JobShare[]> {
  const byLabel = new Map<string, JobShare[]>()
  for (const project of resourceRefs.find(state.resources, 'shares-jobs') as ProjectRow[]) {
    const current = namesOfProject(state, project)
    for (const share of jobSharesOf(state, project))
      for (const name of share.names.filter((one) => current.includes(one)))
        for (const unmasked of share.jobs === 'all' ? [false, true] : [false])
          byLabel.getOrInsert(label(share.owner, name, unmasked), []).push(share)
  }
  return byLabel
}
