import { existsSync } from 'node:fs'
import path from 'node:path'
import { ProblemError } from '../../../contract/api/problem.ts'
import { fieldErrors } from '../../../contract/api/problem-schema.ts'
import { parseDataUrl } from '../../../contract/data/url.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { refPattern } from '../../../contract/kinds/define.ts'
import { type ModelSource, type ModelVersion, ModelVersionFields } from '../../../contract/kinds/model.ts'
import { comparePaths } from '../../../contract/trees/path.ts'
import { importFromHub } from '../../connection/hub-import.ts'
import type { Connection } from '../../connection/open.ts'
import { UsageError } from '../../failure.ts'
import { collectingFiles } from '../../output/job-files.ts'
import { plain } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { scanModel, scanProjector } from '../../transfer/model-files.ts'
import { UploadCache } from '../../transfer/upload-cache.ts'
import { uploadEntries } from '../../transfer/upload.ts'

const largeModelBytes = 1024 ** 3

export interface RegisterContext {
  readonly terminal: Terminal
  readonly connection: Connection
}

/** Whether a source names local files: it is absolute, or starts with `./` or `../`. */
export const isLocalPath = (from: string): boolean => path.isAbsolute(from) || /^\.\.?([/\\]|$)/.test(from)

/** Matches the start of MLflow's URIs `runs:/RUN/PATH` and `models:/MODEL_ID`. */
export const loggedModelPrefix = /^(runs:\/|models:\/(?=m-[0-9a-f]{32}))/

/** Files that stay on the nodes: a host path, or an nfs:// URL. */
export interface HostSource {
  readonly url: string
}

/** Parses the value of --host-path. Throws UsageError. */
export function hostSource(url: string): HostSource {
  const parsed = /^(\/|nfs:)/.test(url) ? parseDataUrl(url) : { error: 'expected an absolute path' }
  if ('error' in parsed) throw new UsageError(`Invalid host path ${plain(url)}: ${parsed.error}.`)
  return { url }
}

/** Registers a version from a local or host path, `hf://…`, `runs:/…` or `EXPERIMENT[/PATH]`. Unchanged files return the latest version. */
export async function registerModel(
  context: RegisterContext,
  name: string,
  from: string | HostSource,
  fields: ModelVersionFields = {},
): Promise<ModelVersion> {
  // Validate first, so that a typing error does not cost an upload.
  if (!refPattern.test(name))
    throw new UsageError(
      `Invalid model name ${plain(name)}.`,
      'Use at most 63 letters, digits, ".", "_" and "-".',
    )
  const { error } = ModelVersionFields.safeParse(fields)
  if (error) throw new ProblemError('invalid_request', undefined, { errors: fieldErrors(error, []) })
  const { terminal, connection } = context
  if (typeof from !== 'string' || from.startsWith('nfs://')) {
    const body = { ...fields, from: typeof from === 'string' ? hostSource(from) : from }
    return connection.client.call('models.register', { params: { model: name }, body })
  }
  if (from.startsWith('hf://')) return importFromHub(terminal, connection, name, { ...fields, source: from })
  const local = path.resolve(terminal.cwd, from)
  const source = isLocalPath(from) ? await uploaded(context, local) : outputOf(from)
  const request = connection.client
    .call('models.register', { params: { model: name }, body: { ...fields, from: source } })
    .catch((problem: unknown) => {
      const isMissing = problem instanceof ProblemError && problem.code === 'not_found'
      if (!isMissing || isLocalPath(from) || !existsSync(local)) throw problem
      throw new ProblemError('not_found', problem.message, { hint: `For the local path, use ./${from}.` })
    })
  const version = await ('experiment' in source ? collectingFiles(terminal, request) : request)
  const run = runOf(version.source)
  if (run && 'experiment' in source)
    terminal.err(
      `Using the last logged model of ${plain(from)}, from run ${plain(run)}. To choose another run, use runs:/RUN_ID.\n`,
    )
  return version
}

/** Returns the name and ID of the run that a version comes from, if any. */
export function runOf(source: ModelSource): string | undefined {
  if (source.kind !== 'run' || !source.run) return undefined
  const name = source.logged_model ? source.run_name : source.name
  return name ? `${name} (${source.run})` : source.run
}

async function uploaded({ terminal, connection }: RegisterContext, local: string) {
  const cache = new UploadCache(terminal.env, `model ${local}`)
  if (!existsSync(local))
    throw new UsageError(
      `Cannot read ${plain(local)}: no such file or directory.`,
      'For a path on the nodes, use --host-path.',
    )
  const entries = [...scanModel(local), ...scanProjector(local, terminal.err)].sort((a, b) =>
    comparePaths(a.path, b.path),
  )
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  if (bytes >= largeModelBytes)
    terminal.err(
      `hint: This uploads ${formatBytes(bytes)}. If ${plain(local)} is on a node or on NFS, press Ctrl-C and name it with --host-path, which copies nothing.\n`,
    )
  return { upload: (await uploadEntries(terminal, connection, entries, cache)).sha256 }
}

function outputOf(from: string) {
  const [id = '', ...parts] = from
    .replace(loggedModelPrefix, '')
    .split('/')
    .filter((part) => part !== '' && part !== '.')
  return {
    ...(loggedModelPrefix.test(from) ? { run: id } : { experiment: id }),
    ...(parts.length ? { path: parts.join('/') } : {}),
  }
}
