import type { Command } from 'commander'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import {
  type Model,
  type ModelSource,
  modelStages,
  type ModelVersion,
  splitModelRef,
} from '../../../contract/kinds/model.ts'
import { UsageError } from '../../failure.ts'
import { readInputText } from '../../input-file.ts'
import { print } from '../../output/print.ts'
import { sanitize } from '../../output/sanitize.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { oneOf, repeated, tagOption } from '../options.ts'
import { collect } from '../pages.ts'
import type { KindCommand } from '../kind-command.ts'
import { type HostSource, hostSource, registerModel, runOf } from './register-model.ts'
import { downloadTo, fileColumns, trimmed } from '../data/tree-files.ts'
import { deleteWithPlan, type DeletionOptions, deletionOptions } from '../deletion.ts'
import { dependantName } from '../../output/deletion-plan.ts'

const nameArgument = ['<name>', 'Name of the model (NAME or OWNER/NAME)'] as const
const versionArgument = ['<name>', 'NAME, NAME@VERSION or NAME@ALIAS'] as const

interface EditOptions extends CommonOptions {
  description?: string
  stage?: ModelVersion['stage']
  tag?: [string, string | null][]
  card?: string
}

const pairsText = (pairs: Readonly<Record<string, string | number>>) =>
  plain(
    Object.entries(pairs)
      .map((pair) => pair.join('='))
      .join(', '),
  )

const sizeOf = ({ bytes, missing }: ModelVersion) => formatBytes(bytes) + (missing ? ' (missing)' : '')

export const modelCommand: KindCommand<'model'> = {
  summary: 'Manage models and their versions',
  columns: [
    { title: 'VERSION', cell: ({ latest }) => String(latest?.version ?? '-') },
    { title: 'FORMAT', cell: ({ latest }) => latest?.format ?? '-' },
    { title: 'SIZE', cell: ({ latest }) => (latest ? sizeOf(latest) : '-') },
    { title: 'ALIASES', cell: ({ aliases }) => pairsText(aliases) || '-' },
  ],
  addVerbs(group, tool, show) {
    registerVerb(group, tool)
    readVerbs(group, tool)
    aliasVerb(group, tool)
    editVerb(group, tool, show)
    fileVerbs(group, tool)
    deleteVerb(group, tool)
  },
}

function deleteVerb(group: Command, tool: Tool): void {
  deletionOptions(verb(group, 'delete', 'Delete models\n\nA name without @VERSION deletes all versions.'))
    .argument('<names...>', 'NAME or NAME@VERSION')
    .action((names: string[], options: DeletionOptions) =>
      connected(tool, options, async ({ client }) => {
        // A model takes its versions along, so deleting one of them afterwards would fail.
        const refs = names.filter((ref) => !ref.includes('@') || !names.includes(splitModelRef(ref).model))
        const targets = refs.map(
          (ref) => ({ kind: ref.includes('@') ? 'model_version' : 'model', ref }) as const,
        )
        await deleteWithPlan(tool.terminal, client, targets, options)
      }),
    )
}

function sourceText(source: ModelSource): string {
  if (source.kind === 'upload') return 'upload'
  if (source.kind === 'host') return `host path ${source.path} (listed on ${source.node})`
  if (source.kind === 'run')
    return source.logged_model ? `models:/${source.logged_model}` : `runs:/${source.run}/${source.path ?? ''}`
  if (source.kind === 'hub')
    return `hf://${source.repository}@${source.commit.slice(0, 12)}${source.path ? `/${source.path}` : ''}`
  return `${source.name}${source.path ? `/${source.path}` : ''} (${source.experiment})`
}

const versionColumns: Column<ModelVersion>[] = [
  { title: 'VERSION', cell: ({ version }) => String(version) },
  { title: 'ALIASES', cell: ({ aliases }) => plain(aliases.join(', ')) || '-' },
  { title: 'STAGE', cell: ({ stage }) => stage },
  { title: 'FORMAT', cell: ({ format }) => format },
  { title: 'SIZE', cell: sizeOf },
  { title: 'SOURCE', cell: ({ source }) => plain(sourceText(source)) },
  {
    title: 'CREATED',
    cell: ({ created_at, created_by }) => `${localTime(created_at)} by ${plain(created_by)}`,
  },
]

