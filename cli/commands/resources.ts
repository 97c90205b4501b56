import type { Command } from 'commander'
import { resourceClient } from '../../contract/api/resource-client.ts'
import { type KindName, kinds, type ResourceOf } from '../../contract/kinds/index.ts'
import type { Connection } from '../connection/open.ts'
import type { KindCommand } from './kind-command.ts'
import { print } from '../output/print.ts'
import { type Column, plain, table } from '../output/table.ts'
import { localTime } from '../output/time.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../tool.ts'
import { collect } from './pages.ts'
import { sharingChange, type ShareOptions, shareOptions, sharingText } from './share.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from './deletion.ts'

type Resource = ResourceOf<KindName>

/** Adds the command of a kind of resource, such as `submarine secret`. */
export function resourceVerbs(
  parent: Command,
  tool: Tool,
  kind: KindName,
  command: KindCommand<KindName>,
): void {
  const { terminal } = tool
  const { plural, versioned, shareLevels } = kinds[kind]
  const one = `${/^[aeiou]/.test(kind) ? 'an' : 'a'} ${kind}`
  const name = `Name of the ${kind} (NAME, or OWNER/NAME if it is another user's)`
  const api = ({ client }: Connection) => resourceClient(client, kinds[kind])
  const columns = columnsOf(command)
  const show = (resource: Resource, { output }: CommonOptions) =>
    print(terminal, output, resource, () => table(columns, [resource]) + (command.details?.(resource) ?? ''))
  const showAll = (list: { items: Resource[] }, { output }: CommonOptions) =>
    print(terminal, output, list, () => table(columns, list.items))

  const group = parent.command(kind).description(command.summary)
  command.addVerbs(group, tool, show)
  const lacks = (verb: string) => !group.commands.some((added) => added.name() === verb)
  if (lacks('list'))
    readVerb(group, 'list', `List ${plural}`).action((options: CommonOptions) =>
      connected(tool, options, async (connection) => {
        const list = await collect((query) => api(connection).list({ ...query, ...consistencyOf(options) }))
        showAll(list, options)
        if (command.listFooter && options.output === 'table' && !options.local)
          terminal.err(await command.listFooter(connection.client))
      }),
    )
  if (lacks('get'))
    readVerb(group, 'get', `Show ${one}`)
      .argument('<name>', versioned ? `${name}; add @VERSION for an earlier version` : name)
      .action((ref: string, options: CommonOptions) =>
        connected(tool, options, async (connection) =>
          show(await api(connection).get(ref, consistencyOf(options)), options),
        ),
      )
  if (versioned)
    readVerb(group, 'versions', `List the versions of ${one}`)
      .argument('<name>', name)
      .action((ref: string, options: CommonOptions) =>
        connected(tool, options, async (connection) =>
          showAll(await api(connection).versions(ref, consistencyOf(options)), options),
        ),
      )
  if (lacks('share'))
    shareOptions(
      verb(group, 'share', `Change who can access ${one}`).argument('<name>', name),
      shareLevels,
    ).action((ref: string, options: ShareOptions) => {
      const change = sharingChange(options)
      return connected(tool, options, async (connection) => {
        const { sharing } = await api(connection).get(ref)
        show(await api(connection).share(ref, change(sharing)), options)
      })
    })
  if (lacks('delete')) deleteVerb(group, tool, kind, command)
}

function deleteVerb(
  group: Command,
  tool: Tool,
  kind: KindName,
  { deleteNote = '' }: KindCommand<KindName>,
): void {
  deletionOptions(verb(group, 'delete', `Delete ${kinds[kind].plural}\n\n${deleteNote}`.trim()))
    .argument('<names...>', "NAME, or OWNER/NAME if it is another user's")
    .action((names: string[], options: DeletionOptions) =>
      connected(tool, options, async ({ client }) => {
        const targets = names.map((ref) => ({ kind, ref }))
        await deleteWithPlan(tool.terminal, client, targets, options)
      }),
    )
}

function columnsOf({ columns, omitted = [], uniqueNames }: KindCommand<KindName>): Column<Resource>[] {
  const usedBy = ({ used_by }: Resource) =>
    used_by.length > 3
      ? `${used_by.length}${used_by.length < 100 ? '' : '+'} workloads`
      : plain(used_by.map(({ name }) => name).join(', ')) || '-'
  const common: Column<Resource>[] = [
    { title: 'VERSION', cell: ({ version }) => String(version) },
    { title: 'TEAM', cell: ({ team }) => plain(team ?? '-') },
    { title: 'SHARING', cell: ({ sharing }) => sharingText(sharing).replace(/^private, /, '') },
    { title: 'USED BY', cell: usedBy },
    {
      title: 'UPDATED',
      cell: ({ updated_at, updated_by }) =>
        `${localTime(updated_at)} by ${plain(updated_by.replace(/^user:/, ''))}`,
    },
  ]
  const hidden = [...omitted, ...columns.map(({ title }) => title)]
  return [
    {
      title: 'NAME',
      cell: ({ id, name, data_missing }) =>
        plain(uniqueNames ? name : id) + (data_missing ? ' (data missing)' : ''),
    },
    ...columns,
    ...common.filter(({ title }) => !hidden.includes(title)),
  ]
}
