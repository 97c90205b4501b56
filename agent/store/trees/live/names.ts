// A log and a half-written checkpoint both only grow, so names and content must tell them apart.
import { nameOf } from '../../../../contract/trees/path.ts'

const log = /\btfevents(\.\d|$)|\.(log|out|err|wandb)(\.\d+)?$|^(stdout|stderr|(.*[-_.])?logs?)(\.txt)?$/i
const table = /\.(csv|tsv|jsonl|ndjson)$/i
const checkpoint = /ckpt|checkpoint|weights|\.(pth?|bin|pkl|safetensors|te?mp|part|incomplete)$/i

/** Returns what a file is, by its name. */
export function kindOf(path: string): 'log' | 'table' | 'checkpoint' | 'other' {
  const name = nameOf(path)
  if (log.test(name)) return 'log'
  if (checkpoint.test(name)) return 'checkpoint'
  if (table.test(name)) return 'table'
  return /model|state/i.test(name) ? 'checkpoint' : 'other'
}

/** Matches the directories of Transformers, DeepSpeed, Megatron and Ray, such as `checkpoint-500` and `global_step500`. */
export const isCheckpointDirectory = (path: string): boolean =>
  /^(tmp-)?(checkpoint|ckpt|(global_)?step|epoch|iter)[-_=]?\d+$/i.test(nameOf(path))

/** Returns the same text for paths that differ only in numbers, such as the checkpoints of one run. */
export const seriesOf = (path: string): string => path.replace(/\d+/g, '0')
