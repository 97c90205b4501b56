import path from 'node:path'
import { type Command, Option } from 'commander'
import type { Experiment } from '../../../contract/api/objects.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { limits } from '../../../contract/api/limits.ts'
import { type DistributedType, distributedTypes } from '../../../contract/workload/distributed.ts'
import { type ExperimentInput, parseSpec } from '../../../contract/workload/spec.ts'
import type { LogQuery } from '../../connection/logs.ts'
import { type Connection, consoleOrigin } from '../../connection/open.ts'
import { Exit } from '../../failure.ts'
import { kernelField, type KernelOptions, kernelOptions } from '../../kernels/options.ts'
import { previewProject } from '../../kernels/preview.ts'
import { chosenFilesText } from '../../output/chosen-files.ts'
import { experimentDetails } from '../../output/describe.ts'
import { plain } from '../../output/table.ts'
import { explanationText } from '../../output/explain.ts'
import { defaultsNote, scriptNotes } from '../../output/defaults.ts'
import { print } from '../../output/print.ts'
import { listDirectory } from '../../code-upload/listing.ts'
import { showListing } from '../../code-upload/notices.ts'
import { beforeUpload } from '../../code-upload/dry-run.ts'
import { uploadDirectory } from '../../code-upload/upload.ts'
import { withLinuxPaths } from '../../code-upload/windows-paths.ts'
import type { Terminal } from '../../terminal.ts'
import { resumeText, withEarlierSettings } from './resume.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { attachToEnd } from '../connect/attach.ts'
import { exitOf, followToEnd } from './follow.ts'
import { durationOption, integerOption, repeated } from '../options.ts'
import { nameOption, modelOption, volumeOption } from '../schema-options.ts'
import { schedulingOf, type SchedulingOptions, schedulingOptions } from './scheduling-options.ts'
import { taskFieldsOf, type TaskOptions, taskOptions } from './task-options.ts'
import { codeOptions, dataFieldsOf, type DataOptions, dataOptions, withDownloads } from './data-options.ts'
import { formOf } from '../../../contract/flows/document.ts'
import { withHubModels } from './hub-models.ts'
import { toName } from '../../../contract/grammar/text.ts'

export interface RunOptions
  extends CommonOptions, TaskOptions, KernelOptions, SchedulingOptions, DataOptions {
  localize?: string[]
  name?: string
  nodes?: number
  type?: DistributedType | 'script'
  entrypoint?: string
  workdir?: string
  user?: 'root'
  input?: string[]
  model?: string[]
  resume?: string
  syncInterval?: number
  tensorboard?: boolean
  volume?: string[]
  home?: boolean
  timeout?: number
  after?: string[]
  tag?: string[]
  upload: boolean
  forceUpload?: boolean
  detach?: boolean
  interactive?: boolean
  tty?: boolean
  dryRun?: boolean
}

const examples = `
Examples:
  submarine run --image python:3.12 -- python train.py
  submarine run --gpu 2 --memory 32Gi -- python train.py
  submarine run --nodes 2 --gpu 4 -- torchrun train.py
  submarine run --with torch --gpu 1 -it -- bash
  submarine run --git https://git.lab/vision.git#v2 --dataset imagenet:/data -- python train.py
  submarine run --image python:3.12 --array 1-100%4 --detach -- python sweep.py`

export function runVerb(program: Command, tool: Tool): void {
  const command = verb(
    program,
    'run',
    'Run a command on the cluster\n\nUploads the working directory, submits the command as an experiment, and streams its logs. Ctrl-C asks whether to stop the experiment or to detach from it.',
  )
    .argument('[command...]', "Command to run, with its arguments (default: the image's CMD)")
    .usage('[options] [-- CMD [ARG…]]')
  distributedOptions(runOptions(command))
    .addHelpText('after', examples)
    .passThroughOptions()
    .action((command: string[], options: RunOptions) => run(tool, command, options))
}

export const distributedOptions = (command: Command): Command =>
  command
    .optionsGroup('Distributed options:')
    .option(
      '--nodes <n>',
      'Run this many workers (Spark: executors) across the nodes, each with the given CPUs, memory and GPUs',
      integerOption(1, limits.replicasPerRole),
    )
    .addOption(
      new Option(
        '--type <type>',
        'Framework to set up (default with --nodes: mpi for mpirun, spark for spark-submit, otherwise distributed-pytorch)',
      ).choices([...distributedTypes, 'script']),
    )
    .optionsGroup('Options:')

