import type { Child } from '../child.ts'
import type { EtcdProcesses } from '../etcd/cluster.ts'
import type { MemberProcesses } from './members.ts'

/** A part has three members of each side to itself, on the same file system, both with fsync. */
export interface Sides {
  readonly dir: string
  readonly ours: MemberProcesses
  readonly etcd: EtcdProcesses
  readonly load: Child
  readonly quick: boolean
}
