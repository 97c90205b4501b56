import { type Client, createClient } from '../../contract/api/client.ts'
import { sendWithProgress } from '../api/upload.ts'
import { askBeforeLeaving } from './leaving.ts'

/** An upload in progress. */
export interface Upload {
  /** The display name. */
  readonly name: string
  /** Bytes. */
  readonly size: number
  sent: number
  /** The progress of one file, while nothing is being sent. */
  wait?: { stage: 'verifying' | 'replicating'; bytes: number; total: number } | undefined
  readonly stop: () => void
}

/** Lets an upload that consists of several requests report its own progress. */
export interface UploadTools {
  /** Returns a client that reports the bytes sent of each request, and stops when the user cancels. */
  readonly clientFor: (onSent: (bytes: number) => void) => Client
  readonly report: (bytes: number) => void
  readonly reportWait: (wait: Upload['wait']) => void
}

/** Runs uploads in the background until they finish, the user cancels them or the window closes. */
export class Uploads {
  #items = $state<Upload[]>([])

  get items(): readonly Upload[] {
    return this.#items
  }

  /** Calls `send` with a client that reports progress. Resolves to undefined if the user cancels the upload. */
  async run<T>(
    name: string,
    size: number,
    send: (client: Client, tools: UploadTools) => Promise<T>,
  ): Promise<T | undefined> {
    const stopped = new AbortController()
    this.#items.push({ name, size, sent: 0, stop: () => stopped.abort() })
    // Use Svelte's proxy, because changes to the original object are not reactive.
    const upload = this.#items.at(-1) as Upload
    const report = (bytes: number) =>
      void Object.assign(upload, { sent: Math.min(bytes, size), wait: undefined })
    const reportWait: UploadTools['reportWait'] = (wait) => void (upload.wait = wait)
    const clientFor: UploadTools['clientFor'] = (onSent) =>
      createClient(async (path, init) => {
        stopped.signal.throwIfAborted()
        return sendWithProgress(onSent)(path, { ...init, signal: stopped.signal })
      })
    try {
      return await askBeforeLeaving(send(clientFor(report), { clientFor, report, reportWait }))
    } catch (error) {
      if (stopped.signal.aborted) return undefined
      throw error
    } finally {
      this.#items = this.#items.filter((item) => item !== upload)
    }
  }
}
