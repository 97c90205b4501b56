import type { Client } from '../../contract/api/client.ts'
import { message, render } from '../../contract/messages/hosts.ts'
import { HostError } from '../../client/host-error.ts'
import type { Host } from '../ssh/host.ts'
import { nodeOn } from './member.ts'
import { uploadDirectoryScript, removeScript } from './on-host.ts'

/** Runs a job with the saved login for the cluster with this ID. Throws if there is none. */
export type AskCluster = <T>(cluster: string, job: (client: Client) => Promise<T>) => Promise<T>

/**
 * Uninstalls the agent. With `data`, it also deletes the host's copy of the cluster data, so remove the node first
 * (`submarine node remove`), unless its installation never finished. Running tasks are not stopped. Throws HostError.
 */
export async function uninstall(
  host: Host,
  { data, ask }: { data: boolean; ask: AskCluster },
  onLine: (line: string) => void = () => undefined,
): Promise<void> {
  if (data) await leaveIfUnfinished(host, ask, onLine)
  const uploadDirectory = (await host.run(uploadDirectoryScript, { asUser: true })).out.trim()
  const script = removeScript(uploadDirectory || '/var/tmp/submarine-none', data)
  const { code, err } = await host.run(script, { onLine, timeoutMs: 300_000 })
  if (code !== 0)
    throw new HostError(
      'step_failed',
      message('uninstall.failed', { output: err.trim().split('\n').at(-1) ?? '' }),
    )
}

/** An interrupted join may already have added the node, which would stay in the cluster as unreachable. */
async function leaveIfUnfinished(host: Host, ask: AskCluster, warn: (line: string) => void): Promise<void> {
  const there = await nodeOn(host)
  if (!there?.unfinished) return
  await ask(there.cluster.id, async (client) => {
    const { items } = await client.call('nodes.list', {})
    if (items.length > 1 && items.some(({ id }) => id === there.node))
      await client.call('nodes.remove', { params: { node: there.node }, query: {} })
  }).catch(() =>
    warn(render(message('uninstall.stillMember', { node: there.name, cluster: there.cluster.name }))),
  )
}
