import type { Readable } from 'node:stream'
import type {
  Actor,
  AgentLog,
  AgentLogQuery,
  CudaCode,
  Experiment,
  ExperimentSpec,
  JoinReply,
  JoinRequest,
  LoadQuery,
  NodeLoad,
} from '../../contract/index.ts'
import type { KindName } from '../../contract/kinds/index.ts'
import type { EndpointStats } from '../../contract/serving/stats.ts'
import type { CaRotation } from '../pki/ca-rotation.ts'
import type { Cluster } from '../cluster-interface/cluster.ts'
import type { AuditNote } from '../state/audit/commands.ts'
import type { KindTable } from '../state/core/kind-table.ts'
import type { NodeRow, State, TaskRow, WorkloadRow } from '../state/state.ts'
import type { Family } from '../monitoring/family.ts'
import type { Blobs, Space, Streams } from '../store/store.ts'
import type { Backups } from '../recovery/backups.ts'
import type { TaskReport } from '../state/commands.ts'
import type { TrackingStore } from '../tracking/store.ts'
import type { ExecRequest, Execution } from '../node/attempt/runtime.ts'
import type { Submitters } from '../submitters/processes.ts'
import type { LiveEventFiles } from '../node/outputs/tfevents/live.ts'
import type { Sandboxes } from './data/sandboxes.ts'
import type { ProbedHost } from './probed-host.ts'
import type { OutputStorage } from '../store/output-storage.ts'
import type { ReplicationStatus } from '../store/upkeep/replication-status.ts'
import type { Scrubber } from '../store/upkeep/scrubber.ts'
import type { Message } from '../../contract/messages/catalog.ts'
import type { DigestNow } from '../node/runtimes/docker/images/digest-now.ts'
import type { Upstream } from '../node/runtimes/docker/images/upstream.ts'
import type { UnsavedAccess } from '../node/outputs/unsaved/access.ts'
import type { HostModels } from './data/host-models.ts'

/** One step of a submission. It returns the changed spec, or nothing if it only checks. Throws ProblemError. */
export type SpecStep = (
  deps: ServiceDeps,
  actor: Actor,
  spec: ExperimentSpec,
) => Promise<ExperimentSpec | void>

/** The hooks that the shared services need from the features in `agent/kinds/`. */
export interface Features {
  readonly tableOf: (kind: KindName) => KindTable<KindName>
  /** These steps authorize what a spec names, and pin it to its current version. They change nothing in the cluster. */
  readonly resolveSteps: readonly SpecStep[]
  /** These steps fetch and build what a resolved spec needs. A dry run skips them. */
  readonly provisionSteps: readonly SpecStep[]
  /** The CUDA code in the default images of the serving runtimes. */
  readonly servingCode: readonly CudaCode[]
  /** Submits a pipeline, a sweep or the call of a template. */
  readonly submitDocument: (
    deps: ServiceDeps,
    actor: Actor,
    input: unknown,
    options: { dryRun: boolean; idempotencyKey?: string | undefined },
  ) => Promise<Experiment>
}

/** A job that has started, and whose packages a submission gets. */
export interface EarlierJob {
  readonly row: WorkloadRow
  /** Contains the job, even if it is archived. */
  readonly state: State
  /** Set for a rerun, which is refused if a version is gone. */
  readonly isExact: boolean
}

