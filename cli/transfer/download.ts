import { realpath } from 'node:fs/promises'
import path from 'node:path'
import { getSystemErrorMessage } from 'node:util'
import type { Client } from '../../contract/api/client.ts'
import type { Artifact } from '../../contract/api/objects.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { formatBytes } from '../../contract/grammar/bytes.ts'
import { counted } from '../../contract/grammar/counted.ts'
import { isBelow } from '../../contract/trees/path.ts'
import { makeDirectory } from '../connection/directory.ts'
import { type Connection, learnMembers } from '../connection/open.ts'
import { Exit, exitCode } from '../failure.ts'
import { ProgressLine } from '../output/progress.ts'
import { plain } from '../output/table.ts'
import type { Terminal } from '../terminal.ts'
import { orInterrupt } from '../commands/experiments/follow.ts'
import { Destination } from '../../client/transfer/destination.ts'
import { fetchFiles, outputRequests, type RemoteFile } from '../../client/transfer/fetch-files.ts'
import { listOutputs, type OutputQuery } from './list-outputs.ts'
import { NotSaved } from '../../client/transfer/local-files.ts'

/** How often a download starts over because a running task has synced newer files. */
const mostRounds = 5
const mostNamed = 20

type Output = Artifact & RemoteFile

export interface OutputSelection extends OutputQuery {
  /** The local directory to save to. It is created if necessary. */
  readonly destination: string
  /**
   * The name that `path` gets inside the destination, escaped by `encodeName`. "" saves the contents of a directory
   * directly in the destination. Default: `path`.
   */
  readonly saveAs?: string | undefined
  /** Directory names by task ID, used if several tasks have outputs. */
  readonly taskNames?: ReadonlyMap<string, string>
}

/**
 * Downloads saved outputs with their directories, symlinks, modes and times, and returns the selected entries. Skips
 * files that are up to date, and resumes an interrupted download. Throws Exit after saving the rest if some entries
 * cannot be saved.
 */
export async function downloadOutputs(
  terminal: Terminal,
  connection: Connection,
  selection: OutputSelection,
): Promise<Artifact[]> {
  await learnMembers(connection)
  const outputs = await orInterrupt(
    (signal) => new Download(terminal, connection.client, selection, signal).run(),
    'Download interrupted. Run the same command to resume.',
  )
  return outputs.map(({ source, ...artifact }) => ({ ...artifact, path: source }))
}

class Download {
  readonly #terminal: Terminal
  readonly #client: Client
  readonly #selection: OutputSelection
  readonly #signal: AbortSignal
  readonly #progress: ProgressLine
  /** The digests of the files that are in place, by path. */
  readonly #complete = new Map<string, string | undefined>()
  readonly #failures = new Map<string, string>()
  readonly #fetched = { files: 0, bytes: 0 }

  constructor(terminal: Terminal, client: Client, selection: OutputSelection, signal: AbortSignal) {
    this.#terminal = terminal
    this.#client = client
    this.#selection = selection
    this.#signal = signal
    this.#progress = new ProgressLine(terminal, 'Downloading')
  }

  async run(): Promise<Output[]> {
    for (let round = 1; ; round++) {
      try {
        const { outputs, error } = await this.#list()
        if (outputs.length) {
          await this.#save(outputs)
          this.#progress.clear()
          this.#report(outputs)
        }
        if (error) throw error
        return outputs
      } catch (error) {
        this.#progress.clear()
        if (!(error instanceof ProblemError && error.code === 'conflict')) throw error
        if (round === mostRounds)
          throw new ProblemError(
            'conflict',
            'The task replaces its files faster than they can be downloaded.',
            {
              hint: 'Run the same command to continue, or wait until the task has finished.',
            },
          )
        this.#terminal.err('The task has saved newer files. Continuing with those.\n')
      }
    }
  }

