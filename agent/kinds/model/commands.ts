import type { SourceOutputs } from '../../state/workloads/rows.ts'
import type { ModelVersionFields, ModelVersionPatch } from '../../../contract/kinds/model.ts'
import type { RunCheck, StoredVersion } from '../../state/resources/models.ts'
import type { Idempotency } from '../../state/resources/commands.ts'

/** `id` is the model's `OWNER/NAME`. */
export type ModelCommand =
  | {
      type: 'model.register'
      id: string
      content: Pick<StoredVersion, 'tree' | 'digest' | 'format' | 'file' | 'source' | 'is_ungated' | 'hub'>
      fields: ModelVersionFields
      /** Becomes the card of a model that has none. */
      readme?: string | undefined
      /** The task outputs that the content is part of. They keep it from being collected until the version exists. */
      outputs?: SourceOutputs | undefined
      /** These do the same for the other sources of `VersionContent`. */
      reuses_tree?: boolean | undefined
      run?: RunCheck | undefined
      /** The bytes of the content that the model's owner already pays for. */
      paid?: number
      idempotency?: Idempotency | undefined
    }
  | { type: 'model.edit_version'; id: string; version: number; patch: ModelVersionPatch }
  | {
      type: 'model.delete_version'
      id: string
      version: number
      with_aliases?: boolean
      force?: boolean
      trash?: boolean
    }
  /** If the version's model is gone, it is created again as `id`. */
  | { type: 'model.restore_version'; id: string; entry: string }
  /** `to` is the new ID, with the same owner. */
  | { type: 'model.rename'; id: string; to: string; title?: string | undefined }
  /** A version of null removes the alias. */
  | { type: 'model.alias'; id: string; alias: string; version: number | null }
