// Uses JupyterLab through the gateway, with the requests that its page sends.
import { randomUUID } from 'node:crypto'
import { on, once } from 'node:events'
import { type Agent, fetch, type RequestInit, WebSocket } from 'undici'

interface KernelMessage {
  readonly header: { readonly msg_type: string }
  readonly content: {
    readonly user_expressions?: { readonly value: { readonly data?: Record<string, string> } }
  }
}

export class Lab {
  readonly #base: string
  readonly #options: { headers: Record<string, string>; dispatcher: Agent }

  private constructor(base: string, cookie: string, dispatcher: Agent) {
    this.#base = base
    this.#options = {
      headers: { cookie, origin: new URL(base).origin, 'sec-fetch-site': 'same-origin' },
      dispatcher,
    }
  }

  /** Follows the link that `submarine notebook open` has printed. */
  static async open(link: string, dispatcher: Agent): Promise<Lab> {
    const response = await fetch(link, { dispatcher })
    const [cookie = '', ...attributes] = response.headers.get('set-cookie')?.split('; ') ?? []
    const path = attributes.find((one) => one.startsWith('Path='))?.slice('Path='.length)
    if (!path) throw new Error(`The link was refused: ${await response.text()}`)
    return new Lab(new URL(path, link).href, cookie, dispatcher)
  }

  async request(path: string, init?: RequestInit): Promise<{ status: number; text: string }> {
    const response = await fetch(this.#base + path, { ...init, ...this.#options })
    return { status: response.status, text: await response.text() }
  }

  async startKernel(): Promise<string> {
    const { text } = await this.request('api/kernels', { method: 'POST', body: '{}' })
    return (JSON.parse(text) as { id: string }).id
  }

  /** Runs code in a kernel, and returns the value of `expression` as text. */
  async evaluate(kernel: string, expression: string, code = ''): Promise<string | undefined> {
    const socket = new WebSocket(
      `${this.#base.replace('http', 'ws')}api/kernels/${kernel}/channels`,
      this.#options,
    )
    const signal = AbortSignal.timeout(60_000)
    try {
      await once(socket, 'open', { signal })
      const header = {
        msg_id: randomUUID(),
        session: randomUUID(),
        msg_type: 'execute_request',
        version: '5.3',
      }
      const content = { code, silent: false, user_expressions: { value: expression } }
      socket.send(JSON.stringify({ channel: 'shell', header, parent_header: {}, metadata: {}, content }))
      for await (const [{ data }] of on(socket, 'message', { signal }) as AsyncIterable<[{ data: string }]>) {
        const reply = JSON.parse(data) as KernelMessage
        if (reply.header.msg_type === 'execute_reply')
          return reply.content.user_expressions?.value.data?.['text/plain']
      }
    } finally {
      socket.close()
    }
    return undefined
  }

  async save(name: string, title: string): Promise<number> {
    const content = { nbformat: 4, nbformat_minor: 5, cells: [], metadata: { title } }
    const body = JSON.stringify({ type: 'notebook', content })
    return (await this.request(`api/contents/${name}.ipynb`, { method: 'PUT', body })).status
  }
}
