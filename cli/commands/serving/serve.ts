import path from 'node:path'
import { type Command, Option } from 'commander'
import { ProblemError } from '../../../contract/api/problem.ts'
import { fieldErrors } from '../../../contract/api/problem-schema.ts'
import { type Endpoint, endpointKind } from '../../../contract/kinds/endpoint.ts'
import { callExample, curlExample, exampleRequest } from '../../../contract/serving/examples.ts'
import { servingProtocols } from '../../../contract/serving/protocols.ts'
import { modelTasks } from '../../../contract/serving/tasks.ts'
import type { Connection } from '../../connection/open.ts'
import { ifMissing, UsageError } from '../../failure.ts'
import { printBuildNotes } from '../../kernels/follow.ts'
import { kernelField, type KernelOptions, kernelOptions } from '../../kernels/options.ts'
import { previewProject } from '../../kernels/preview.ts'
import { chosenFilesText } from '../../output/chosen-files.ts'
import { deployWarnings, modelLines, sizeNotes, urlLines } from '../../output/endpoint.ts'
import { defaultsNote } from '../../output/defaults.ts'
import { print } from '../../output/print.ts'
import { properties } from '../../output/table.ts'
import { uploadDirectory } from '../../code-upload/upload.ts'
import { baseSourceOf, deploy, modelFor } from '../../serving/deploy.ts'
import { exampleAccess, exampleInputs } from '../../serving/gateway.ts'
import { awaitRollout, isCanary } from '../../serving/rollout.ts'
import { settingOptions, settingsOf } from '../../serving/settings.ts'
import { findModelSource, hostModelSource, listCode } from '../../serving/sources.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { createTrialKey } from './api-key.ts'
import { type HostSource, hostSource } from './register-model.ts'
import { integerOption } from '../options.ts'
import { nameFrom } from '../experiments/run.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from '../experiments/scheduling-options.ts'
import { taskFieldsOf, type TaskOptions, taskOptions } from '../experiments/task-options.ts'
import { codeOf, codeOptions, type DataOptions, download } from '../experiments/data-options.ts'

interface ServeOptions extends CommonOptions, TaskOptions, KernelOptions, SchedulingOptions, DataOptions {
  name?: string
  hostPath?: HostSource
  runtime?: string
  task?: string
  baseModel?: string
  trustRemoteCode?: boolean
  script?: string
  code?: string
  forceUpload?: boolean
  port?: number
  healthPath?: string
  protocol?: string
  canary?: number
  detach?: boolean
}

const examples = `
Arguments after -- are added to the runtime's command if the first one starts
with "-". Otherwise they replace the command.

Examples:
  submarine serve hf://sentence-transformers/all-MiniLM-L6-v2
  submarine serve --host-path /data/models/qwen3-32b-q4_k_m.gguf --gpu 1
  submarine serve my-finetune/checkpoint-500
  submarine serve ./smol.gguf --name chat --gpu 1 -- --ctx-size 8192
  submarine serve resnet@champion --script serve.py --environment vision
  submarine serve --name web --image python:3.12 --port 8000 -- python -m http.server`

