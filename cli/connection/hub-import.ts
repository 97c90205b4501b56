import { readFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Client } from '../../contract/api/client.ts'
import type { ModelVersion } from '../../contract/kinds/model.ts'
import type { HubImport } from '../../contract/serving/hub.ts'
import { ProgressLine } from '../output/progress.ts'
import type { Terminal } from '../terminal.ts'

/** Has the agent download and register an hf:// source, with the user's token. Shows progress on stderr. */
export async function importFromHub(
  terminal: Terminal,
  client: Client,
  model: string,
  request: HubImport,
): Promise<ModelVersion> {
  const body = { ...request, token: await hubToken(terminal), hub: terminal.env.HF_ENDPOINT || undefined }
  const line = new ProgressLine(terminal, 'Downloading')
  try {
    for (;;) {
      const { bytes, total_bytes, version } = await client.call('models.import', { params: { model }, body })
      if (version) return version
      line.update(bytes, total_bytes)
    }
  } finally {
    line.clear()
  }
}

/** Looks where huggingface_hub does: https://huggingface.co/docs/huggingface_hub/package_reference/environment_variables */
export async function hubToken({ env }: Terminal): Promise<string | undefined> {
  const cache = env.XDG_CACHE_HOME || path.join(env.HOME ?? os.homedir(), '.cache')
  const file = env.HF_TOKEN_PATH || path.join(env.HF_HOME || path.join(cache, 'huggingface'), 'token')
  return (env.HF_TOKEN || (await readFile(file, 'utf8').catch(() => ''))).trim() || undefined
}
