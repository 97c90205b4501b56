import { type Command, Option } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { fieldErrors } from '../../../contract/api/problem-schema.ts'
import { type Code, FetchRequest } from '../../../contract/data/sources.ts'
import { type ExperimentInput, parseSpec } from '../../../contract/workload/spec.ts'
import { ProgressLine } from '../../output/progress.ts'
import { plain } from '../../output/table.ts'
import { withFields } from '../../code-upload/upload.ts'
import type { Terminal } from '../../terminal.ts'
import { repeated } from '../options.ts'
import { datasetOption } from '../schema-options.ts'
import { pickFields, unwrap } from '../../../contract/flows/document.ts'

export interface DataOptions {
  git?: string
  archive?: string
  dataset?: string[]
  storage?: string[]
}

/** Adds the options that fetch code instead of uploading it. */
export const codeOptions = (command: Command): Command =>
  command
    .addOption(
      new Option(
        '--git <url[#ref]>',
        'Use a git repository as the code, at a branch, tag or commit',
      ).conflicts('code'),
    )
    .addOption(
      new Option(
        '--archive <url>',
        'Use a tar or zip file as the code: s3://, hdfs://, abfs://, nfs://, https:// or a host path',
      ).conflicts(['git', 'code']),
    )

export const dataOptions = (command: Command): Command =>
  command
    .option(
      '--dataset <name[@version][:target]>',
      'Mount a dataset read-only, by default at /datasets/NAME (repeatable)',
      datasetOption,
    )
    .option('--storage <name>', 'Use a storage with your credentials (repeatable)', repeated)

export function codeOf({ git, archive }: DataOptions): Code | undefined {
  if (git !== undefined) return { sync_mode: 'git', url: git }
  return archive === undefined ? undefined : { url: archive }
}

/** Converts the specified options to spec fields. */
export const dataFieldsOf = (options: DataOptions) => ({
  ...(codeOf(options) && { code: codeOf(options) }),
  ...(options.dataset && { datasets: options.dataset }),
  ...(options.storage && { storages: options.storage }),
})

/** Has the cluster download code or an artifact, and shows the progress on stderr. */
export async function download(terminal: Terminal, client: Client, body: FetchRequest): Promise<Code> {
  const { error } = FetchRequest.safeParse(body)
  if (error) throw new ProblemError('invalid_spec', undefined, { errors: fieldErrors(error, []) })
  const line = new ProgressLine(terminal, 'Fetching')
  try {
    for (;;) {
      const { bytes, code } = await client.call('downloads.create', { body })
      if (!code) line.update(bytes)
      else {
        line.clear()
        const version = code.git
          ? `commit ${code.git.commit.slice(0, 12)}`
          : `SHA-256 ${code.sha256?.slice(0, 12)}`
        if (code.url) terminal.err(`Fetched ${plain(code.url)} (${plain(version)}).\n`)
        return code
      }
    }
  } finally {
    line.clear()
  }
}

/** Fetches the URLs of a valid spec. A submission would do the same, but without progress and within one request. */
export async function withDownloads(
  terminal: Terminal,
  client: Client,
  input: ExperimentInput,
): Promise<ExperimentInput> {
  const files = pickFields(unwrap(input).document, ['code', 'localize_artifacts', 'storages'])
  const parsed = parseSpec({ name: 'files', command: 'true', ...files })
  // In a sweep, a URL can differ for each trial.
  if ('errors' in parsed || JSON.stringify(files).includes('{{')) return input
  const { code, localize_artifacts } = parsed.spec
  const storages = parsed.spec.storages?.map(({ storage }) => storage)
  const fetched = code && !code.upload ? { code: await download(terminal, client, { code, storages }) } : {}
  const artifacts = []
  for (const one of localize_artifacts ?? [])
    artifacts.push({
      ...one,
      upload: (await download(terminal, client, { artifact: one.url, storages })).upload,
    })
  return withFields(input, { ...fetched, ...(localize_artifacts && { localize_artifacts: artifacts }) })
}
