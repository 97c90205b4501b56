import { spawn } from 'node:child_process'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Command, Option } from 'commander'
import { ProblemError } from '../../../contract/api/problem.ts'
import { fieldErrors } from '../../../contract/api/problem-schema.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { editorNames } from '../../../contract/notebooks/editors.ts'
import { isActive, type Session, SessionInput, sessionSizes } from '../../../contract/notebooks/session.ts'
import type { Connection } from '../../connection/open.ts'
import { Exit, exitCode } from '../../failure.ts'
import { followBuilds, printBuildNotes } from '../../kernels/follow.ts'
import { kernelField, type KernelOptions, kernelOptions } from '../../kernels/options.ts'
import { previewProject } from '../../kernels/preview.ts'
import { chosenFilesText } from '../../output/chosen-files.ts'
import { defaultsNote } from '../../output/defaults.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { withHistory } from '../../code-upload/history.ts'
import { listDirectory } from '../../code-upload/listing.ts'
import { showListing } from '../../code-upload/notices.ts'
import { uploadDirectory } from '../../code-upload/upload.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { orInterrupt, requestStop } from '../experiments/follow.ts'
import { durationOption, integerOption, repeated, sharedWith } from '../options.ts'
import { inputOption, modelOption, volumeOption } from '../schema-options.ts'
import { findExperiment } from '../experiments/resolve.ts'
import { conflictNotes, restoreConflicts, reuseNote, workspaceNote } from './session-conflicts.ts'
import { queueOptions, schedulingOf, type SchedulingOptions } from '../experiments/scheduling-options.ts'
import { type ShareOptions, sharingChange, sharingText } from '../share.ts'
import { taskFieldsOf, type TaskOptions, taskOptions } from '../experiments/task-options.ts'
import {
  codeOptions,
  dataFieldsOf,
  type DataOptions,
  dataOptions,
  download,
} from '../experiments/data-options.ts'
import { withHubModels } from '../experiments/hub-models.ts'

export interface OpenOptions extends CommonOptions {
  browser: boolean
  notebook?: string
  port?: number
  restore?: boolean
}

interface StartOptions extends OpenOptions, TaskOptions, KernelOptions, SchedulingOptions, DataOptions {
  editor?: string
  size?: string
  code?: string
  input?: string[]
  model?: string[]
  volume?: string[]
  shared?: boolean
  reuse: boolean
  unset?: string[]
  idleTimeout?: number
  detach?: boolean
}

const sizeText = ({ cpu, memory }: { cpu: number; memory: number }) => `${cpu} CPU, ${formatBytes(memory)}`
const columns: Column<Session>[] = [
  { title: 'NAME', cell: ({ owner, name, shared }) => `${owner}/${name}${shared ? ' (shared)' : ''}` },
  { title: 'ID', cell: ({ id }) => id },
  { title: 'EDITOR', cell: ({ editor }) => editor ?? '-' },
  { title: 'STATE', cell: ({ state }) => state },
  { title: 'NODE', cell: ({ cluster, node }) => cluster ?? node ?? '-' },
  {
    title: 'RESOURCES',
    cell: ({ resources }) => sizeText(resources) + (resources.gpu ? `, ${resources.gpu} GPU` : ''),
  },
  {
    title: 'DETAILS',
    cell: ({ stops_at, reason, resources }) =>
      stops_at
        ? `Idle; ${resources.gpu ? 'releases its GPU' : 'stops'} at ${localTime(stops_at)}`
        : plain(reason?.message ?? '-'),
  },
]

