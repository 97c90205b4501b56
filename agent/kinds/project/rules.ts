import { invalidField, ProblemError } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../state/commands.ts'
import { resourceKey, resourceTarget } from '../../state/core/references.ts'
import type { Rules, Transaction } from '../../state/core/transaction.ts'
import { share } from '../../state/resources/rules.ts'
import { offerOf, type ProjectRow } from '../../state/tracking/projects.ts'
import { jobSharesOf } from '../../state/workloads/access.ts'
import { namesOfProject } from '../../state/workloads/projects.ts'
import { recheckAccess } from '../../state/workloads/sharing.ts'
import type { ProjectCommand } from './commands.ts'

export const projectRules: Rules<ProjectCommand> = { 'project.share': shareProject, 'project.offer': offer }

const projectOf = (tx: Transaction, id: string) =>
  tx.getOrThrow('resources', `project:${id}`, 'project') as ProjectRow

const putStatus = (tx: Transaction, row: ProjectRow, status: ProjectRow['status']) =>
  tx.put('resources', resourceKey(row), { ...row, status })

/** The actor can add and change only the shares of their own jobs. Those of other users can only end. */
function shareProject(tx: Transaction, command: Omit<CommandOf<'project.share'>, 'type'>): void {
  const { id, sharing, jobs, default_jobs, if_version } = command
  const before = projectOf(tx, id)
  const subjects = sharing.shares.map((one) => one.with)
  const stray = Object.keys(jobs).find((subject) => !subjects.includes(subject))
  if (stray) throw invalidField(`/jobs/${stray}`, `expected a user or team that the project is shared with`)
  // A share that has ended must not come back with its subject or its user's access.
  const inForce = jobSharesOf(tx.state, before)
  share(tx, { type: 'resource.share', kind: 'project', id, sharing, if_version })
  const row = projectOf(tx, id)
  const isNew = (subject: string) => !before.sharing.shares.some((one) => one.with === subject)
  const chosen = new Map([
    ...subjects.filter(isNew).map((subject) => [subject, default_jobs] as const),
    ...Object.entries(jobs),
  ])
  const names = namesOfProject(tx.state, row)
  const added = [...chosen].flatMap(([subject, scope]) =>
    scope === 'none' || subject === tx.actor
      ? []
      : { owner: tx.who, with: subject, jobs: scope, names, since: tx.index },
  )
  const kept = inForce.filter((one) => !(one.owner === tx.who && chosen.has(one.with)))
  const { offer: _, ...status } = row.status
  const job_shares = jobSharesOf(tx.state, { ...row, status: { ...status, job_shares: [...kept, ...added] } })
  const open = offerOf(before) && offerOf(row)
  putStatus(tx, row, { ...status, job_shares, ...(open && { offer: open }) })
}

/** The receiver gets a share without jobs, so that they can see what they are offered. */
function offer(tx: Transaction, { id, offer: made }: CommandOf<'project.offer'>): void {
  const before = projectOf(tx, id)
  const isDeclined = !made && offerOf(before)?.to === tx.who
  if (!isDeclined) recheckAccess(tx, 'project:share', resourceTarget(before))
  if (made && before.owner !== tx.who) throw notOwner(before)
  const { sharing } = before
  if (made && !sharing.shares.some((one) => one.with === `user:${made.to}`)) {
    const shares = [...sharing.shares, { with: `user:${made.to}`, level: 'read' } as const]
    shareProject(tx, { id, sharing: { ...sharing, shares }, jobs: {}, default_jobs: 'none' })
  }
  const row = projectOf(tx, id)
  const { offer: _, ...status } = row.status
  putStatus(tx, row, { ...status, ...(made && { offer: made }) })
  const text = made
    ? message('handover.offered', { who: tx.who, id, to: made.to })
    : message('handover.offer_cancelled', { who: tx.who, id })
  tx.event('project.shared', { kind: 'project', id }, text)
}

export const notOwner = ({ id, owner }: ProjectRow) =>
  new ProblemError('forbidden', `Permission denied: only its owner, ${owner}, can offer project ${id}.`)