export function serveVerb(program: Command, tool: Tool): void {
  const command = verb(
    program,
    'serve',
    'Serve a model\n\nCreates or updates an endpoint, waits until it is ready, and prints a curl command that calls it. An update replaces all options except the scaling options. Ctrl-C stops only the waiting.',
  )
    .argument(
      '[model]',
      'NAME[@VERSION|@ALIAS], ./FILE, ./DIRECTORY, EXPERIMENT/PATH, runs:/RUN/PATH, nfs://STORAGE/PATH or hf://ORG/REPO',
    )
    .argument('[args...]', 'Arguments for the runtime, or a command')
    .usage('[options] [MODEL] [-- ARG…]')
    .option('--host-path <path>', 'Serve this file or directory on the nodes, without copying it', hostSource)
    .option('--name <name>', 'Endpoint name (default: the name of the model or image)')
    .option('--runtime <name>', "Serving runtime (default: chosen from the model's files)")
    .addOption(
      new Option('--task <task>', "What the model does (default: read from the model's files)").choices(
        Object.keys(modelTasks),
      ),
    )
    .option(
      '--base-model <model>',
      'Base of an adapter, or of a checkpoint without a tokenizer (default: the one that it names)',
    )
    .option('--trust-remote-code', "Run Python code from the model's files")
    .option('--script <file>', 'Python file that defines load() and predict(); uploads the working directory')
    .option('--code <dir>', 'Upload this directory to /code')
    .option('--force-upload', 'Upload the directory even if it is your home directory or /')
    .option('--port <port>', 'Port that the server listens on (default: $PORT)', integerOption(1, 65_535))
    .option('--health-path <path>', "Path of the readiness check (default: the runtime's)")
    .addOption(new Option('--protocol <api>', 'API that your own server speaks').choices(servingProtocols))
    .option('--canary <percent>', 'Send only this share of requests to the update', integerOption(1, 100))
    .option('-d, --detach', 'Print the endpoint name and exit without waiting')
  taskOptions(codeOptions(command), {
    image: "the runtime's image",
    memory: "estimated from the model's size",
  })
  kernelOptions(command)
  settingOptions(command.optionsGroup('Scaling options:'))
  queueOptions(command.optionsGroup('Scheduling options:'))
    .addHelpText('after', examples)
    .action(() => {
      // Commander removes the "--" that separates the model from the arguments.
      const after = program.args.includes('--') ? program.args.slice(program.args.indexOf('--') + 1) : []
      const [model, ...extra] = command.args.slice(0, command.args.length - after.length)
      if (extra.length)
        throw new UsageError(`Unexpected argument ${extra[0]}.`, 'Put a command or its arguments after --.')
      return serve(tool, command, model, after)
    })
}

async function serve(tool: Tool, command: Command, model: string | undefined, args: string[]): Promise<void> {
  const { terminal } = tool
  const options = command.opts<ServeOptions>()
  const code = path.resolve(terminal.cwd, options.code ?? '.')
  const script =
    options.script && path.relative(code, path.resolve(code, options.script)).replaceAll(path.sep, '/')
  // Validate first, so that a typing error does not cost an upload.
  const { data: body, error } = endpointKind.input.safeParse({ ...fieldsOf(terminal, command, args), script })
  if (error) throw new ProblemError('invalid_spec', undefined, { errors: fieldErrors(error, []) })
  const { hostPath } = options
  if (model && hostPath) throw new UsageError('Specify either a model or --host-path.')
  if (!model && !hostPath && !(body.environment ?? body.command ?? script ?? body.runtime))
    throw new UsageError('No model specified.', 'Specify a model, or use --image to run your own server.')
  await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
    const source = model
      ? await findModelSource(terminal, connection.client, model, options.name)
      : hostPath && hostModelSource(hostPath, options.name)
    const remote = codeOf(options)
    if (remote) body.code = await download(terminal, connection.client, { code: remote })
    const listing =
      !remote && (options.code ?? script)
        ? await listCode(terminal, code, script, source?.from, options)
        : undefined
    Object.assign(body, await kernelField(terminal, options, { listing }))
    const replica = { name: 'server', kernel: body.kernel, command: script ? [script] : body.command }
    const isPreviewed = listing && replica.command
    if (isPreviewed) await previewProject(terminal, listing, replica, { print: true })
    const context = { terminal, connection }
    const name = options.name ?? source?.name ?? nameFrom(options.image?.replace(/[:@][^/]*$/, '') ?? code)
    if (source) body.model = await modelFor(context, name, body, source)
    const base = options.baseModel
    if (base) {
      const from = base.startsWith('hf://')
        ? baseSourceOf(base)
        : await findModelSource(terminal, connection.client, base)
      // Two directories are often both named "model", and the base must not become a version of the adapter.
      const own =
        from.from && from.name === source?.name ? { ...from, name: nameFrom(`base-${from.name}`) } : from
      body.base_model = await modelFor(context, name, body, own)
    }
    if (listing) body.code = await uploadDirectory(terminal, connection, listing)
    const deployed = await deploy(context, name, body)
    const server = deployed.revisions.find(({ revision }) => revision === deployed.revision) ?? {}
    terminal.err(defaultsNote({ server }))
    for (const note of sizeNotes(deployed)) terminal.err(`note: ${note}\n`)
    for (const text of deployWarnings(deployed)) terminal.err(`warning: ${text}\n`)
    if (options.detach) return print(terminal, options.output, deployed, () => `${deployed.id}\n`)
    const endpoint = await awaitRollout(terminal, connection, deployed)
    const started = (body.code ?? body.kernel) && (await replicaOf(connection, endpoint))
    if (started && !isPreviewed) terminal.err(chosenFilesText(started.spec))
    if (started) await printBuildNotes(terminal, connection, started)
    const text = options.output === 'table' ? await howToCall(terminal, connection, endpoint) : ''
    print(terminal, options.output, endpoint, () => text)
    terminal.err(hints(endpoint, options))
  })
}

