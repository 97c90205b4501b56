import { type Command, Option } from 'commander'
import type { Sharing } from '../../contract/api/sharing.ts'
import { type Level, levels, visibilities, type Visibility } from '../../contract/api/permission.ts'
import { UsageError } from '../failure.ts'
import { print } from '../output/print.ts'
import { plain } from '../output/table.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { sharedWith } from './options.ts'
import { findExperiment } from './experiments/resolve.ts'

export interface ShareOptions extends CommonOptions {
  visibility?: Visibility
  with?: string[]
  level: Level
  without?: string[]
}

/** Adds the options of a `share` verb. The first of `offered` is the default level. */
export function shareOptions(command: Command, offered: readonly Level[]): Command {
  return command
    .addOption(
      new Option(
        '--visibility <scope>',
        'Who has access: private (the owner and --with), team (also its team), or everyone (all users can read)',
      ).choices(visibilities),
    )
    .option('--with <subject>', 'Share with user:NAME or team:NAME (repeatable)', sharedWith)
    .addOption(
      new Option(
        '--level <level>',
        'Access level for --with: read to view, run to use, write to edit, admin to share and delete',
      )
        .choices(offered)
        .default(offered[0]),
    )
    .option('--without <subject>', 'Stop sharing with user:NAME or team:NAME (repeatable)', sharedWith)
}

/** Returns a function that applies the options to the current sharing. Throws UsageError if they change nothing. */
export function sharingChange({ visibility, with: added = [], without = [], level }: ShareOptions) {
  if (!visibility && !added.length && !without.length)
    throw new UsageError('Nothing to change.', 'Use --visibility, --with or --without.')
  return (before: Sharing): Sharing => {
    const current = before.shares.map((share) => share.with)
    const unknown = without.find((who) => !current.includes(who))
    if (unknown)
      throw new UsageError(
        `Nothing was changed, because ${unknown} has no share.`,
        `The shares are: ${current.join(', ') || 'none'}.`,
      )
    return {
      visibility: visibility ?? before.visibility,
      shares: [
        ...before.shares.filter((share) => ![...added, ...without].includes(share.with)),
        ...added.map((who) => ({ with: who, level })),
      ],
    }
  }
}

export function shareVerb(experiment: Command, tool: Tool): void {
  const command = verb(experiment, 'share', 'Change who can access an experiment').argument(
    '<id>',
    'Experiment ID or name',
  )
  shareOptions(command, levels).action((id: string, options: ShareOptions) => {
    const change = sharingChange(options)
    return connected(tool, options, async ({ client }) => {
      const found = await findExperiment(client, id)
      const body = change(found.sharing ?? { visibility: 'private', shares: [] })
      const shared = await client.call('experiments.share', { params: { experiment: id }, body })
      print(tool.terminal, options.output, shared, () => `${found.id}: ${sharingText(shared)}\n`)
    })
  })
}

export function sharingText({ visibility, shares }: Sharing): string {
  return plain([visibility, ...shares.map((share) => `${share.with} (${share.level})`)].join(', '))
}
