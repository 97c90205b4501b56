import { randomUUID } from 'node:crypto'
import { lstatSync, renameSync } from 'node:fs'
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { localName } from '../../../client/transfer/local-files.ts'
import { Interrupted } from '../../../client/transfer/reconnect.ts'
import { createClient } from '../../../contract/api/client.ts'
import { failedWith, ProblemError } from '../../../contract/api/problem.ts'
import { encodeName } from '../../../contract/trees/path.ts'
import { backupUrl, type DownloadRequest, type DownloadView } from '../../bridge/downloads.ts'
import type { HandlersOf } from '../../bridge/serve.ts'
import { sendOf } from '../client.ts'
import type { CurrentCluster } from '../current-cluster.ts'
import { causeText, type Report } from '../failures.ts'
import { directorySaver } from './directory.ts'
import { fileSaver, requestOf, type Save, type SaveTools, suggestedName } from './file.ts'
import { freeBuffers } from './free-buffers.ts'

const maxDownloads = 8

export interface DownloadPorts {
  /** Shows the native dialog, which confirms replacing a file. Resolves to "" if the user cancels it. */
  readonly askWhereToSave: (name: string, isDirectory: boolean) => Promise<string>
  readonly report: Report
  /** `limitMs` is how long a download may make no progress, and `pauseMs` the time between two tries. */
  readonly retry?: { readonly limitMs: number; readonly pauseMs: number }
}

/** The page can make only the first kind of request. */
type Request = DownloadRequest | { readonly name: string; readonly save: Save }

interface Download {
  readonly view: DownloadView
  readonly stop: AbortController
}

/** Runs the console's downloads in this process, so that they survive a reload of the page. */
export class Downloads {
  readonly #cluster: CurrentCluster
  readonly #ports: DownloadPorts
  readonly #running = new Map<Download, Promise<unknown>>()
  #started = Promise.withResolvers<void>()

  constructor(cluster: CurrentCluster, ports: DownloadPorts) {
    this.#cluster = cluster
    this.#ports = ports
  }

  get count(): number {
    return this.#running.size
  }

