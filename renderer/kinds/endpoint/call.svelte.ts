import { type CallInput, parseEvents, type ServerEvent } from '../../../contract/api/client.ts'
import type { ProblemError } from '../../../contract/api/problem.ts'
import type { InvocationEvent } from '../../../contract/api/routes/gateway.ts'
import type { ModelRequest } from '../../../contract/serving/requests.ts'
import { type Api, problemFrom } from '../../api/client.ts'

/** A response is cut off after this many characters, because an endless one would freeze the page. */
const longestResponse = 4_000_000
/** A stream is not shown as it is, and takes about 250 characters for each token. */
const maxStreamLength = 100_000_000

/** Sends one request at a time to an endpoint. Create it while a component initialises; it ends with the component. */
export class EndpointCall {
  /** The HTTP status of the endpoint's response, and its body so far. */
  status = $state<number>()
  text = $state('')
  problem = $state.raw<ProblemError>()
  running = $state(false)
  readonly #api: Api
  #request: AbortController | undefined

  constructor(api: Api) {
    this.#api = api
    $effect(() => this.stop)
  }

  readonly stop = (): void => this.#request?.abort()

  /** Resolves when the response has ended, has failed or was stopped. */
  send(endpoint: string, body: CallInput<'endpoints.invoke'>['body']): Promise<void> {
    const params = { endpoint }
    return this.#receive((signal) => this.#api.events('endpoints.invoke', { params, body, signal }))
  }

  /** Like `send`, for a body of any type and size. `onText` receives each piece of the response's body. */
  upload(
    endpoint: string,
    { path, contentType, body }: ModelRequest,
    onText?: (text: string) => void,
  ): Promise<void> {
    const input = { params: { endpoint }, query: { path, content_type: contentType } }
    const api = this.#api
    return this.#receive(async function* (signal) {
      const response = await api.raw('endpoints.upload', { ...input, signal }, body)
      if (response.body) yield* parseEvents<InvocationEvent>(response.body)
    }, onText)
  }

  async #receive(
    open: (signal: AbortSignal) => AsyncIterable<ServerEvent<InvocationEvent>>,
    onText?: (text: string) => void,
  ): Promise<void> {
    const { signal } = (this.#request = new AbortController())
    Object.assign(this, { status: undefined, text: '', problem: undefined, running: true })
    try {
      for await (const { data } of open(signal)) {
        if (data.type === 'response') this.status = data.status
        else {
          this.text += data.text
          onText?.(data.text)
        }
        if (this.text.length > (onText ? maxStreamLength : longestResponse)) break
      }
    } catch (error) {
      if (!signal.aborted) this.problem = problemFrom(error)
    }
    this.running = false
  }
}
