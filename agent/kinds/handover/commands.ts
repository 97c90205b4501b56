import type { Archived, Ownership } from '../../state/state.ts'

/** A new owner and team for the row with the key `id`. `from` is the owner that the plan has seen. */
export interface Move extends Ownership {
  readonly id: string
  readonly from: string
}

export interface ResourceMove extends Move {
  /** The former owner gets a share, so that their remaining work goes on. */
  readonly is_in_use: boolean
  /** The bare name keeps its meaning for the new owner. */
  readonly is_name_taken: boolean
}

export type HandoverCommand =
  | { type: 'handover.resources'; moves: readonly ResourceMove[] }
  /** `records` are the archived ones among the workloads, as of the log entry `read_at`. */
  | { type: 'handover.workloads'; moves: readonly Move[]; records: readonly Archived[]; read_at: number }
  | { type: 'handover.uploads'; moves: readonly (Move & { readonly is_in_use: boolean })[] }
  /** Here `from` is `user:NAME` or `team:NAME`. */
  | { type: 'handover.images'; moves: readonly Move[] }
