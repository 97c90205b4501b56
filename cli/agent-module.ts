import type { BackupRequest } from '../contract/api/objects.ts'
import type { BackupFile, FullBackup } from '../contract/cluster/backup.ts'
import type { StorageCredentials, StorageSpec } from '../contract/kinds/storage.ts'

/** The part of the agent that the CLI calls. `agent/main.ts` exports it. */
export interface AgentModule {
  readonly startAgent: (options: AgentOptions) => Promise<{ stop(): Promise<void> }>
  /** Writes new member addresses to an agent's data directory. */
  readonly setPeers: (dataDir: string, entries: readonly PeerAddress[]) => Promise<void>
  /** Derives the key for one backup from a passphrase, and returns it with the derivation parameters. */
  readonly newPassphraseKey: (passphrase: string) => Promise<{ key: Uint8Array; kdf: BackupKdf }>
  /** Checks the integrity of a backup file. With the passphrase, also checks its contents. */
  readonly verifyBackup: (
    path: string,
    passphrase?: string,
    options?: BackupReadOptions,
  ) => Promise<BackupSummary>
  /** Adds a full backup to a directory on this machine. */
  readonly backUpToDirectory: (
    options: {
      directory: string
      passphrase: string
      series: string
      retain: number
      onProgress: (bytes: number) => void
    },
    source: {
      make(request: BackupRequest): Promise<AsyncIterable<Buffer>>
      file(file: BackupFile): Promise<AsyncIterable<Buffer>>
    },
  ) => Promise<FullBackup>
  /** Creates the data directory of a new cluster's first member from a backup. */
  readonly restoreBackup: (options: RestoreOptions) => Promise<Restored>
  /**
   * Opens a stopped member's data directory for recovery. Returns `finished` if it completed an interrupted
   * recovery.
   */
  readonly openRecovery: (data: string) => Promise<Recovery | { readonly finished: string }>
}

export interface BackupReadOptions {
  storage?: StorageSpec & { id: string; credentials: StorageCredentials }
  backup?: string | undefined
  onProgress?: (bytes: number) => void
}

export interface RestoreOptions extends BackupReadOptions {
  file: string
  passphrase: string
  data: string
  name?: string
  advertise?: string
  newCluster: boolean
}

export interface Restored {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly taken_at: string
  readonly users: number
  readonly experiments: number
  readonly lost_nodes: readonly string[]
  readonly failed_tasks: readonly string[]
  readonly same_authority: boolean
  readonly missing: Readonly<Record<string, number>>
}

export interface Recovery {
  readonly plan: RecoveryPlan
  readonly carryOut: () => Promise<Recovered>
  readonly close: () => Promise<void>
}

export interface RecoveryPlan {
  readonly data: string
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly role: string
  readonly index: number
  readonly term: number
  readonly uncertain: number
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
  readonly same_authority: boolean
  /** Credentials that must be set again, because this host does not have the key that encrypts them. */
  readonly set_again: readonly string[]
}

export interface Recovered {
  readonly cluster: { readonly id: string; readonly name: string }
  readonly node: string
  readonly name: string
  readonly aside: string
  readonly lost_nodes: readonly string[]
  readonly failed_tasks: readonly string[]
}

export interface BackupKdf {
  name: 'argon2id'
  salt: string
  memory: number
  passes: number
  parallelism: number
}

export interface BackupSummary {
  readonly path: string
  readonly bytes: number
  readonly sha256: string
  readonly cluster: { readonly id: string; readonly name: string }
  readonly index: number
  readonly taken_at: string
  readonly agent: string
  readonly contents: Readonly<Record<string, number>> | null
}

export interface AgentOptions {
  data: string
  create?: { clusterName: string }
  join?: string
  name?: string
  advertise?: string
  bind?: string
  gatewayPort?: number
  share?: { cpu?: number; memory?: number; gpus?: string[] }
  sharedGpus?: string[]
  foreignGpuMemory?: number
  submitterDir?: string
  trustComputeCredentials?: boolean
  defaultImage?: string
  dockerSocket?: string
  docker: boolean
  processRuntime: boolean
  httpLoopback?: number
  replaceVoterAfterMs?: number
  logLevel: string
}

export interface PeerAddress {
  node: string
  address: string
}
