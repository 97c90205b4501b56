import { actorName, ProblemError } from '../../contract/index.ts'
import { kindRules } from '../kinds/rules.ts'
import { type Audited, audited } from './audit/record.ts'
import type { Command, Entry } from './commands.ts'
import { setUpcoming } from './prefetch.ts'
import { awaitJobs, endWait } from './rules/after.ts'
import * as archive from './rules/archive.ts'
import * as authority from './rules/ca.ts'
import * as blobs from './rules/blobs.ts'
import * as clusterKey from './rules/cluster-key.ts'
import { configure } from './rules/config.ts'
import { extend } from './rules/extension.ts'
import { namedEvent } from './event-names.ts'
import { nextDay } from './rules/event-days.ts'
import * as eviction from './rules/eviction.ts'
import { expire, setRetention, setTeamStorage } from './rules/retention.ts'
import * as workloads from './rules/workloads.ts'
import * as workloadDeletion from './rules/workload-deletion.ts'
import * as holders from './rules/holders.ts'
import * as images from './rules/images.ts'
import * as health from './rules/liveness.ts'
import { setWarnings } from './rules/warnings.ts'
import { reportPaths } from './rules/host-paths.ts'
import * as identity from './rules/identity.ts'
import * as idle from './rules/idle.ts'
import * as leases from './rules/leases.ts'
import * as loss from './rules/loss.ts'
import * as members from './rules/nodes.ts'
import { reportHealth } from './rules/node-health.ts'
import * as operations from './rules/node-operations.ts'
import { serverReport } from './rules/readiness.ts'
import { outputDeletionRules } from './rules/output-deletion.ts'
import { warnOfLimit } from './rules/limit-warning.ts'
import { retryJob } from './rules/retry.ts'
import { synced } from './rules/outputs.ts'
import { editWorkload } from './rules/pending-edit.ts'
import * as placement from './rules/placement.ts'
import * as preemption from './rules/preemption.ts'
import * as backups from './rules/backups.ts'
import * as monitoring from './rules/monitoring.ts'
import * as queues from './rules/queues.ts'
import * as removal from './rules/removal.ts'
import * as replacement from './rules/replacement.ts'
import * as kerberos from './rules/kerberos.ts'
import * as policy from './rules/policy.ts'
import * as reservations from './rules/reservations.ts'
import * as resources from './rules/resources.ts'
import { addResumeNotes } from './rules/resume.ts'
import * as sharing from './rules/sharing.ts'
import * as tasks from './rules/tasks.ts'
import * as teams from './rules/teams.ts'
import * as tokens from './rules/tokens.ts'
import * as tracking from './rules/tracking.ts'
import * as upgrade from './rules/upgrade.ts'
import { setCorrections } from './rules/storage.ts'
import { release } from './rules/upload-release.ts'
import * as users from './rules/users.ts'
import type { State } from './state.ts'
import { type Rules, Transaction } from './transaction.ts'
import { moved, setOutputStorage } from './output-storage.ts'
import { updatePublicAccess } from './rules/public-access.ts'
import { adopt } from './rules/remote.ts'
import { stopTokenWork } from './rules/token-work.ts'
import { recordBuiltImage } from './image-builds.ts'
import { unsavedRules } from './rules/unsaved.ts'
import { setBandwidth } from './rules/bandwidth.ts'
import { stopFormerMembers, stopTeamWork } from './rules/team-work.ts'
import { addModelNotes } from './rules/model-notes.ts'

/** These rules check every invariant of the cluster. */
const rules: Rules<Command> = {
  ...kindRules,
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
  'cluster.voters': health.limitVoters,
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
  'prices.put': queues.putPrices,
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
  'image.policy': images.setPolicy,
  'node.images': images.report,
  'policy.set': policy.set,
  'bandwidth.set': setBandwidth,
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
  'release.import': upgrade.importRelease,
  'upgrade.start': upgrade.start,
  'upgrade.turn': upgrade.turn,
  'upgrade.done': upgrade.done,
  'upgrade.failed': upgrade.failed,
  'upgrade.pause': upgrade.pause,
  'upgrade.resume': upgrade.resume,
  'upgrade.rollback': upgrade.rollback,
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
