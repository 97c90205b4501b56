export * from './core/types.ts'
export { applyConfChange, confEqual, isJoint, isVoter, members } from './core/confchange.ts'
export { decodeConfChange, decodeMessage, encodeConfChange, encodeMessage } from './core/codec.ts'
export { crc32c } from './core/crc32c.ts'
export type { TraceEvent } from './core/core.ts'
export type { Proposed } from './core/leader.ts'
export { RaftNode, type PeerStatus, type Ready, type Status } from './core/node.ts'
export {
  StoreError,
  type HeldSnapshot,
  type LogStore,
  type SnapshotBytes,
  type SnapshotPoint,
  type SnapshotSource,
  type StoreErrorCode,
} from './storage/store.ts'
export { MemoryStore } from './storage/memory-store.ts'
export type { Disk, FileWriter, KeyValue, KvOp } from './storage/disk.ts'
export { DiskStore } from './storage/disk-store.ts'
export type { StoreIdentity } from './storage/disk-load.ts'
export { levelDisk } from './storage/level-disk.ts'
export { findLevelDamage } from './storage/leveldb-check.ts'
export { FrameParser, MAX_FRAME, frame } from './wire/frames.ts'
export { PeerStream } from './wire/peer-stream.ts'
export { receiveSnapshot, writeSnapshot } from './wire/snapshot-stream.ts'
export { systemEnv, type Env } from './driver/env.ts'
export { splitRows, type SessionRow } from './driver/sessions.ts'
export {
  defaultDriverOptions,
  type Applied,
  type DriverOptions,
  type Logger,
  type OpenOptions,
  type StateMachine,
  type Transport,
} from './driver/driver-api.ts'
export { RaftDriver } from './driver/driver.ts'
export { beginWith, replayAll, type Replayed } from './driver/recovery.ts'
export {
  describeConf,
  describeEntry,
  describeMessage,
  describeReady,
  describeStatus,
} from './core/describe.ts'
