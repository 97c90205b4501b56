import { readFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import type { Transport } from '../../client/transport.ts'
import { type Client, createClient } from '../../contract/api/client.ts'
import { failedWith } from '../../contract/api/problem.ts'
import type { ModelVersion } from '../../contract/kinds/model.ts'
import type { HubImport } from '../../contract/serving/hub.ts'
import { StageProgress } from '../output/stage-progress.ts'
import type { Terminal } from '../terminal.ts'

/** How long to wait for the agent that has the partial files, in ms. */
const restartMs = 60_000

/** Has the agent download and register an hf:// source, with the user's token. Shows progress on stderr. */
export async function importFromHub(
  terminal: Terminal,
  { client, transport }: { client: Client; transport?: Transport },
  model: string,
  request: HubImport,
): Promise<ModelVersion> {
  const body = { ...request, token: await hubToken(terminal), hub: terminal.env.HF_ENDPOINT || undefined }
  const line = new StageProgress(terminal)
  const poll = (agent: Client) => agent.call('models.import', { params: { model }, body })
  try {
    for (let agent = client; ;) {
      const { bytes, total_bytes, replicated_bytes, rate_limited, version } = await poll(agent).catch(
        (error: unknown) => {
          if (agent === client || !failedWith(error, 'no_leader')) throw error
          return poll(client)
        },
      )
      if (version) return version
      if (rate_limited) line.update("Waiting for the hub's rate limit", bytes, total_bytes)
      else if (replicated_bytes === undefined) line.update('Downloading', bytes, total_bytes)
      else line.update('Storing a second copy', replicated_bytes, total_bytes)
      if (transport?.answering) agent = createClient(transport.sendTo(transport.answering, restartMs))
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
