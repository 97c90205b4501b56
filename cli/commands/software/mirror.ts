import { stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { CallOutput } from '../../../contract/api/client.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import { AsOf } from '../../../contract/kernels/as-of.ts'
import { presets } from '../../../contract/kernels/presets.ts'
import { type MirrorItem, namesOf } from '../../../contract/mirror/content.ts'
import {
  fillCommand,
  type Mirror,
  type MirrorImport,
  type MirrorMiss,
} from '../../../contract/mirror/mirror.ts'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import type { AddOptions } from '../../mirror/add.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { ago } from '../../output/time.ts'
import {
  confirm,
  confirmationRequired,
  confirmIfInteractive,
  requireConfirmation,
  yesOption,
} from '../../prompt.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { repeated } from '../options.ts'
import { deleteVerb } from '../standard.ts'

type Confirmed = CommonOptions & { yes?: boolean }

const approvalQuestion = 'The cluster cannot check that these are the public files. Serve them to all users?'

const missColumns: Column<MirrorMiss>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'TYPE', cell: ({ type }) => type },
  { title: 'MISSING', cell: ({ name }) => plain(name) },
  { title: 'PYTHON', cell: ({ python }) => python ?? '-' },
  { title: 'USER', cell: ({ owner }) => plain(owner) },
  { title: 'WORKLOAD', cell: ({ workload }) => workload ?? '-' },
  { title: 'AGE', cell: ({ time }) => ago(time) },
]
const importColumns: Column<MirrorImport>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'OWNER', cell: ({ owner }) => plain(owner) },
  { title: 'SERVED TO', cell: ({ approved_by }) => (approved_by ? 'all users' : 'owner') },
  { title: 'PACKAGES', cell: ({ packages }) => String(packages) },
  { title: 'REPOSITORIES', cell: ({ repositories }) => String(repositories) },
  { title: 'SIZE', cell: ({ bytes }) => formatBytes(bytes) },
  { title: 'AGE', cell: ({ created_at }) => ago(created_at) },
  {
    title: 'REQUESTED',
    cell: ({ requested }) => plain(requested.join(' ')).replace(/(?<=^.{59}).{2,}/, '…'),
  },
]
const itemColumns: Column<MirrorItem>[] = [
  { title: 'TYPE', cell: ({ type }) => type },
  { title: 'NAME', cell: (item) => plain(namesOf(item)) + (item.private ? ' (private)' : '') },
  { title: 'VERSION', cell: ({ version }) => plain(version).replace(/^([0-9a-f]{12})[0-9a-f]{28}$/, '$1') },
  { title: 'PUBLISHED', cell: ({ uploaded_at }) => uploaded_at?.slice(0, 10) ?? '-' },
  { title: 'SIZE', cell: ({ bytes }) => formatBytes(bytes) },
]

export function mirrorVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const group = parent
    .command('mirror')
    .description(
      'Manage the models and packages of an offline cluster\n\nWithout a command, it lists the misses.',
    )
  verb(group, 'status', 'List what tasks have missed, with the command that adds it', {
    isDefault: true,
  }).action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const mirror = await client.call('mirror.get', {})
      print(terminal, options.output, mirror, () => describeMisses(mirror))
    }),
  )
  addVerb(group, tool)
  fileVerbs(group, tool)
  verb(group, 'content', 'List the models, datasets and packages that you get from the mirror')
    .argument('[import]', 'List only the content of this import')
    .action((id: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const page = await client.call('mirror.content', {
          query: { import: id, files: options.output === 'table' ? 'false' : 'true' },
        })
        print(terminal, options.output, page, () => describeContent(page))
      }),
    )
  verb(group, 'list', 'List imports').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const { imports: items } = await client.call('mirror.get', {})
      print(terminal, options.output, { items }, () => table(importColumns, items))
    }),
  )
  approveVerb(group, tool)
  deleteVerb(group, tool, {
    noun: 'import',
    names: 'IDs of the imports',
    note: 'Later imports can depend on this content. Only an admin can delete an approved import.',
    remove: (client, id) => client.call('mirror.delete', { params: { import: id } }),
  })
  verb(group, 'dismiss', 'Remove misses from the list')
    .argument('[ids...]', 'IDs of the misses')
    .option('-a, --all', 'Remove all misses that you see')
    .action((ids: string[], options: CommonOptions & { all?: boolean }) => {
      if (!ids.length === !options.all) throw new UsageError('Specify either the IDs of misses or --all.')
      return connected(tool, options, async ({ client }) => {
        for (const id of options.all ? [undefined] : ids)
          await client.call('mirror.dismiss', { query: { id } })
      })
    })
}

