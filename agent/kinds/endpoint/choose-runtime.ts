import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ServingRuntime } from '../../../contract/serving/runtimes.ts'
import { type ModelTask, modelTasks } from '../../../contract/serving/tasks.ts'
import { isLanguageTask, type ModelProfile } from '../model/inspect/profile.ts'
import { transformersHas, transformersVersion, vllmHas, vllmVersion } from '../model/inspect/supported.ts'
import { refusal } from './refusal.ts'
import { type ServedModel, taskFor } from './served-model.ts'
import { servingRuntimeOf, servingRuntimes } from './rules/runtime-catalog.ts'
import type { State } from '../../state/state.ts'

const useScript =
  'Use --script with a Python file that defines load() and predict(), as a PyTorch state_dict or checkpoint requires. To run your own server, use --runtime container.'

/** Returns the runtime of a deployment. Throws ProblemError `invalid_spec` if there is none that can run it. */
export function chooseRuntime(
  state: State,
  source: Deployment,
  model: ServedModel | undefined,
  gpus: number,
): ServingRuntime {
  const { script, command } = source
  const loader = model && loaderOf(state, source, model, gpus)
  const name = source.runtime ?? (script ? 'python' : command !== undefined || !model ? 'container' : loader)
  if (name === undefined)
    throw refusal('/model', `no runtime can load ${model?.title ?? model?.id} by itself`, useScript)
  const runtime = servingRuntimeOf(state, name)
  if (!runtime)
    throw refusal('/runtime', `runtime ${name} not found`, 'See `submarine endpoint runtime list`.')

  const words = [command ?? runtime.command, source.args ?? [], Object.values(runtime.env)].flat().join(' ')
  if (script && !source.code)
    throw refusal('/code', `expected the code that contains ${script}`, "Upload the script's directory.")
  if (script && !words.includes('{script}'))
    throw refusal(
      '/script',
      `the command of runtime ${name} runs no script`,
      'Omit --runtime and the command.',
    )
  if (script) return runtime
  if (!model && /(?<!\$)\{model(_dir)?\}/.test(words))
    throw refusal('/model', `the command of runtime ${name} needs a model`, 'See `submarine model list`.')
  // The format `other` may be one that the runtime knows and the registry does not.
  const loads =
    !model || model.format === 'other' || !runtime.formats.length || runtime.formats.includes(model.format)
  if (loads || command !== undefined) return runtime
  throw refusal(
    '/runtime',
    `runtime ${name} loads ${runtime.formats.join(', ')} models, but the format of ${model.title ?? model.id} is ${model.format}`,
    loader ? `Omit --runtime to use ${loader}.` : useScript,
  )
}

function loaderOf(state: State, source: Deployment, model: ServedModel, gpus: number): string | undefined {
  if (model.format === 'other' && model.file?.endsWith('.keras')) return 'python'
  const names = servingRuntimes(state).flatMap(({ name, formats }) =>
    formats.includes(model.format) ? name : [],
  )
  const { profile } = model
  // The user's own image may have a newer vLLM, whose architectures neither list has yet.
  const isNew = !!source.environment && !!profile?.type && !transformersHas('all', profile.type)
  const prefersVllm = gpus > 0 && (!profile || isNew || vllmServes(profile, taskFor(source, model)))
  // An admin who has taken the format from vLLM prefers the runtime that they added.
  const added = names.find((name) => name !== 'vllm' && name !== 'transformers')
  if (!names.includes('vllm') && added && (prefersVllm || !servingRuntimeOf(state, added)?.needs_gpu))
    return added
  const preferred = prefersVllm ? 'vllm' : 'transformers'
  return names.includes(preferred) ? preferred : (added ?? names[0])
}

/** Transcription is left out, because vLLM needs optional audio packages for it. */
function vllmServes(profile: ModelProfile, task: ModelTask | undefined): boolean {
  const { architecture, quantization, adapter } = profile
  if (quantization && !vllmHas('quantization', quantization)) return false
  if (isLanguageTask(task))
    return vllmHas(adapter ? 'lora' : 'generation', architecture) && vllmLoads(adapter)
  // vLLM turns its language models into embedding models and classifiers.
  const isConverted = vllmHas(
    'generation',
    architecture.replace(/(Model|ForSequenceClassification)$/, 'ForCausalLM'),
  )
  if (adapter || architecture.endsWith('ForMaskedLM')) return false
  if (task === 'embedding') return vllmHas('embedding', architecture) || isConverted
  if (task !== 'reranking' || !architecture.endsWith('ForSequenceClassification')) return false
  return vllmHas('reranking', architecture) || isConverted
}

/** The values that vLLM accepts for --max-lora-rank. */
export const loraRanks = [8, 16, 32, 64, 128, 256, 320, 512]
const vllmLoads = (adapter: ModelProfile['adapter']) =>
  !adapter || (adapter.isPlain && adapter.rank <= Math.max(...loraRanks))

/** Throws ProblemError `invalid_spec` if a built-in runtime is known to fail with a model, or to serve something else. */
export function checkSupport({ name, origin }: ServingRuntime, source: Deployment, model: ServedModel): void {
  const { id, title = id, profile } = model
  if (!profile) return
  const { architecture, type, quantization, adapter } = profile
  const task = taskFor(source, model)
  const refuse = (problem: string, hint: string) => refusal('/model', `${title} ${problem}`, hint)
  if (name !== 'transformers' && adapter && !(name === 'vllm' && isLanguageTask(task) && vllmLoads(adapter)))
    throw refuse(`is an adapter that runtime ${name} cannot load`, 'Use --runtime transformers.')
  if (!['transformers', 'vllm', 'llama.cpp'].includes(name)) return
  if (profile.needsRemoteCode && !source.trust_remote_code)
    throw refuse(
      'needs to run Python code from its repository',
      "Read that code, then add --trust-remote-code. It runs with the permissions of the endpoint's owner.",
    )
  if (name !== 'transformers' && task && !modelTasks[task].path.startsWith('/v1/'))
    throw refuse(`has the task ${task}, which runtime ${name} does not serve`, 'Omit --runtime or --task.')
  // Other packages than the built-in ones may support more.
  const isPinned = origin === 'built-in' && !source.environment && !source.kernel
  const isVllmOnly = vllmServes(profile, task)
  const isKnown =
    !type || profile.needsRemoteCode || transformersHas('all', type) || (name === 'vllm' && isVllmOnly)
  const ownPackages = 'use --environment or --image with packages that support it.'
  if (isPinned && !isKnown)
    throw isVllmOnly
      ? refuse(`has the architecture ${architecture}, which only vLLM supports`, 'Add --gpu 1.')
      : refuse(
          `has the architecture ${architecture}, which neither Transformers ${transformersVersion} nor vLLM ${vllmVersion} supports`,
          `Serve a GGUF file of the model, or ${ownPackages}`,
        )
  if (isPinned && quantization && !(name === 'vllm' && vllmHas('quantization', quantization)))
    throw refuse(
      `is quantized with ${quantization}, which ${isVllmOnly ? 'needs a GPU' : `runtime ${name} cannot load`}`,
      `${isVllmOnly ? 'Add --gpu 1, serve' : 'Serve'} the original model or a GGUF file of it, or ${ownPackages}`,
    )
  if (!task && name === 'transformers')
    throw refuse(
      `has the architecture ${architecture}, whose task is unknown or not supported`,
      'Name the task with --task, or use --script with a Python file that defines load() and predict().',
    )
}
