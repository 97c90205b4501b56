import { type Command, Option } from 'commander'
import { UsageError } from '../../failure.ts'
import type { Terminal } from '../../terminal.ts'
import { bytesOption, repeated } from '../options.ts'
import { cpuOption, gpuOption, mountOption } from '../schema-options.ts'
import { definedFields } from '../partial-update.ts'

/** The options that `run` and `serve` share. */
export interface TaskOptions {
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
  mount?: string[]
  callEndpoints?: boolean
}

/** Adds the options for the image, resources, variables, secrets and mounts. `defaults` is only shown in the help. */
export function taskOptions(command: Command, defaults: { image: string; memory: string }): Command {
  return command
    .option('--image <image>', `Container image (default: ${defaults.image})`)
    .addOption(
      new Option(
        '--environment <name>',
        'Environment to run in, instead of --image (NAME, OWNER/NAME or NAME@VERSION)',
      ).conflicts('image'),
    )
    .option(
      '--cpu <cpus>',
      "Number of CPUs, such as 4, 0.5 or 500m (default: 1, or the GPUs' share of a node)",
      cpuOption,
    )
    .option('--memory <size>', `Memory, such as 8Gi or 2048M (default: ${defaults.memory})`, bytesOption)
    .option('--disk <size>', 'Disk space, such as 50Gi; the task is stopped if it uses more', bytesOption)
    .option('--gpu <n>', 'Number of GPUs (default: 0)', gpuOption)
    .option('--gpu-model <name>', 'Require this GPU model, such as A100')
    .option('--gpu-memory <size>', 'Require at least this much memory per GPU, such as 40Gi')
    .option('--gpu-mig <profile>', 'Use MIG instances of this profile, such as 1g.10gb')
    .option('--gpu-share <size>', 'Use at most this much memory of a shared GPU, such as 8Gi')
    .option(
      '--env <key=value>',
      'Set an environment variable; KEY alone passes its local value (repeatable)',
      repeated,
    )
    .option(
      '--secret <name>',
      'NAME mounts the secret at /run/secrets/NAME; VAR=NAME sets the environment variable VAR (repeatable)',
      repeated,
    )
    .option(
      '--mount <path[:target[:rw]]>',
      'Mount a host path, read-only by default; a relative target is below the working directory (repeatable)',
      mountOption,
    )
    .option('--call-endpoints', 'Allow calls to your endpoints, and point the openai client to them')
}

/** Converts the specified options to spec fields. */
export function taskFieldsOf(terminal: Terminal, options: TaskOptions) {
  const resources = resourcesOf(options)
  const environment = options.image ? { image: options.image } : options.environment
  return {
    ...(environment ? { environment } : {}),
    ...(Object.keys(resources).length ? { resources } : {}),
    ...(options.env ? { env: Object.fromEntries(options.env.map((entry) => readEnv(terminal, entry))) } : {}),
    ...(options.secret ? { secrets: options.secret.map(readSecret) } : {}),
    ...(options.callEndpoints ? { call_endpoints: true } : {}),
    ...(options.mount ? { mounts: options.mount } : {}),
  }
}

export function resourcesOf({ cpu, memory, disk, gpu, ...of }: TaskOptions) {
  return definedFields({
    cpu,
    memory,
    disk,
    gpu,
    'gpu.model': of.gpuModel,
    'gpu.memory': of.gpuMemory,
    'gpu.mig': of.gpuMig,
    'gpu.share': of.gpuShare,
  })
}

function readEnv(terminal: Terminal, entry: string): [string, string] {
  const at = entry.indexOf('=')
  if (at > 0) return [entry.slice(0, at), entry.slice(at + 1)]
  const value = at < 0 ? terminal.env[entry] : undefined
  if (value !== undefined) return [entry, value]
  throw new UsageError(
    `Invalid --env ${entry}: expected KEY=VALUE, or the name of a variable that is set locally.`,
  )
}

function readSecret(entry: string): string | { name: string; env: string } {
  const at = entry.indexOf('=')
  return at < 0 ? entry : { name: entry.slice(at + 1), env: entry.slice(0, at) }
}
