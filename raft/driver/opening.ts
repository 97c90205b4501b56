import type { DriverOptions, OpenOptions, StateMachine } from './driver-api.ts'
import type { RaftNode } from '../core/node.ts'
import { Sessions } from './sessions.ts'
import { restoreFrom } from './snapshots.ts'
import { StoreError, type SnapshotSource } from '../storage/store.ts'
import { defaultRaftConfig, type Entry, type Index, type NodeId } from '../core/types.ts'

export function coreConfig(
  id: NodeId,
  o: DriverOptions,
  applied: Index,
): ConstructorParameters<typeof RaftNode>[0] {
  const { maxMessageBytes, maxUncommittedBytes } = o
  return {
    ...defaultRaftConfig,
    id,
    applied,
    electionTicks: Math.max(2, Math.round(o.electionMs / o.tickMs)),
    heartbeatTicks: Math.max(1, Math.round(o.heartbeatMs / o.tickMs)),
    maxMessageBytes,
    maxUncommittedBytes,
    maxInflightBytes: Math.max(defaultRaftConfig.maxInflightBytes, maxMessageBytes),
  }
}

type Stores = Pick<OpenOptions, 'store' | 'stateMachine'>

/**
 * Brings the state machine up to the index at which the core starts. If the state is missing or too old, it is restored
 * from the snapshot and the segments.
 */
export async function openState({
  store,
  stateMachine,
}: Stores): Promise<{ sessions: Sessions; applied: Index }> {
  const { sessions, applied } = await restoreState({ store, stateMachine })
  const end = store.initial().index + 1
  let next = applied + 1
  while (next < end) {
    const segment = store.segments?.at(next)
    const stored = segment && (await store.segments?.read(segment))?.slice(next - segment.first)
    const entries = stored ?? store.entries(next, end, defaultRaftConfig.maxApplyingBytes)
    replay(entries, sessions, stateMachine)
    next += entries.length
    await stateMachine.flush(next - 1, sessions.takeDirty(), next === end)
  }
  return { sessions, applied: next - 1 }
}

/** Applies the commands among the entries, while no driver runs. */
export function replay(entries: Iterable<Entry>, sessions: Sessions, stateMachine: StateMachine): void {
  for (const e of entries)
    if (e.kind !== 'config' && e.data.length > 0)
      sessions.apply(e, (data) => stateMachine.apply({ index: e.index, term: e.term, data }))
}

async function restoreState({
  store,
  stateMachine,
}: Stores): Promise<{ sessions: Sessions; applied: Index }> {
  const index = store.snapshot()?.index ?? 0
  const { applied } = stateMachine
  if (applied > store.lastIndex())
    throw new StoreError(
      'corrupt',
      `the state machine has applied ${applied}, but the log ends at ${store.lastIndex()}: one of them is older than the other`,
    )
  if (applied >= index) return { sessions: new Sessions(await stateMachine.sessions()), applied }
  const meta = store.snapshot()
  // The initial snapshot has no data and represents the empty state.
  if (meta && meta.bytes === 0) return { sessions: new Sessions(), applied: index }
  await readThrough(store.openSnapshot())
  return { sessions: await restoreFrom(store.openSnapshot(), index, stateMachine), applied: index }
}

/** Reads a snapshot to its end to verify the checksum, so that no corrupt data reaches the state machine. */
async function readThrough(data: SnapshotSource): Promise<void> {
  const pieces = data[Symbol.asyncIterator]()
  while (!(await pieces.next()).done);
}
