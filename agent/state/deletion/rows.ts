import type { TrashEntry } from '../../../contract/data/deletion.ts'
import type { Ref } from '../resources/rows.ts'
import type { Versioned } from '../core/versioned.ts'
import type { StoredOutput } from '../workloads/rows.ts'

/** Deleted work that can still be restored. The key is its ID. */
export interface TrashRow<Content = object> extends Readonly<TrashEntry>, Versioned {
  /** The trees that the entry retains. Repairs update the holders here, and not in `content`. */
  readonly trees: readonly StoredOutput[]
  /** The uploads that the entry retains, and the other objects that it can be found by. */
  readonly refs: readonly Ref[]
  /** The data that a restore needs. Its shape depends on `kind`. */
  readonly content: Content
}
