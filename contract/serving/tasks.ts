import { z } from 'zod'

interface TaskApi {
  /** The path to call, relative to the endpoint. */
  readonly path: string
  readonly input: 'text' | 'image' | 'audio'
}

const invocations = (input: TaskApi['input']): TaskApi => ({ path: '/invocations', input })

/** The tasks of served models. Those under `/invocations` have the names of Transformers' pipelines. */
export const modelTasks = {
  chat: { path: '/v1/chat/completions', input: 'text' },
  /** A language model without a chat template. */
  completion: { path: '/v1/completions', input: 'text' },
  embedding: { path: '/v1/embeddings', input: 'text' },
  reranking: { path: '/v1/rerank', input: 'text' },
  transcription: { path: '/v1/audio/transcriptions', input: 'audio' },
  'text-classification': invocations('text'),
  'token-classification': invocations('text'),
  'zero-shot-classification': invocations('text'),
  'question-answering': invocations('text'),
  'fill-mask': invocations('text'),
  /** Summarization, translation and other encoder-decoder models. */
  'text2text-generation': invocations('text'),
  'image-classification': invocations('image'),
  'zero-shot-image-classification': invocations('image'),
  'image-feature-extraction': invocations('image'),
  'object-detection': invocations('image'),
  'image-segmentation': invocations('image'),
  'depth-estimation': invocations('image'),
  'image-to-text': invocations('image'),
  'audio-classification': invocations('audio'),
} as const satisfies Record<string, TaskApi>
export type ModelTask = keyof typeof modelTasks
export const ModelTask = z.enum(Object.keys(modelTasks) as [ModelTask, ...ModelTask[]])