  async #list(): Promise<{ outputs: Output[]; error: Error | undefined }> {
    const { path: selected = '', saveAs = selected, taskNames, onlyUnsaved } = this.#selection
    const { items, error } = await listOutputs(this.#client, this.#selection, {
      list: 'all',
      signal: this.#signal,
      onCount: (count) => this.#progress.status(`${counted(count, 'file')} listed`),
    })
    const outputs = items
      .filter((item) => item.path === selected || isBelow(item.path, selected) || !selected)
      .map((item): Output => Object.assign(item, { source: item.path }))
    const hasAttempts = onlyUnsaved && outputs.some((output) => output.attempt !== outputs[0]?.attempt)
    const isShared = outputs.some((output) => output.task !== outputs[0]?.task)
    for (const output of outputs) {
      const directory = isShared ? (taskNames?.get(output.task) ?? output.task) : ''
      const rest = selected ? output.source.slice(selected.length + 1) : output.source
      output.path = [directory, hasAttempts && `attempt-${output.attempt}`, saveAs, rest]
        .filter(Boolean)
        .join('/')
    }
    return { outputs, error }
  }

  async #save(outputs: readonly Output[]): Promise<void> {
    const root = path.resolve(this.#terminal.cwd, this.#selection.destination)
    await makeDirectory(root)
    const destination = new Destination(await realpath(root))
    const ofType = (type: Output['type']) =>
      outputs.filter((output) => output.type === type && !output.archive_only)
    const directories = ofType('directory').filter((directory) => directory.path !== '')
    this.#failures.clear()
    for (const { path: at, archive_only } of outputs)
      if (archive_only) this.#failures.set(at, 'too sparse or too deeply nested for a plain download')
    this.#each(directories, (directory) => destination.createDirectory(directory.path))
    const files = await this.#outdated(ofType('file'), destination)
    await fetchFiles(files, {
      requests: outputRequests(this.#client, this.#selection.experiment),
      destination,
      signal: this.#signal,
      advance: this.#counter(this.#progress, files),
      onSaved: (file) => {
        this.#complete.set(file.path, file.sha256)
        this.#fetched.files++
        this.#fetched.bytes += file.bytes
      },
      onFailed: (file, error) => this.#fail(file, error),
    })
    this.#each(ofType('symlink'), (link) => destination.createSymlink(link))
    this.#each(directories.toReversed(), (directory) => destination.finishDirectory(directory))
  }

  /** Returns the files that are missing or different in the destination. */
  async #outdated(files: readonly Output[], destination: Destination): Promise<Output[]> {
    const progress = new ProgressLine(this.#terminal, 'Checking existing files')
    const advance = this.#counter(progress, files)
    const outdated: Output[] = []
    try {
      for (const file of files) {
        if (file.sha256 !== undefined && this.#complete.get(file.path) === file.sha256) continue
        const isPresent = await destination.hasFile(file, advance).catch((error) => this.#fail(file, error))
        if (isPresent) this.#complete.set(file.path, file.sha256)
        else if (isPresent === false) outdated.push(file)
      }
      return outdated
    } finally {
      progress.clear()
    }
  }

  #counter(progress: ProgressLine, files: readonly Output[]): (bytes: number) => void {
    const total = files.reduce((sum, { bytes }) => sum + bytes, 0)
    let done = 0
    this.#progress.clear()
    return (bytes) => {
      this.#signal.throwIfAborted()
      progress.update((done += bytes), total)
    }
  }

  #each(outputs: readonly Output[], save: (output: Output) => void): void {
    for (const output of outputs)
      try {
        save(output)
      } catch (error) {
        this.#fail(output, error)
      }
  }

  #fail({ path: at }: RemoteFile, error: unknown): undefined {
    const { code, errno, syscall } = error as NodeJS.ErrnoException
    if (code === 'ENOSPC' || code === 'EDQUOT')
      throw new Error(
        `Cannot save ${plain(at)}: the disk is full. Free some space, then run the same command to resume.`,
      )
    if (error instanceof NotSaved) this.#failures.set(at, error.message)
    else if (syscall && errno) this.#failures.set(at, getSystemErrorMessage(errno))
    else throw error
  }

  #report(outputs: readonly Output[]): void {
    const { files, bytes } = this.#fetched
    const present = outputs.filter((output) => this.#complete.has(output.path)).length - files
    const skipped = present > 0 ? ` (${present} already up to date)` : ''
    this.#terminal.err(
      `Downloaded ${counted(files, 'file')}, ${formatBytes(bytes)}, to ${this.#selection.destination}${skipped}.\n`,
    )
    if (this.#failures.size === 0) return
    const lines = [...this.#failures].slice(0, mostNamed).map(([at, why]) => `  ${plain(`${at}: ${why}`)}`)
    const heading = `error: ${counted(this.#failures.size, 'path')} could not be saved:`
    const hint = outputs.some(({ archive_only }) => archive_only)
      ? `hint: Use \`submarine experiment download ${this.#selection.experiment} --unsaved --archive FILE\`.`
      : 'hint: Download to an empty directory, or use `submarine experiment download --archive FILE`.'
    throw new Exit(exitCode.failure, [heading, ...lines, hint].join('\n'))
  }
}