/** Adds the verbs of `submarine notebook` that concern sessions. */
export function sessionVerbs(group: Command, tool: Tool): void {
  const { terminal } = tool
  const sessionVerb = <O extends CommonOptions>(
    name: string,
    summary: string,
    act: (connection: Connection, session: Session, options: O) => Promise<void>,
  ) =>
    verb(group, name, summary)
      .argument('[session]', 'NAME, OWNER/NAME or ID', 'notebook')
      .action((session: string, options: O) =>
        connected(tool, options, async (connection) =>
          act(connection, await connection.client.call('sessions.get', { params: { session } }), options),
        ),
      )
  startVerb(group, tool)
  sessionVerb('open', 'Open a running session in the browser', (connection, session, options: OpenOptions) =>
    open(terminal, connection, session, options),
  )
    .option('--notebook <name>', 'Add one of your notebooks to the session, and show it')
    .option(
      '--port <port>',
      'Show the web app on this port of the session, such as 7860 for Gradio',
      integerOption(1, 65_535),
    )
    .option('--restore', 'First restore the files that a lost node had not synced; newer files are retained')
    .option('--no-browser', 'Only print the link')
  readVerb(group, 'sessions', 'List sessions').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const all = await client.call('sessions.list', { query: consistencyOf(options) })
      print(terminal, options.output, all, () => table(columns, all.items))
      terminal.err(conflictNotes(all.items))
    }),
  )
  sessionVerb(
    'invite',
    'Let users into a shared session, which gives them a shell in it',
    async ({ client }, session, options: ShareOptions) => {
      const body = sharingChange({ ...options, level: 'write' })(session.sharing)
      const sharing = await client.call('experiments.share', { params: { experiment: session.id }, body })
      if (options.without?.length)
        terminal.err(
          'note: Programs and packages that removed users left behind still run. To remove them, stop the session and delete its workspace (see `submarine volume list`).\n',
        )
      print(
        terminal,
        options.output,
        sharing,
        () => `${sharingText(sharing)}\nTo join: submarine notebook open ${session.owner}/${session.name}\n`,
      )
    },
  )
    .option('--with <subject>', 'Let in user:NAME or team:NAME (repeatable)', sharedWith)
    .option('--without <subject>', 'Remove user:NAME or team:NAME (repeatable)', sharedWith)
  sessionVerb('stop', 'Stop a session; its files are retained', async ({ client }, session, options) => {
    await requestStop(client, session.id)
    terminal.err(workspaceNote(session))
    print(
      terminal,
      options.output,
      { id: session.id },
      () =>
        `Session ${session.name} ${isActive(session) ? 'is stopping' : 'is not running. See `submarine notebook sessions`'}.\n`,
    )
  })
}

function startVerb(group: Command, tool: Tool): void {
  const sizes = Object.entries(sessionSizes).map(([name, size]) => `${name}: ${sizeText(size)}`)
  const command = verb(group, 'start', 'Start JupyterLab or VS Code, and open it in the browser')
    .argument('[name]', 'Name of the session; a notebook with this name is opened in it', 'notebook')
    .addOption(new Option('--editor <editor>', 'Editor to run (default: jupyterlab)').choices(editorNames))
    .addOption(
      new Option('--size <size>', `${sizes.join('; ')} (default: S, or the GPUs' share of a node)`).choices(
        Object.keys(sessionSizes),
      ),
    )
    .addOption(
      new Option('--notebook <name>', 'Add one of your notebooks to the session, and show it').conflicts(
        'detach',
      ),
    )
    .option('--code <dir>', 'Work in /code, and apply the changes of this directory to it')
    .option(
      '--shared',
      'Allow other users to be invited; the session gets no home volume or personal secrets',
    )
    .option(
      '--idle-timeout <duration>',
      'Stop after this long without activity (default: 1h)',
      durationOption,
    )
    .option(
      '--input <experiment[/path]:target>',
      "Mount an experiment's outputs read-only; a relative target is below /code (repeatable)",
      inputOption,
    )
    .option(
      '--model <name[@version][:target]>',
      'Mount a model or hf://ORG/REPO read-only (repeatable)',
      modelOption,
    )
    .option('--volume <name:target[:ro]>', 'Mount a volume (repeatable)', volumeOption)
    .option(
      '--unset <setting>',
      'Drop a setting of the last start, such as secrets, env.SPLIT or resources.gpu (repeatable)',
      repeated,
    )
    .option('--no-reuse', "Drop all settings of the last start, except a workspace's image and packages")
    .option('--no-browser', 'Only print the link')
    .option('-d, --detach', 'Print the session ID and exit without waiting')
  kernelOptions(
    taskOptions(dataOptions(codeOptions(command)), {
      image: 'the image of your default environment',
      memory: 'set by --size',
    }),
  )
  queueOptions(command.optionsGroup('Scheduling options:')).action((name: string, options: StartOptions) =>
    start(tool, name, options),
  )
}

