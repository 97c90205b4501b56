import type { FieldError } from '../../../contract/api/problem-schema.ts'
import { fieldErrorText } from '../../../contract/messages/validation.ts'
import { language } from '../../messages/language.ts'
import type { FormValues } from './form.ts'

export type FieldName = Exclude<keyof FormValues, 'roles' | 'beside' | 'otherKernel'>

export interface PlacedErrors {
  readonly fields: Partial<Record<FieldName, string>>
  /** Errors that belong to no visible field. */
  readonly rest: readonly FieldError[]
}

/** First match wins, so longer pointers stand first. */
const places: readonly [pointer: RegExp, field: FieldName][] = [
  [/^\/name/, 'name'],
  [/^\/type/, 'type'],
  [/^\/nodes/, 'nodes'],
  [/^\/query/, 'query'],
  [/^\/datasets/, 'datasets'],
  [/^\/storages/, 'storages'],
  [/^\/secrets/, 'secrets'],
  [/^\/(localize_artifacts|artifact)/, 'downloads'],
  [/^\/project/, 'project'],
  [/^\/tensorboard/, 'tensorboard'],
  [/^(\/roles\/worker)?\/(environment|image)/, 'image'],
  [/^(\/roles\/worker)?\/command/, 'command'],
  [/^(\/roles\/worker)?\/entrypoint/, 'entrypoint'],
  [/^(\/roles\/worker)?\/workdir/, 'workdir'],
  [/^(\/roles\/worker)?\/resources\/memory/, 'memory'],
  [/^(\/roles\/worker)?\/resources\/gpu[./]model/, 'gpuModel'],
  [/^(\/roles\/worker)?\/resources\/gpu[./]memory/, 'gpuMemory'],
  [/^(\/roles\/worker)?\/resources\/gpu/, 'gpus'],
  [/^(\/roles\/worker)?\/resources/, 'cpu'],
  [/^(\/roles\/worker)?\/env/, 'env'],
  [/^\/roles\/worker\/replicas/, 'replicas'],
  [/^\/timeout/, 'timeout'],
  [/^\/restart/, 'restart'],
  [/^\/tags/, 'tags'],
  [/^\/mounts/, 'mounts'],
  [/^\/inputs/, 'inputs'],
  [/^\/models/, 'models'],
  [/^\/after/, 'after'],
  [/^\/sync_interval/, 'syncInterval'],
  [/^\/resume/, 'resume'],
  [/^\/volumes/, 'volumes'],
  [/^\/code/, 'code'],
  [/^\/kernel\/file/, 'kernelFile'],
  [/^\/kernel\/extras/, 'extras'],
  [/^\/kernel\/groups/, 'groups'],
  [/^\/kernel\/python/, 'python'],
  [/^\/kernel\/asOf/, 'asOf'],
  [/^\/kernel\/apt/, 'apt'],
  [/^\/kernel\/with/, 'packages'],
  [/^\/array/, 'array'],
  [/^\/cluster/, 'cluster'],
  [/^\/queue/, 'queue'],
  [/^\/priority/, 'priority'],
  [/^\/retries/, 'retries'],
]

/** Put every error at the field that its pointer names; several at one field are joined. */
export function placeErrors(errors: readonly FieldError[], passedOn = false): PlacedErrors {
  const fields: Partial<Record<FieldName, string>> = {}
  const rest: FieldError[] = []
  for (const original of errors) {
    const error = { ...original, message: fieldErrorText(original, language) }
    const field = places.find(([pointer]) => pointer.test(error.pointer))?.[1]
    if (!field || (passedOn && error.pointer.startsWith('/roles'))) rest.push(error)
    else {
      const key = field === 'env' ? error.pointer.split('/').at(-1) : ''
      const text = key && key !== 'env' ? `${key}: ${error.message}` : error.message
      fields[field] = fields[field] ? `${fields[field]}; ${text}` : text
    }
  }
  return { fields, rest }
}
