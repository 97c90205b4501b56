// Reads a directory that Transformers, sentence-transformers, timm or PEFT has saved.
import { parseUntrustedJson, quoteNonFinite } from '../../../../contract/api/untrusted-json.ts'
import { ProblemError } from '../../../../contract/index.ts'
import { nameOf, parentOf } from '../../../../contract/trees/path.ts'
import type { ModelFiles } from './files.ts'

export type Fields = Readonly<Record<string, unknown>>

export interface ModelDirectory {
  /** Empty for the top level. */
  readonly path: string
  /** The size of the weights, without optimizer state, other checkpoints and copies in other formats. */
  readonly bytes: number
  readonly config: Fields
  readonly adapter: Fields | undefined
  /** The classes of a sentence-transformers model's modules. */
  readonly modules: readonly string[]
  /** The kind of sentence-transformers model, such as `CrossEncoder`. */
  readonly encoder: string
  readonly pipelineTag: string
  readonly chatTemplate: string
  readonly hasProcessor: boolean
  /** The name or path of the model that this one was trained from. Empty if unknown. */
  readonly base: string
}

/** A config.json can list 20,000 labels twice, and a tokenizer_config.json several thousand special tokens. */
const mostJsonBytes = 4 * 1024 ** 2
const mostJsonValues = 200_000
const mostTextBytes = 256 * 1024
/** Weight formats, in the order in which the libraries look for them. */
const weightFiles = [
  /^adapter_model\.safetensors$/,
  /^adapter_model\.bin$/,
  /^model(-\d+-of-\d+)?\.safetensors$/,
  /^(?!optimizer).*\.safetensors$/,
  /^pytorch_model(-\d+-of-\d+)?\.bin$/,
]
const processorFile =
  /^((pre)?processor_config\.json|tokenizer\.json|tekken\.json|vocab\.(txt|json)|tokenizer_config\.json|.*\.model)$/

export const fieldsOf = (value: unknown): Fields =>
  value && typeof value === 'object' ? (value as Fields) : {}
/** Returns a name that is safe to show and to compare, or an empty string. */
export const nameIn = (value: unknown): string =>
  typeof value === 'string' && /^[\w./@+~-]{1,250}$/.test(value) ? value : ''

const invalid = (message: string, hint: string) =>
  new ProblemError('invalid_spec', undefined, { errors: [{ pointer: '/model', message }], hint })

/** Returns the directory with the final model, or else the last checkpoint. Throws if there are several models. */
function findDirectory(paths: readonly string[]): string | undefined {
  const weighted = new Set(paths.filter((path) => /\.(safetensors|bin)$/.test(path)).map(parentOf))
  const all = paths.flatMap((path) =>
    /^(adapter_)?config\.json$/.test(nameOf(path)) && weighted.has(parentOf(path))
      ? [parentOf(path)]
      : nameOf(path) === 'modules.json' && weighted.size
        ? [parentOf(path)]
        : [],
  )
  const stepOf = (path: string) => Number(/(?:^|\/)checkpoint-(\d+)(\/|$)/.exec(path)?.[1] ?? 2 ** 50)
  const depthOf = (path: string) => (path ? path.split('/').length : 0)
  const order = (a: string, b: string) => Math.sign(stepOf(b) - stepOf(a)) || depthOf(a) - depthOf(b)
  const [first, second] = [...new Set(all)].sort(order)
  if (first === undefined || second === undefined || order(first, second)) return first
  throw invalid(
    `the files contain several models, such as ${nameIn(first)} and ${nameIn(second)}`,
    'Serve the directory of one of them.',
  )
}

async function readJson(files: ModelFiles, path: string): Promise<unknown> {
  if (!files.sizes.has(path)) return undefined
  const text = (await files.read(path, mostJsonBytes)).toString()
  try {
    return parseUntrustedJson(quoteNonFinite(text), mostJsonValues)
  } catch {
    throw invalid(`${nameOf(path)} is not valid JSON, or is too large`, 'Save or download the model again.')
  }
}

/** Returns a plain value, or the first item of a list, from a README's front matter. */
function cardValue(readme: string, key: string): string {
  const front = readme.startsWith('---') ? (readme.split(/^---/m, 2)[1] ?? '') : ''
  return nameIn(new RegExp(`^${key}:\\s{0,9}(?:- )?["']?([\\w./-]{1,250})`, 'm').exec(front)?.[1])
}

/** Returns undefined if the files have no such directory. Throws ProblemError `invalid_spec` if they are unusable. */
export async function readDirectory(files: ModelFiles): Promise<ModelDirectory | undefined> {
  if (files.sizes.has('model_index.json'))
    throw invalid(
      'no built-in runtime serves Diffusers pipelines',
      'Use --script with a Python file that defines load() and predict().',
    )
  const path = findDirectory([...files.sizes.keys()])
  if (path === undefined) return undefined
  const at = (...parts: string[]) => [path, ...parts].filter(Boolean).join('/')
  const json = (...parts: string[]) => readJson(files, at(...parts))
  const text = async (name: string) => (await files.read(at(name), mostTextBytes)).toString()
  const modules = Object.values(fieldsOf(await json('modules.json')))
    .slice(0, 16)
    .map(fieldsOf)
  const main = nameIn(modules[0]?.['path'])
  const config = fieldsOf(await json(main, 'config.json'))
  const adapter = await json(main, 'adapter_config.json').then((found) =>
    found ? fieldsOf(found) : undefined,
  )
  const readme = await text('README.md')
  const template =
    (await text('chat_template.jinja')) ||
    (await text('chat_template.json')) ||
    fieldsOf(await json(main, 'tokenizer_config.json'))['chat_template']
  const namesIn = (directory: string) =>
    [...files.sizes].flatMap(([file, size]) =>
      parentOf(file) === directory ? [{ name: nameOf(file), size }] : [],
    )
  const weights = [...new Set([path, ...modules.map((one) => at(nameIn(one['path'])))])]
    .map(namesIn)
    .flatMap(
      (all) =>
        weightFiles.map((kind) => all.filter(({ name }) => kind.test(name))).find((one) => one.length) ?? [],
    )
  const revision = nameIn(adapter?.['revision'])
  const base = nameIn(adapter ? adapter['base_model_name_or_path'] : config['_name_or_path'])
  return {
    path,
    bytes: weights.reduce((sum, { size }) => sum + size, 0),
    config,
    adapter,
    modules: modules.map((one) => nameIn(one['type'])),
    encoder: nameIn(fieldsOf(await json('config_sentence_transformers.json'))['model_type']),
    pipelineTag: cardValue(readme, 'pipeline_tag'),
    chatTemplate: template ? JSON.stringify(template).slice(0, mostTextBytes) : '',
    hasProcessor:
      'pretrained_cfg' in config || namesIn(at(main)).some(({ name }) => processorFile.test(name)),
    base:
      base && revision && revision !== 'main'
        ? `${base}@${revision}`
        : base || cardValue(readme, 'base_model'),
  }
}