export function runOptions(command: Command): Command {
  command.option(
    '--name <name>',
    'Experiment name (default: from #SBATCH, or the name of the working directory)',
    nameOption,
  )
  taskOptions(command, {
    image: 'that of your default environment, or else a Python image',
    memory: "1Gi, or the GPUs' share of a node",
  })
  dataOptions(codeOptions(command)).option(
    '--localize <url>',
    'Download a file or directory once, and mount it at /code/NAME (repeatable)',
    repeated,
  )
  kernelOptions(command)
    .option('--entrypoint <program>', 'Replace the ENTRYPOINT of the image; "" removes it')
    .option(
      '-w, --workdir <dir>',
      "Working directory (default: /code, or the image's WORKDIR with --no-upload)",
    )
    .addOption(
      new Option('--user <user>', 'Run as root, if the container policy allows it').choices(['root']),
    )
    .option('--volume <name:target[:ro]>', 'Mount a volume (repeatable)', volumeOption)
    .option('--home', 'Mount your home volume at the home directory (default with --interactive)')
    .option('--no-home', 'Use a temporary home directory')
    .option(
      '--input <experiment[/path]:target>',
      "Mount an earlier experiment's outputs read-only; a relative target is below /code, and 'NAME/*/PATH' gives a directory per task (repeatable)",
      repeated,
    )
    .option(
      '--model <name[@version][:target]>',
      'Mount a model or hf://ORG/REPO read-only, by default at /models/NAME; an alias can replace the version (repeatable)',
      modelOption,
    )
    .option(
      '--resume <experiment>',
      "Start with a writable copy of a job's outputs, when it has ended; omitted options keep its values",
      nameOption,
    )
    .option('--tensorboard', 'Start TensorBoard when the experiment starts to run')
    .option(
      '--sync-interval <duration>',
      'How often to copy the outputs to a second node while the task runs (default: 10m)',
      durationOption,
    )
    .option(
      '--timeout <duration>',
      'Time limit, such as 30m or 12h (default: set by the queue)',
      durationOption,
    )
    .option(
      '--after <experiment>',
      'Wait for this experiment to succeed, and fail if it does not (repeatable)',
      repeated,
    )
    .option('--tag <text>', 'Add a tag (repeatable)', repeated)
    .option('--no-upload', 'Do not upload the working directory')
    .option('--force-upload', 'Upload the working directory even if it is your home directory or /')
    .option('-d, --detach', 'Print the experiment ID and exit; `submarine wait` gives its exit code')
    .addOption(
      new Option('-i, --interactive', 'Run the command on your terminal; Ctrl-P Ctrl-Q detaches').conflicts(
        'detach',
      ),
    )
    .addOption(new Option('-t, --tty', 'Same as --interactive, so that -it works').conflicts('detach'))
    .option('--dry-run', 'List the files to upload and show the placement, without running anything')
  return schedulingOptions(command.optionsGroup('Scheduling options:')).optionsGroup('Options:')
}

/** Submits a command, with further spec fields in `more`, and follows it. */
export async function run(
  tool: Tool,
  command: string[],
  options: RunOptions,
  more: Partial<ExperimentInput> & { sweep?: object } = {},
): Promise<void> {
  const { terminal } = tool
  let spec = { ...specOf(terminal, command, await withHubModels(tool, options)), ...more }
  if (formOf(spec) === 'spec' && !spec.resume) refuseBadSpec(spec)
  const listing =
    options.upload && !spec.code
      ? await listDirectory(terminal, terminal.cwd, options.forceUpload)
      : undefined
  if (listing) showListing(terminal, listing, options)
  if (listing && spec.command) spec.command = withLinuxPaths(terminal, spec.command, listing, options.workdir)
  Object.assign(spec, await kernelField(terminal, options, { listing }))
  if (spec.resume) {
    const given = { hasName: !!options.name, hasUpload: !!listing?.entries.length }
    spec = await connected(tool, options, ({ client }) => withEarlierSettings(terminal, client, spec, given))
  }
  if (listing) await previewProject(terminal, listing, spec, { print: options.dryRun })
  if (options.dryRun) return dryRun(tool, await beforeUpload(spec, listing), options)
  await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
    if (listing?.entries.length) {
      // Validate first, so that an invalid spec does not cost an upload.
      const check = checkedName(connection, await beforeUpload(spec, listing), options)
      spec.code = await uploadDirectory(terminal, connection, listing, { check })
      spec.name = await check
    }
    const body = await withDownloads(terminal, connection.client, spec)
    if (options.git ?? options.archive) body.name = await checkedName(connection, body, options)
    const experiment = await connection.client.call('experiments.create', { body })
    await follow(terminal, connection, experiment, options)
  })
}

/** Checks a spec with a dry run. Returns the name in its job script, unless the options give the job a name. */
async function checkedName(
  { client }: Connection,
  body: ExperimentInput,
  { name, resume }: RunOptions,
): Promise<string> {
  const { spec } = await client.call('experiments.create', { query: { dry_run: '1' }, body })
  return (name ?? resume) ? body.name : (spec.roles.worker?.job_script?.name ?? body.name)
}

/**
 * Streams an experiment's logs until it finishes, and throws Exit if it did not succeed. With `detach`, prints
 * only its ID.
 */
