import type { Sharing } from '../../../contract/index.ts'
import type { KindName } from '../../../contract/kinds/index.ts'
import type { Versioned } from './versioned.ts'

/** Names something that a row depends on: `blob:SHA256`, `workload:ID`, or a resource as `KIND:OWNER/NAME`. */
export type Ref = `${'blob' | 'workload' | KindName}:${string}`

export interface ResourceVersion<Spec = object> {
  readonly version: number
  readonly description: string
  readonly spec: Spec
  /** The dependencies of this version. None is deleted or collected while the version is retained. */
  readonly refs: readonly Ref[]
  readonly updated_at: string
  readonly updated_by: string
}

export interface Ownership {
  readonly owner: string
  readonly team: string | null
}

/** A resource of any kind, at its current version. The key is its `Ref`. */
export interface ResourceRow<Spec = object> extends ResourceVersion<Spec>, Versioned {
  readonly kind: KindName
  /** `OWNER/NAME`. */
  readonly id: string
  readonly owner: string
  readonly team: string | null
  readonly sharing: Sharing
  /** Its other IDs, which handovers have added. */
  readonly aliases?: readonly string[]
  /** Its earlier owners, oldest first, until the current owner saves it. */
  readonly handed_over_from?: readonly Ownership[]
  readonly created_at: string
  /** For a kind that runs work: the IDs of the tokens that saved or started it, and of their creators. */
  readonly via?: readonly string[]
  /** Confidential content, encrypted with the cluster key. It is never returned, and key rotation re-wraps it. */
  readonly sealed?: string
  /** The status fields, which the cluster maintains. A PUT does not change them. */
  readonly status?: object
  /** Earlier versions of a versioned kind, newest first. They retain no sealed content. */
  readonly past: readonly ResourceVersion<Spec>[]
}
