// llama.cpp saves the KV cache of earlier conversations in host memory. Its default size ignores a container's limit.
import type { RoleSpec } from '../../../../contract/index.ts'
import { numberIn } from './arguments.ts'
import { GiB, MiB, sum } from './estimator.ts'
import type { LlamaEstimator } from './llama.ts'

const maxBytes = 8 * GiB
const minBytes = 64 * MiB
/**
 * Older builds add a prompt before they evict others, and retain one of any size. An image without a build number may
 * have such a build. See https://github.com/ggml-org/llama.cpp/issues/21690
 */
const strictBuild = 11_960

/** The variables for a replica whose use of memory is unknown, or that has no conversations. */
export const noPromptCache = { LLAMA_ARG_CACHE_RAM: '0', LLAMA_ARG_CTX_CHECKPOINTS: '2' }

/** Sizes the prompt cache and the context checkpoints to `spare` bytes, unless the user has set them. */
export function promptCacheOf(
  llama: LlamaEstimator,
  { image = '' }: RoleSpec,
  context: number,
  spare: number,
) {
  const { options, layout } = llama
  const isStrict = Number(/[:-]b(\d{4,6})\b/.exec(image)?.[1]) >= strictBuild
  const layers = layout.layers.map((layer) => {
    const { window, stateBytes = 0 } = layer
    const tokens = Math.min(
      llama.cellsOf(layer, context),
      window ? window + options.batch * Number(!isStrict) : context,
    )
    const bytes = llama.tokenBytes(layer, tokens) + stateBytes
    // A checkpoint has the part that cannot be rolled back to an earlier token.
    return { bytes, checkpoint: window && options.hasWindows ? bytes : stateBytes }
  })
  const checkpoint = sum(layers.map((one) => one.checkpoint))
  const checkpoints =
    options.checkpoints ?? [2, 1].find((count) => count * checkpoint * options.slots <= spare) ?? 0
  const inSlots = checkpoints * checkpoint * options.slots
  const prompt = Math.ceil((sum(layers.map((one) => one.bytes)) + checkpoints * checkpoint) / MiB + 2) * MiB
  const room = spare - inSlots - (isStrict ? 0 : prompt)
  const fitting =
    room < (isStrict ? minBytes : prompt) ? 0 : Math.min(room, maxBytes, Math.max(minBytes, 2 * prompt))
  const isGiven = options.cacheMiB !== undefined
  const mebibytes = isGiven ? (numberIn(options.cacheMiB) ?? maxBytes / MiB) : Math.floor(fitting / MiB)
  const limit = mebibytes * MiB
  const bytes = inSlots + (isStrict || !limit ? limit : Math.max(limit, prompt) + prompt)
  return {
    /** The most memory that both can take. */
    bytes,
    /** Whether it is as large as the user has asked, or holds a conversation that fills the context. */
    isEnough: bytes <= spare && (isGiven || limit >= Math.min(prompt, maxBytes)),
    isOff: !isGiven && !limit,
    env: {
      LLAMA_ARG_CACHE_RAM: String(mebibytes),
      LLAMA_ARG_CTX_CHECKPOINTS: String(checkpoints),
      // An idle slot would be cleared even if its conversation is too long for the cache.
      ...(limit < prompt && { LLAMA_ARG_CACHE_IDLE_SLOTS: '0' }),
    },
  }
}
