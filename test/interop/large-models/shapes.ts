// GGUF models in the shapes of real ones. llama.cpp loads them, and their answers are nonsense.
import { execFile } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { pythonBin } from '../serving/programs.ts'

export type Shape =
  | 'llama-8b' // 4.9 GB, dense
  | 'qwen-32b' // 20 GB, dense
  | 'llama-70b' // 43 GB, dense
  | 'gemma-270m' // 0.3 GB, sliding windows
  | 'gemma-12b' // 7.3 GB, sliding windows
  | 'qwen-30b-a3b' // 19 GB, mixture of experts
  | 'qwen-next-80b' // 49 GB, mixture of experts with recurrent layers
  | 'deepseek-lite' // 12 GB, mixture of experts with latent attention
  | 'lfm-1b' // 0.7 GB, a head count for each layer
  | 'wide-cache' // No real model: 18 MB, with 512 KiB of KV cache for each of its 256 tokens

interface Options {
  /** Writes random weights. By default they are zeros in a sparse file, which takes a few MB of disk. */
  readonly random?: boolean
  /** Splits the model into files such as `NAME-00001-of-00003.gguf`. */
  readonly shards?: number
  /** Replaces the real number of layers. */
  readonly layers?: number
}

/** Writes a model to `file`, and returns the paths of its shards, or only `file`. Requests need `max_tokens`. */
export async function writeShape(shape: Shape, file: string, options: Options = {}): Promise<string[]> {
  const bin = pythonBin()
  if (!bin) throw new Error('Generating a model needs Python and PyPI.')
  const { random, shards = 1, layers = 0 } = options
  await mkdir(path.dirname(file), { recursive: true })
  const script = path.join(import.meta.dirname, 'shapes.py')
  const flags = [`--shards=${shards}`, `--layers=${layers}`, ...(random ? ['--random'] : [])]
  const { stdout } = await promisify(execFile)(path.join(bin, 'python'), [script, shape, file, ...flags])
  return stdout.trim().split('\n')
}
