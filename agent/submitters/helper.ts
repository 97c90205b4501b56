import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { shippedFiles } from '../daemon/shipped-files.ts'
import type { ComputeRow } from '../state/scheduling/computes.ts'
import { type State, theCluster } from '../state/state.ts'
import type { Helper } from '../../contract/submitter.ts'
import { serversOf } from '../state/tasks/servers.ts'

/** Returns the files that tell a helper where the agents are and how to verify them. */
export function agentFiles(state: State, { agent_urls }: ComputeRow['spec']): Helper['files'] {
  const own = state.cluster.get(theCluster)
  const addresses = [...serversOf(state).values()].map(({ address }) => `https://${address}`).sort()
  return {
    'agents.json': JSON.stringify(agent_urls.length ? agent_urls : addresses),
    'ca.pem': [own?.ca, own?.former_ca].filter(Boolean).join('\n'),
  }
}

export async function helperOf(state: State, spec: ComputeRow['spec']): Promise<Helper> {
  const files = { ...agentFiles(state, spec) }
  for (const name of await readdir(shippedFiles.remoteHelper))
    if (/\.(mjs|sh)$/.test(name))
      files[name] = await readFile(path.join(shippedFiles.remoteHelper, name), 'utf8')
  return { files }
}
