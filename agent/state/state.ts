import type { Map } from 'immutable'
import type { ClusterRow, JoinTokenRow, NodeRow, ReleaseRow, UpgradeRow } from './rows/cluster.ts'
import type { TrackingBatchRow, TrackingRow } from './rows/tracking.ts'
import type { UserRow, TeamRow, FormerNameRow, TokenRow, IdentityProviderRow } from './rows/users.ts'
import type { PolicyRow, KerberosRow, AuditHeadRow } from './rows/security.ts'
import type {
  WorkloadRow,
  TaskRow,
  ArchiveRow,
  EventDaysRow,
  BlobRow,
  IdempotencyRow,
} from './rows/workloads.ts'
import type { BackupRow } from './rows/backups.ts'
import type {
  QueueRow,
  QuotaRow,
  ReservationRow,
  ShareRow,
  LedgerRow,
  PricesRow,
  CallsRow,
  CallBatchRow,
} from './rows/queues.ts'
import type {
  ImageRow,
  EngineImagesRow,
  ImageJobRow,
  ImagePolicyRow,
  ImageTagRow,
  RegistryRow,
} from './rows/images.ts'
import type { ServingRuntimeRow } from './rows/serving-runtimes.ts'
import type { MirrorImportRow, MirrorMissRow } from './rows/mirror.ts'
import type { ResourceRow } from './rows/resources.ts'
import type { TrashRow } from './rows/trash.ts'
import type { PublicAccessRow } from './rows/public-access.ts'
import type { NotificationSettingsRow } from './rows/notifications.ts'

export type * from './rows/resources.ts'
export type * from './rows/cluster.ts'
export type * from './rows/users.ts'
export type * from './rows/security.ts'
export type * from './rows/workloads.ts'
export type * from './rows/queues.ts'
export type * from './rows/images.ts'
export type * from './rows/volumes.ts'
export type * from './rows/endpoints.ts'
export type * from './rows/flows.ts'
export type * from './rows/tracking.ts'
export type * from './rows/trash.ts'

/**
 * The replicated state: live tables of immutable rows. `apply` makes a new State and shares everything unchanged,
 * so a snapshot for the planner, a request or a watch is the reference itself.
 */
export type State = { readonly [T in TableName]: Map<string, Rows[T]> }

export interface Rows {
  cluster: ClusterRow
  users: UserRow
  teams: TeamRow
  formerNames: FormerNameRow
  tokens: TokenRow
  joinTokens: JoinTokenRow
  nodes: NodeRow
  workloads: WorkloadRow
  tasks: TaskRow
  archive: ArchiveRow
  eventDays: EventDaysRow
  blobs: BlobRow
  idempotency: IdempotencyRow
  queues: QueueRow
  quotas: QuotaRow
  reservations: ReservationRow
  shares: ShareRow
  ledger: LedgerRow
  calls: CallsRow
  callBatches: CallBatchRow
  prices: PricesRow
  images: ImageRow
  engineImages: EngineImagesRow
  imageJobs: ImageJobRow
  imagePolicy: ImagePolicyRow
  imageTags: ImageTagRow
  registries: RegistryRow
  auditHead: AuditHeadRow
  policy: PolicyRow
  identityProviders: IdentityProviderRow
  resources: ResourceRow
  kerberos: KerberosRow
  publicAccess: PublicAccessRow
  notificationSettings: NotificationSettingsRow
  runtimes: ServingRuntimeRow
  mirrorImports: MirrorImportRow
  mirrorMisses: MirrorMissRow
  backups: BackupRow
  releases: ReleaseRow
  upgrade: UpgradeRow
  tracking: TrackingRow
  trackingBatches: TrackingBatchRow
  trash: TrashRow
}
export type TableName = keyof Rows

/** Key of the only row of the `cluster` table. */
export const theCluster = 'self'