async function replicaOf({ client }: Connection, { replicas, revision }: Endpoint) {
  const experiment = replicas.find((one) => one.revision === revision)?.id
  // A user who edits another's endpoint may be unable to read its replicas.
  return experiment && client.call('experiments.get', { params: { experiment } }).catch(ifMissing)
}

function fieldsOf(terminal: Terminal, command: Command, args: string[]) {
  const options = command.opts<ServeOptions>()
  const { runtime, port, healthPath: health_path, protocol, canary: canary_percent } = options
  // A line in quotes is meant for a shell, as in `submarine run`.
  const words = args.length > 1 || /^\S+$/.test(args[0] ?? '') ? args : args[0]
  return {
    runtime,
    port,
    health_path,
    protocol,
    canary_percent,
    task: options.task,
    trust_remote_code: options.trustRemoteCode,
    ...(args[0]?.startsWith('-') ? { args } : { command: words }),
    ...taskFieldsOf(terminal, options),
    ...schedulingOf(options),
    ...settingsOf(command),
  }
}

async function howToCall(terminal: Terminal, connection: Connection, endpoint: Endpoint): Promise<string> {
  const { id, revision, state, canary_percent } = endpoint
  const access = await exampleAccess(terminal, connection)
  const inputs = await exampleInputs(connection, access.gateway, endpoint)
  const key = await createTrialKey(connection.client)
  const call = callExample(endpoint)
  const isPlaceholder = !inputs && !call && exampleRequest(endpoint).path === '/invocations'
  return [
    isCanary(endpoint)
      ? `Revision ${revision} of ${id} gets ${canary_percent}% of the requests.\n`
      : `Endpoint ${id} is ${state} (revision ${revision}).\n`,
    properties([...(isCanary(endpoint) ? [] : modelLines(endpoint)), ...urlLines(endpoint, access)]),
    ...(call ? [`${call}\n`] : []),
    `${curlExample(endpoint, { ...access, inputs, key: key?.token })}\n`,
    `${isPlaceholder ? 'Replace "inputs" with values for your model. ' : ''}${key ? `This key expires on ${key.expires_at?.slice(0, 10)}. ` : ''}To create a key: submarine endpoint api-key create NAME\n`,
    ...(endpoint.model_task === 'chat'
      ? ['To connect a chat page or a coding assistant, see /docs/guide/chat-and-coding in the console.\n']
      : []),
  ].join('\n')
}

function hints(endpoint: Endpoint, { gpu, gpuModel, gpuMemory, gpuMig, gpuShare }: ServeOptions): string {
  const { id, min_replicas } = endpoint
  if (isCanary(endpoint))
    return `hint: Finish with \`submarine endpoint promote ${id}\` or \`submarine endpoint rollback ${id}\`.\n`
  return min_replicas > 0 && (gpu ?? gpuModel ?? gpuMemory ?? gpuMig ?? gpuShare)
    ? 'hint: The endpoint holds its GPU even when idle. Use --min-replicas 0 to share the GPU with other work.\n'
    : ''
}
