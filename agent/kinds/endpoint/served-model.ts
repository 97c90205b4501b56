import { hash } from 'node:crypto'
import { isProjector } from '../../../contract/hub/projectors.ts'
import type { Actor } from '../../../contract/index.ts'
import type { Deployment } from '../../../contract/kinds/endpoint.ts'
import type { ModelTask } from '../../../contract/serving/tasks.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { type ResolvedModel, versionOf } from '../../state/resources/models.ts'
import { nodesLacking, openVersion } from '../model/host-path.ts'
import { nameIn, readDirectory } from '../model/inspect/directory.ts'
import { type ModelFiles, storedFiles } from '../model/inspect/files.ts'
import { inspectGguf } from '../model/inspect/gguf.ts'
import { profileOf } from '../model/inspect/hugging-face.ts'
import { packagesFor } from '../model/inspect/packages.ts'
import type { ModelProfile } from '../model/inspect/profile.ts'
import { withProjector } from '../model/inspect/projector.ts'
import { refusal } from './refusal.ts'
import { findBase, findModel } from './find-model.ts'

/** A model version with what its files say. `format`, `file` and `bytes` describe the part that is loaded. */
export interface ServedModel extends ResolvedModel {
  /** Undefined for other formats than GGUF and Hugging Face's, and if the user's own program loads the model. */
  readonly profile?: ModelProfile
  /** `OWNER/NAME@VERSION`, and the subdirectory to load. */
  readonly base?: { readonly ref: string; readonly file: string | null }
  /** Pip packages that the Python server needs for the model. */
  readonly packages?: readonly string[]
  /** The hf:// source, if the model is not downloaded yet. */
  readonly title?: string
  /** The IDs of the nodes that lack its files on a host path, or those of its base. */
  readonly lacking?: readonly string[]
}

type Deps = Pick<ServiceDeps, 'cluster' | 'blobs' | 'hostModels'>

function storedOf(deps: Deps, { id, version }: ResolvedModel) {
  const stored = versionOf(deps.cluster.state(), `${id}@${version}`)
  if (!stored) throw refusal('/model', `model ${id}@${version} was deleted`, 'See `submarine model list`.')
  return stored
}

const filesOf = async (deps: Deps, owner: string, model: ResolvedModel): Promise<ModelFiles> =>
  storedFiles(await openVersion(deps, owner, storedOf(deps, model)))

/** Whether a deployment leaves it to a runtime to load the model. */
export const usesRuntime = ({ script, command, runtime }: Deployment): boolean =>
  !script && command === undefined && runtime !== 'container'

/** Returns the task to serve. Besides `--task`, an argument for llama.cpp or vLLM can override the model's own. */
export function taskFor(source: Deployment, { profile }: ServedModel): ModelTask | undefined {
  if (source.task || !usesRuntime(source)) return source.task
  const args = ` ${source.args?.join(' ') ?? ''} `
  if (/ --rerank(ing)? | --pooling rank /.test(args)) return 'reranking'
  if (profile?.task !== 'reranking' && / --embeddings? | --convert[ =]embed /.test(args)) return 'embedding'
  return profile?.task === 'completion' && args.includes(' --chat-template') ? 'chat' : profile?.task
}

export const withProfile = (model: ServedModel, profile: ModelProfile | undefined): ServedModel =>
  profile ? { ...model, profile, file: profile.file, bytes: profile.bytes } : model

/** Inspects a GGUF model, with the projector that llama.cpp will load. Throws ProblemError `invalid_spec`. */
export async function ggufProfile(
  files: ModelFiles,
  file: string,
  source: Deployment,
): Promise<ModelProfile | undefined> {
  const profile = await inspectGguf(files, file)
  const isLlama = usesRuntime(source) && (source.runtime ?? 'llama.cpp') === 'llama.cpp'
  return profile && isLlama ? withProjector(files, profile, source) : profile
}

/**
 * Inspects a registered model, and finds its base model if it needs one. The actor and the endpoint's owner must be able
 * to read that too. Throws ProblemError `invalid_spec` if the files are unusable or the base model is missing.
 */
export async function inspectModel(
  deps: Deps,
  actor: Actor,
  owner: string,
  source: Deployment,
  resolved: ResolvedModel,
): Promise<ServedModel> {
  const model = { ...resolved, lacking: await nodesLacking(deps, owner, storedOf(deps, resolved)) }
  if (model.format === 'gguf' && model.file !== null)
    return withProfile(model, await ggufProfile(await filesOf(deps, owner, model), model.file, source))
  if (!usesRuntime(source) || !['transformers', 'other', 'sklearn', 'onnx'].includes(model.format))
    return model
  const files = await filesOf(deps, owner, model)
  if (isProjector(model.file ?? ''))
    throw refusal(
      '/model',
      `${model.file} is a projector, not a model`,
      "Serve the model's own GGUF file. Its projector is found automatically.",
    )
  const own = mayBeDirectory(source, model) && (await readDirectory(files))
  if (!own) return forPythonServer(files, source, model)
  const served = { ...model, format: 'transformers' as const }
  // A runtime that an admin has added may need no tokenizer.
  const isComplete = own.hasProcessor || !['transformers', 'vllm'].includes(source.runtime ?? 'vllm')
  if (!own.adapter && isComplete && !source.base_model) return withProfile(served, profileOf(own))
  const state = deps.cluster.state()
  const found = source.base_model
    ? findModel(actor, state, owner, source.base_model)
    : findBase(actor, state, owner, model, own)
  const ref = `${found.id}@${found.version}`
  const lacking = [...model.lacking, ...(await nodesLacking(deps, owner, storedOf(deps, found)))]
  const base = await readDirectory(await filesOf(deps, owner, found))
  // The path may become part of a shell command.
  if (!base || base.path !== nameIn(base.path) || base.adapter || !(own.hasProcessor || base.hasProcessor))
    throw refusal(
      '/base_model',
      `${ref} is not a complete Hugging Face model with a tokenizer or processor`,
      'Use --base-model with the model that you trained from.',
    )
  return withProfile({ ...served, lacking, base: { ref, file: base.path || null } }, profileOf(own, base))
}

/**
 * A directory of checkpoints has the format `other`, and so has an adapter in an old row. A runtime that an
 * admin has added for that format gets the files as they are.
 */
export const mayBeDirectory = ({ runtime = 'vllm' }: Deployment, { format }: ServedModel): boolean =>
  format === 'transformers' || (format === 'other' && ['transformers', 'vllm'].includes(runtime))

async function forPythonServer(
  files: ModelFiles,
  source: Deployment,
  model: ServedModel,
): Promise<ServedModel> {
  if ((source.runtime ?? 'python') !== 'python') return model
  const keras = [...files.sizes.keys()].filter((path) => path.endsWith('.keras'))
  const file = model.file ?? (keras.length === 1 ? keras[0] : undefined)
  if (file === undefined) return model
  const hasOwn = source.environment ?? source.kernel ?? source.code
  const packages = hasOwn ? [] : await packagesFor(files, file)
  return { ...model, file, ...(packages.length > 0 && { packages }) }
}

/** Two versions with the same fingerprint are served with the same options. It is undefined if none depend on the files. */
export function fingerprintOf({ profile, base, packages, file }: ServedModel): string | undefined {
  if (!profile && !packages && !file?.endsWith('.keras')) return undefined
  // Another quantization needs another estimate, but a longer header does not.
  const bytes = profile ? Math.round(profile.bytes / 2 ** 26) : null
  const traits = [{ ...profile, file: null, bytes, tensors: undefined }, base, packages]
  return hash('sha256', JSON.stringify(traits)).slice(0, 16)
}
