import { z } from 'zod'
import { line } from '../grammar/text.ts'
import { Deployment } from '../kinds/endpoint.ts'
import { ModelVersion, ModelVersionFields } from '../kinds/model.ts'
import { nameOf } from '../trees/path.ts'
import { Reason } from '../api/reason.ts'
import { MemoryEstimate } from './memory.ts'

export const defaultHub = 'https://huggingface.co'

const name = '\\w[\\w.-]{0,95}'
const source = new RegExp(
  `^hf://(${name}/${name}|${name}(?=@|$))(?:@(refs/pr/\\d+|\\w[\\w.+-]{0,99}))?(?:/(.*))?$`,
)

/** Files of a model repository on the Hugging Face Hub. */
export const HubSource = line(500)
  .regex(source, 'expected hf://ORG/REPO, optionally followed by @REVISION and /PATH')
  .describe('hf://ORG/REPO[@REVISION][/PATH]. PATH is a file, a directory, or a pattern with `*`.')

/** Splits a valid `HubSource`. `pattern` is empty for the whole repository. */
export function parseHubSource(text: string): { repository: string; revision: string; pattern: string } {
  const [, repository = '', revision = 'main', pattern = ''] = source.exec(text) ?? []
  return { repository, revision, pattern: pattern.replace(/\/$/, '') }
}

/** Splits `hf://SOURCE[:TARGET]`, and names a model after the repository. Returns undefined for any other text. */
export function parseHubMount(text: string): { source: string; name: string; suffix: string } | undefined {
  const source = text.split(':', 2).join(':')
  if (!HubSource.safeParse(source).success) return undefined
  const name = nameOf(parseHubSource(source).repository).slice(0, 63)
  return { source, name: name.replace(/^[._-]{1,63}|[._-]{1,63}$/g, ''), suffix: text.slice(source.length) }
}

/**
 * Converts `ORG/REPO`, or the address of a model's page, directory or file, to a `HubSource`. `:QUANT` selects a GGUF file, as
 * in llama.cpp and Ollama. Returns undefined for any other text.
 */
export function hubSourceOf(text: string): string | undefined {
  const prefix = /^hf:\/\/|^(https?:\/\/)?(www\.)?(huggingface|hf)\.co\/(models\/)?/
  const rest = text
    .trim()
    .replace(prefix, '')
    .replace(/[?#].*/, '')
    .replace(/\/$/, '')
  const found = `hf://${rest}`
    .replace(
      /^(hf:\/\/[^/]+(?:\/[^/]+)??)\/(?:blob|resolve|tree)\/(refs%2Fpr%2F\d+|[^/]+)/,
      (_, model: string, revision: string) => `${model}@${revision.replaceAll('%2F', '/')}`,
    )
    .replace(/^(hf:\/\/[^/]+\/[^/]+):(\w[\w-]*)$/, '$1/*$2*')
  const isAddress = prefix.test(text.trim())
  // A bare name is a registered model, and a host of another site has a dot.
  const isId = /^[\w-]+\/./.test(rest)
  return (isAddress || isId) && HubSource.safeParse(found).success ? found : undefined
}

export const HubImport = ModelVersionFields.extend({
  source: HubSource,
  token: z
    .string()
    .regex(/^[!-~]{1,4096}$/, 'expected a Hugging Face token')
    .optional()
    .describe('Your token, for a gated or private model. It is not stored.'),
  hub: line(500)
    .optional()
    .describe("The hub that you expect. If the agent's HF_ENDPOINT is another, the import is refused."),
  endpoint: Deployment.extend({ name: line(127) })
    .optional()
    .describe(
      'The endpoint that the model is meant for. If it could not serve the model, no weights are downloaded.',
    ),
  dry_run: z
    .boolean()
    .optional()
    .describe('Only list the files and check `endpoint`. The first response is the result.'),
}).meta({ id: 'HubImport' })
export type HubImport = z.output<typeof HubImport>

export const HubProgress = z.object({
  bytes: z.int().describe('Bytes downloaded so far.'),
  total_bytes: z.int().describe('0 until the files have been listed.'),
  bytes_per_second: z.int().optional().describe('The recent rate of the download.'),
  rate_limited: z.boolean().optional().describe('The hub has told the agent to wait.'),
  replicated_bytes: z
    .int()
    .optional()
    .describe('Bytes that have a second copy. Set once all files are downloaded.'),
  version: ModelVersion.nullable(),
  fit: z
    .object({ runtime: z.string(), memory: MemoryEstimate, notes: z.array(Reason) })
    .optional()
    .describe(
      'After a dry run: how the endpoint would serve the model, unless only its weights can show that.',
    ),
})
export type HubProgress = z.output<typeof HubProgress>
