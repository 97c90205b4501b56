import { X509Certificate } from 'node:crypto'
import type { Cluster } from '../cluster-interface/cluster.ts'
import { family, type Family, gauge } from './family.ts'

export interface RaftSource {
  readonly cluster: Pick<Cluster, 'self' | 'status' | 'staleMs'>
  /** The driver's own counters. */
  readonly metrics: () => Record<string, number>
  /** Returns the number of leader changes seen. */
  readonly leaderChanges: () => number
  /** Returns this node's certificate in PEM format. */
  readonly certificate: () => string
}

const roles = ['leader', 'follower', 'learner'] as const

/** Returns this member's Raft metrics. */
export function raftFamilies({ cluster, metrics, leaderChanges, certificate }: RaftSource): Family[] {
  const { leader, isLeader, term, commit, applied, voters, learners } = cluster.status()
  const role = isLeader ? 'leader' : voters.includes(cluster.self.member) ? 'follower' : 'learner'
  const raftGauge = (name: string, help: string, value: number) =>
    gauge(`submarine_raft_${name}`, help, value)
  const staleMs = cluster.staleMs()
  return [
    gauge(
      'submarine_raft_role',
      'Raft role of this member: 1 for the current role, 0 for the others.',
      roles.map((each) => ({ labels: { role: each }, value: each === role ? 1 : 0 })),
    ),
    raftGauge('has_leader', 'Whether this member has a leader.', leader === null ? 0 : 1),
    raftGauge('term', 'Current Raft term.', term),
    raftGauge('commit_index', 'Index of the last entry that this member knows to be committed.', commit),
    raftGauge('applied_index', 'Index of the last entry applied by this member.', applied),
    raftGauge('voters', 'Number of voters.', voters.length),
    raftGauge('learners', 'Number of learners (non-voting members).', learners.length),
    gauge(
      'submarine_raft_staleness_seconds',
      'Time since this replica was last known to be up to date with the leader.',
      [{ labels: {}, value: staleMs === null ? null : staleMs / 1000 }],
    ),
    family(
      'counter',
      'submarine_raft_leader_changes_seen_total',
      'Number of leader changes seen by this member.',
      leaderChanges(),
    ),
    ...driverFamilies(metrics()),
    gauge(
      'submarine_certificate_expiry_timestamp_seconds',
      'Expiry time of this node’s certificate, in seconds since the Unix epoch.',
      Date.parse(new X509Certificate(certificate()).validTo) / 1000,
    ),
  ]
}

function driverFamilies(m: Record<string, number>): Family[] {
  const count = (name: string, help: string, key: string) =>
    family('counter', `submarine_raft_${name}_total`, help, m[key] ?? 0)
  return [
    count('proposals', 'Number of commands proposed on this member.', 'proposals'),
    count('barriers', 'Number of linearizable reads requested from this member.', 'barriers'),
    gauge(
      'submarine_raft_proposals_pending',
      'Number of pending proposals on this member.',
      m['pendingProposals'] ?? 0,
    ),
    count('entries_applied', 'Number of entries applied by this member.', 'applied'),
    count('messages_received', 'Number of messages received from other members.', 'messagesIn'),
    count('messages_sent', 'Number of messages sent to other members.', 'messagesOut'),
    count('role_changes', 'Number of role changes of this member.', 'roleChanges'),
    count('ticks_dropped', 'Number of clock ticks skipped after the process stalled.', 'ticksDropped'),
    count('snapshots_taken', 'Number of snapshots taken by this member.', 'snapshotsTaken'),
    count('snapshots_sent', 'Number of snapshots sent to other members.', 'snapshotsSent'),
    count('snapshots_failed', 'Number of snapshots that could not be sent.', 'snapshotsFailed'),
    count('snapshots_installed', 'Number of snapshots installed on this member.', 'snapshotsInstalled'),
    count('segments_damaged', 'Number of unreadable log files replaced by a snapshot.', 'segmentsDamaged'),
    {
      name: 'submarine_raft_log_sync_duration_seconds',
      help: 'Duration of durable writes to the Raft log.',
      type: 'summary',
      samples: [
        { suffix: '_sum', value: (m['syncMsTotal'] ?? 0) / 1000 },
        { suffix: '_count', value: m['syncs'] ?? 0 },
      ],
    },
    gauge(
      'submarine_raft_log_sync_duration_max_seconds',
      'Longest durable write to the Raft log since the agent started.',
      (m['syncMsMax'] ?? 0) / 1000,
    ),
    gauge(
      'submarine_raft_log_entries',
      'Number of entries in this member’s Raft log.',
      Math.max(0, (m['lastIndex'] ?? 0) - (m['firstIndex'] ?? 1) + 1),
    ),
  ]
}
