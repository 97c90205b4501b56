import type { Command } from 'commander'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { print } from '../../output/print.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'

export function bandwidthVerb(storage: Command, tool: Tool): void {
  verb(
    storage,
    'bandwidth',
    'Show or set the rate limit for background transfers\n\nIt applies to syncs, repairs and prefetching. Transfers that a job or a user waits for have no limit.',
  )
    .argument('[rate]', 'Bytes per second for each node, such as 50Mi, or "none"')
    .action((rate: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const limit = await (rate === undefined
          ? client.call('bandwidth.get', { query: {} })
          : client.call('bandwidth.set', {
              body: { background: rate === 'none' ? null : rate.replace(/\/s$/, '') },
            }))
        const text = limit.background ? `at most ${formatBytes(limit.background)}/s per node` : 'unlimited'
        print(tool.terminal, options.output, limit, () => `Background transfers: ${text}\n`)
      }),
    )
}