async function start(tool: Tool, name: string, options: StartOptions): Promise<void> {
  const { terminal } = tool
  const { editor, size, shared, idleTimeout: idle_seconds, volume: volumes, code } = options
  const { model: models } = await withHubModels(tool, options)
  const listing = code ? await listDirectory(terminal, path.resolve(terminal.cwd, code)) : undefined
  if (listing) showListing(terminal, listing, options)
  const { data: body, error } = SessionInput.safeParse({
    name,
    editor,
    size,
    shared,
    idle_seconds,
    models,
    volumes,
    inputs: options.input,
    unset: options.unset,
    ...(!options.reuse && { reuse: false }),
    ...taskFieldsOf(terminal, options),
    ...dataFieldsOf(options),
    ...schedulingOf(options),
    ...(await kernelField(terminal, options, { listing })),
  })
  if (error)
    throw new ProblemError('invalid_spec', 'The options are not valid.', { errors: fieldErrors(error, []) })
  if (listing) await previewProject(terminal, listing, { name, command: 'jupyter', kernel: body.kernel })
  await connected(tool, { ...options, wait: !options.detach }, async (connection) => {
    if (body.code)
      body.code = await download(terminal, connection.client, { code: body.code, storages: body.storages })
    if (listing)
      body.code = await withHistory(terminal, listing, !!body.shared, (more) =>
        uploadDirectory(terminal, connection, listing, { records: more }),
      )
    const session = await connection.client.call('sessions.create', { body })
    terminal.err(reuseNote(session) + defaultsNote({ lab: { ...session, image: session.environment } }))
    if (body.code ?? body.kernel) {
      const workload = await findExperiment(connection.client, session.id)
      terminal.err(chosenFilesText(workload.spec))
      if (session.reason?.code !== 'kernel_building') await printBuildNotes(terminal, connection, workload)
    }
    terminal.err(workspaceNote(session))
    // A start that waits prints what has happened instead of this forecast.
    if (options.detach) terminal.err(conflictNotes([session]))
    if (options.detach) return print(terminal, options.output, session, () => `${session.id}\n`)
    await openNewSession(terminal, connection, session, options)
  })
}

/** Shows the progress of a session's builds and of its start, and then opens it. */
export async function openNewSession(
  terminal: Terminal,
  connection: Connection,
  session: Session,
  options: OpenOptions,
): Promise<void> {
  if (session.reason?.code === 'kernel_building') {
    const workload = await findExperiment(connection.client, session.id)
    await orInterrupt((signal) => followBuilds(terminal, connection, workload, signal), detached(session))
    await printBuildNotes(terminal, connection, workload)
  }
  await open(terminal, connection, session, options)
}

const detached = ({ name }: Session) =>
  `Stopped waiting. The session is still starting.\nTo open it: submarine notebook open ${name}`

async function open(
  terminal: Terminal,
  { client }: Connection,
  first: Session,
  options: OpenOptions,
): Promise<void> {
  const params = { session: first.id }
  const wait = async (signal: AbortSignal) => {
    for (let shown = ''; ; await sleep(100, undefined, { signal })) {
      const now = await client.call('sessions.get', { params, signal })
      if (now.state === 'ready' || !isActive(now)) return now
      // A request for a link queues it for its GPU.
      if (now.state === 'suspended') await client.call('sessions.open', { params, body: {}, signal })
      const step = `${now.name}: ${now.state}${now.node ? ` on ${now.node}` : ''}`
      if (step + now.reason?.code !== shown)
        terminal.err(`${step}${now.reason ? `: ${plain(now.reason.message)}` : ''}\n`)
      shown = step + now.reason?.code
      if (now.state === 'pending' && now.reason) await sleep(900, undefined, { signal })
    }
  }
  const session = await orInterrupt(wait, detached(first))
  if (session.state === 'failed')
    throw new Exit(
      exitCode.failure,
      `error: Session ${session.name} (${session.id}) failed. ${plain(session.reason?.message ?? '')}`,
    )
  if (options.restore) await restoreConflicts(terminal, client, session)
  else terminal.err(conflictNotes([session]))
  const { url, needs_forward } = await client.call('sessions.open', {
    params,
    body: { notebook: options.notebook, port: options.port },
  })
  terminal.err(
    `Session ${session.name} is ready. This link works once; \`submarine notebook open ${session.name}${options.port ? ` --port ${options.port}` : ''}\` creates another.\n`,
  )
  print(terminal, options.output, { ...session, url }, () => `${url}\n`)
  if (needs_forward)
    terminal.err(
      `note: Your tunnel or proxy may not lead to this port. Use \`submarine port-forward ${session.id}\`.\n`,
    )
  else if (options.browser && terminal.interactive) openBrowser(terminal, url)
}

/** On a server without a display, the link would only be exposed to other users in the process list. */
function openBrowser({ env }: Terminal, url: string): void {
  const openers: Record<string, string> = { darwin: 'open', win32: 'explorer.exe' }
  const program =
    env.BROWSER ?? openers[process.platform] ?? ((env.DISPLAY ?? env.WAYLAND_DISPLAY) && 'xdg-open')
  if (program && /^https?:\/\//.test(url))
    spawn(program, [url], { stdio: 'ignore', detached: true })
      .on('error', () => undefined)
      .unref()
}
