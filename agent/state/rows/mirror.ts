import type { MirrorImport, MirrorMiss } from '../../../contract/mirror/mirror.ts'
import type { Versioned } from './versioned.ts'

/** The list of its content is in the upload, because only small data goes into the Raft log. */
export interface MirrorImportRow extends Versioned, Readonly<MirrorImport> {
  /** The digest of its tree. */
  readonly upload: string
  /** The memory that an agent needs for the list of its content, in bytes. */
  readonly catalog_bytes: number
  /** Whether it has a gated or private repository. */
  readonly has_private: boolean
  /** An approved import outlives its owner, because other users depend on it. */
  readonly owner_deleted?: true
}

export interface MirrorMissRow extends Versioned, Readonly<MirrorMiss> {}