const describeContent = ({ items, conflicts = [] }: CallOutput<'mirror.content'>): string =>
  table(itemColumns, items) +
  conflicts
    .map(({ code, message }) => `${code === 'replaces' ? 'conflict' : 'warning'}: ${plain(message)}\n`)
    .join('')

function describeMisses({ offline, misses }: Mirror): string {
  const note = offline
    ? ''
    : 'Tasks do not use the mirror, because the cluster is not set to offline. An admin can run:\n  submarine environment settings --offline on\n\n'
  if (!misses.length) return `${note}No misses.\n`
  const groups = Map.groupBy(misses, ({ python, arch, as_of }) => `${python} ${arch} ${as_of}`)
  return `${note}${table(missColumns, misses)}
To add them all, run \`submarine mirror add\` on a computer with internet access, or choose from:
${[...groups.values()].map((some) => `  ${fillCommand(some)}\n`).join('')}If that computer cannot reach the cluster, start with \`submarine mirror request\`.
`
}

const describeImport = ({ id, packages, repositories, bytes, approved_by }: MirrorImport) =>
  `Imported ${counted(packages, 'package')} and ${repositories} ${repositories === 1 ? 'repository' : 'repositories'} (${formatBytes(bytes)}) as ${id}.\n` +
  (approved_by ? '' : `Only you get this content, until an admin runs: submarine mirror approve ${id}\n`)

function pythonVersions(value: string, earlier: string[] = []): string[] {
  if (!/^(<=3\.\d{1,2}|3\.\d{1,2}(\.\d{1,2})?)$/.test(value))
    throw new InvalidArgumentError('expected a version such as 3.12')
  return [...earlier, value]
}

function asOfDate(value: string): string {
  const { error } = AsOf.safeParse(value)
  if (error) throw new InvalidArgumentError(error.issues[0]?.message ?? '')
  return value
}

function addVerb(group: Command, { terminal }: Tool): void {
  verb(
    group,
    'add',
    'Download models, datasets and packages into the mirror\n\nRun it on a computer with internet access. Without arguments, it adds the misses. If no cluster is reachable, it writes a file for `submarine mirror import`.',
  )
    .argument(
      '[names...]',
      'hf://[datasets/]ORG/NAME[@REVISION][/PATH], a pip requirement, conda:NAME, or the path of a wheel or project',
    )
    .option(
      '-f, --file <file>',
      'requirements.txt, pyproject.toml, uv.lock, poetry.lock, environment.yml, kernel.lock.yml, or a request file (repeatable)',
      repeated,
    )
    .addOption(
      new Option('--preset <name>', 'Add the packages of a built-in environment').choices(
        Object.keys(presets),
      ),
    )
    .option(
      '--python <version>',
      'Version of Python, or a limit such as "<=3.11" (repeatable; default: that of the miss, or the one that a run chooses)',
      pythonVersions,
    )
    .option(
      '--as-of <date>',
      'Add the packages of this date, such as 2023-11-01, or "commit" for the date of the git commit',
      asOfDate,
    )
    .addOption(
      new Option('--arch <arch>', 'CPU architecture of the nodes (default: x64)').choices(['x64', 'arm64']),
    )
    .option(
      '--exclude <package>',
      'Leave out a pip package that the image has, such as torch (repeatable)',
      repeated,
    )
    .option('--allow-build', 'Allow packages without a wheel, which run their own code on this computer')
    .option('--to <file>', 'Write a file instead of importing')
    .option(...yesOption)
    .action(async (names: string[], options: CommonOptions & AddOptions) => {
      const added = await (await import('../../mirror/add.ts')).addToMirror(terminal, names, options)
      const { imported, file, failed } = added
      const saved =
        file &&
        `Saved ${file} (${formatBytes((await stat(file)).size)}).\nTo use it: submarine mirror import ${path.basename(file)}\n`
      print(terminal, options.output, added, () =>
        imported ? describeImport(imported) : (saved ?? 'Nothing to add.\n'),
      )
      if (failed.length)
        throw new Exit(
          exitCode.failure,
          `error: Not added: ${failed.join(', ')}. The warnings above give the reasons.`,
        )
    })
}

