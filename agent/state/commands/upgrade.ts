import type { Message } from '../../../contract/messages/catalog.ts'

/** Commands of a rolling upgrade. */
export type UpgradeCommand =
  /** Registers a release whose files are durable on `holders`. */
  | {
      type: 'release.import'
      id: string
      manifest: string
      signature: string
      holders: readonly string[]
    }
  | { type: 'upgrade.start'; version: string }
  /** The leader selects the next node to upgrade. */
  | { type: 'upgrade.turn'; node: string }
  /** A node runs the target version and has caught up. */
  | { type: 'upgrade.done'; node: string; version: string }
  /** A node failed to upgrade and runs its previous version. */
  | { type: 'upgrade.failed'; node: string; version: string; message: string | Message }
  | { type: 'upgrade.pause' }
  | { type: 'upgrade.resume' }
  | { type: 'upgrade.rollback' }
  /** Completes the upgrade after all nodes have switched versions. */
  | { type: 'upgrade.finish' }
