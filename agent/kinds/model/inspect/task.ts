import type { ModelTask } from '../../../../contract/serving/tasks.ts'
import { fieldsOf, type ModelDirectory, nameIn } from './directory.ts'
import { transformersHas, vllmHas } from './supported.ts'

/** Transformers names each class after its head. */
const heads: readonly (readonly [RegExp, ModelTask])[] = [
  [/(ForCausalLM|(?<!With)LMHeadModel)$/, 'completion'],
  [/ForSequenceClassification$/, 'text-classification'],
  [/ForTokenClassification$/, 'token-classification'],
  [/(?<!Tapas|Vilt|Blip)ForQuestionAnswering(Simple)?$/, 'question-answering'],
  [/ForMaskedLM$/, 'fill-mask'],
  [/For(CTC|TDT|RNNT|SpeechToText)$/, 'transcription'],
  [/ForAudioClassification$/, 'audio-classification'],
  [/ForImageClassification(WithTeacher)?$/, 'image-classification'],
  [/(?<!OwlViT|Owlv2|GroundingDino|OmDetTurbo)ForObjectDetection$/, 'object-detection'],
  [/For(Semantic|Instance|Universal)?Segmentation$/, 'image-segmentation'],
  [/ForDepthEstimation$/, 'depth-estimation'],
]

/** The head that PEFT adds for each `task_type`. */
const adapterHeads = new Map([
  ['CAUSAL_LM', 'ForCausalLM'],
  ['SEQ_CLS', 'ForSequenceClassification'],
  ['TOKEN_CLS', 'ForTokenClassification'],
  ['QUESTION_ANS', 'ForQuestionAnswering'],
])

/** The hub's tags that decide between tasks of the same architecture: https://huggingface.co/docs/hub/models-tasks */
const tags = new Map<string, ModelTask | undefined>([
  ['sentence-similarity', 'embedding'],
  ['text-ranking', 'reranking'],
  ['zero-shot-classification', 'zero-shot-classification'],
  ['automatic-speech-recognition', 'transcription'],
  ['audio-classification', 'audio-classification'],
  ['text-to-audio', undefined],
])

/** Returns the task of a model, or undefined if it has none that can be served. An adapter has its base's `config`. */
export function taskOf(model: ModelDirectory, architecture: string): ModelTask | undefined {
  const { config, encoder, pipelineTag } = model
  if (encoder === 'CrossEncoder') return 'reranking'
  if (model.modules.length) return ['', 'SentenceTransformer'].includes(encoder) ? 'embedding' : undefined
  if ('pretrained_cfg' in config && !architecture.endsWith('ForImageClassification'))
    return config['num_classes'] === 0 ? 'image-feature-extraction' : 'image-classification'
  if (tags.has(pipelineTag)) return tags.get(pipelineTag)
  const head = adapterHeads.get(nameIn(model.adapter?.['task_type'])) ?? architecture
  const task = heads.find(([pattern]) => pattern.test(head))?.[1] ?? taskOfType(model, architecture)
  if (task === 'completion') return model.chatTemplate ? 'chat' : task
  if (task !== 'text-classification') return task
  if ('conv_dim' in config) return 'audio-classification'
  // A single score that is not a regression ranks pairs of texts.
  const hasOneLabel = Object.keys(fieldsOf(config['id2label'])).length === 1
  return hasOneLabel && config['problem_type'] !== 'regression' ? 'reranking' : task
}

/** Classes such as `…ForConditionalGeneration` and `…Model` serve many tasks. */
function taskOfType(model: ModelDirectory, architecture: string): ModelTask | undefined {
  const { config, chatTemplate, pipelineTag } = model
  const type = nameIn(config['model_type'])
  const isBare = /^(?!.*For[A-Z]).*Model$|^$/.test(architecture)
  if (pipelineTag === 'text-to-speech') return undefined
  if (pipelineTag === 'text-generation') return 'completion'
  if (type === 'vision-encoder-decoder') return 'image-to-text'
  if (architecture.endsWith('ForConditionalGeneration') || type.endsWith('encoder-decoder')) {
    if (transformersHas('speech', type)) return 'transcription'
    if (chatTemplate) return 'chat'
    if (transformersHas('image_to_text', type)) return 'image-to-text'
    return transformersHas('text_to_text', type) ? 'text2text-generation' : undefined
  }
  if (vllmHas('generation', architecture)) return 'completion'
  if (!isBare) return undefined
  if (transformersHas('image_and_text', type)) return 'zero-shot-image-classification'
  if (transformersHas('image', type)) return 'image-feature-extraction'
  return 'vocab_size' in config && !('conv_dim' in config) ? 'embedding' : undefined
}