  readonly handlers: HandlersOf<'downloads'> = {
    'downloads.start': async (request) => ({ saved: await this.start(request) }),
    'downloads.watch': async ({ waitForOne }) => {
      if (waitForOne && !this.count) await this.#started.promise
      return { downloads: [...this.#running.keys()].map(({ view }) => view) }
    },
    'downloads.cancel': async ({ id }) => {
      for (const { view, stop } of this.#running.keys()) if (view.id === id) stop.abort()
      return {}
    },
  }

  /** Asks the user for a path, and resolves to it when the download is complete. After a cancel or a reported failure: "". */
  async start(request: Request): Promise<string> {
    const view = { id: randomUUID(), name: request.name ?? '', bytes: 0, total: null, isWaiting: false }
    const download = { view, stop: new AbortController() }
    const ended = this.#run(download, request).catch((cause: unknown) => {
      if (!download.stop.signal.aborted)
        this.#ports.report(`${view.name || 'The file'} was not downloaded.`, explained(cause))
      return ''
    })
    this.#running.set(download, ended)
    this.#started.resolve()
    this.#started = Promise.withResolvers()
    return ended.finally(() => this.#running.delete(download))
  }

  /** Resolves when the partial files are deleted. */
  async cancelAll(): Promise<void> {
    for (const { stop } of this.#running.keys()) stop.abort()
    await Promise.all(this.#running.values())
  }

  async #run({ view, stop }: Download, request: Request): Promise<string> {
    if (this.count >= maxDownloads)
      throw new Error(`${maxDownloads} downloads are already in progress. Wait until one has finished.`)
    const login = this.#cluster.token ? [this.#cluster.login().ended] : []
    const signal = AbortSignal.any([stop.signal, ...login])
    try {
      const save = await this.#prepare(request, view, signal)
      const isDirectory = 'directory' in request
      const target = await unlessAborted(
        this.#ports.askWhereToSave(plainName(view.name), isDirectory),
        signal,
      )
      if (!target) return ''
      view.name = path.basename(target)
      await saveAs(target, isDirectory, save, this.#toolsFor(view, signal))
      return target
    } catch (error) {
      throw login[0]?.aborted ? new Error('You logged out, or switched to another cluster.') : error
    }
  }

  async #prepare(request: Request, view: DownloadView, signal: AbortSignal): Promise<Save> {
    if ('save' in request) return request.save
    if ('content' in request) return (target) => writeFile(target, request.content)
    const { transport, token } = this.#cluster
    if (!transport) throw new Error('No cluster is selected. Connect to a cluster first.')
    const send = sendOf(transport, token)
    if ('directory' in request) return directorySaver(createClient(send), request.directory)
    const file = requestOf(send, request)
    view.name ||= await suggestedName(file, request.url, signal)
    if (request.url !== backupUrl) return fileSaver(file)
    // The staging directory is private until then.
    return (target, tools) => fileSaver(file)(target, tools).then(() => chmod(target, 0o600))
  }

  #toolsFor(view: DownloadView, signal: AbortSignal): SaveTools {
    const { limitMs = 300_000, pauseMs = 2000 } = this.#ports.retry ?? {}
    let mostBytes = 0
    let stalledAt: number | undefined
    const onProgress = (bytes: number, total: number) => {
      freeBuffers(bytes - view.bytes)
      Object.assign(view, { bytes, total: total >= 0 ? total : null, isWaiting: false })
      // An export that starts again and breaks off at the same place makes no progress.
      if (bytes > mostBytes) stalledAt = undefined
      mostBytes = Math.max(bytes, mostBytes)
    }
    const persist = async <T>(step: () => Promise<T>): Promise<T> => {
      for (;;) {
        try {
          return await step()
        } catch (error) {
          stalledAt ??= performance.now()
          if (!isTemporary(error) || performance.now() - stalledAt >= limitMs) throw error
        }
        view.isWaiting = true
        await sleep(pauseMs, undefined, { signal })
      }
    }
    return { signal, onProgress, persist }
  }
}

/** Saves in a hidden directory beside `target`, so that a failure or a cancel leaves nothing. */
async function saveAs(target: string, isDirectory: boolean, save: Save, tools: SaveTools): Promise<void> {
  const exists = () => lstatSync(target, { throwIfNoEntry: false }) !== undefined
  const mayReplace = exists()
  if (mayReplace && isDirectory) throw new Error(`${target} already exists. Choose another name.`)
  const staging = await mkdtemp(path.join(path.dirname(target), '.submarine-download-'))
  try {
    const content = path.join(staging, 'content')
    await save(content, tools)
    tools.signal.throwIfAborted()
    if (exists() && !mayReplace)
      throw new Error(`${target} was created during the download. Choose another name.`)
    renameSync(content, target)
  } finally {
    await rm(staging, { recursive: true, force: true })
  }
}

/** A native dialog cannot be closed from here, and quitting must not wait for it. */
function unlessAborted<T>(answer: Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted()
  const aborted = new Promise<never>((_, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason as Error)),
  )
  return Promise.race([answer, aborted])
}

/** A suggested name must not select a directory in the dialog. */
const plainName = (name: string) =>
  localName(
    encodeName(name)
      .replaceAll('/', '-')
      .replace(/^\.{0,2}$/, 'download'),
  )

const isTemporary = (error: unknown) =>
  error instanceof Interrupted || failedWith(error, 'no_leader', 'node_unreachable', 'busy')

function explained(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException
  if (code === 'ENOSPC') return 'The disk is full. Free some space, or choose another disk.'
  if (code === 'EACCES' || code === 'EROFS') return 'You cannot write to that directory. Choose another one.'
  if (isTemporary(error))
    return `${causeText(error)} Check the connection and the cluster, then download again.`
  return error instanceof ProblemError ? `${error.message} ${error.hint}` : causeText(error)
}
