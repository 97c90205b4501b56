import type { WorkloadKind } from '../workload/states.ts'
import type { KindName } from '../kinds/index.ts'

interface EventType {
  /** The kind of object that the event is about. */
  readonly subject: string
  readonly meaning: string
}

/** The event codes, each with its subject and meaning. A code never changes its meaning. */
export const eventCodes = {
  'cluster.created': { subject: 'cluster', meaning: 'The cluster was created.' },
  'cluster.voters_changed': { subject: 'cluster', meaning: 'The maximum number of voters was changed, before version 0.6.' },
  'cluster.leader_changed': { subject: 'cluster', meaning: 'Another node became the leader.' },
  'cluster.key_rotated': { subject: 'cluster', meaning: 'The cluster key was rotated, and all encrypted values now use the new key.' },
  'cluster.ca_replaced': { subject: 'cluster', meaning: 'The certificate authority (CA) was rotated. The old CA is trusted until all nodes have new certificates.' },
  'cluster.ca_retired': { subject: 'cluster', meaning: 'The old CA is no longer trusted.' },
  'cluster.recovered': { subject: 'cluster', meaning: 'The cluster was recovered from one node after losing its majority.' },
  'cluster.default_environment_set': { subject: 'cluster', meaning: "An admin set or removed the cluster's default environment." },
  'cluster.environment_settings': { subject: 'cluster', meaning: 'An admin changed the environment settings.' },
  'cluster.volume_storage_set': { subject: 'cluster', meaning: 'An admin changed where new volumes are stored, before version 0.6.' },
  'cluster.public_access_set': { subject: 'cluster', meaning: 'An admin changed the public URLs or the TLS certificate.' },
  'cluster.notifications_set': { subject: 'cluster', meaning: 'An admin changed the notification settings.' },
  'cluster.output_storage_set': { subject: 'cluster', meaning: 'An admin changed where logs and outputs are stored.' },
  'cluster.configured': { subject: 'cluster', meaning: 'An admin changed a cluster setting.' },
  'cluster.bandwidth_set': { subject: 'cluster', meaning: 'An admin changed the bandwidth limit, before version 0.6.' },
  'cluster.retention_set': { subject: 'cluster', meaning: 'An admin changed the retention rules.' },
  'cluster.backup_failed': { subject: 'cluster', meaning: 'A backup to a storage failed or is incomplete.' },
  'cluster.restored': { subject: 'cluster', meaning: 'The cluster was restored from a backup.' },

  'release.imported': { subject: 'cluster', meaning: 'A release was imported.' },
  'upgrade.started': { subject: 'cluster', meaning: 'A rolling upgrade of the agents started.' },
  'upgrade.node_started': { subject: 'node', meaning: 'The agent started to switch versions. Its tasks keep running.' },
  'upgrade.node_done': { subject: 'node', meaning: 'The agent runs the target version and has caught up.' },
  'upgrade.node_failed': { subject: 'node', meaning: 'The agent failed to switch versions and runs its previous one. The upgrade stopped.' },
  'upgrade.paused': { subject: 'cluster', meaning: 'The upgrade was paused.' },
  'upgrade.resumed': { subject: 'cluster', meaning: 'The upgrade was resumed.' },
  'upgrade.rolling_back': { subject: 'cluster', meaning: 'A rollback started.' },
  'upgrade.finished': { subject: 'cluster', meaning: 'All agents run the new version.' },
  'upgrade.rolled_back': { subject: 'cluster', meaning: 'All agents run their previous version again.' },
  'upgrade.level_raised': { subject: 'cluster', meaning: 'The cluster state now uses a newer format. Rollback is no longer possible.' },

  'monitoring.token_created': { subject: 'cluster', meaning: 'A metrics token was created.' },
  'monitoring.tokens_revoked': { subject: 'cluster', meaning: 'All metrics tokens were revoked.' },

  'node.joined': { subject: 'node', meaning: 'A host joined the cluster.' },
  'node.ready': { subject: 'node', meaning: 'The node reported its resources and can run tasks.' },
  'node.unreachable': { subject: 'node', meaning: 'The leader receives no heartbeats from the node.' },
  'node.disk_filling': { subject: 'node', meaning: 'A disk of the node will be full within a week.' },
  'node.returned': { subject: 'node', meaning: 'The node is reachable again.' },
  'node.removed': { subject: 'node', meaning: 'The node was removed from the cluster.' },
  'node.lost': { subject: 'node', meaning: 'The node was dropped when the cluster was recovered or restored.' },
  'node.confirmed_down': { subject: 'node', meaning: 'An admin marked the unreachable node as down, which released its tasks.' },
  'node.cordoned': { subject: 'node', meaning: 'The node accepts no new tasks. Running tasks continue.' },
  'node.uncordoned': { subject: 'node', meaning: 'The node accepts new tasks again.' },
  'node.draining': { subject: 'node', meaning: 'A drain started. Tasks that are still running at the deadline are stopped and requeued.' },
  'node.drained': { subject: 'node', meaning: 'The last task left the drained node, and its volumes are synced.' },
  'node.reboot_notice': { subject: 'node', meaning: 'A reboot was announced. The node is drained, and uncordoned after the reboot.' },
  'node.rebooted': { subject: 'node', meaning: 'The node was rebooted. Its running tasks were lost.' },
  'node.labelled': { subject: 'node', meaning: 'The labels of the node were changed.' },
  'node.renamed': { subject: 'node', meaning: 'The node was renamed.' },
  'node.gpu_refused': { subject: 'node', meaning: 'A GPU that the node reported belongs to another node, and is not allocatable here.' },
  'node.gpu_fault': { subject: 'node', meaning: 'A GPU is faulty, missing or not responding. It is not allocatable, and tasks that need it are stopped.' },
  'node.gpu_well': { subject: 'node', meaning: 'A faulty GPU is healthy again.' },
  'node.unhealthy': { subject: 'node', meaning: 'The node cannot start containers, and takes no tasks until its self-test passes.' },
  'node.healthy': { subject: 'node', meaning: 'The node has passed its self-test, and takes tasks again.' },
  'node.state_differs': { subject: 'node', meaning: 'The state replica of the node differs from the others, and is rebuilt.' },
  'node.state_equal': { subject: 'node', meaning: 'The state replica of the node matches the others again.' },

  'image.imported': { subject: 'image', meaning: 'An image was imported from a tar file.' },
  'image.renamed': { subject: 'image', meaning: 'A name was moved to another image, or removed.' },
  'image.removed': { subject: 'image', meaning: 'The image was removed from the cluster.' },
  'image.pull_asked': { subject: 'node', meaning: 'The node was asked to pull an image.' },
  'image.pulled': { subject: 'node', meaning: 'The node pulled an image.' },
  'image.pull_failed': { subject: 'node', meaning: 'The node failed to pull an image.' },
  'image.remove_asked': { subject: 'node', meaning: 'The node was asked to remove an image from its Docker Engine.' },
  'image.evicted': { subject: 'node', meaning: 'The node removed an image from its Docker Engine.' },
  'image.remove_failed': { subject: 'node', meaning: 'The node failed to remove an image.' },
  'image.policy_changed': { subject: 'cluster', meaning: 'The retention period of unused images was changed, before version 0.6.' },
  'registry.added': { subject: 'registry', meaning: 'A registry was added.' },
  'registry.changed': { subject: 'registry', meaning: 'The settings of a registry were changed.' },
  'registry.removed': { subject: 'registry', meaning: 'A registry was removed.' },

  'kerberos.changed': { subject: 'cluster', meaning: 'The Kerberos realms were changed.' },

  'policy.changed': { subject: 'cluster', meaning: 'The container policy was changed.' },

  'model.version_added': { subject: 'model', meaning: 'A version was added to the model.' },
  'model.version_updated': { subject: 'model', meaning: 'The description, tags or stage of a version was changed.' },
  'model.version_deleted': { subject: 'model', meaning: 'A version was deleted.' },
  'model.alias_set': { subject: 'model', meaning: 'An alias was created, or moved to another version.' },
  'model.alias_removed': { subject: 'model', meaning: 'An alias was removed.' },

  'volume.moved': { subject: 'volume', meaning: 'The volume moved to another node, with all its files.' },
  'volume.failed_over': { subject: 'volume', meaning: 'The volume moved away from a lost node, and continues from its last sync.' },
  'volume.conflict_saved': { subject: 'volume', meaning: 'A lost node returned with newer files, which were saved as a conflict copy.' },
  'volume.conflict_deleted': { subject: 'volume', meaning: 'A conflict copy was deleted.' },
  'volume.sync_incomplete': { subject: 'volume', meaning: 'Some files could not be synced, so the volume cannot move.' },
  'volume.data_lost': { subject: 'volume', meaning: 'Files that had no replica were lost with a node or its disk.' },

  'endpoint.deployed': { subject: 'endpoint', meaning: 'The rollout of a revision started: after an update, a rollback or a restart, or because an alias moved.' },
  'endpoint.rolled_out': { subject: 'endpoint', meaning: 'The rollout of a revision completed.' },
  'endpoint.failed': { subject: 'endpoint', meaning: 'A replica failed. During an update, the previous revision keeps serving.' },
  'endpoint.yielded': { subject: 'endpoint', meaning: 'A replica was drained to release its resources for pending work.' },

  'mirror.imported': { subject: 'mirror', meaning: 'Content was imported into the offline mirror.' },
  'mirror.approved': { subject: 'mirror', meaning: 'An admin approved an import for all users.' },
  'mirror.withdrawn': { subject: 'mirror', meaning: 'An admin withdrew the approval of an import.' },
  'mirror.deleted': { subject: 'mirror', meaning: 'An import was deleted from the offline mirror.' },

  'runtime.changed': { subject: 'runtime', meaning: 'A serving runtime was created or updated.' },
  'runtime.deleted': { subject: 'runtime', meaning: 'A serving runtime was deleted, or a built-in one was reset.' },

  'queue.created': { subject: 'queue', meaning: 'A queue was created.' },
  'queue.changed': { subject: 'queue', meaning: 'The settings of a queue were changed.' },
  'queue.deleted': { subject: 'queue', meaning: 'A queue was deleted, or the default queue was reset.' },
  'quota.set': { subject: 'quota', meaning: 'The quota of a user, a team or the cluster was set.' },
  'quota.deleted': { subject: 'quota', meaning: 'The quota of a user, a team or the cluster was deleted.' },
  'prices.set': { subject: 'cluster', meaning: 'The hourly prices of GPUs, CPUs and memory were set, before version 0.6.' },
  'reservation.created': { subject: 'reservation', meaning: 'Nodes or GPUs were reserved.' },
  'reservation.shrunk': { subject: 'reservation', meaning: 'A node of the reservation was removed from the cluster.' },
  'reservation.deleted': { subject: 'reservation', meaning: 'A reservation was deleted.' },

  'user.signed_in': { subject: 'user', meaning: 'A user logged in.' },
  'user.created': { subject: 'user', meaning: 'A user was created.' },
  'user.changed': { subject: 'user', meaning: 'The role, display name, email address or UID of a user was changed.' },
  'user.disabled': { subject: 'user', meaning: 'A user was disabled, and all their tokens were revoked.' },
  'user.enabled': { subject: 'user', meaning: 'A user was enabled again.' },
  'user.password_changed': { subject: 'user', meaning: 'A user changed their password. Their other logins were revoked.' },
  'user.password_reset': { subject: 'user', meaning: 'An admin gave a user a one-time password. The logins of that user were revoked.' },
  'user.deleted': { subject: 'user', meaning: 'A user was deleted, with their tokens and memberships. Their experiments remain.' },
  'user.received_work': { subject: 'user', meaning: 'An admin handed over work to the user.' },
  'team.created': { subject: 'team', meaning: 'A team was created.' },
  'team.changed': { subject: 'team', meaning: 'The description or the groups of a team were changed.' },
  'team.member_set': { subject: 'team', meaning: 'A user was added to the team, or their role in it was changed.' },
  'team.member_removed': { subject: 'team', meaning: 'A user was removed from the team.' },
  'team.deleted': { subject: 'team', meaning: 'A team was deleted. Its experiments remain with their owners.' },
  'identity_provider.added': { subject: 'identity_provider', meaning: 'An identity provider was added.' },
  'identity_provider.changed': { subject: 'identity_provider', meaning: 'The settings of an identity provider were changed.' },
  'identity_provider.removed': { subject: 'identity_provider', meaning: 'An identity provider was removed, and the tokens of its users were revoked.' },
  'token.created': { subject: 'token', meaning: 'An API token was created.' },
  'token.revoked': { subject: 'token', meaning: 'An API token or a login was revoked.' },

  'experiment.accepted': { subject: 'experiment', meaning: 'The experiment was submitted.' },
  'experiment.queued': { subject: 'experiment', meaning: 'The experiment is pending, or its pending reason changed.' },
  'experiment.starting': { subject: 'experiment', meaning: 'Its tasks were placed and are starting.' },
  'experiment.running': { subject: 'experiment', meaning: 'At least one of its tasks is running.' },
  'experiment.succeeded': { subject: 'experiment', meaning: 'All of its tasks succeeded.' },
  'experiment.failed': { subject: 'experiment', meaning: 'A task failed and will not be retried.' },
  'experiment.stopped': { subject: 'experiment', meaning: 'The experiment was stopped.' },
  'experiment.stop_requested': { subject: 'experiment', meaning: 'A stop was requested.' },
  'experiment.preempted': { subject: 'experiment', meaning: 'The experiment was preempted, and is suspended or requeued.' },
  'experiment.retried': { subject: 'experiment', meaning: 'It was continued from the tasks, steps or trials that did not succeed.' },
  'experiment.time_limit': { subject: 'experiment', meaning: 'It will soon reach its time limit.' },
  'experiment.stalled': { subject: 'experiment', meaning: 'It holds GPUs, but has stopped writing logs, metrics and files.' },
  'experiment.edited': { subject: 'experiment', meaning: 'Its description or tags were changed, or some of its outputs were deleted or restored.' },
  'experiment.extended': { subject: 'experiment', meaning: 'Its time limit was extended.' },
  'experiment.shared': { subject: 'experiment', meaning: 'Its sharing was changed.' },
  'experiment.deleted': { subject: 'experiment', meaning: 'The experiment was deleted or trashed.' },

  'task.placed': { subject: 'task', meaning: 'An attempt was placed on a node.' },
  'task.queued': { subject: 'task', meaning: 'The attempt ended, and the task is pending again.' },
  'task.starting': { subject: 'task', meaning: 'The node is preparing the image, code and directories.' },
  'task.running': { subject: 'task', meaning: 'The command is running.' },
  'task.ready': { subject: 'task', meaning: 'The server of the task passes its health check.' },
  'task.unready': { subject: 'task', meaning: 'The server of the task no longer passes its health check.' },
  'task.resumed': { subject: 'task', meaning: 'The task continues. Its node had paused it, because its lease had expired.' },
  'task.suspended': { subject: 'task', meaning: 'The task has released its GPU and CPUs, and retains its memory.' },
  'task.restored': { subject: 'task', meaning: 'The suspended task continues on its GPU.' },
  'task.succeeded': { subject: 'task', meaning: 'The command exited with code 0.' },
  'task.failed': { subject: 'task', meaning: 'The command failed or could not be started. See the reason.' },
  'task.stopped': { subject: 'task', meaning: 'The task was stopped.' },
  'task.evicted': { subject: 'task', meaning: 'The task is being evicted from its node.' },
  'task.idle': { subject: 'task', meaning: 'The GPUs of the task are idle, or its CPUs if it has no GPUs.' },
  'session.idle': { subject: 'session', meaning: 'An idle session is about to be stopped or suspended.' },
  'task.troubled': { subject: 'task', meaning: 'The task has a warning, such as a truncated log or a Kerberos ticket that cannot be renewed.' },
  'task.adopted': { subject: 'task', meaning: 'Another node took over the supervision of a task on a compute cluster.' },
  'task.unsaved': { subject: 'task', meaning: 'Unsaved files of an attempt were found on its node, saved or deleted.' },
  'task.lost': { subject: 'task', meaning: 'The attempt was lost with its node.' },

  'trash.restored': { subject: 'trash', meaning: 'Deleted work was restored.' },
  'trash.purged': { subject: 'trash', meaning: 'Deleted work left the trash for good, because it expired or the trash was emptied.' },
} as const satisfies Record<string, EventType> // prettier-ignore

/** The events that every kind of resource has, such as `secret.created`. */
export const resourceEvents = {
  created: 'A resource was created. KIND is its kind, such as `environment` or `secret`.',
  updated: 'A resource was updated.',
  shared: 'The sharing of a resource was changed.',
  deleted: 'A resource was deleted.',
}

type ListedCode = keyof typeof eventCodes
/** The events of a workload. Every kind of workload has the events that are listed for experiments. */
export type WorkloadEvent<Code = ListedCode> = Code extends `experiment.${infer Name}` ? Name : never
export type EventCode =
  ListedCode | `${KindName}.${keyof typeof resourceEvents}` | `${WorkloadKind}.${WorkloadEvent}`

/** Events are retained for this many days on which the cluster was running. */
export const eventsKeptDays = 90