function fileVerbs(group: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    group,
    'request',
    'Write the misses and a list of the content to a small file, for `mirror add --file`',
  )
    .option('--to <file>', 'File to write', 'mirror-request.json')
    .action((options: CommonOptions & { to: string }) =>
      connected(tool, options, async ({ client }) => {
        if (!options.to.endsWith('.json'))
          throw new UsageError('The name of a request file must end in .json.')
        const request = await (await import('../../mirror/request.ts')).requestOf(client)
        const file = path.resolve(terminal.cwd, options.to)
        await writeFile(file, JSON.stringify(request, null, 1))
        print(
          terminal,
          options.output,
          { file },
          () =>
            `Saved ${file}.\nOn a computer with internet access, run: submarine mirror add -f ${path.basename(file)}\n`,
        )
      }),
    )
  verb(group, 'import', 'Import a file from `mirror add` or `environment pack`')
    .argument('<file>', 'File to import')
    .option(...yesOption)
    .action((file: string, options: Confirmed) =>
      connected(tool, { ...options, wait: true }, async (connection) => {
        const { readMirrorFile, definitionPath } = await import('../../mirror/mirror-file.ts')
        const { importContent, importPack, namesIn } = await import('../../mirror/import.ts')
        const content = await readMirrorFile(terminal, path.resolve(terminal.cwd, file))
        // The file may come from a member, and all users get an admin's import.
        const isAdmin = (await connection.client.call('me.get', {})).role === 'admin'
        if (isAdmin) terminal.err(`The file has: ${plain((await namesIn(content)).join(', '))}\n`)
        if (!content.files.has(definitionPath)) {
          if (isAdmin) await confirmIfInteractive(terminal, approvalQuestion, options.yes)
          const imported = await importContent(terminal, connection, content)
          return print(terminal, options.output, imported, () => describeImport(imported))
        }
        // A script that expects packages must not replace an environment and an image.
        if (!options.yes && !terminal.interactive) throw confirmationRequired('Importing a pack')
        const environment = await importPack(terminal, connection, content, options)
        print(terminal, options.output, environment, () => `Imported the environment ${environment.id}.\n`)
      }),
    )
}

function approveVerb(group: Command, tool: Tool): void {
  const { terminal } = tool
  verb(group, 'approve', "Serve a member's import to all users (admins only)")
    .argument('<import>', 'ID of the import')
    .option('--unset', 'Withdraw the approval')
    .option(...yesOption)
    .action((id: string, options: Confirmed & { unset?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        if (!options.unset) {
          // The importer chose the names in `requested`, so only the content tells what is approved.
          const content = await client.call('mirror.content', { query: { import: id } })
          terminal.err(describeContent(content))
          const question = () => confirm(terminal, approvalQuestion)
          await requireConfirmation(terminal, 'mirror approve', { yes: options.yes, question })
        }
        const changed = await client.call('mirror.approve', {
          params: { import: id },
          body: { approved: !options.unset },
        })
        print(terminal, options.output, changed, () => table(importColumns, [changed]))
      }),
    )
}
