// Pairs a GGUF model with its multimodal projector, the second file that turns images into the model's embeddings.
import { isBelow, nameOf, parentOf } from '../trees/path.ts'

export const isProjector = (path: string): boolean => /\.gguf$/i.test(path) && /mmproj/i.test(nameOf(path))

export interface ProjectorCandidate {
  readonly path: string
  /** Whether it has the model's name, or has no name and there is no other model. */
  readonly isCertain: boolean
}

const quantization = /(^|[-_.])((ud|i1)-)?([it]?q\d(?![a-z\d])|b?fp?(16|32)|(mx|nv)fp4|\d{5}-of-).*/
/** Importance matrices and draft models come with a model, and are not other models. */
const companion = /^(imatrix|mtp|draft|eagle3|dflash)[-_.]|\.imatrix\.gguf$/i
/** Best first. F16 runs on every GPU, and F32 doubles the size for no gain. */
const precisions = [/(?<!b)fp?16/i, /bf16/i, /q8/i, /f32/i, /./]

/** Returns `gemma34bit` for mmproj-gemma-3-4b-it-f16.gguf, and an empty string for mmproj-model-f16.gguf. */
const stemOf = (path: string) =>
  nameOf(path)
    .toLowerCase()
    .replace(quantization, '')
    .replace(/mmproj|gguf|ggml|model|[-_. ]/g, '')

const modelStems = (paths: readonly string[]) =>
  new Set(
    paths
      .filter((one) => /\.gguf$/i.test(one) && !isProjector(one) && !companion.test(nameOf(one)))
      .map(stemOf),
  )

/** Whether all GGUF models among the paths are quantizations of the same one. */
export const hasOneModel = (paths: readonly string[]): boolean => modelStems(paths).size <= 1

/**
 * Returns the projectors that may belong to a model, best first, going by the names alone. They are in its directory, in
 * one above, or in a directory `mmproj` of those. A projector with the name of another model among the paths is left out.
 */
export function projectorsOf(model: string, paths: readonly string[]): ProjectorCandidate[] {
  const own = stemOf(model)
  const stems = modelStems(paths)
  return paths
    .filter((path) => isProjector(path) && isBelow(model, parentOf(path).replace(/(^|\/)mmproj$/i, '')))
    .map((path) => ({ path, stem: stemOf(path) }))
    .filter(({ stem }) => !stem || stem === own || !stems.has(stem))
    .map(({ path, stem }) => ({
      path,
      match: own.includes(stem) ? stem.length : -1,
      distance: Number(parentOf(path) !== parentOf(model)),
      precision: precisions.findIndex((one) => one.test(nameOf(path))),
    }))
    .sort((a, b) => b.match - a.match || a.distance - b.distance || a.precision - b.precision)
    .map(({ path, match }) => ({ path, isCertain: match > 0 || (match === 0 && stems.size <= 1) }))
}
