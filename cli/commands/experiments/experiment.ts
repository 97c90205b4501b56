import { type Command, Option } from 'commander'
import { formatDuration } from '../../../contract/grammar/duration.ts'
import type { Experiment } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { merge, unwrap } from '../../../contract/flows/document.ts'
import type { ExperimentInput } from '../../../contract/workload/spec.ts'
import { isFinal, type RunState, runStates } from '../../../contract/workload/states.ts'
import { type Connection, learnMembers } from '../../connection/open.ts'
import { Exit, UsageError } from '../../failure.ts'
import { kernelField, type KernelOptions, kernelOptions } from '../../kernels/options.ts'
import { previewProject } from '../../kernels/preview.ts'
import { chosenFilesText } from '../../output/chosen-files.ts'
import { explanationText } from '../../output/explain.ts'
import { eventLine, experimentDetails, unreachableWarnings } from '../../output/describe.ts'
import { experimentTable } from '../../output/experiment-table.ts'
import { unpinnedImagesNote } from '../../output/unpinned-images.ts'
import { defaultsNote, scriptNotes } from '../../output/defaults.ts'
import { print } from '../../output/print.ts'
import { stateLine } from '../../output/run-status.ts'
import { listCodeOption } from '../../code-upload/code.ts'
import { beforeUpload } from '../../code-upload/dry-run.ts'
import { uploadDirectory, withFields } from '../../code-upload/upload.ts'
import { readSpecFile } from '../../spec/read.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { experimentDataVerbs } from './experiment-data.ts'
import { attachToEnd, attachVerb } from '../connect/attach.ts'
import { compareVerb } from '../tracking/compare.ts'
import { execVerb } from '../connect/exec.ts'
import { lineageText, resumeText } from './resume.ts'
import { exitOf, followToEnd, orInterrupt, printLogs } from './follow.ts'
import { describeArguments } from '../help/help.ts'
import { durationOption, oneOf, tagOption, integerOption } from '../options.ts'
import { sinceOption } from '../schema-options.ts'
import { collect, listAll } from '../pages.ts'
import { documentOf, findExperiment, findRank, findTask } from './resolve.ts'
import { rerunVerb } from './rerun.ts'
import { retryVerb } from './retry.ts'
import { waitVerb } from './wait.ts'
import { pinVerbs } from './retention.ts'
import { shareVerb } from '../share.ts'
import { withDownloads } from './data-options.ts'
import { childrenTable } from '../../output/children.ts'
import { flowVerbs } from '../automation/flows.ts'
import { deleteVerb } from './experiment-delete.ts'
import { type ChangeOptions, changeOptions, changesOf } from './change-options.ts'
import { hasChanges } from '../../../contract/workload/changes.ts'

export function experimentVerbs(program: Command, tool: Tool): void {
  const experiment = program.command('experiment').description('Submit and manage experiments')
  submitVerb(experiment, tool)
  listVerbs(experiment, tool)
  logsVerb(experiment, tool)
  waitVerb(experiment, tool)
  execVerb(experiment, tool)
  attachVerb(experiment, tool)
  editVerb(experiment, tool)
  pinVerbs(experiment, tool)
  shareVerb(experiment, tool)
  extendVerb(experiment, tool)
  retryVerb(experiment, tool)
  rerunVerb(experiment, tool)
  flowVerbs(experiment, tool)
  stopVerb(experiment, tool)
  deleteVerb(experiment, tool)
  inspectionVerbs(experiment, tool)
  experimentDataVerbs(experiment, tool)
  compareVerb(experiment, tool)
  describeArguments(experiment, { id: 'Experiment ID or name', ids: 'Experiment IDs or names' })
}

interface SubmitOptions extends CommonOptions, KernelOptions {
  file: string
  code?: string
  forceUpload?: boolean
  wait?: boolean
  waitTimeout?: number
  dryRun?: boolean
}