/** The dependencies of the services. Tests pass doubles. */
export interface ServiceDeps {
  readonly features: Features
  readonly cluster: Cluster
  readonly blobs: Blobs
  readonly streams: Streams
  readonly tracking: TrackingStore
  readonly replication: ReplicationStatus
  readonly scrubber: Pick<Scrubber, 'verify'>
  readonly space: Space
  readonly submitters: Pick<Submitters, 'validate' | 'check' | 'sweep'>
  readonly sandboxes: Sandboxes
  readonly hostModels: Pick<HostModels, 'ask'>
  readonly outputStorage: OutputStorage
  /** Checks a password. Without a hash (unknown user), it takes the same time and returns false. */
  readonly verifyPassword: (password: string, hashed: string | undefined) => Promise<boolean>
  readonly hashPassword: (password: string) => Promise<string>
  /** Admits a host: checks its join token, signs its certificate and adds it as a member. */
  readonly admit: (request: JoinRequest) => Promise<JoinReply>
  readonly backups: Pick<Backups, 'make' | 'file'>
  /** Rotates the cluster key and re-encrypts everything that the old key protects. */
  readonly rotateKey: (actor: Actor) => Promise<void>
  /** Makes a node the only voter. */
  readonly promote: (node: NodeRow) => Promise<void>
  /** Rotates the certificate authority. */
  readonly authority: Pick<CaRotation, 'rotate' | 'finish'>
  /** Returns the public key (PEM) that verifies releases, or undefined if this agent has none. */
  readonly releaseKey: () => Promise<string | undefined>
  /** The running agent's package. `pack` streams it as a .tar.gz file, or throws ProblemError. */
  readonly ownPackage: {
    readonly version: string
    readonly platform: string
    readonly pack: () => Promise<Readable>
  }
  /** Returns the certificate (PEM) that this agent presents to new connections. */
  readonly certificate: () => string
  /** Returns the current metrics of this agent. */
  readonly families: () => readonly Family[]
  /** The traffic of all gateways. Both methods skip agents that do not respond quickly. */
  readonly traffic: {
    /** Asks every gateway to record its pending usage in the state. */
    flushAll(): Promise<void>
    stats(endpoint: string): Promise<EndpointStats>
  }
  /** Encrypts a text with the cluster key, locally or on a voter. */
  readonly seal: (text: string, context: string) => Promise<string>
  /** Decrypts the result of `seal` for the same context. For a resource, a learner needs the request's token. */
  readonly open: (sealed: string, context: string, token?: string) => Promise<string>
  /** Records denied requests from callers that are not logged in. */
  readonly anonymousDenials?: (note: AuditNote) => void
  /** Stores an audit record durably, also without a leader. The default writes it to the log. */
  readonly recordAudit?: (note: AuditNote) => Promise<void>
  /** Returns how long this node has been without a leader, in ms, across restarts. */
  readonly isolatedMs?: () => number
  /** The ends and pauses of this node's tasks that the state lacks, by task ID. */
  readonly unsentReports?: ReadonlyMap<string, TaskReport>
  /** Returns the load history of this node. */
  readonly load: (query: LoadQuery) => Promise<NodeLoad>
  /** Returns the recent log lines of this agent. */
  readonly agentLog: (query: AgentLogQuery) => AgentLog
  /** The parts of this host that the doctor examines. */
  readonly host: ProbedHost
  /** Runs an additional command in a running attempt on this node. */
  readonly runIn: RunIn
  /** Returns whether the command of an interactive attempt on this node has started on a terminal. */
  readonly hasTerminal: (where: Pick<TaskRow, 'attempt'> & { task: string }) => Promise<boolean>
  /** Asks a running task's node to sync its outputs, and waits briefly for the result. Never rejects. */
  readonly syncNow?: (task: TaskRow) => Promise<void>
  readonly unsavedAccess?: Pick<UnsavedAccess, 'list' | 'open'>
  readonly liveEventFiles?: Pick<LiveEventFiles, 'list' | 'read'>
  readonly digestNow?: DigestNow
  /** Adds a warning to the work that is being submitted. See `collectWarnings`. */
  readonly warn?: (warning: Message) => void
  /** The job that the work that is being submitted repeats or continues. */
  readonly earlier?: EarlierJob | undefined
  /** Writes to the configured registries. */
  readonly upstream?: Pick<Upstream, 'putBlob' | 'putManifest'>
  /** Builds an image from this host's own files, so that the demo needs no registry. */
  readonly openBaseImage: (
    directory: string,
    wanted?: 'node',
  ) => Promise<{ language: 'python' | 'node'; archive: Readable }>
  /** The directory for image archives that are being uploaded in parts. It need not exist. */
  readonly uploadDirectory: string
  /** The same for large files. It must be on the file system of the blob store. */
  readonly partialUploadDirectory: string
  readonly version: string
  readonly demo: boolean
  /** Returns the wall-clock time in ms, for timestamps that users see. */
  readonly now?: () => number
  /** Maximum upload size in bytes. */
  readonly maxUpload?: number
}

/** `strong` reads include every acknowledged write. `local` reads use this agent's state, which may be stale. */
export type Consistency = 'strong' | 'local'
export type ReadQuery = { readonly consistency: Consistency }

export async function awaitConsistency(cluster: Cluster, consistency: Consistency): Promise<void> {
  if (consistency === 'strong') await cluster.barrier()
}

/** How long a request waits for a nearly full disk to recover before it is refused, in ms. */
export const spacePatienceMs = 5000

/** Runs a command in a running attempt of this node. */
export type RunIn = (
  where: { readonly task: string; readonly attempt: number },
  request: ExecRequest,
) => Promise<Execution>
