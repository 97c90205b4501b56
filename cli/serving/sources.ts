import { existsSync, statSync } from 'node:fs'
import { realpath } from 'node:fs/promises'
import path from 'node:path'
import type { Client } from '../../contract/api/client.ts'
import { ModelRef, splitModelRef } from '../../contract/kinds/model.ts'
import { parseHubSource } from '../../contract/serving/hub.ts'
import { encodeName } from '../../contract/trees/path.ts'
import { UsageError, ifMissing } from '../failure.ts'
import {
  type HostSource,
  hostSource,
  isLocalPath,
  loggedModelPrefix,
} from '../commands/serving/register-model.ts'
import { listDirectory, type Listing } from '../code-upload/listing.ts'
import { showListing } from '../code-upload/notices.ts'
import type { Terminal } from '../terminal.ts'
import { nameFrom } from '../commands/experiments/run.ts'

/** A registered model (`ref`), or a source to register under `name` (`from`). A local source is an absolute path. */
export type ModelSource = { name: string } & (
  { ref: string; from?: never } | { from: string | HostSource; ref?: never }
)

/** Names a model on the nodes after its file, directory or repository. Ollama's files have only a digest. */
export function hostModelSource(from: HostSource, endpoint?: string): ModelSource {
  const name = path.posix
    .basename(from.url.replace(/\/(snapshots\/[0-9a-f]{40}|checkpoint-\d+)\/?$/, ''))
    .replace(/^models--(.*?--)?|(-\d{5}-of-\d{5})?\.[a-z]+$/g, '')
  return { name: nameFrom(name.startsWith('sha256-') ? (endpoint ?? name.slice(0, 19)) : name), from }
}

/**
 * Resolves the argument of `submarine serve`. The output of a run has no name of its own, so it is named after the
 * `endpoint`, if given. Throws UsageError if the argument is ambiguous.
 */
export async function findModelSource(
  { cwd }: Terminal,
  client: Client,
  given: string,
  endpoint?: string,
): Promise<ModelSource> {
  if (given.startsWith('hf://')) return { name: nameFrom(parseHubSource(given).repository), from: given }
  if (given.startsWith('nfs://')) return hostModelSource(hostSource(given), endpoint)
  if (loggedModelPrefix.test(given))
    return {
      name:
        endpoint ?? nameFrom(`model-${given.replace(loggedModelPrefix, '').replace(/^m-/, '').slice(0, 8)}`),
      from: given,
    }
  if (given.startsWith('models:/')) {
    const ref = given.slice('models:/'.length).replace(/\/(\d+|latest)$/, '@$1')
    return { name: path.posix.basename(splitModelRef(ref).model), ref }
  }
  const local = path.resolve(cwd, given)
  const isLocal = isLocalPath(given) || existsSync(local)
  const { model } = splitModelRef(given)
  const isRef = ModelRef.safeParse(given).success
  const isRegistered = isRef && (await client.call('models.get', { params: { model } }).catch(ifMissing))
  if (isRegistered && isLocal)
    throw new UsageError(
      `${given} is both a local path and a registered model.`,
      `Use ./${given} for the files, or ${model}@${isRegistered.latest?.version ?? 1} for the model.`,
    )
  if (isLocal) {
    const isFile = statSync(local, { throwIfNoEntry: false })?.isFile()
    // Every Trainer run has checkpoints of these names.
    const named = isFile ? path.parse(local).name : local.replace(/[/\\]checkpoint-\d+$/, '')
    return { name: nameFrom(named), from: local }
  }
  const isOutput = !isRegistered && given.includes('/') && !(isRef && given.includes('@'))
  if (isOutput) return { name: endpoint ?? nameFrom(given.split('/')[0] ?? ''), from: given }
  return { name: path.posix.basename(model), ref: given }
}

const projectFile = /\.(toml|lock|cfg|txt|in|ya?ml|md|rst|python-version)$|^LICEN[CS]E/

/** Lists the code to upload, without the files of a local model. Throws UsageError if the script is not included. */
export async function listCode(
  terminal: Terminal,
  directory: string,
  script: string | undefined,
  model: ModelSource['from'],
  options: { forceUpload?: boolean; output: string },
): Promise<Listing> {
  const all = await listDirectory(terminal, directory, options.forceUpload)
  const local =
    typeof model === 'string' && path.isAbsolute(model) ? await realpath(model).catch(() => model) : undefined
  const prefix = local && `${encodeName(path.relative(all.root, local).replaceAll(path.sep, '/'))}/`
  // The script and its modules may be in the model's directory, and so may the files that install the project.
  const isCode = (at: string) => at.endsWith('.py') || (prefix === '/' && projectFile.test(at))
  const isModel = (at: string) => !!prefix && (prefix === '/' || `${at}/`.startsWith(prefix)) && !isCode(at)
  const entries = all.entries.filter((entry) => entry.type === 'directory' || !isModel(entry.path))
  if (script && !entries.some((entry) => entry.path === encodeName(script)))
    throw new UsageError(
      `Script ${script} not found in ${all.root}.`,
      'Check the path, and that no .gitignore or .submarineignore file excludes the script.',
    )
  const listing = { ...all, entries, ignored: all.ignored.filter((one) => !isModel(one.path)) }
  showListing(terminal, listing, options)
  return listing
}