function submitVerb(experiment: Command, tool: Tool): void {
  const command = verb(experiment, 'submit', 'Submit an experiment from a spec file')
    .requiredOption('-f, --file <file>', 'Spec file in YAML or JSON (- for stdin)')
    .option('--code <dir>', "Upload this directory as the experiment's code")
    .option('--force-upload', 'Upload the --code directory even if it is your home directory or /')
  kernelOptions(command)
    .option('--wait', 'Wait for the experiment to finish, and exit with its exit code')
    .option(
      '--wait-timeout <duration>',
      'Wait at most this long, such as 30m, then exit with code 124',
      durationOption,
    )
    .option('--dry-run', 'Validate the spec and show the placement, without running anything')
    .addHelpText('after', '\nExample:\n  submarine experiment submit -f train.yaml --code . --wait')
    .action((options: SubmitOptions) => submit(tool, options))
}

async function submit(tool: Tool, options: SubmitOptions): Promise<void> {
  const { terminal } = tool
  const spec = await readSpecFile(terminal, options.file)
  const listing =
    options.code === undefined ? undefined : await listCodeOption(terminal, options.code, options)
  const { document } = unwrap(spec.input)
  const { kernel } = merge(document, await kernelField(terminal, options, { listing, code: document.code }))
  let input = kernel ? withFields(spec.input, { kernel }) : spec.input
  if (listing) await previewProject(terminal, listing, input, { print: options.dryRun })
  await connected(tool, options, async (connection) => {
    const create = (body: ExperimentInput, query: { dry_run?: '1' } = {}) =>
      connection.client.call('experiments.create', { query, body }).catch((error: unknown) => {
        if (error instanceof ProblemError && error.errors?.length) throw spec.explain(error.errors)
        throw error
      })
    const show = (e: Experiment, text: () => string) => print(terminal, options.output, e, text)
    if (options.dryRun) {
      const checked = await create(await beforeUpload(input, listing), { dry_run: '1' })
      terminal.err(scriptNotes(terminal, checked) + defaultsNote(checked.spec.roles))
      const plan = checked.plan ? explanationText(terminal, checked.plan, checked.tasks.length) : ''
      return show(checked, () => `${checked.name} is valid.\n${plan}`)
    }
    if (listing) {
      // Validate first, so that an invalid spec does not cost an upload.
      await create(await beforeUpload(input, listing), { dry_run: '1' })
      input = withFields(input, { code: await uploadDirectory(terminal, connection, listing) })
    }
    const created = await create(await withDownloads(terminal, connection.client, input))
    terminal.err(
      scriptNotes(terminal, created) + defaultsNote(created.spec.roles) + unpinnedImagesNote(created),
    )
    terminal.err(chosenFilesText(created.spec))
    const { interactive } = created.spec
    if (!interactive && !options.wait && options.waitTimeout === undefined)
      return show(created, () => `${created.id}\n`)
    const final = interactive
      ? await attachToEnd(terminal, connection, created)
      : await followToEnd(terminal, connection, created, false, options.waitTimeout)
    show(final, () => experimentDetails(terminal, final))
    const code = exitOf(final)
    if (code !== 0) throw new Exit(code, `To see the logs, run: submarine experiment logs ${final.id}`)
  })
}

function listVerbs(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  interface ListOptions extends CommonOptions {
    state?: RunState
    owner?: string
    name?: string
    project?: string
    search?: string
    unsaved?: boolean
    limit: number
  }
  readVerb(experiment, 'list', 'List experiments, newest first')
    .addOption(
      new Option('--state <state>', 'Filter by state').choices(runStates).argParser(oneOf(runStates)),
    )
    .option('--owner <user>', 'Filter by owner')
    .option('--name <name>', 'Filter by name')
    .option('--project <name>', 'Filter by project (NAME or OWNER/NAME), and include steps and trials')
    .option('--search <words>', 'Filter by words in the name, ID, owner or tags')
    .option('--unsaved', 'List only experiments with unsaved files')
    .option('--limit <n>', 'Maximum number of experiments', integerOption(1, 100_000), 100)
    .action((options: ListOptions) =>
      connected(tool, options, async ({ client }) => {
        const { state, owner, name, project, search } = options
        const top_level = name || project || search || options.unsaved ? undefined : '1'
        const page = await listAll(client, 'experiments.list', options, {
          state,
          owner,
          name,
          project,
          search,
          top_level,
          unsaved: options.unsaved ? '1' : undefined,
        })
        print(terminal, options.output, page, () => experimentTable(terminal, page.items))
        if (page.next_page_token !== null)
          terminal.err('More experiments exist. Increase --limit to see them.\n')
      }),
    )
  readVerb(experiment, 'get <id>', 'Show details of an experiment and its tasks').action(
    (id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const found = await findExperiment(client, id, consistencyOf(options))
        const children =
          found.progress &&
          (await client.call('experiments.children', {
            params: { experiment: found.id },
            query: consistencyOf(options),
          }))
        const lineage = options.output === 'table' ? await lineageText(client, found) : ''
        print(
          terminal,
          options.output,
          found,
          () =>
            experimentDetails(terminal, found) +
            lineage +
            scriptNotes(terminal, found) +
            resumeText(terminal, found) +
            (children ? `\n${childrenTable(found, children.items)}` : ''),
        )
      }),
  )
  readVerb(experiment, 'spec <id>', "Print an experiment's spec, for use with `submit -f`").action(
    (id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const spec = await documentOf(client, await findExperiment(client, id, consistencyOf(options)))
        print(terminal, options.output, spec)
      }),
  )
}

