import { type Actor, ProblemError, type WorkloadSpec } from '../../../contract/index.ts'
import type { HubImport, HubProgress } from '../../../contract/serving/hub.ts'
import { authorizePut } from '../../api/resources.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { recognize } from '../model/format.ts'
import { readDirectory } from '../model/inspect/directory.ts'
import type { ModelFiles } from '../model/inspect/files.ts'
import { profileOf } from '../model/inspect/hugging-face.ts'
import { type ServedModel, ggufProfile, mayBeDirectory, usesRuntime, withProfile } from './served-model.ts'
import { planOf } from './template.ts'
import { userOf } from '../../api/access/actors.ts'
import { reasonView } from '../../../contract/messages/cluster.ts'
import { checkRunnable } from '../../api/workloads/compute.ts'
import type { State } from '../../state/state.ts'

/**
 * Reads a model's small files on the hub, and throws the ProblemError that its deployment would throw after the download.
 * An adapter passes, because it is small and its base model is checked when that is imported. Returns the estimate, if there is one.
 */
export async function checkBeforeDownload(
  cluster: Cluster,
  actor: Actor,
  { source: title, endpoint, dry_run }: HubImport,
  files: ModelFiles,
): Promise<HubProgress['fit']> {
  if (!endpoint || !usesRuntime(endpoint)) return undefined
  const { name: ref, ...source } = endpoint
  const { id, before } = await authorizePut(cluster, actor, 'endpoint', ref, null)
  const owner = before?.owner ?? userOf(actor)
  const entries = [...files.sizes].map(([path, bytes]) => ({ path, bytes }))
  // Only the end of a .pt file shows whether it is TorchScript.
  const { format, file } = await recognize(entries, () => Promise.resolve(true))
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0)
  let model: ServedModel = { id: title, title, version: 0, format, file, bytes }
  if (format === 'gguf' && file !== null) model = withProfile(model, await ggufProfile(files, file, source))
  if (format === 'other' && entries.some(({ path }) => path.endsWith('.keras'))) return undefined
  // A checkpoint has .pt files too.
  const isAmbiguous = format === 'torchscript'
  const directory =
    mayBeDirectory(source, isAmbiguous ? { ...model, format: 'other' } : model) &&
    (await readDirectory(files))
  if (directory && directory.adapter) return undefined
  if (directory) model = withProfile({ ...model, format: 'transformers' }, profileOf(directory))
  try {
    const { runtime, spec, estimate } = planOf(cluster.state(), actor, {
      id,
      owner,
      team: null,
      source,
      model,
    })
    if (dry_run) checkSize(cluster.state(), spec, owner)
    const notes = estimate?.notes.map((text) => reasonView({ code: text.key, text })) ?? []
    return estimate && { runtime: runtime.name, memory: estimate.memory, notes }
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error
    const { code, message, errors, hint } = error
    throw new ProblemError(code, message, {
      ...(errors && { errors }),
      hint: `${hint} No weights were downloaded.`,
    })
  }
}

/** Throws ProblemError `never_fits` if no node or quota has the requested resources. The image is chosen only later. */
function checkSize(state: State, spec: WorkloadSpec, owner: string): void {
  try {
    checkRunnable(state, spec, owner, 'server')
  } catch (error) {
    if (!(error instanceof ProblemError) || error.errors?.[0]?.pointer !== '/roles/server/environment')
      throw error
  }
}
