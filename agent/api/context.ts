import type {
  Actor,
  AgentLog,
  AgentLogQuery,
  BackupRequest,
  JoinReply,
  JoinRequest,
  LoadSpan,
  NodeLoad,
} from '../../contract/index.ts'
import type { CaRotation } from '../pki/ca-rotation.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { AuditNote } from '../state/commands/audit.ts'
import type { Family } from '../monitoring/family.ts'
import type { Blobs, MetricRecord, Space, Streams } from '../store/store.ts'
import type { openBaseImage } from './images/base-image.ts'
import type { RunIn } from './shells/sessions.ts'
import type { Submitter } from '../submitters/submitter.ts'

/** What the services stand on; the agent hands it in, tests hand in doubles. */
export interface ServiceDeps {
  readonly cluster: Cluster
  readonly blobs: Blobs
  readonly streams: Streams
  readonly space: Space
  readonly submitter: Submitter
  /** Does the same work for a user nobody knows (no hash), and answers no. */
  readonly verifyPassword: (password: string, hashed: string | undefined) => Promise<boolean>
  readonly hashPassword: (password: string) => Promise<string>
  /** Let a host in: check its join token, sign its certificate, make it a member. */
  readonly admit: (request: JoinRequest) => Promise<JoinReply>
  /** The sealed state, as bytes of a file. */
  readonly backup: (request: BackupRequest) => Promise<AsyncIterable<Uint8Array>>
  /** Replaces the cluster key, and wraps by the new one whatever the old one protects. */
  readonly rotateKey: (actor: Actor) => Promise<void>
  /** Who signs the nodes' certificates. */
  readonly authority: Pick<CaRotation, 'rotate' | 'finish'>
  /** PEM of the key that releases are signed with; undefined: this agent knows none. */
  readonly releaseKey: () => Promise<string | undefined>
  /** This agent's metrics, as they are now. */
  readonly families: () => readonly Family[]
  /** Seals a text by the cluster key, here or on a voter. */
  readonly seal: (text: string, context: string) => Promise<string>
  /** Opens what `seal` sealed for the same context. */
  readonly open: (sealed: string, context: string) => Promise<string>
  /** Keeps refused calls of those who are not signed in. */
  readonly strangers?: (note: AuditNote) => void
  /** How busy this host was. */
  readonly load: (span: LoadSpan) => NodeLoad
  /** Told of the metrics that tasks of this node log. */
  readonly logged?: (task: string, attempt: number, points: readonly MetricRecord[]) => void
  /** What this agent wrote of late. */
  readonly agentLog: (query: AgentLogQuery) => AgentLog
  /** Runs one more command in a running attempt of this node. */
  readonly runIn: RunIn
  /** The digest that an image's name has now in its registry, if that is told in a moment. */
  readonly digestNow?: (image: string) => Promise<string | undefined>
  /** An image made of this host's own files, for a first experiment where no registry is reached. */
  readonly openBaseImage: typeof openBaseImage
  readonly version: string
  readonly demo: boolean
  /** Wall clock, ms: what people see. */
  readonly now?: () => number
  /** Largest upload, bytes. */
  readonly maxUpload?: number
}

/** strong: as new as every acknowledged write. local: this agent's own copy, which may be old. */
export type Consistency = 'strong' | 'local'

export async function awaitConsistency(cluster: Cluster, consistency: Consistency): Promise<void> {
  if (consistency === 'strong') await cluster.barrier()
}

/** How long a request waits for a nearly full disk to recover before it is refused, in ms. */
export const spacePatienceMs = 5000
