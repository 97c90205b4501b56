import { type Command, Option } from 'commander'
import type { Artifact, Experiment } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { isFinal } from '../../../contract/workload/states.ts'
import { taskName } from '../../../contract/workload/tasks.ts'
import type { Connection } from '../../connection/open.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { downloadArchive, downloadUnsavedArchive } from '../../transfer/archive.ts'
import { downloadOutputs } from '../../transfer/download.ts'
import { findNamed, findResult, findTask } from './resolve.ts'
import { nameFrom } from './run.ts'
import { Exit, exitCode } from '../../failure.ts'
import { unsavedText } from '../../output/unsaved.ts'
import { listOutputs, type OutputQuery, unsavedAttempts } from '../../transfer/list-outputs.ts'
import { noUnsavedFiles, outputPathOf, unsavedVerbs } from './experiment-unsaved.ts'
import { codeTask } from '../../../contract/api/routes/files.ts'
import { diffVerb } from './experiment-diff.ts'
import { saveRecords } from './job-records.ts'

interface ArtifactOptions extends CommonOptions {
  to?: string
  download?: string
  archive?: string
  task?: string
  unsaved?: boolean
  code?: boolean
}

const aboutOutputs =
  'Outputs are everything under /output, and every file that a task creates or changes in /code, beside it or in its home. While a task runs, you get its last sync.'

/** Adds `experiment files`, `experiment download` and `experiment diff`. */
export function experimentFileVerbs(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  const outputsVerb = (name: 'files' | 'download', summary: string) =>
    verb(experiment, `${name} <id>`, `${summary}\n\n${aboutOutputs}`)
      .argument('[path]', 'File or directory of the outputs (default: all)')
      .option('--task <task>', 'Include only this task, such as worker-0')
      .option(
        '--unsaved',
        'Include only the files that are still on their node, also those of replaced attempts',
      )
      .addOption(
        new Option('--code', 'Use the code that ran instead of the outputs').conflicts(['task', 'unsaved']),
      )
      .action((id: string, given: string | undefined, options: ArtifactOptions) =>
        connected(tool, options, async (connection) => {
          const purpose = name === 'files' ? 'list' : 'take'
          const found = options.code
            ? await findNamed(connection.client, id, purpose)
            : await findResult(terminal, connection.client, id, purpose)
          const path = outputPathOf(given)
          const download = name === 'download' ? (options.to ?? nameFrom(found.id)) : undefined
          await (options.code ? code : artifacts)(terminal, connection, found, path, { ...options, download })
        }),
      )
  outputsVerb('files', "List an experiment's outputs")
  outputsVerb('download', "Download an experiment's outputs or code, or resume a download")
    .option('--to <dir>', 'Local directory (default: the ID of the experiment)')
    .addOption(new Option('--archive <file>', "Download one task's files as a tar file").conflicts('to'))
  unsavedVerbs(experiment, tool)
  diffVerb(experiment, tool)
}

async function code(
  terminal: Terminal,
  connection: Connection,
  found: Experiment,
  path: string | undefined,
  { download, archive, output }: ArtifactOptions,
): Promise<void> {
  const query = { experiment: found.id, task: codeTask, path }
  if (archive !== undefined) {
    await downloadArchive(terminal, connection, { ...query, file: archive })
    return print(terminal, output, { archive }, () => '')
  }
  const list = async () =>
    download === undefined
      ? (await listOutputs(connection.client, query, { list: 'files' })).items
      : downloadOutputs(terminal, connection, { ...query, destination: download })
  const items = found.spec.code ? await list() : []
  if (!found.spec.code) terminal.err(`${found.id} has no uploaded code.\n`)
  if (!items.length && path !== undefined)
    throw new ProblemError('not_found', `The code of ${found.id} has no files at ${plain(path)}.`)
  if (download !== undefined && path === undefined)
    await saveRecords(terminal, connection.client, found, download)
  print(terminal, output, { items, next_page_token: null, resource_version: found.resource_version }, () =>
    items.length && download === undefined ? artifactTable(new Map(), items) : '',
  )
}

