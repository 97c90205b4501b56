import { actorName, ProblemError } from '../../contract/index.ts'
import { kindRules } from '../kinds/rules.ts'
import { type Audited, audited } from './audit/record.ts'
import type { Command, Entry } from './commands.ts'
import { setUpcoming } from './scheduling/prefetch.ts'
import { awaitJobs, endWait } from './workloads/after.ts'
import * as archive from './workloads/archive.ts'
import * as authority from './nodes/ca.ts'
import * as blobs from './storage/blobs.ts'
import * as clusterKey from './nodes/cluster-key.ts'
import { configure } from './settings/config-rules.ts'
import { extend } from './workloads/extension.ts'
import { namedEvent } from './audit/event-names.ts'
import { nextDay } from './audit/event-days.ts'
import * as eviction from './tasks/eviction.ts'
import { expire, setRetention, setTeamStorage } from './deletion/retention.ts'
import * as workloads from './workloads/rules.ts'
import * as workloadDeletion from './deletion/workload-deletion.ts'
import * as holders from './storage/holders.ts'
import * as images from './images/rules.ts'
import * as health from './nodes/liveness.ts'
import { setWarnings } from './nodes/warnings.ts'
import { reportPaths } from './scheduling/host-path-rules.ts'
import * as identity from './users/identity.ts'
import * as idle from './tasks/idle.ts'
import * as leases from './tasks/leases.ts'
import * as loss from './tasks/loss.ts'
import * as members from './nodes/rules.ts'
import { reportHealth } from './nodes/node-health.ts'
import * as operations from './nodes/node-operations.ts'
import { serverReport } from './tasks/readiness.ts'
import { outputDeletionRules } from './deletion/output-deletion.ts'
import { warnOfLimit } from './workloads/limit-warning.ts'
import { retryJob } from './workloads/retry.ts'
import { synced } from './tasks/outputs.ts'
import { editWorkload } from './workloads/pending-edit.ts'
import * as placement from './scheduling/placement.ts'
import * as preemption from './scheduling/preemption.ts'
import * as backups from './storage/backups.ts'
import * as monitoring from './users/monitoring.ts'
import * as queues from './quotas/queues.ts'
import * as removal from './nodes/removal.ts'
import * as replacement from './tasks/replacement.ts'
import * as kerberos from './users/kerberos.ts'
import * as policy from './settings/policy.ts'
import * as reservations from './scheduling/reservations.ts'
import * as resources from './resources/rules.ts'
import { addResumeNotes } from './workloads/resume.ts'
import * as sharing from './workloads/sharing.ts'
import * as tasks from './tasks/reports.ts'
import * as teams from './users/teams.ts'
import * as tokens from './users/tokens.ts'
import * as tracking from './tracking/rules.ts'
import * as upgrade from './nodes/upgrade.ts'
import { setCorrections } from './storage/storage.ts'
import { release } from './deletion/upload-release.ts'
import * as users from './users/rules.ts'
import type { State } from './state.ts'
import { type Rules, Transaction } from './core/transaction.ts'
import { moved, setOutputStorage } from './storage/output-storage.ts'
import { updatePublicAccess } from './settings/public-access-rules.ts'
import { adopt } from './tasks/remote.ts'
import { stopTokenWork } from './users/token-work.ts'
import { recordBuiltImage } from './images/image-builds.ts'
import { unsavedRules } from './tasks/unsaved-rules.ts'
import { stopFormerMembers, stopTeamWork } from './users/team-work.ts'
import { addModelNotes } from './workloads/model-notes.ts'
import { oldSettingRules } from '../migrations/rows/setting-rules.ts'
import { migrateRows } from '../migrations/rows/steps.ts'
import { suspensionRules } from './tasks/suspension.ts'

