import type { Command } from 'commander'
import { print } from '../../output/print.ts'
import { properties } from '../../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { integerOption } from '../options.ts'

export function monitoringVerbs(cluster: Command, tool: Tool): void {
  verb(cluster, 'monitor-token', 'Create a token that lets Prometheus scrape metrics from every agent')
    .option('--days <n>', 'Number of days until the token expires', integerOption(1, 3650), 365)
    .option('--revoke', 'Revoke all monitor tokens instead of creating one')
    .action((options: CommonOptions & { days: number; revoke?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        if (options.revoke) {
          await client.call('monitorTokens.revoke', {})
          return print(tool.terminal, options.output, { revoked: true }, () => 'All monitor tokens revoked\n')
        }
        const created = await client.call('monitorTokens.create', { query: { days: options.days } })
        return print(tool.terminal, options.output, created, () =>
          properties([
            ['token', created.token],
            ['expires', created.expires_at],
          ]),
        )
      }),
    )
}
