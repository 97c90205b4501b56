import type { Message } from '../../../contract/messages/catalog.ts'

/** Commands of a rolling upgrade. */
export type UpgradeCommand =
  /** Its files are durable on `holders`. */
  | {
      type: 'release.import'
      id: string
      manifest: string
      signature: string
      holders: readonly string[]
    }
  | { type: 'upgrade.start'; version: string }
  /** The leader gives a node its turn. */
  | { type: 'upgrade.turn'; node: string }
  /** A node runs what it was to, and has caught up. */
  | { type: 'upgrade.done'; node: string; version: string }
  /** A node runs what it ran before. */
  | { type: 'upgrade.failed'; node: string; version: string; message: string | Message }
  | { type: 'upgrade.pause' }
  | { type: 'upgrade.resume' }
  | { type: 'upgrade.rollback' }
  /** The leader finds that every node had its turn. */
  | { type: 'upgrade.finish' }