export function logsVerb(parent: Command, tool: Tool): void {
  interface LogOptions extends CommonOptions {
    follow?: boolean
    tail?: number
    since?: string
    task?: string
    rank?: number
    attempt?: number
    grep?: string
  }
  const show = async (connection: Connection, id: string, options: LogOptions) => {
    const found = await findExperiment(connection.client, id)
    const { tail, since, grep: search, attempt } = options
    const named = options.task === undefined ? undefined : findTask(found, options.task).id
    const task = options.rank === undefined ? named : findRank(found, options.rank).id
    const query = { task, attempt, tail, since, search, follow: options.follow ?? false }
    await learnMembers(connection)
    const lines = await orInterrupt(
      (signal) => printLogs(tool.terminal, connection, found, query, options.output, signal),
      '',
    )
    if (!options.follow && (lines > 0 || found.progress)) return
    const now = await findExperiment(connection.client, found.id)
    const hasFailed = options.follow && isFinal(now.state) && now.state !== 'Succeeded'
    // An empty log alone does not tell that a task waits, or could not start.
    if (lines === 0 && !found.progress && now.reason) tool.terminal.err(`No log lines. ${stateLine(now)}\n`)
    else if (hasFailed) tool.terminal.err(`${stateLine(now)}\n`)
    if (hasFailed) tool.terminal.err(`To get its exit code in a script: submarine wait ${now.id}\n`)
  }
  verb(parent, 'logs', 'Show the logs of an experiment')
    .argument('<id>', 'Experiment ID or name')
    .option(
      '-f, --follow',
      'Stream logs until all tasks have finished; for their exit code, use `submarine wait`',
    )
    .option(
      '--tail <n>',
      "Number of lines to show from the end of each task's log (default: all)",
      integerOption(0, 100_000),
    )
    .option(
      '--since <time>',
      'Show logs since a time (2026-01-31T12:00:00Z) or for a recent period (10m)',
      sinceOption,
    )
    .option('--task <task>', 'Show only this task, such as worker-0')
    .addOption(
      new Option(
        '--rank <n>',
        'Show only this rank of a distributed experiment (with torchrun: the node rank)',
      )
        .argParser(integerOption(0, 1023))
        .conflicts('task'),
    )
    .option('--attempt <n>', 'Show this attempt (default: the latest)', integerOption(1, 1_000_000))
    .option('--grep <text>', 'Show only lines that contain this text (case-insensitive, not a pattern)')
    .action((id: string, options: LogOptions) =>
      connected(tool, options, (connection) => show(connection, id, options)),
    )
}