export async function follow(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  { detach, output }: Pick<RunOptions, 'detach' | 'output'>,
  earlier?: LogQuery['earlier'],
): Promise<void> {
  terminal.err(scriptNotes(terminal, experiment) + defaultsNote(experiment.spec.roles))
  terminal.err(chosenFilesText(experiment.spec) + resumeText(terminal, experiment))
  if (detach) {
    const { id, warnings = [] } = experiment
    // Otherwise they are in the final line.
    for (const { message } of warnings) terminal.err(`warning: ${plain(message)}\n`)
    print(terminal, output, experiment, () => `${id}\n`)
    if (terminal.interactive)
      terminal.err(`To follow it: submarine logs -f ${id}\nTo wait for its exit code: submarine wait ${id}\n`)
    return
  }
  terminal.err(`${experiment.id} (${experiment.name}) ${earlier ? 'queued again' : 'submitted'}\n`)
  terminal.err(`Console: ${consoleOrigin(terminal, connection)}/experiments/${experiment.id}\n`)
  // When stdout carries JSON or YAML, the logs go to stderr.
  const logTerminal = output === 'table' ? terminal : { ...terminal, out: terminal.err }
  const final = experiment.spec.interactive
    ? await attachToEnd(logTerminal, connection, experiment)
    : await followToEnd(logTerminal, connection, experiment, { earlier })
  if (output !== 'table') print(terminal, output, final, () => experimentDetails(terminal, final))
  const code = exitOf(final)
  if (code !== 0) throw new Exit(code)
}

export function demoVerb(program: Command, tool: Tool): void {
  verb(
    program,
    'demo',
    'Run a demo experiment\n\nTrains a penguin classifier. No internet access is required.',
  )
    .option('-d, --detach', 'Print the experiment ID and exit without streaming logs')
    .action((options: Pick<RunOptions, 'detach' | keyof CommonOptions>) =>
      connected(tool, { ...options, wait: !options.detach }, async (connection) => {
        tool.terminal.err('Preparing the demo image and code (up to a minute the first time) …\n')
        await follow(tool.terminal, connection, await connection.client.call('demo.run', {}), options)
      }),
    )
}

/** Shows the placement. Uploads nothing, because the placement does not depend on the files. */
async function dryRun(tool: Tool, spec: ExperimentInput, options: RunOptions): Promise<void> {
  const { terminal } = tool
  await connected(tool, options, async (connection) => {
    if (spec.pending_scripts) spec.name = await checkedName(connection, spec, options)
    const preview = await connection.client.call('experiments.create', {
      query: { dry_run: '1' },
      body: spec,
    })
    terminal.err(
      scriptNotes(terminal, preview) + defaultsNote(preview.spec.roles) + resumeText(terminal, preview),
    )
    print(terminal, options.output, preview, () =>
      preview.plan
        ? explanationText(terminal, preview.plan, preview.tasks.length)
        : `${preview.name} is valid.\n`,
    )
  })
}

/** A line in quotes is meant for a shell, as in a spec. */
export function commandField(words: string[], entrypoint?: string): Pick<ExperimentInput, 'command'> {
  const isLine = words.length === 1 && /\s/.test(words[0] ?? '') && !entrypoint
  return words.length ? { command: isLine ? (words[0] ?? '') : words } : {}
}

export function specOf(terminal: Terminal, command: string[], options: RunOptions): ExperimentInput {
  return {
    name: options.name ?? defaultName(terminal),
    ...commandField(command, options.entrypoint),
    ...(options.nodes ? { nodes: options.nodes } : {}),
    ...(options.type ? { type: options.type } : {}),
    ...(options.entrypoint === undefined ? {} : { entrypoint: options.entrypoint }),
    ...(options.workdir === undefined ? {} : { workdir: options.workdir }),
    ...(options.user ? { user: options.user } : {}),
    ...taskFieldsOf(terminal, options),
    ...(options.volume ? { volumes: options.volume } : {}),
    ...(options.home === undefined ? {} : { home: options.home }),
    ...(options.timeout ? { timeout: options.timeout } : {}),
    ...(options.model ? { models: options.model } : {}),
    ...dataFieldsOf(options),
    ...(options.localize ? { localize_artifacts: options.localize } : {}),
    ...(options.input ? { inputs: options.input } : {}),
    ...(options.resume ? { resume: options.resume } : {}),
    ...(options.tensorboard ? { tensorboard: true } : {}),
    ...(options.syncInterval ? { sync_interval: options.syncInterval } : {}),
    ...(options.after ? { after: options.after } : {}),
    ...(options.tag ? { tags: options.tag } : {}),
    ...(options.interactive || options.tty ? { interactive: true } : {}),
    ...schedulingOf(options),
  }
}

/** All sessions work in /code or at home, so these directories would give the jobs of all projects one name. */
function defaultName({ cwd, env: { HOME, SUBMARINE_SESSION: session } }: Terminal): string {
  return nameFrom(session && [HOME, '/code'].includes(cwd) ? `${session}-job` : cwd)
}

/** Derives a name from the last part of a path, replacing invalid characters with "-". */
export function nameFrom(directory: string): string {
  return toName(path.basename(directory)) || 'run'
}

/** Validates the spec locally, before the directory is packed and uploaded. */
function refuseBadSpec(spec: ExperimentInput): void {
  const parsed = parseSpec(spec)
  if (!('errors' in parsed)) return
  throw new ProblemError('invalid_spec', 'The options are not valid.', { errors: parsed.errors })
}
