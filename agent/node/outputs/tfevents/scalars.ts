// Decodes the scalars of a tensorflow.Event. The field numbers are those of event.proto, summary.proto and tensor.proto
// in https://github.com/tensorflow/tensorboard/tree/master/tensorboard/compat/proto.
import { fieldsOf, integerOf, messageOf } from '../../host/protobuf.ts'
import type { Scalar } from '../../attempt/context.ts'

export type Moment = Pick<Scalar, 'step' | 'time'>

export const mostTags = 10_000
export const longestTag = 1000

/**
 * Returns the scalars in one record. A tensor may name its plugin only once, so `scalarTags` remembers the tags of
 * earlier records. `onOther` is called for each value of another kind. Throws RangeError if the record is malformed.
 */
export function scalarsOf(record: Buffer, scalarTags: Set<string>, onOther?: () => void): Scalar[] {
  const event = messageOf(record)
  const moment = momentOf(event)
  if (!moment) return []
  const scalars: Scalar[] = []
  for (const [number, bytes] of fieldsOf(event.get(5))) {
    const fields = number === 1 && bytes.length ? messageOf(bytes) : undefined
    const key = fields?.get(1)?.toString('utf8', 0, longestTag)
    if (!fields || !key) continue
    if (pluginOf(fields) === 'scalars' && scalarTags.size < mostTags) scalarTags.add(key)
    const value =
      fields.get(2)?.readFloatLE() ?? (scalarTags.has(key) ? tensorValue(fields.get(8)) : undefined)
    if (value !== undefined) scalars.push({ key, value, ...moment })
    else onOther?.()
  }
  return scalars
}

/** Returns the name of the plugin in the metadata of a Summary.Value. */
export const pluginOf = (value: ReadonlyMap<number, Buffer>): string | undefined =>
  messageOf(messageOf(value.get(9)).get(1))
    .get(1)
    ?.toString('utf8', 0, 100)

const sessionStart = 1

/** Returns the step and time of a SessionLog.START record, which `purge_step` writes. Throws RangeError. */
export function restartOf(record: Buffer): Moment | undefined {
  const event = messageOf(record)
  return integerOf(messageOf(event.get(7)).get(1)) === sessionStart ? momentOf(event) : undefined
}

export function momentOf(event: ReadonlyMap<number, Buffer>): Moment | undefined {
  const time = Math.round((event.get(1)?.readDoubleLE() ?? 0) * 1000)
  const step = integerOf(event.get(2))
  return Number.isSafeInteger(step) && Number.isSafeInteger(time) ? { step, time } : undefined
}

const hparamsTag = Buffer.from('_hparams_/session_start_info')

/** Returns up to 100 hyperparameters in one record. See plugin_data.proto of the hparams plugin. Throws RangeError. */
export function paramsOf(record: Buffer): [key: string, value: string][] {
  if (!record.includes(hparamsTag)) return []
  // The path is summary.value.metadata.plugin_data.content.session_start_info.
  const start = [5, 1, 9, 1, 2, 3].reduce<Buffer | undefined>(
    (bytes, field) => messageOf(bytes).get(field),
    record,
  )
  const entries = fieldsOf(start).filter(([number]) => number === 1)
  return Array.from(entries.take(100), ([, bytes]) => {
    const entry = messageOf(bytes)
    const value = messageOf(entry.get(2))
    const flag = integerOf(value.get(4)) ? 'True' : 'False'
    const text = value.get(2)?.readDoubleLE() ?? value.get(3)?.toString('utf8', 0, 6000) ?? flag
    return [entry.get(1)?.toString('utf8', 0, longestTag) || '_', String(text)]
  })
}

const dataTypes = { float32: 1, float64: 2, int32: 3, int64: 9, bfloat16: 14, float16: 19 }

/** A tensor has its value either as raw bytes, or in the list for its type. An empty list means zero. */
function tensorValue(bytes: Buffer | undefined): number | undefined {
  const tensor = messageOf(bytes)
  const raw = tensor.get(4)
  const halfBits = () => {
    const view = new DataView(new ArrayBuffer(4))
    view.setUint16(0, raw?.readUInt16LE() ?? integerOf(tensor.get(13)))
    return view
  }
  switch (integerOf(tensor.get(1))) {
    case dataTypes.float32:
      return (raw ?? tensor.get(5))?.readFloatLE() ?? 0
    case dataTypes.float64:
      return (raw ?? tensor.get(6))?.readDoubleLE() ?? 0
    case dataTypes.int32:
      return raw?.readInt32LE() ?? integerOf(tensor.get(7))
    case dataTypes.int64:
      return raw ? Number(raw.readBigInt64LE()) : integerOf(tensor.get(10))
    case dataTypes.bfloat16:
      return halfBits().getFloat32(0)
    case dataTypes.float16:
      return halfBits().getFloat16(0)
    default:
      return undefined
  }
}
