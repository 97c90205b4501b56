import { type Command, InvalidArgumentError, Option } from 'commander'
import type { Client } from '../../../contract/api/client.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { type Document, isDocument, merge, omitFields } from '../../../contract/flows/document.ts'
import { typeOf } from '../../../contract/flows/parameters.ts'
import { escapePlaceholders, wordsOf } from '../../../contract/flows/placeholders.ts'
import type { BuiltinTemplate, TemplateParameter } from '../../../contract/kinds/template.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import type { Part } from '../../../contract/grammar/spelling.ts'
import { UsageError, ifMissing } from '../../failure.ts'
import { kernelField } from '../../kernels/options.ts'
import { previewProject } from '../../kernels/preview.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { listCodeOption, uploadCode } from '../../code-upload/code.ts'
import { beforeUpload } from '../../code-upload/dry-run.ts'
import { uploadDirectory } from '../../code-upload/upload.ts'
import { warnOfRemovedCode } from '../../code-upload/notices.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { withDownloads } from '../experiments/data-options.ts'
import { follow, type RunOptions, runOptions, specOf, distributedOptions } from '../experiments/run.ts'
import type { KindCommand } from '../kind-command.ts'
import { listAll } from '../pages.ts'
import { readYaml } from '../../spec/read.ts'
import { withHubModels } from '../experiments/hub-models.ts'

const nameHelp = 'Name of the template (NAME, OWNER/NAME or NAME@VERSION)'
const summary: Column<BuiltinTemplate> = {
  title: 'DESCRIPTION',
  cell: ({ description }) => plain(description.trim().split(/(?<=\.)\s/)[0] ?? '') || '-',
}
const parameterColumns: Column<TemplateParameter>[] = [
  { title: 'PARAMETER', cell: ({ name }) => name },
  {
    title: 'TYPE',
    cell: (one) => plain(one.choices ? wordsOf(one.choices).join('|') : (typeOf(one) ?? 'any')),
  },
  {
    title: 'DEFAULT',
    cell: (one) => (one.required ? '(required)' : plain(wordsOf(one.default).join()) || '-'),
  },
  { title: 'DESCRIPTION', cell: ({ description = '-' }) => plain(description.trim()) },
]

export const templateCommand: KindCommand<'template'> = {
  summary: 'Run and manage templates (experiments with parameters)',
  columns: [summary],
  omitted: ['USED BY'],
  addVerbs(group, tool, show) {
    const run = verb(
      group,
      'run',
      "Run a template\n\nOptions such as --gpu override the template's values. The working directory is not uploaded.",
    ).argument('<name>', nameHelp)
    distributedOptions(runOptions(valueOptions(run)))
      .option('--code <dir>', "Upload this directory instead of the template's code")
      .addHelpText(
        'after',
        '\nExample:\n  submarine template run train --set data=dataset://clicks --set lr=0.01 --gpu 1',
      )
      .action((name: string, options: TemplateRunOptions) => runTemplate(tool, name, options))
    verb(group, 'set', 'Create or update a template')
      .argument('<name>', 'Name of the template (NAME or OWNER/NAME)')
      .option('-f, --file <file>', 'Template in YAML or JSON (- for stdin)')
      .addOption(
        new Option('--from <experiment>', 'Save this experiment, pipeline or sweep as a template').conflicts(
          'file',
        ),
      )
      .option('--code <dir>', "Upload this directory as the template's code")
      .option('--team <name>', 'Let the members of a team run the new template')
      .action((name: string, options: SetOptions) => set(tool, name, options, show))
    readVerbs(group, tool)
  },
}

function readVerbs(group: Command, tool: Tool): void {
  const { terminal } = tool
  readVerb(group, 'list', 'List templates, including the built-in ones').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const stored = await listAll(client, 'templates.list', options)
      const items = [...stored.items, ...(await client.call('templates.builtin', {})).items]
      print(terminal, options.output, { items }, () =>
        table<BuiltinTemplate>([{ title: 'NAME', cell: ({ id }) => plain(id) }, summary], items),
      )
    }),
  )
  readVerb(group, 'get', 'Show a template and its parameters')
    .argument('<name>', nameHelp)
    .action((name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const found = await find(client, name, options)
        print(
          terminal,
          options.output,
          found,
          () =>
            `${found.id}\n${plain(found.description.trim())}\n\n${table(parameterColumns, found.parameters)}`,
        )
      }),
    )
  readVerb(group, 'export', 'Print a template, for use with `template set -f`')
    .argument('<name>', nameHelp)
    .action((name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const { author, description, parameters, experiment } = await find(client, name, options)
        print(terminal, options.output, { author, description, parameters, experiment })
      }),
    )
}

