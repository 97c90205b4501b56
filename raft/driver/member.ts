import type { DriverOptions, OpenOptions } from './driver-api.ts'
import type { Env } from './env.ts'
import type { Metrics } from './metrics.ts'
import type { RaftNode } from '../core/node.ts'
import type { Message } from '../core/types.ts'

/** The context shared by the driver's components: the core, its environment, and functions to schedule work or stop. */
export interface Member {
  readonly o: OpenOptions
  readonly options: DriverOptions
  readonly env: Env
  readonly node: RaftNode
  readonly metrics: Metrics
  /** Whether the member has stopped. No new work may start. */
  readonly stopped: boolean
  /** The error that stopped the member. If it is set, pending data must not be written. */
  readonly failed: Error | undefined
  send(messages: readonly Message[]): void
  /** Schedules a check for new work. */
  schedule(): void
  /** Runs f; an error ends the member. */
  guard(f: () => void): void
  fatal(e: unknown): void
  /** Notifies the listeners of a change of leader, role or membership. */
  notify(): void
}
