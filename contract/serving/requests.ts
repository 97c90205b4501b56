// Builds the request that fits a model's task, for the CLI, the console and the example code.
import type { Endpoint } from '../kinds/endpoint.ts'
import { chatContent } from './chat.ts'
import { type ModelTask, modelTasks } from './tasks.ts'

/** A model's input. For question answering, `text` is the question, and the one document is the context. */
export interface ModelInput {
  readonly text?: string | undefined
  readonly documents?: readonly string[] | undefined
  readonly labels?: readonly string[] | undefined
  readonly file?: File | undefined
}

/** Returns an endpoint's task. An OpenAI server whose task is not known is taken for a chat model. */
export const taskOf = (endpoint: Pick<Endpoint, 'model_task' | 'protocols'>): ModelTask | undefined =>
  endpoint.model_task ?? (endpoint.protocols.includes('openai') ? 'chat' : undefined)

/** Returns the inputs that a task needs. It takes no others. */
export function inputsOf(task: ModelTask): (keyof ModelInput)[] {
  const first = modelTasks[task].input === 'text' ? 'text' : 'file'
  if (task === 'reranking' || task === 'question-answering') return [first, 'documents']
  return task.startsWith('zero-shot') ? [first, 'labels'] : [first]
}

/** Returns the JSON body for a task other than transcription. A file's content is passed as `text`, in base64. */
export function jsonBody(task: ModelTask, model: string, { text, documents, labels }: ModelInput): object {
  switch (task) {
    case 'chat':
      return { model, messages: [{ role: 'user', content: text }] }
    case 'completion':
      // The API's default is 16 tokens.
      return { model, prompt: text, max_tokens: 100 }
    case 'embedding':
      return { model, input: text }
    case 'reranking':
      return { model, query: text, documents }
    case 'question-answering':
      return { inputs: { question: text, context: documents?.join('\n') } }
    case 'token-classification':
      return { inputs: text, parameters: { aggregation_strategy: 'simple' } }
    case 'image-feature-extraction':
      // Otherwise each patch of the image gets a vector.
      return { inputs: text, parameters: { pool: true } }
    default:
      return {
        inputs: text,
        ...(task.startsWith('zero-shot') && { parameters: { candidate_labels: labels } }),
      }
  }
}

/** Whether a file must be sent inside JSON, instead of as the whole body. */
export const hasParameters = (task: ModelTask): boolean => 'parameters' in jsonBody(task, '', {})

/** `path` is relative to the endpoint. */
export interface ModelRequest {
  readonly path: string
  readonly contentType: string
  readonly body: Blob
}

export async function modelRequest(task: ModelTask, model: string, input: ModelInput): Promise<ModelRequest> {
  const { path } = modelTasks[task]
  const { file } = input
  if (file && task === 'transcription') {
    const form = new FormData()
    form.append('model', model)
    form.append('file', file)
    const encoded = new Response(form)
    return { path, contentType: encoded.headers.get('content-type') ?? '', body: await encoded.blob() }
  }
  if (task === 'chat')
    return {
      path,
      contentType: 'application/json',
      body: new Blob([JSON.stringify(await chatBody(model, input))]),
    }
  if (file && !hasParameters(task)) return { path, contentType: 'application/octet-stream', body: file }
  const json = jsonBody(task, model, file ? { ...input, text: await base64Of(file) } : input)
  return { path, contentType: 'application/json', body: new Blob([JSON.stringify(json)]) }
}

/** Returns the JSON body for one chat message, whose file is an image. */
export async function chatBody(model: string, { text = '', file }: ModelInput): Promise<object> {
  // Servers recognize the format by the content.
  const type = /\.(png|gif|webp|bmp)$/.exec(file?.name.toLowerCase() ?? '')?.[1] ?? 'jpeg'
  const images = file ? [`data:image/${type};base64,${await base64Of(file)}`] : []
  return { model, messages: [{ role: 'user', content: chatContent(text, images) }] }
}

async function base64Of(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer())
  const pieces = [] as string[]
  // A multiple of three bytes needs no padding.
  for (let at = 0; at < bytes.length; at += 30_000)
    pieces.push(btoa(String.fromCharCode(...bytes.subarray(at, at + 30_000))))
  return pieces.join('')
}

const sampleTexts: Partial<Record<ModelTask, string>> = {
  completion: 'The capital of France is',
  'text-classification': 'I love this film.',
  'token-classification': 'Ada Lovelace lived in London.',
  'zero-shot-classification': 'The team won the final.',
  'fill-mask': 'The capital of France is [MASK].',
  'text2text-generation': 'The house is wonderful.',
}

/** Returns an example of a task's inputs, without the file. */
export function sampleInput(task: ModelTask): ModelInput {
  const documents = [
    'Paris is the capital of France.',
    ...(task === 'reranking' ? ['Cats sleep a lot.'] : []),
  ]
  const isText = modelTasks[task].input === 'text'
  return {
    ...(isText && { text: sampleTexts[task] ?? 'What is the capital of France?' }),
    ...(inputsOf(task).includes('documents') && { documents }),
    ...(inputsOf(task).includes('labels') && { labels: isText ? ['sports', 'politics'] : ['cat', 'dog'] }),
  }
}

/** Returns the name of the file in a task's examples, if it takes one. */
export const sampleFile = (task: ModelTask): string | undefined =>
  ({ text: undefined, image: 'image.jpg', audio: 'audio.wav' })[modelTasks[task].input]
