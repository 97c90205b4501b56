import type { ModelVersion } from '../../../contract/kinds/model.ts'
import type { HubImport, HubProgress } from '../../../contract/serving/hub.ts'
import type { Api } from '../../api/client.ts'
import { withRetry } from '../../api/retry.ts'

/** Imports a model from the Hugging Face Hub. The agent cancels the download soon after `signal` aborts. */
export async function importFromHub(
  api: Api,
  model: string,
  body: HubImport,
  { signal, onProgress }: { signal: AbortSignal; onProgress: (progress: HubProgress) => void },
): Promise<ModelVersion> {
  for (;;) {
    // About a minute, for a restart of the agent or an election.
    const progress = await withRetry(() => api.call('models.import', { params: { model }, body, signal }), {
      attempts: 12,
      signal,
    })
    onProgress(progress)
    if (progress.version) return progress.version
  }
}
