import { buffer } from 'node:stream/consumers'
import { setImmediate } from 'node:timers/promises'
import { isProjector } from '../../../contract/hub/projectors.ts'
import { ggufShard } from '../../../contract/hub/selection.ts'
import { ProblemError, type TreeEntry } from '../../../contract/index.ts'
import type { ModelVersion } from '../../../contract/kinds/model.ts'
import { nameOf } from '../../../contract/trees/path.ts'
import type { TreeView } from '../../store/trees/view.ts'

/** The files of a version, in the cluster's storage or on a host path. */
export type ModelView = Pick<TreeView, 'list' | 'find'> & {
  readonly content: Pick<TreeView['content'], 'read'>
}

type Detected = Pick<ModelVersion, 'format' | 'file'>
/** A format, and the files that hold the weights. */
type Candidate<File> = Detected & { readonly weights: readonly File[] }
type Sized = Pick<TreeEntry, 'path' | 'bytes'>

const mostEntries = 2000
const mostSymlinks = 200
/** The index of a mixture of experts can list 100,000 tensors, so it is scanned in slices. */
const maxIndexBytes = 32 * 1024 ** 2
const sliceBytes = 256 * 1024
const weightFile = /\.(gguf|safetensors|bin|onnx|pkl|pickle|joblib|skops|pt|pth|torchscript|ckpt|h5|plan)$/i

const invalid = (detail: string, hint: string) => new ProblemError('invalid_request', detail, { hint })

/**
 * Recognizes a model's format from its file names and a few bytes of its weights, which are never loaded. If several
 * files could be the model, it prefers the top level, then the name `model.*`, then the largest file.
 * Throws ProblemError `invalid_request` if the model is empty or its weights are evidently unusable.
 */
export async function detectFormat(view: ModelView): Promise<Detected> {
  const files = await filesOf(view)
  const { weights, ...detected } = await recognize(files, (entry) => isTorchScript(view, entry))
  if (detected.format === 'other') await refuseOllamaStore(view, files)
  // Only an empty or tiny file is read, so large models cost nothing here.
  for (const entry of weights.filter(({ bytes }) => bytes < 1024).slice(0, 16)) {
    if (entry.bytes === 0) throw invalid(`${entry.path} is empty.`, 'Save or download the model again.')
    if ((await head(view, entry)).startsWith('version https://git-lfs'))
      throw invalid(
        `${entry.path} is a Git LFS pointer, not the file itself.`,
        'Run `git lfs pull`, or register the model from hf://ORG/REPO.',
      )
  }
  if (detected.format === 'gguf') await checkGguf(view, weights)
  if (detected.format === 'transformers') await checkShards(view, weights)
  // Ollama names its GGUF files by their digest.
  if (
    detected.format === 'other' &&
    detected.file &&
    weights[0] &&
    (await head(view, weights[0])).startsWith('GGUF')
  )
    return { ...detected, format: 'gguf' }
  return detected
}

/** Returns the files nearest to the top level. */
export async function filesOf(view: ModelView): Promise<TreeEntry[]> {
  const files: TreeEntry[] = []
  const directories = ['']
  let entries = 0
  let symlinks = 0
  for (const directory of directories)
    for await (const { entry } of view.list(directory, { childrenOnly: true })) {
      if (++entries > mostEntries) return files
      if (nameOf(entry.path).startsWith('.')) continue
      if (entry.type === 'directory') directories.push(entry.path)
      const file =
        entry.type === 'symlink' && ++symlinks <= mostSymlinks ? await view.find(entry.path) : entry
      if (file?.type === 'file') files.push(file)
    }
  if (files.some(({ bytes }) => bytes > 0)) return files
  throw invalid(
    'The model is empty.',
    symlinks ? 'Its symlinks point outside its directory. Copy it with `cp -rL` first.' : 'Check the path.',
  )
}

function ranked<File extends Sized>(files: readonly File[]): File[] {
  const rank = ({ path }: File) => 2 * path.split('/').length - Number(/^model\.\w+$/.test(nameOf(path)))
  return files.toSorted((a, b) => rank(a) - rank(b) || b.bytes - a.bytes)
}

/** Returns the format that the names of the files suggest. */
export async function recognize<File extends Sized>(
  all: readonly File[],
  isScripted: (file: File) => Promise<boolean>,
): Promise<Candidate<File>> {
  const files = ranked(all)
  const matching = (pattern: RegExp) => files.filter(({ path }) => pattern.test(path))
  const single = (format: Detected['format'], entry: File) => ({
    format,
    file: entry.path,
    weights: [entry],
  })
  const weights = matching(weightFile)
  if (matching(/^MLmodel$/).length) return { format: 'mlflow', file: null, weights }
  if (matching(/^[^/]+\/config\.pbtxt$/).length) return { format: 'triton', file: null, weights }

  const gguf = matching(/\.gguf$/i).find(({ path }) => !isProjector(path))
  if (gguf) {
    const stem = (path: string) => path.replace(ggufShard, '-')
    const shards = files.filter(({ path }) => stem(path) === stem(gguf.path))
    return { format: 'gguf', file: gguf.path.replace(ggufShard, '-00001-of-$2.gguf'), weights: shards }
  }
  const tensors = [/^[^/]+\.safetensors$/, /^pytorch_model[^/]*\.bin$/]
    .map(matching)
    .find((all) => all.length)
  if (tensors && matching(/^config\.json$/).length)
    return { format: 'transformers', file: null, weights: tensors }

  const adapter = matching(/^adapter_model\.(safetensors|bin)$/)
  if (adapter.length && matching(/^adapter_config\.json$/).length)
    return { format: 'transformers', file: null, weights: adapter }

  const [onnx] = matching(/\.onnx$/i)
  if (onnx) return single('onnx', onnx)
  // Next to PyTorch weights, a pickle is usually a vocabulary or a scaler.
  const [torch] = matching(/\.(pt|pth|torchscript)$/i)
  const [pickle] = torch ? [] : matching(/\.(pkl|pickle|joblib|skops)$/i)
  if (pickle) return single('sklearn', pickle)
  const only = files.length === 1 ? files[0] : undefined
  for (const entry of only ? [only] : matching(/\.(pt|pth|torchscript)$/i).slice(0, 16))
    if (await isScripted(entry)) return single('torchscript', entry)
  return only ? single('other', only) : { format: 'other', file: null, weights }
}

