import { message } from '../../contract/messages/hosts.ts'
import { HostError } from '../host-error.ts'
import type { Host } from '../ssh/host.ts'
import { uploadDirectoryScript, removeScript } from './on-host.ts'

/**
 * Uninstalls the agent. With `data`, it also deletes the host's copy of the cluster data, so remove the node first
 * (`submarine node remove`). Running tasks are not stopped. Throws HostError.
 */
export async function uninstall(
  host: Host,
  { data }: { data: boolean },
  onLine: (line: string) => void = () => undefined,
): Promise<void> {
  const uploadDirectory = (await host.run(uploadDirectoryScript, { asUser: true })).out.trim()
  const script = removeScript(uploadDirectory || '/var/tmp/submarine-none', data)
  const { code, err } = await host.run(script, { onLine, timeoutMs: 300_000 })
  if (code !== 0)
    throw new HostError(
      'step_failed',
      message('uninstall.failed', { output: err.trim().split('\n').at(-1) ?? '' }),
    )
}
