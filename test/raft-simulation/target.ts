import type { NodeId } from '../../raft/core/types.ts'
import type { Network } from './network.ts'
import type { Invariants } from './invariants.ts'
import type { Machine } from './machine.ts'
import type { Operator } from './operator.ts'
import type { World } from './world.ts'

export interface Target {
  readonly world: World
  readonly network: Network
  readonly machines: ReadonlyMap<NodeId, Machine>
  readonly operator: Operator
  readonly invariants: Invariants
}