async function find(client: Client, template: string, options: CommonOptions): Promise<BuiltinTemplate> {
  const builtin = (await client.call('templates.builtin', {})).items.find(({ id, name }) =>
    [id, name].includes(template),
  )
  if (builtin?.id === template) return builtin
  return client
    .call('templates.get', { params: { template }, query: consistencyOf(options) })
    .catch((error: unknown) => {
      if (builtin && error instanceof ProblemError && error.code === 'not_found') return builtin
      throw error
    })
}

type SetOptions = CommonOptions & { file?: string; from?: string; code?: string; team?: string }

async function set(
  tool: Tool,
  template: string,
  options: SetOptions,
  show: Parameters<KindCommand<'template'>['addVerbs']>[2],
) {
  const { terminal } = tool
  const { from = '', team } = options
  if (!options.file && !from) throw new UsageError('No template specified.', 'Use --file or --from.')
  const file = options.file ? await readDocument(tool, options.file) : undefined
  await connected(tool, options, async (connection) => {
    const { client } = connection
    const body: Document = file?.input ?? {
      experiment: escapePlaceholders(
        await client.call('experiments.document', { params: { experiment: from } }),
      ),
    }
    if (options.code && isDocument(body.experiment))
      body.experiment.code = await uploadCode(terminal, connection, options.code, options)
    const before = await client.call('templates.get', { params: { template } }).catch(ifMissing)
    const saved = await client
      .call('templates.put', { params: { template }, body: { ...body, ...(team && { team }) } })
      .catch((error: unknown) => {
        throw file && error instanceof ProblemError && error.errors ? file.explain(error.errors) : error
      })
    warnOfRemovedCode(terminal, before?.experiment, body.experiment)
    show(saved, options)
  })
}

async function readDocument({ terminal }: Tool, name: string, part?: Part) {
  const file = await readYaml(terminal, name, part)
  if (isDocument(file.input)) return file
  throw new UsageError(`${name} does not contain fields.`, 'Expected lines of the form "name: value".')
}

export interface TemplateRunOptions extends RunOptions {
  set?: Map<string, string | string[]>
  values?: string
  code?: string
}

export const valueOptions = (command: Command): Command =>
  command
    .option(
      '--set <name=value>',
      'Set a parameter of the template; repeat a name to give a list (repeatable)',
      setOption,
    )
    .option('--values <file>', "Read the template's parameters from a YAML or JSON file")

function setOption(text: string, before = new Map<string, string | string[]>()) {
  const [name = '', value] = text.split(/=(.*)/s, 2)
  if (!name || value === undefined) throw new InvalidArgumentError('expected NAME=VALUE.')
  const earlier = before.get(name)
  return before.set(name, earlier === undefined ? value : [earlier, value].flat())
}

/** Expands the template first, so that its downloads show their progress. */
export async function runTemplate(
  tool: Tool,
  template: string,
  options: TemplateRunOptions,
  more: Document = {},
): Promise<void> {
  const { terminal } = tool
  const values = options.values ? (await readDocument(tool, options.values, 'values')).input : {}
  const overrides = omitFields(
    specOf(terminal, [], await withHubModels(tool, options)),
    options.name ? [] : ['name'],
  )
  const listing = options.code
    ? await listCodeOption(terminal, options.code, { ...options, dryRun: false })
    : undefined
  const call = { ...overrides, ...more, parameters: { ...values, ...Object.fromEntries(options.set ?? []) } }
  await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
    const { client } = connection
    const expanded = await client.call('templates.expand', { params: { template }, body: call })
    const kernel = await kernelField(terminal, options, { listing, code: expanded.code })
    const document = merge(expanded, kernel) as ExperimentInput
    if (listing) await previewProject(terminal, listing, document, { print: options.dryRun })
    await client.call('experiments.create', {
      query: { dry_run: '1' },
      body: await beforeUpload(document, listing),
    })
    if (options.dryRun) return print(terminal, options.output, document)
    if (listing) document.code = await uploadDirectory(terminal, connection, listing)
    const body = await withDownloads(terminal, client, document)
    await follow(terminal, connection, await client.call('experiments.create', { body }), options)
  })
}
