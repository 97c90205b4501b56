import type { Call } from './mlflow-calls.ts'

/** Lists whose order MLflow leaves to its database. */
const unordered = new Set(['tags', 'params', 'metrics', 'latest_versions', 'aliases'])

/** Sends calls to one server, and removes what may differ between servers: IDs, clock times and the wording of errors. */
export class Replay {
  readonly #ids = new Map<string, string>()
  readonly #url: string
  readonly #token: string

  constructor(url: string, token = '') {
    this.#url = url
    this.#token = token
  }

  async send([route, fields = {}, saveAs]: Call): Promise<{ status: number; body: unknown }> {
    const filled = (text: string) =>
      text.replace(/\$(\w+)/g, (_, name: string) => this.#ids.get(name) ?? name)
    const [method, path] = filled(route).split(/ (.*)/)
    const body = typeof fields === 'string' ? fields : filled(JSON.stringify(fields))
    const query =
      method === 'GET' ? `?${new URLSearchParams(JSON.parse(body) as Record<string, string>).toString()}` : ''
    const response = await fetch(`${this.#url}/api/2.0/mlflow/${path}${query}`, {
      method,
      headers: { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json' },
      ...(!query && { body }),
    })
    const text = await response.text()
    if (saveAs) this.#ids.set(saveAs, idIn(text))
    const isJson = response.headers.get('content-type')?.includes('json')
    return {
      status: response.status,
      body: isJson ? JSON.parse(text, (key, value) => this.#normalize(key, value)) : text || undefined,
    }
  }

  #normalize(key: string, value: unknown): unknown {
    // Protocol Buffers treat an empty field like a missing one.
    if (value === '' || (typeof value === 'object' && value && !Object.keys(value).length)) return undefined
    // The client derives these from the error code if they are missing.
    if (key === 'sqlstate' || key === 'error_class') return undefined
    if (/^(message|next_page_token|creation_time.*|last_update.*)$/.test(key)) return typeof value
    if (Array.isArray(value) && unordered.has(key))
      return value.toSorted((a, b) => sortKey(a).localeCompare(sortKey(b)))
    if (typeof value !== 'string' || !/(id|uri|location|source)$/.test(key)) return value
    return value.replace(/[\w-]+/g, (part) => this.#ids.entries().find(([, id]) => id === part)?.[0] ?? part)
  }
}

const sortKey = (item: unknown) => JSON.stringify(item, ['key', 'version', 'alias', 'step', 'value'])

const idIn = (json: string) =>
  ['next_page_token', 'model_id', 'run_id', 'experiment_id']
    .map((key) => new RegExp(`"${key}": ?"([^"]+)"`).exec(json)?.[1])
    .find(Boolean) ?? ''
