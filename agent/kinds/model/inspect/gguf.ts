import { ggufShard } from '../../../../contract/hub/selection.ts'
import type { ModelFiles } from './files.ts'
import { readHeader } from './gguf-header.ts'
import { ggufLayout } from './gguf-layout.ts'
import { firstCount, type ModelProfile } from './profile.ts'

/** The vocabulary is in the first shard's header. One with 200,000 tokens takes about 13 MB. */
const maxHeaderBytes = { first: 16 * 1024 ** 2, other: 256 * 1024 }
const maxShards = 128
const maxTensors = 8192
const rankPooling = 4

/** Returns undefined if the header names no architecture. llama.cpp then reports what is wrong with the file. */
export async function inspectGguf(files: ModelFiles, file: string): Promise<ModelProfile | undefined> {
  const { values, tensors, isComplete } = await readHeader(files, file, maxHeaderBytes.first)
  const architecture = values.get('general.architecture')
  if (typeof architecture !== 'string') return undefined
  const stem = (path: string) => path.replace(ggufShard, '-$2')
  const shards = [...files.sizes].filter(([path]) => stem(path) === stem(file))
  for (const [path] of shards.slice(0, maxShards)) {
    if (path === file || tensors.size > maxTensors) continue
    const shard = await readHeader(files, path, maxHeaderBytes.other)
    for (const [name, bytes] of shard.tensors) tensors.set(name, bytes)
  }
  const count = (key: string) => firstCount(values.get(`${architecture}.${key}`))
  const pooling = count('pooling_type')
  const isEncoder = values.get(`${architecture}.attention.causal`) === 0
  // A reranker that was converted from BERT has only its classifier to show for it.
  const isReranker = pooling === rankPooling || tensors.has('cls.weight') || tensors.has('cls.output.weight')
  const generation = !isComplete || values.has('tokenizer.chat_template') ? 'chat' : 'completion'
  return {
    file,
    task: isReranker ? 'reranking' : pooling || isEncoder ? 'embedding' : generation,
    architecture,
    bytes: shards.reduce((sum, [, size]) => sum + size, 0),
    context: count('context_length'),
    layout: ggufLayout(architecture, values),
    tensors,
    pooling: pooling ? undefined : isEncoder ? 'mean' : 'last',
  }
}
