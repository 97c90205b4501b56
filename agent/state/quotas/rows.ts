import type { Constraint, Limits, PriorityClass } from '../../../contract/index.ts'
import type { Versioned } from '../core/versioned.ts'

export interface QueueRow extends Versioned {
  readonly name: string
  readonly priority: PriorityClass
  readonly max_priority: PriorityClass
  readonly max_runtime_seconds: number | null
  readonly default_runtime_seconds: number | null
  readonly default_cpu_per_gpu?: number | null
  /** In bytes. */
  readonly default_memory_per_gpu?: number | null
  readonly constraints: readonly Constraint[]
  /** The compute cluster for work that names none. */
  readonly cluster?: string | null
  readonly open: boolean
}

/** The key is its subject: `cluster`, `user:*`, `team:*`, `user:NAME`, `team:NAME`. */
export interface QuotaRow extends Versioned {
  readonly limits: Limits
  readonly guaranteed_gpu: number
  readonly weight: number
}

export interface ReservationRow extends Versioned {
  readonly id: string
  readonly name: string
  readonly holders: readonly string[]
  readonly nodes: readonly string[]
  readonly gpus: number | null
  readonly starts_at: string
  readonly ends_at: string
  readonly created_by: string
}

/** Billed GPU-seconds of finished attempts, halved every seven days. The key is `user:NAME` or `team:NAME`. */
export interface ShareRow extends Versioned {
  readonly gpu_seconds: number
  /** The time up to which decay has been applied. */
  readonly at: string
  /** The last workload of the user that started because it was overdue. */
  readonly overdue?: { readonly created_at: string; readonly started_at: string }
}

/** The usage on one day (UTC) by one user's workloads of one name. The key is `DAY/OWNER/TEAM/NAME`. */
export interface LedgerRow extends Versioned {
  /** A UTC day, or only `YYYY-MM` in a row that combines the days of an old month. */
  readonly day: string
  readonly owner: string
  readonly team: string | null
  /** The workload's name. Empty in a row that combines old rows. */
  readonly name: string
  /** The workloads did not name the team, so its admins may not see `name`. The key then ends in `/personal`. */
  readonly personal?: true
  readonly attempts: number
  readonly cpu_seconds: number
  readonly gpu_seconds: number
  readonly memory_gib_seconds: number
  /** The usage of attempts that failed, were preempted or were lost. */
  readonly wasted_gpu_seconds: number
  readonly idle_gpu_seconds: number
  readonly suspended_gpu_seconds?: number
  readonly money: number
  /** The placements of GPU jobs, and the sum and maximum of their waiting times. Old rows have none. */
  readonly gpu_starts?: number
  readonly wait_seconds?: number
  readonly max_wait_seconds?: number
}

/** The requests of one user to one endpoint on one day (UTC). */
export interface CallsRow extends Versioned {
  readonly day: string
  readonly user: string
  /** `OWNER/NAME`. Empty in a row that combines old rows. */
  readonly endpoint: string
  /** The endpoint's team. */
  readonly team: string | null
  readonly requests: number
  readonly prompt_tokens: number
  readonly completion_tokens: number
}
export type Calls = Omit<CallsRow, 'resource_version'>

/** The last batch of calls that was recorded from a node's gateway. */
export interface CallBatchRow extends Versioned {
  readonly sequence: number
}
