import { failedWith } from '../../../contract/api/problem.ts'
import type { ModelVersion } from '../../../contract/kinds/model.ts'
import { parseHubMount, parseHubSource } from '../../../contract/serving/hub.ts'
import { importFromHub } from '../../connection/hub-import.ts'
import type { Connection } from '../../connection/open.ts'
import { ifMissing } from '../../failure.ts'
import { plain } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool } from '../../tool.ts'

/** Imports each `--model hf://…`, and returns the options with its version in its place. A dry run leaves it out. */
export async function withHubModels<Options extends CommonOptions & { model?: string[]; dryRun?: boolean }>(
  tool: Tool,
  options: Options,
): Promise<Options> {
  if (!options.model) return options
  const { terminal } = tool
  const mounts: string[] = []
  for (const given of options.model) {
    const hub = parseHubMount(given)
    if (!hub) mounts.push(given)
    else if (options.dryRun) terminal.err(`A real run would first import ${hub.source}.\n`)
    else {
      const { model, version, source } = await connected(tool, options, (connection) =>
        newestImport(terminal, connection, hub),
      )
      if (source.kind === 'hub')
        terminal.err(`${hub.source} is model ${model}@${version} (commit ${source.commit}).\n`)
      mounts.push(`${model}@${version}${hub.suffix}`)
    }
  }
  return { ...options, model: mounts }
}

/** Neither an outage of the hub nor a new commit that does not fit may fail a command that worked before. */
async function newestImport(
  terminal: Terminal,
  connection: Connection,
  hub: { name: string; source: string },
): Promise<ModelVersion> {
  try {
    return await importFromHub(terminal, connection, hub.name, { source: hub.source })
  } catch (error) {
    if (!failedWith(error, 'hub_failed', 'storage_quota_exceeded', 'disk_low')) throw error
    const { repository, revision, pattern } = parseHubSource(hub.source)
    const versions = await connection.client
      .call('models.versions', { params: { model: hub.name } })
      .catch(ifMissing)
    const earlier = versions?.items
      .toSorted((a, b) => b.version - a.version)
      .find(
        ({ source }) =>
          source.kind === 'hub' &&
          source.repository === repository &&
          (source.revision ?? 'main') === revision &&
          (source.path ?? '') === pattern,
      )
    if (!earlier) throw error
    terminal.err(`warning: Using the earlier import of ${hub.source}. ${plain(error.message)}\n`)
    return earlier
  }
}
