import path from 'node:path'
import { type Command, Option } from 'commander'
import type { Experiment } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { type ExperimentInput, parseSpec } from '../../contract/workload/spec.ts'
import type { Connection } from '../connection/open.ts'
import { Exit, UsageError } from '../failure.ts'
import { experimentDetails } from '../output/describe.ts'
import { explanationText } from '../output/explain.ts'
import { print } from '../output/print.ts'
import { listFolder } from '../pack/listing.ts'
import { showListing } from '../pack/notices.ts'
import { uploadFolder } from '../pack/upload.ts'
import type { Terminal } from '../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { exitOf, followToEnd } from './follow.ts'
import { bytesOption, cpuOption, durationOption, gpuOption, nameOption, repeated } from './options.ts'
import { schedulingOf, type SchedulingOptions, schedulingOptions } from './scheduling-options.ts'

interface RunOptions extends CommonOptions, SchedulingOptions {
  name?: string
  image?: string
  environment?: string
  cpu?: number
  memory?: number
  disk?: number
  gpu?: number
  gpuModel?: string
  gpuMemory?: string
  gpuMig?: string
  gpuShare?: string
  env?: string[]
  secret?: string[]
  timeout?: number
  tag?: string[]
  upload: boolean
  forceUpload?: boolean
  detach?: boolean
  dryRun?: boolean
}

export function runVerb(program: Command, tool: Tool): void {
  const command = verb(
    program,
    'run <command...>',
    'run a command on the cluster with the files of this folder',
  )
  schedulingOptions(command)
    .usage('[options] -- CMD [ARG…]')
    .option('--name <name>', "experiment's name (default: the folder's)", nameOption)
    .option('--image <image>', 'Container image (default: the image of your default environment)')
    .addOption(
      new Option(
        '--environment <name>',
        'Environment to run in (NAME, OWNER/NAME or NAME@VERSION)',
      ).conflicts('image'),
    )
    .option('--cpu <cores>', 'cores, such as 4, 0.5 or 500m', cpuOption)
    .option('--memory <size>', 'memory, such as 8Gi or 2048M', bytesOption)
    .option(
      '--disk <size>',
      'disk for its files, such as 50Gi; it is stopped when it holds more',
      bytesOption,
    )
    .option('--gpu <n>', 'whole GPUs', gpuOption)
    .option('--gpu-model <name>', 'only GPUs of this model, such as A100')
    .option('--gpu-memory <size>', 'only GPUs with at least so much memory, such as 40Gi')
    .option('--gpu-mig <profile>', 'slices of GPUs, such as 1g.10gb')
    .option('--gpu-share <size>', 'so much memory of a GPU that is shared; nothing enforces it')
    .option('--env <key=value>', 'environment variable; KEY alone takes the value it has here', repeated)
    .option(
      '--secret <name>',
      'a secret as the file /run/secrets/NAME; VARIABLE=NAME gives it as a variable',
      repeated,
    )
    .option('--timeout <duration>', 'end it after this long, such as "30 mins"', durationOption)
    .option('--tag <text>', 'a tag to find it by', repeated)
    .option('--no-upload', 'Do not upload the working directory')
    .option('--force-upload', 'Upload the working directory even if it is your home directory or /')
    .option('-d, --detach', 'print the id and do not follow')
    .option('--dry-run', 'List the files to upload and show the placement, without running anything')
    .passThroughOptions()
    .action((command: string[], options: RunOptions) => run(tool, command, options))
}

async function run(tool: Tool, command: string[], options: RunOptions): Promise<void> {
  const { terminal } = tool
  const spec = specOf(terminal, command, options)
  refuseBadSpec(spec)
  const listing = options.upload
    ? await listFolder(terminal.cwd, terminal.env, options.forceUpload)
    : undefined
  if (listing) showListing(terminal, listing, options)
  if (options.dryRun) return dryRun(tool, spec, options)
  await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
    if (listing?.paths.length) {
      // What would be refused is refused before the folder travels.
      await connection.client.call('experiments.create', { query: { dry_run: '1' }, body: spec })
      spec.code = await uploadFolder(terminal, connection, terminal.cwd, listing)
    }
    const experiment = await connection.client.call('experiments.create', { body: spec })
    await follow(terminal, connection, experiment, options)
  })
}