function details(version: ModelVersion): string {
  const { source, files, file } = version
  const run = source.kind === 'experiment' ? source : undefined
  const { git, datasets, warnings } = source.kind === 'run' ? source : (run ?? {})
  const pairs: [string, string | null | undefined][] = [
    ['model', `${version.model}@${version.version}`],
    ['description', version.description],
    ['aliases', version.aliases.join(', ')],
    ['stage', version.stage],
    ['tags', pairsText(version.tags)],
    ['format', version.format + (file ? ` (${file})` : '')],
    ['size', `${sizeOf(version)} in ${counted(files, 'file')}`],
    ['source', sourceText(source)],
    ['warning', warnings?.map(({ message }) => message).join(' ')],
    ['run', runOf(source)],
    ['experiment', source.kind === 'run' ? source.experiment : undefined],
    ['commit', git && git.commit + (git.dirty ? ' with uncommitted changes' : '')],
    ['image', run?.image],
    ['inputs', run && [...run.inputs, ...run.models].join(', ')],
    ['datasets', datasets?.join(', ')],
    ['created', `${localTime(version.created_at)} by ${version.created_by}`],
  ]
  return properties(pairs.flatMap(([key, value]) => (value ? [[key, plain(value)] as const] : [])))
}

const editOptions = (command: Command) =>
  command
    .option('--description <text>', 'Description')
    .option('--stage <stage>', `Stage of the version: ${modelStages.join(', ')}`, oneOf(modelStages))
    .option('--tag <key=value>', 'Set a tag, or remove it with KEY= (repeatable)', tagOption)
    .option('--card <file>', 'Markdown file to use as the model card')

const cardOf = async ({ terminal }: Tool, { card }: EditOptions) =>
  card === undefined ? undefined : await readInputText(terminal, card)

const withTags = (tags: Model['tags'], { tag = [] }: EditOptions): Model['tags'] =>
  Object.fromEntries(
    [...new Map([...Object.entries(tags), ...tag])].filter(
      (pair): pair is [string, string] => pair[1] !== null,
    ),
  )

function registerVerb(group: Command, tool: Tool): void {
  const command = verb(group, 'register', 'Add a version to a model, and create the model if needed')
    .argument(...nameArgument)
    .option(
      '--from <source>',
      'EXPERIMENT[/PATH], runs:/RUN/PATH, ./FILE, ./DIRECTORY, nfs://STORAGE/PATH or hf://ORG/REPO',
    )
    .option('--host-path <path>', 'Use this file or directory on the nodes, without copying it', hostSource)
    .option('--alias <alias>', 'Point an alias to the version (repeatable)', repeated)
    .option('--team <name>', 'Let the members of a team use the new model')
  editOptions(command).action(
    (
      name: string,
      options: EditOptions & { from?: string; hostPath?: HostSource; alias?: string[]; team?: string },
    ) =>
      connected(tool, options, async (connection) => {
        const { terminal } = tool
        const from = options.from ?? options.hostPath
        if (!from || (options.from && options.hostPath))
          throw new UsageError('Specify either --from or --host-path.')
        const { description, stage, alias: aliases, team } = options
        const fields = {
          description,
          stage,
          aliases,
          team,
          tags: withTags({}, options),
          card: await cardOf(tool, options),
        }
        const version = await registerModel({ terminal, connection }, name, from, fields)
        print(terminal, options.output, version, () => details(version))
      }),
  )
}

function readVerbs(group: Command, tool: Tool): void {
  readVerb(group, 'get', 'Show a model with its card and latest version, or one version')
    .argument(...versionArgument)
    .action((ref: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const request = { params: splitModelRef(ref), query: consistencyOf(options) }
        if (ref.includes('@')) {
          const version = await client.call('models.version', request)
          return print(tool.terminal, options.output, version, () => details(version))
        }
        const model = await client.call('models.get', request)
        const { id, latest, description, tags, card } = model
        const parts = [
          latest ? details(latest) : `${id} has no versions.`,
          description,
          pairsText(tags),
          card,
        ]
        const text = parts.filter(Boolean).map((part) => `${sanitize(part).trimEnd()}\n`)
        print(tool.terminal, options.output, model, () => text.join('\n'))
      }),
    )
  readVerb(group, 'versions', 'List the versions of a model')
    .argument(...nameArgument)
    .action((model: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const list = await client.call('models.versions', {
          params: { model },
          query: consistencyOf(options),
        })
        print(tool.terminal, options.output, list, () => table(versionColumns, list.items))
      }),
    )
}

