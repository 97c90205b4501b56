import type { ImagePolicy, StoredReason } from '../../../contract/index.ts'
import type { EngineImage, ImageManifest } from '../state.ts'

/** Commands for images, their replicas, and registries. */
export type ImageCommand =
  /** Its blobs are durable on `holders`. A name becomes this one's, from no other image than those in `replaces`. */
  | {
      type: 'image.import'
      digest: string
      media_type: string
      manifests: readonly ImageManifest[]
      names: readonly string[]
      holders: readonly string[]
      created_at: string | null
      /** Digests, its own too where it is known: whoever imports it may change these. */
      replaces: readonly string[]
      /** Adds names to an image that another user imported, and changes nothing else of it. */
      names_only?: boolean
    }
  /** Only the name, unless it is the last one or none is given. */
  | { type: 'image.remove'; digest: string; name?: string }
  /** These nodes shall bring the image into their engines, or remove it from them. */
  | { type: 'image.job'; kind: 'pull' | 'remove'; image: string; nodes: readonly string[] }
  /** A node finished an image job, or failed for a reason that a retry cannot fix. */
  | { type: 'image.done'; kind: 'pull' | 'remove'; node: string; image: string; reason?: StoredReason }
  | { type: 'image.policy'; policy: ImagePolicy }
  /** All that the node's engine has. */
  | { type: 'node.images'; node: string; images: readonly EngineImage[] }
  | {
      type: 'registry.put'
      host: string
      user: string | null
      /** User and password, sealed by the cluster key. */
      sealed: string | null
      ca: string | null
      insecure: boolean
    }
  | { type: 'registry.remove'; host: string }