/** Its log until it ends, and its exit code; detached, its id alone. */
export async function follow(
  terminal: Terminal,
  connection: Connection,
  experiment: Experiment,
  { detach, output }: Pick<RunOptions, 'detach' | 'output'>,
): Promise<void> {
  if (detach) return print(terminal, output, experiment, () => `${experiment.id}\n`)
  terminal.err(`${experiment.id} (${experiment.name}) submitted\n`)
  // With an object on stdout the log is a message.
  const told = output === 'table' ? terminal : { ...terminal, out: terminal.err }
  const final = await followToEnd(told, connection, experiment, true)
  if (output !== 'table') print(terminal, output, final, () => experimentDetails(terminal, final))
  const code = exitOf(final)
  if (code !== 0) throw new Exit(code)
}

export function demoVerb(program: Command, tool: Tool): void {
  verb(program, 'demo', 'run a first experiment, which needs no network: it learns to tell penguins apart')
    .option('-d, --detach', 'print the id and do not follow')
    .action((options: Pick<RunOptions, 'detach' | keyof CommonOptions>) =>
      connected(tool, { ...options, wait: !options.detach }, async (connection) => {
        tool.terminal.err('preparing its image and code; the first time takes up to a minute …\n')
        await follow(tool.terminal, connection, await connection.client.call('demo.run', {}), options)
      }),
    )
}

/** Nothing is uploaded: where it goes does not depend on its files. */
async function dryRun(tool: Tool, spec: ExperimentInput, options: RunOptions): Promise<void> {
  const { terminal } = tool
  await connected(tool, options, async ({ client }) => {
    const made = await client.call('experiments.create', { query: { dry_run: '1' }, body: spec })
    print(terminal, options.output, made, () =>
      made.plan ? explanationText(terminal, made.plan, made.tasks.length) : `valid: ${made.name}\n`,
    )
  })
}

function specOf(terminal: Terminal, command: string[], options: RunOptions): ExperimentInput {
  const resources = resourcesOf(options)
  return {
    name: options.name ?? nameFrom(terminal.cwd),
    // A line in quotes is meant for a shell, as in a spec.
    command: command.length === 1 && /\s/.test(command[0] ?? '') ? (command[0] ?? '') : command,
    env: Object.fromEntries((options.env ?? []).map((entry) => readEnv(terminal, entry))),
    ...(options.secret ? { secrets: options.secret.map(readSecret) } : {}),
    ...(options.image ? { environment: { image: options.image } } : {}),
    ...(options.environment ? { environment: options.environment } : {}),
    ...(Object.keys(resources).length ? { resources } : {}),
    ...(options.timeout ? { timeout: options.timeout } : {}),
    ...(options.tag ? { tags: options.tag } : {}),
    ...schedulingOf(options),
  }
}

function resourcesOf({ cpu, memory, disk, gpu, ...of }: RunOptions): Record<string, string | number> {
  const given = {
    cpu,
    memory,
    disk,
    gpu,
    'gpu.model': of.gpuModel,
    'gpu.memory': of.gpuMemory,
    'gpu.mig': of.gpuMig,
    'gpu.share': of.gpuShare,
  }
  return Object.fromEntries(
    Object.entries(given).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  )
}

function readEnv(terminal: Terminal, entry: string): [string, string] {
  const at = entry.indexOf('=')
  if (at > 0) return [entry.slice(0, at), entry.slice(at + 1)]
  const value = at < 0 ? terminal.env[entry] : undefined
  if (value !== undefined) return [entry, value]
  throw new UsageError(`--env ${entry}: expected KEY=VALUE, or KEY of a variable that is set here`)
}

function readSecret(entry: string): string | { name: string; env: string } {
  const at = entry.indexOf('=')
  return at < 0 ? entry : { name: entry.slice(at + 1), env: entry.slice(0, at) }
}

/** A folder's name as an experiment's: what names may not hold becomes "-". */
function nameFrom(folder: string): string {
  const name = path
    .basename(folder)
    .replaceAll(/[^A-Za-z0-9._-]+/g, '-')
    .slice(0, 63)
    .replaceAll(/^[._-]+|[._-]+$/g, '')
  return name || 'run'
}

/** Refused here, before a folder is packed and sent. */
function refuseBadSpec(spec: ExperimentInput): void {
  const parsed = parseSpec(spec)
  if (!('errors' in parsed)) return
  throw new ProblemError('invalid_spec', 'the options are not valid', { errors: parsed.errors })
}
