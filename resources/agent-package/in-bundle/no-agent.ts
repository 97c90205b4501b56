import { UsageError } from '../../../cli/failure.ts'

/** Replaces cli/load-agent.ts in the CLI that users install from a cluster. */
export function loadAgent(): Promise<never> {
  return Promise.reject(
    new UsageError(
      'This command needs the agent, which is not part of a CLI that was installed from a cluster.',
      'Run the command on a node, or install the agent package.',
    ),
  )
}
