import type { BackupRequest } from '../contract/api/objects.ts'
import type { BackupFile, FullBackup } from '../contract/cluster/backup.ts'
import type { StorageCredentials, StorageSpec } from '../contract/kinds/storage.ts'
import type { BackupSummary, Restored, RecoveryPlan, Recovered } from '../contract/cluster/recovery.ts'

/** The part of the agent that the CLI calls. `agent/main.ts` exports it. */
export interface AgentModule {
  readonly startAgent: (options: AgentOptions) => Promise<{ stop(): Promise<void> }>
  /** Writes new member addresses to an agent's data directory. */
  readonly setPeers: (dataDir: string, entries: readonly PeerAddress[]) => Promise<void>
  /** Moves a node's store directory, or continues an interrupted move. */
  readonly moveStore: (options: {
    data: string
    to: string
    signal: AbortSignal
    onStep: (text: string) => void
    onProgress: (bytes: number, total: number) => void
  }) => Promise<void>
  /** Derives the key for one backup from a passphrase, and returns it with the derivation parameters. */
  readonly newPassphraseKey: (passphrase: string) => Promise<{ key: Uint8Array; kdf: BackupRequest['kdf'] }>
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
  storeDir?: string
  name?: string
  advertise?: string
  newCluster: boolean
}

export interface Recovery {
  readonly plan: RecoveryPlan
  readonly carryOut: () => Promise<Recovered>
  readonly close: () => Promise<void>
}

export interface AgentOptions {
  data: string
  storeDir?: string
  create?: { clusterName: string }
  join?: string
  tieBreaker?: boolean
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