/** These rules check every invariant of the cluster. */
const rules: Rules<Command> = {
  ...kindRules,
  ...oldSettingRules,
  'cluster.create': members.createCluster,
  'joinToken.create': members.createJoinToken,
  'node.join': members.joinNode,
  'node.report': members.reportNode,
  'node.health': reportHealth,
  'node.replica': members.reportReplica,
  'node.cordon': operations.cordon,
  'node.drain': operations.drain,
  'node.reboot_notice': operations.rebootNotice,
  'node.uncordon': operations.uncordon,
  'node.label': operations.label,
  'node.rename': operations.rename,
  'node.confirm_down': operations.confirmDown,
  'node.remove': removal.removeNode,
  'node.liveness': health.liveness,
  'cluster.lead': health.lead,
  'cluster.warnings': setWarnings,
  'cluster.configure': configure,
  'user.create': users.create,
  'user.edit': users.edit,
  'user.password': users.setPassword,
  'user.delete': users.remove,
  'team.put': teams.put,
  'team.delete': (tx, command) => {
    if (command.force) stopTeamWork(tx, command.name)
    teams.remove(tx, command)
  },
  'team.member': teams.setMember,
  'token.create': tokens.create,
  'token.delete': tokens.remove,
  'token.stop_work': stopTokenWork,
  'tokens.used': tokens.used,
  'identityProvider.put': identity.put,
  'identityProvider.delete': identity.remove,
  'user.sync': identity.sync,
  'workload.share': sharing.shareWorkload,
  'queue.put': queues.putQueue,
  'queue.delete': queues.deleteQueue,
  'quota.put': queues.putQuota,
  'quota.delete': queues.deleteQuota,
  'reservation.create': reservations.create,
  'reservation.delete': reservations.remove,
  'workload.create': workloads.create,
  'workload.edit': editWorkload,
  'workload.extend': extend,
  'workload.retry_job': retryJob,
  'workload.warn_of_limit': warnOfLimit,
  'workload.stop': workloads.stop,
  'workload.delete': workloadDeletion.remove,
  'workload.restore': workloadDeletion.restore,
  'workloads.archive': archive.archive,
  'workload.recall': archive.recall,
  'workload.await_jobs': awaitJobs,
  'workload.end_wait': endWait,
  'workload.wait': workloads.queue,
  'workload.place': placement.place,
  'workload.preempt': preemption.preempt,
  'workload.evict': eviction.evictTasks,
  'task.lost': loss.taskLost,
  'task.replace': replacement.replace,
  'task.preempt_to_replace': replacement.preemptToReplace,
  'task.resume': leases.resume,
  'task.adopt': adopt,
  'task.idle': idle.idle,
  'task.report': tasks.report,
  'task.reports': tasks.reports,
  'task.server': serverReport,
  'workload.resume_notes': addResumeNotes,
  'workload.model_notes': addModelNotes,
  'task.synced': synced,
  ...suspensionRules,
  ...unsavedRules,
  ...outputDeletionRules,
  'holders.update': holders.update,
  'holders.update_archived': holders.updateArchived,
  'node.damaged': holders.setDamaged,
  'task.moved': moved,
  'outputs.storage': setOutputStorage,
  'audit.note': () => undefined,
  'events.day': nextDay,
  'blob.create': blobs.create,
  'blobs.forget': blobs.forget,
  'blobs.release': release,
  'monitorToken.create': monitoring.createMonitorToken,
  'monitorTokens.revoke': monitoring.revokeMonitorTokens,
  'image.import': images.importImage,
  'image.remove': images.remove,
  'image.job': images.ask,
  'image.built': recordBuiltImage,
  'image.done': images.done,
  'image.resolved': images.setTag,
  'node.images': images.report,
  'policy.set': policy.set,
  'retention.set': setRetention,
  'workload.expire': expire,
  'user.storage': setCorrections,
  'teams.storage': setTeamStorage,
  'node.paths': reportPaths,
  'node.upcoming': setUpcoming,
  'node.datasets': (tx, { node, datasets }) =>
    tx.put('nodes', node, { ...tx.getOrThrow('nodes', node, 'node'), datasets }),
  'authority.rotate': authority.rotate,
  'authority.finish': authority.finish,
  'node.certificate': authority.certificate,
  'kerberos.set': kerberos.set,
  'clusterKey.rotate': clusterKey.rotate,
  'resource.put': resources.put,
  'resource.delete': resources.remove,
  'resource.delete_version': resources.removeVersion,
  'resource.restore': resources.restore,
  'trash.purge': resources.purge,
  'resource.share': resources.share,
  'tracking.append': tracking.append,
  'tracking.trim': tracking.trim,
  'tracking.usage': tracking.setUsage,
  'publicAccess.update': updatePublicAccess,
  'registry.put': images.putRegistry,
  'registry.remove': images.removeRegistry,
  'backup.start': backups.start,
  'backup.cancel': backups.cancel,
  'backup.progress': backups.progress,
  'backup.end': backups.end,
  'backup.downloaded': backups.downloaded,
  'release.import': upgrade.importRelease,
  'upgrade.start': upgrade.start,
  'upgrade.turn': upgrade.turn,
  'upgrade.done': upgrade.done,
  'upgrade.failed': upgrade.failed,
  'upgrade.pause': upgrade.pause,
  'upgrade.resume': upgrade.resume,
  'upgrade.rollback': upgrade.rollback,
  'upgrade.migrate': upgrade.migrate,
  'upgrade.raise_level': upgrade.raiseLevel,
  'upgrade.finish': (tx) => {
    upgrade.finish(tx)
    leases.waiveLeases(tx)
  },
}

/**
 * Thrown for a command that this version does not know. The member must stop, because skipping it would make its state
 * diverge.
 */
export class UnknownCommand extends Error {}

/**
 * Applies one log entry, deterministically. Returns the new state and its changes, or the old state and the problem.
 */
export function apply(state: State, index: number, entry: Entry): Audited {
  const rule = Object.hasOwn(rules, entry.command.type)
    ? (rules[entry.command.type] as (tx: Transaction, command: Command) => unknown)
    : undefined
  if (entry.v !== 1 || !rule)
    throw new UnknownCommand(
      `Entry ${index} contains the unknown command ${String(entry.command.type)} (version ${String(entry.v)}).`,
    )
  const { at, actor } = entry
  const tx = new Transaction(state, index, at, actorName(actor), actor.kind === 'user' ? actor : {})
  try {
    const value = rule(tx, entry.command) ?? null
    migrateRows(tx, state)
    // Many commands change memberships and roles, among them the sync with an identity provider.
    if (tx.state.teams !== state.teams || tx.state.users !== state.users) stopFormerMembers(tx)
    const result = audited(state, index, entry, { ...tx.end(), outcome: { value } })
    // Unlike audit records, events are not part of the state's digest, so versions may word them differently.
    return { ...result, events: result.events.map((event) => namedEvent(event, result.state, state)) }
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    return audited(state, index, entry, {
      state,
      changed: new Map(),
      events: [],
      archived: new Map(),
      outcome: { problem: error },
    })
  }
}

/** Returns the state as it would be after a command at `now` (ms). Throws the ProblemError that would reject it. */
export function tried(
  state: State,
  command: Command,
  now: number,
  actor: Entry['actor'] = { kind: 'system' },
): State {
  const applied = apply(state, 1, {
    v: 1,
    at: new Date(now).toISOString(),
    actor,
    command,
  })
  if ('problem' in applied.outcome) throw applied.outcome.problem
  return applied.state
}
