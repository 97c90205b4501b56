import { type Command, Option } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { printItem } from '../../output/print.ts'
import { plain } from '../../output/table.ts'
import { confirmIfInteractive } from '../../prompt.ts'
import { connected, type Tool, verb } from '../../tool.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'
import { repeated } from '../options.ts'

type Options = DeletionOptions & { node?: string[]; engines?: boolean }

export function deleteVerb(group: Command, tool: Tool): void {
  const note =
    'Without --node or --engines, an imported image that has no other name is deleted permanently. A digest selects all names.'
  const engineOption = (flags: string, help: string) => new Option(flags, help).conflicts(['dryRun', 'force'])
  deletionOptions(verb(group, 'delete', `Delete images\n\n${note}`))
    .argument('<names...>', 'Image names or digests')
    .addOption(
      engineOption(
        '--node <name>',
        "Delete the image only from this node's Docker Engine (repeatable)",
      ).argParser(repeated),
    )
    .addOption(engineOption('--engines', 'Delete the image only from the Docker Engines of all nodes'))
    .action((names: string[], options: Options) =>
      connected(tool, options, async ({ client }) => {
        if (options.node || options.engines) return evict(tool, client, names, options)
        const targets = names.map((ref) => ({ kind: 'image' as const, ref }))
        if (await deleteWithPlan(tool.terminal, client, targets, options))
          tool.terminal.err(
            'Any copies in Docker on the nodes stay. An admin can remove them with --engines.\n',
          )
      }),
    )
}

/** The copies in Docker Engines have no owner and use no quota, so there is no plan. */
async function evict({ terminal }: Tool, client: Client, names: string[], options: Options): Promise<void> {
  const question = `Delete ${names.join(', ')} from Docker on ${options.node?.join(', ') ?? 'all nodes'}?`
  await confirmIfInteractive(terminal, plain(question), options.yes)
  for (const name of names) {
    const { nodes } = await client.call('images.evict', { body: { image: name, nodes: options.node } })
    const line = plain(`${name}: removal requested on ${nodes.join(', ')}`)
    printItem(terminal, options.output, { name, deleted: true }, () => `${line}\n`)
  }
}
