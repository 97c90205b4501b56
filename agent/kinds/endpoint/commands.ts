import type { StoredReason } from '../../../contract/index.ts'
import type { EndpointPatch } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntimeSettings } from '../../../contract/serving/runtimes.ts'
import type { Nomination } from '../../state/workloads/rows.ts'
import type { Calls, Template } from '../../state/state.ts'

/** How to serve a model's `version` after revision `from`, or why that is not possible. */
type Inspected = { from: number; version: number } & (
  { template: Template; file: string | null } | { refused: string }
)

/** `id` is the endpoint's `OWNER/NAME`. */
export type EndpointCommand =
  | { type: 'endpoint.edit'; id: string; patch: EndpointPatch }
  | { type: 'endpoint.rollback'; id: string; revision?: number | undefined }
  | { type: 'endpoint.restart'; id: string }
  /** Deploys the model version that the endpoint's alias now points to. */
  | { type: 'endpoint.follow'; id: string; inspected?: Inspected }
  | { type: 'endpoint.scale'; id: string; size: number }
  /** `created` is the endpoint's count of replicas before this one, so a repeated command is refused. */
  | { type: 'endpoint.add_replica'; id: string; revision: number; created: number }
  /** A replica has failed, or could not be created. */
  | { type: 'endpoint.failed'; id: string; revision: number; reason: StoredReason; replica?: string }
  /** A revision has recovered from its failure, or has completed its rollout. */
  | { type: 'endpoint.ready'; id: string; revision: number }
  /** Drains replicas, and holds their capacity for the pending workload `waiter`. */
  | {
      type: 'endpoints.yield'
      waiter: string
      places: Nomination['places']
      replicas: readonly { readonly id: string; readonly scales_down: boolean }[]
    }
  /** Adds a gateway's requests to the usage. A batch whose `sequence` is not above the node's last one is ignored. */
  | { type: 'calls.record'; node: string; sequence: number; calls: readonly Calls[] }
  | { type: 'runtime.put'; name: string; change: Partial<ServingRuntimeSettings> }
  | { type: 'runtime.delete'; name: string }
