import { ProblemError } from '../api/problem.ts'
import { isBelow, nameOf, parentOf } from '../trees/path.ts'
import { isProjector, projectorsOf } from './projectors.ts'

interface Named {
  readonly path: string
}

/** Weight formats of a Transformers model, best first. */
const preferred = [/\.safetensors$/, /^(pytorch|adapter)_model.*\.bin$/]
export const anyWeights =
  /\.(safetensors|bin|pt|pth|ckpt|h5|msgpack|ot|onnx|onnx_data|gguf|tflite)(\.index\.json)?$/
/** Directories that hold the same model for other programs, and the logs and checkpoints of its training. */
const exports = /^(onnx|openvino|coreml|original|metal|runs|checkpoint-\d+|last-checkpoint)\//

/** Matches the end of a split GGUF file's name, with the shard's number and the number of shards. */
export const ggufShard = /-(\d{5})-of-(\d{5})\.gguf$/i
const withoutShard = (path: string) => path.replace(ggufShard, '*.gguf')

/**
 * Returns the files that a pattern selects, and the prefix to remove from their paths. Without a pattern, it leaves out
 * further copies of the weights. A GGUF model comes with one projector, if it has any.
 * Throws ProblemError if nothing matches, or if a GGUF quantization must be chosen.
 */
export function selectFiles<File extends Named>(
  all: readonly File[],
  repository: string,
  pattern: string,
): { files: File[]; prefix: string } {
  const isGlob = pattern.includes('*')
  const isFile = all.some(({ path }) => path === pattern)
  const directory = isGlob ? '' : isFile ? parentOf(pattern) : pattern
  const inside = all.filter(({ path }) => isBelow(path, directory) && path !== '.gitattributes')
  const files =
    isGlob || isFile
      ? inside.filter(({ path }) => matches(path, withoutShard(pattern)))
      : withoutCopies(inside, directory)
  if (!files.length)
    throw new ProblemError('not_found', `No file of ${repository} matches ${pattern || '*'}.`, {
      hint: `The repository has: ${listed(all.map(({ path }) => path))}`,
    })
  const ggufs = files.filter(({ path }) => path.endsWith('.gguf') && !isProjector(path))
  const choices = [...new Set(ggufs.map(({ path }) => withoutShard(path)))]
  // The example is pasted into a shell.
  const safe = choices.filter((one) => /^[\w./*-]+$/.test(one))
  const example =
    safe.find((one) => /q4_k_m/i.test(one)) ?? safe.find((one) => /q[4-8]_/i.test(one)) ?? safe[0] ?? 'FILE'
  if (choices.length > 1)
    throw new ProblemError('invalid_request', `${repository} has several GGUF models: ${listed(choices)}`, {
      hint: `Choose one, for example 'hf://${repository}/${example}'.`,
    })
  const selected = ggufs[0] ? withOneProjector(ggufs[0].path, files, all) : files
  const isInside = directory && selected.every(({ path }) => isBelow(path, directory))
  return { files: selected, prefix: isInside ? `${directory}/` : '' }
}

/** The choice does not depend on the pattern, so that a mirror has the projector however the model is named later. */
function withOneProjector<File extends Named>(model: string, files: File[], all: readonly File[]): File[] {
  const [best] = projectorsOf(
    model,
    all.map(({ path }) => path),
  )
  return best
    ? [...files.filter(({ path }) => !isProjector(path)), ...all.filter(({ path }) => path === best.path)]
    : files
}

function withoutCopies<File extends Named>(files: File[], directory: string): File[] {
  const top = files.filter(({ path }) => parentOf(path) === directory).map(({ path }) => nameOf(path))
  if (top.includes('model_index.json')) return withoutPipelineCopies(files, directory)
  const best = preferred.find((format) => top.some((name) => format.test(name)))
  if (!best || !top.some((name) => /^((adapter_)?config|modules)\.json$/.test(name))) return files
  // Mistral's repositories also have all weights in one file, for their own loader.
  const hasShards = top.includes('model.safetensors.index.json')
  const paths = new Set(files.map(({ path }) => path))
  return files.filter(({ path }) => {
    if (isCopy(path, paths)) return false
    const name = path.slice(directory ? directory.length + 1 : 0)
    if (name.includes('/')) return !exports.test(name) && !name.endsWith('.gguf')
    if (hasShards && name.startsWith('consolidated')) return false
    return !anyWeights.test(name) || best.test(name.replace(/\.index\.json$/, ''))
  })
}

/** Whether a file repeats weights in another precision, or those of a sentence-transformers module as a pickle. */
function isCopy(path: string, all: ReadonlySet<string>): boolean {
  const hasMain = (name: string) => all.has(path.slice(0, -nameOf(path).length) + name)
  if (!hasMain('model.safetensors') && !hasMain('model.safetensors.index.json')) return false
  return /^pytorch_model\.bin$|^(pytorch_)?model\.(.*\.)?(fp16|bf16|fp32)[.-]/.test(nameOf(path))
}

/** A Diffusers pipeline has a directory for each component. Weights beside them are checkpoints for other programs. */
function withoutPipelineCopies<File extends Named>(files: File[], directory: string): File[] {
  const isSafe = (path: string) => /\.safetensors(\.index.*\.json)?$/.test(path)
  const withSafe = new Set(files.filter(({ path }) => isSafe(path)).map(({ path }) => parentOf(path)))
  return files.filter(
    ({ path }) =>
      !anyWeights.test(path) ||
      (parentOf(path) !== directory && (isSafe(path) || !withSafe.has(parentOf(path)))),
  )
}

/** `*` also matches "/", as in the hub's own clients. A regular expression could take very long on hostile input. */
function matches(path: string, pattern: string): boolean {
  const [first = '', ...rest] = pattern.split('*')
  const last = rest.pop()
  if (last === undefined) return path === pattern
  let at = path.startsWith(first) ? first.length : Infinity
  for (const part of rest) at = path.includes(part, at) ? path.indexOf(part, at) + part.length : Infinity
  return at <= path.length - last.length && path.endsWith(last)
}

const listed = (names: readonly string[]) => names.slice(0, 40).join(', ') + (names.length > 40 ? ', …' : '')