function aliasVerb(group: Command, tool: Tool): void {
  verb(group, 'alias', 'Point an alias to a version (default: the latest), or remove it')
    .argument(...versionArgument)
    .argument('<alias>', 'Name of the alias, such as champion')
    .option('--remove', 'Remove the alias')
    .action((ref: string, alias: string, options: CommonOptions & { remove?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const params = { ...splitModelRef(ref), alias }
        const name = plain(`${params.model}@${alias}`)
        const nameDependants = async () => {
          // A token may be allowed to change an alias, but not to read the model.
          const { items } = await client
            .call('models.dependants', { params, query: { alias } })
            .catch(() => ({ items: [] }))
          for (const one of items)
            tool.terminal.err(`${plain(`${dependantName(one)} uses ${one.target}`)}.\n`)
        }
        if (options.remove) {
          await client.call('models.delete_alias', { params })
          await nameDependants()
          return print(
            tool.terminal,
            options.output,
            { alias, deleted: true },
            () => `Removed the alias ${name}.\n`,
          )
        }
        const { version } = await client.call('models.version', { params })
        const set = await client.call('models.set_alias', { params, body: { version } })
        await nameDependants()
        print(tool.terminal, options.output, set, () => `${name} now points to version ${version}.\n`)
      }),
    )
}

function editVerb(group: Command, tool: Tool, show: (model: Model, options: CommonOptions) => void): void {
  const command = verb(group, 'edit', 'Update a model (NAME) or one of its versions (NAME@VERSION)')
  editOptions(command.argument(...versionArgument)).action((ref: string, options: EditOptions) => {
    const { description, stage, tag, card } = options
    const params = splitModelRef(ref)
    const isVersion = ref.includes('@')
    if ((description ?? stage ?? tag ?? card) === undefined)
      throw new UsageError('Nothing to change.', 'Use --description, --stage, --tag or --card.')
    if (stage && !isVersion)
      throw new UsageError('A stage belongs to a version.', `Use ${plain(ref)}@VERSION.`)
    if (card && isVersion) throw new UsageError('The card belongs to the model.', 'Leave out the version.')
    return connected(tool, options, async ({ client }) => {
      if (isVersion) {
        const body = { description, stage, tags: Object.fromEntries(tag ?? []) }
        const version = await client.call('models.edit_version', { params, body })
        return print(tool.terminal, options.output, version, () => details(version))
      }
      const before = await client.call('models.get', { params })
      const body = {
        description,
        tags: withTags(before.tags, options),
        card: (await cardOf(tool, options)) ?? before.card,
      }
      show(await client.call('models.put', { params, body }), options)
    })
  })
}

function fileVerbs(group: Command, tool: Tool): void {
  verb(group, 'files', 'List the files of a model version')
    .argument(...versionArgument)
    .argument('[path]', 'Directory or file (default: all files)')
    .action((ref: string, at: string | undefined, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const params = splitModelRef(ref)
        const selection = { path: trimmed(at), list: 'all' } as const
        const files = await collect((page) =>
          client.call('models.files', { params, query: { ...page, ...selection } }),
        )
        print(tool.terminal, options.output, files, () => table(fileColumns, files.items))
      }),
    )
  verb(group, 'download', 'Download a file of a model version, or a directory as a tar file')
    .argument(...versionArgument)
    .argument('[path]', 'File or directory (default: all files)')
    .option('--to <file>', 'Local file to create (default: the same name in the working directory)')
    .action((ref: string, given: string | undefined, options: CommonOptions & { to?: string }) =>
      connected(tool, options, async ({ client }) => {
        const params = splitModelRef(ref)
        const path = trimmed(given)
        const { items } = await client.call('models.files', { params, query: { path, page_size: 1 } })
        const what = { name: path ?? params.model, isFile: !!path && items[0]?.path === path }
        await downloadTo(tool, options, what, (input) =>
          client.raw('models.download', { ...input, params, query: { path } }),
        )
      }),
    )
}