/** Ollama's store has a manifest for each model, which names its GGUF file among the blobs. */
async function refuseOllamaStore(view: ModelView, files: readonly TreeEntry[]): Promise<void> {
  const manifests = files.filter(
    ({ path, bytes }) => bytes > 0 && bytes < 8192 && (files.length === 1 || /(^|\/)manifests\//.test(path)),
  )
  const models: string[] = []
  for (const entry of manifests.slice(0, 10)) {
    const text = (await buffer(view.content.read(entry, { start: 0, end: entry.bytes - 1 }))).toString()
    const digest = /vnd\.ollama\.image\.model"[^{}]*?sha256:([\da-f]{64})/.exec(text)?.[1]
    if (digest) models.push(`blobs/sha256-${digest} for ${entry.path.split('/').slice(-2).join(':')}`)
  }
  if (models.length)
    throw invalid(
      "This is Ollama's store or one of its manifests, not a model's weights.",
      `Register one GGUF file of the store: ${models.join(', ')}.`,
    )
}

const missingShard = (name: string, total: number) =>
  invalid(
    `${name} is missing. The model has ${total} shards.`,
    'Finish the download, and register the directory that contains all shards.',
  )

/** Only the index is reliable: some models number their shards from 0, or have fewer than their names say. */
async function checkShards(view: ModelView, weights: readonly TreeEntry[]): Promise<void> {
  const present = new Set(weights.map(({ path }) => path))
  const whole = weights[0]?.path.endsWith('.bin') ? 'pytorch_model.bin' : 'model.safetensors'
  if (present.has(whole)) return
  const index = await view.find(`${whole}.index.json`)
  if (!index?.bytes) {
    const [shard, total] = /^.*-\d+-of-(\d+)\.\w+$/.exec(weights[0]?.path ?? '') ?? []
    if (present.size < Number(total))
      throw invalid(
        `${shard} is one of ${Number(total)} shards, but the model has only ${present.size}.`,
        'Finish the download.',
      )
    return
  }
  const data = await buffer(
    view.content.read(index, { start: 0, end: Math.min(index.bytes, maxIndexBytes) - 1 }),
  )
  const listed = new Set<string>()
  for (let at = 0; at < data.length && listed.size < mostEntries; at += sliceBytes) {
    const text = data.toString('latin1', at, at + sliceBytes + 300)
    for (const [, name = ''] of text.matchAll(/: ?"([\w.-]{1,250}\.(?:safetensors|bin))"/g)) listed.add(name)
    await setImmediate()
  }
  // A converted model often keeps the index of the original, which names none of its files.
  if (listed.isDisjointFrom(present)) return
  for (const name of listed.difference(present))
    if (!(await view.find(name))) throw missingShard(name, listed.size)
}

async function checkGguf(view: ModelView, shards: readonly TreeEntry[]): Promise<void> {
  const [first] = shards
  if (!first) return
  const expected = Number(ggufShard.exec(first.path)?.[2] ?? 1)
  const present = new Set(shards.map(({ path }) => path.toLowerCase()))
  for (let at = 1; at <= expected; at++) {
    const name = first.path.replace(ggufShard, `-${String(at).padStart(5, '0')}-of-$2.gguf`)
    if (!present.has(name.toLowerCase())) throw missingShard(name, expected)
  }
  if (!(await head(view, first)).startsWith('GGUF'))
    throw invalid(`${first.path} is not a GGUF file.`, 'The file is corrupt. Download or convert it again.')
}

/** `torch.save` also writes a zip file, but without constants.pkl. A zip file lists its members at its end. */
async function isTorchScript(view: ModelView, entry: TreeEntry): Promise<boolean> {
  if (!(await head(view, entry)).startsWith('PK')) return false
  const tail = { start: Math.max(0, entry.bytes - 256 * 1024), end: entry.bytes - 1 }
  return (await buffer(view.content.read(entry, tail))).includes('/constants.pkl')
}

const head = async (view: ModelView, entry: TreeEntry): Promise<string> =>
  (await buffer(view.content.read(entry, { start: 0, end: Math.min(entry.bytes, 32) - 1 }))).toString(
    'latin1',
  )