function editVerb(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  interface EditOptions extends CommonOptions, ChangeOptions {
    description?: string
    tag?: [string, string | null][]
  }
  const summary =
    "Edit an experiment's description and tags, or a pending job's request\n\nA job that asks for more, or changes its queue, is queued as of now. Otherwise it keeps its queue position."
  changeOptions(verb(experiment, 'edit <id>', summary))
    .option('--description <text>', 'New description ("" removes it)')
    .option('--tag <key=value>', 'Set a tag, or remove it with KEY= (repeatable)', tagOption)
    .action((id: string, options: EditOptions) =>
      connected(tool, options, async ({ client }) => {
        const { description, tag } = options
        const changes = changesOf(options)
        if (description === undefined && tag === undefined && !hasChanges(changes))
          throw new UsageError('Nothing to change.', 'Use --description, --tag, --timeout or another option.')
        const gone = tag?.flatMap(([key, value]) => (value === null ? [key] : [])) ?? []
        if (gone.length) refuseSubmitted(gone, await findExperiment(client, id))
        const edited = await client.call('experiments.edit', {
          params: { experiment: id },
          body: { description, tags: tag && Object.fromEntries(tag), ...changes },
        })
        print(terminal, options.output, edited, () => `${edited.id} updated\n${positionNote(edited)}`)
      }),
    )
}

const positionNotes = {
  kept: 'The job keeps its queue position.\n',
  reset: 'The job has lost its queue position, because it asks for more or has changed its queue.\n',
}
const positionNote = ({ queue_position }: Experiment) => (queue_position ? positionNotes[queue_position] : '')

/** Tags in the submitted spec are immutable. Removing one would have no effect, so it is an error. */
function refuseSubmitted(gone: readonly string[], { name, spec, tags }: Experiment): void {
  const submittedTag = gone.find(
    (key) => !Object.hasOwn(tags, key) && spec.tags.some((tag) => tag === key || tag.startsWith(`${key}=`)),
  )
  if (submittedTag === undefined) return
  throw new UsageError(
    `Cannot remove tag ${submittedTag}: it is part of the submitted spec of ${name}.`,
    'You can remove only tags that were added with `submarine experiment edit` or in the console.',
  )
}

function extendVerb(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  verb(experiment, 'extend <id>', 'Extend the time limit of a pending or running experiment')
    .argument('<duration>', 'Time to add, such as 2h', durationOption)
    .action((id: string, by: number, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const extended = await client.call('experiments.extend', { params: { experiment: id }, body: { by } })
        const { limit_seconds: limit = null } = extended
        const text = limit === null ? '' : `: the time limit is now ${formatDuration(limit)}`
        print(
          terminal,
          options.output,
          extended,
          () => `${extended.id} extended${text}\n${positionNote(extended)}`,
        )
      }),
    )
}

export function stopVerb(parent: Command, tool: Tool): void {
  const { terminal } = tool
  verb(parent, 'stop', 'Stop experiments\n\nTasks receive SIGTERM, then SIGKILL after the grace period.')
    .argument('<ids...>', 'Experiment IDs or names')
    .option('--force', 'Kill the tasks at once, without the grace period')
    .action((ids: string[], options: CommonOptions & { force?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        for (const id of ids) {
          const stopped = await client.call('experiments.stop', {
            params: { experiment: id },
            query: options.force ? { force: '1' } : {},
          })
          const line = `${stopped.id} ${stopped.state}${isFinal(stopped.state) ? '' : ', stop requested'}\n`
          print(terminal, options.output, stopped, () => line)
        }
      }),
    )
}

function inspectionVerbs(experiment: Command, tool: Tool): void {
  const { terminal } = tool
  readVerb(experiment, 'why <id>', 'Explain why an experiment is pending and when it may start').action(
    (id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const query = consistencyOf(options)
        const found = await findExperiment(client, id, query)
        const why = await client.call('experiments.explanation', { params: { experiment: found.id }, query })
        const going = found.tasks.filter(({ state }) => !isFinal(state)).length
        print(
          terminal,
          options.output,
          why,
          () => explanationText(terminal, why, going) + unreachableWarnings(terminal, found),
        )
      }),
  )
  readVerb(experiment, 'events <id>', 'List the events of an experiment and its tasks, oldest first').action(
    (id: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const params = { experiment: (await findExperiment(client, id, consistencyOf(options))).id }
        const page = await collect((query) =>
          client.call('experiments.events', { params, query: { ...query, ...consistencyOf(options) } }),
        )
        print(terminal, options.output, page, () => page.items.map(eventLine).join(''))
      }),
  )
}