async function artifacts(
  terminal: Terminal,
  connection: Connection,
  found: Experiment,
  path: string | undefined,
  { download, archive, output, ...options }: ArtifactOptions,
): Promise<void> {
  const experiment = found.id
  const task = options.task === undefined ? undefined : findTask(found, options.task).id
  const taskNames = new Map(found.tasks.map((one) => [one.id, taskName(one)]))
  const advice = found.spec.cluster
    ? 'To save them more often, submit with --sync-interval.'
    : 'Use `submarine cp` to get their current content.'
  if (found.tasks.some((one) => one.state === 'Running' && (task ?? one.id) === one.id))
    terminal.err(
      `${experiment} is running, so files that are still changing may be missing or out of date. ${advice}\n`,
    )
  const unsaved = unsavedAttempts(found, task, options.unsaved)
  if (options.unsaved && !unsaved.length) throw noUnsavedFiles(found)
  if (!options.unsaved) terminal.err(unsavedText(found))
  const query = { experiment, task, path, unsaved, onlyUnsaved: options.unsaved }
  if (archive !== undefined) {
    if (task === undefined && found.tasks.length > 1)
      terminal.err('The archive has only the outputs of the first task. Choose another with --task.\n')
    await saveArchive(terminal, connection, query, archive)
    return print(terminal, output, { archive }, () => '')
  }
  const { items, error } =
    download === undefined
      ? await listOutputs(connection.client, query, { list: 'files' })
      : { items: await downloadOutputs(terminal, connection, { ...query, taskNames, destination: download }) }
  if (error && !items.length) throw error
  if (error) terminal.err(`The unsaved files are not listed. ${plain(error.message)}\n`)
  if (items.length === 0 && path !== undefined)
    throw new ProblemError('not_found', `The outputs of ${experiment} have no files at ${plain(path)}.`, {
      hint: `See \`submarine experiment files ${experiment}\`.`,
    })
  if (items.length === 0) terminal.err(`${noFiles(found)}\n`)
  print(terminal, output, { items, next_page_token: null, resource_version: found.resource_version }, () =>
    items.length && download === undefined ? artifactTable(taskNames, items) : '',
  )
}

async function saveArchive(
  terminal: Terminal,
  connection: Connection,
  query: OutputQuery,
  file: string,
): Promise<void> {
  const { unsaved = [], onlyUnsaved, ...selection } = query
  const newest = unsaved.findLast(({ task }) => task === unsaved[0]?.task)
  if (newest && onlyUnsaved) {
    if (unsaved.length > 1) terminal.err(`The archive has only the files of attempt ${newest.unsaved}.\n`)
    return downloadUnsavedArchive(terminal, connection, { ...selection, ...newest, file })
  }
  await downloadArchive(terminal, connection, { ...selection, file })
  if (newest)
    throw new Exit(
      exitCode.failure,
      'The archive lacks the unsaved files. Download them to a second one with --unsaved.',
    )
}

const noFiles = ({ id, state }: Experiment): string =>
  isFinal(state)
    ? `${id} has no artifacts. Everything under /output ($SUBMARINE_OUTPUT) is saved, and every file that a task creates or changes in /code, beside it or in its home. For deleted files, see \`submarine trash list\`.`
    : `${id} has no artifacts yet. Files are saved at an interval while a task runs, and when it finishes.`

const artifactTable = (taskNames: ReadonlyMap<string, string>, items: readonly Artifact[]): string =>
  table<Artifact>(
    [
      { title: 'TASK', cell: (a) => taskNames.get(a.task) ?? plain(a.task) },
      { title: 'PATH', cell: (a) => plain(a.path) },
      { title: 'SIZE', cell: (a) => formatBytes(a.bytes) },
      { title: 'REPLICAS', cell: (a) => (a.unsaved ? `unsaved (attempt ${a.attempt})` : String(a.copies)) },
      { title: 'SHA256', cell: (a) => a.sha256 ?? '-' },
    ],
    items,
  )
