// The results of backup and recovery operations, which the agent's code produces and the CLI prints.

/** A summary of a backup. Without the passphrase, only the header and checksum are checked. */
export interface BackupSummary {
  readonly path: string
  readonly bytes: number
  readonly sha256: string
  readonly cluster: { readonly id: string; readonly name: string }
  readonly index: number
  readonly taken_at: string
  readonly agent: string
  /** Object counts by kind, or null if the backup was not decrypted. */
  readonly contents: Readonly<Record<string, number>> | null
}

export interface Restored {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly taken_at: string
  readonly users: number
  readonly experiments: number
  /** The names of the nodes that must join again. */
  readonly lost_nodes: readonly string[]
  readonly failed_tasks: readonly string[]
  readonly same_authority: boolean
  /** The number of stored items that were not restored, by category. */
  readonly missing: Readonly<Record<string, number>>
}

/** A summary of a recovery, for the admin to confirm. */
export interface RecoveryPlan {
  readonly data: string
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly address: string
  readonly role: 'voter' | 'learner' | 'not a member yet'
  /** The last log index. All entries up to it are treated as committed. */
  readonly index: number
  readonly term: number
  /** The number of entries that this member did not know to be committed. */
  readonly uncertain: number
  /** When this member last wrote to its log. */
  readonly last_written: string
  readonly members: readonly {
    readonly node: string
    readonly name: string
    readonly address: string
    readonly role: string
    readonly here: boolean
  }[]
  readonly users: number
  readonly experiments: number
  readonly running_here: readonly string[]
  readonly running_elsewhere: readonly string[]
  /** Whether the CA stays the same. It is false on a learner, and clients must then trust a new CA. */
  readonly same_authority: boolean
  /** The items that cannot be decrypted without the cluster key, and must be set again. */
  readonly set_again: readonly string[]
}

export interface Recovered {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  /** The directory that the old log and identity are moved to. */
  readonly aside: string
  readonly lost_nodes: readonly string[]
  readonly failed_tasks: readonly string[]
}
