import { z } from 'zod'
import { line } from '../grammar/text.ts'
import { Deployment } from '../kinds/endpoint.ts'
import { ModelVersion, ModelVersionFields } from '../kinds/model.ts'
import { nameOf } from '../trees/path.ts'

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
})
export type HubProgress = z.output<typeof HubProgress>
