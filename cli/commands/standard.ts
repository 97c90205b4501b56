import type { Command } from 'commander'
import type { CallOutput, Client } from '../../contract/api/client.ts'
import { print, printItem } from '../output/print.ts'
import { plain } from '../output/table.ts'
import { confirmationRequired, confirmIfInteractive, yesOption } from '../prompt.ts'
import { pathOf } from '../synonyms.ts'
import { type CommonOptions, connected, readVerb, type Tool, verb } from '../tool.ts'
import { listAll, type ListRoute } from './pages.ts'

/** Adds `list`, which prints all pages of a route. */
export function listVerb<K extends ListRoute>(
  group: Command,
  tool: Tool,
  summary: string,
  route: K,
  asTable: (page: CallOutput<K>) => string,
): void {
  readVerb(group, 'list', summary).action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const page = await listAll(client, route, options)
      print(tool.terminal, options.output, page, () => asTable(page))
    }),
  )
}

interface Deletion<Options> {
  /** Credentials are revoked. The default is `delete`. */
  action?: 'revoke'
  /** The default is the name of the group. */
  noun?: string
  /** Describes the arguments in the help. */
  names?: string
  /** Shown in the help and in the confirmation prompt. */
  note?: string
  /** Whether scripts must pass --yes. Otherwise only a terminal is asked. */
  requiresYes?: boolean
  /** Deletes one object. If it returns a string, that replaces the standard message. */
  remove: (client: Client, name: string, options: Options) => Promise<unknown>
}

/** Adds `delete` or `revoke` for objects that have no deletion plan. It asks once, and stops at the first failure. */
export function deleteVerb<Options>(group: Command, tool: Tool, deletion: Deletion<Options>): Command {
  const { terminal } = tool
  const { action = 'delete', noun = group.name(), note = '', requiresYes, remove } = deletion
  const plural = `${noun.replace(/ry$/, 'rie')}s`
  const title = action === 'revoke' ? 'Revoke' : 'Delete'
  return verb(group, action, `${title} ${plural}\n\n${note}`.trim())
    .argument('<names...>', deletion.names ?? `Names of the ${plural}`)
    .option(...yesOption)
    .action((names: string[], options: Options & CommonOptions & { yes?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        if (requiresYes && !options.yes && !terminal.interactive)
          throw confirmationRequired(`${pathOf(group)} ${action}`)
        const question = `${title} ${names.length > 1 ? plural : noun} ${plain(names.join(', '))}? ${note}`
        await confirmIfInteractive(terminal, question.trim(), options.yes)
        for (const name of names) {
          const result = await remove(client, name, options)
          const message = typeof result === 'string' ? result : `${title}d ${noun} ${name}.`
          printItem(terminal, options.output, { name, deleted: true }, () => `${plain(message)}\n`)
        }
      }),
    )
}
