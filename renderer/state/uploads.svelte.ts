import { type Client, createClient } from '../../contract/api/client.ts'
import { sendWithProgress } from '../api/upload.ts'
import { askBeforeLeaving } from './leaving.ts'

/** Something on its way to the cluster. */
export interface Upload {
  /** What it is, as people know it. */
  readonly name: string
  /** Bytes. */
  readonly size: number
  sent: number
  readonly stop: () => void
}

/** What this page is sending: it goes on while people look at other pages, until they stop it or close the window. */
export class Uploads {
  #items = $state<Upload[]>([])

  get items(): readonly Upload[] {
    return this.#items
  }

  /** Sends one body by a client that tells how far it is. Answers nothing when somebody stopped it. */
  async run<T>(name: string, size: number, send: (client: Client) => Promise<T>): Promise<T | undefined> {
    const stopped = new AbortController()
    this.#items.push({ name, size, sent: 0, stop: () => stopped.abort() })
    // As the state has it: what is changed in the object itself, nobody sees.
    const upload = this.#items.at(-1) as Upload
    const sending = sendWithProgress((bytes) => (upload.sent = Math.min(bytes, size)))
    const client = createClient((path, init) => sending(path, { ...init, signal: stopped.signal }))
    try {
      return await askBeforeLeaving(send(client))
    } catch (error) {
      if (stopped.signal.aborted) return undefined
      throw error
    } finally {
      this.#items = this.#items.filter((item) => item !== upload)
    }
  }
}
