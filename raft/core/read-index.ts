import type { Raft } from './core.ts'
import type { ReadRequest } from './leadership.ts'
import { quorumIndex } from './quorum.ts'
import { broadcastHeartbeat } from './replication.ts'
import type { HeartbeatReply, NodeId } from './types.ts'

// Linearizable reads (thesis 6.4). If a quorum confirms the leader after a request arrives, its commit index is current.

export function requestRead(r: Raft, id: string, from: NodeId): void {
  // Until an entry of this term is committed, the commit index may lag behind writes that the last leader acknowledged.
  // Unlike in etcd, this also applies to a single voter: its commit index is written lazily, so it may be too low
  // after a restart.
  if (r.log.term(r.log.committed) !== r.term) r.leading.reads.early.push({ id, from })
  else enqueueRead(r, id, from)
}

/**
 * Starts the reads that were waiting for the first commit of this term. Call it whenever the commit index may have
 * advanced.
 */
export function releaseEarlyReads(r: Raft): void {
  const { reads } = r.leading
  if (reads.early.length === 0 || r.log.term(r.log.committed) !== r.term) return
  const early = reads.early
  reads.early = []
  for (const { id, from } of early) enqueueRead(r, id, from)
}

function enqueueRead(r: Raft, id: string, from: NodeId): void {
  const { reads } = r.leading
  reads.unconfirmed.push({ id, from, index: r.log.committed })
  reads.acks.set(r.id, reads.confirmed + reads.unconfirmed.length)
  broadcastHeartbeat(r)
  confirmReads(r) // a single voter is its own quorum
}

export function readAcknowledged(r: Raft, { from, read }: HeartbeatReply): void {
  if (read === 0) return
  const { acks } = r.leading.reads
  acks.set(from, Math.max(acks.get(from) ?? 0, read))
  confirmReads(r)
}

/**
 * Completes the reads that a quorum has confirmed. Positions only grow within a term, so an acknowledgement confirms
 * all earlier reads and no later ones.
 */
export function confirmReads(r: Raft): void {
  const { reads } = r.leading
  const position = quorumIndex(r.conf, (id) => reads.acks.get(id) ?? 0)
  if (position <= reads.confirmed) return
  const done = reads.unconfirmed.splice(0, position - reads.confirmed)
  reads.confirmed = position
  for (const read of done) answerRead(r, read)
}

function answerRead(r: Raft, { id, from, index }: ReadRequest): void {
  if (from === r.id) r.reads.push({ id, index })
  else r.send({ type: 'readIndexReply', to: from, id, index })
}
