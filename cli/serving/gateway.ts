import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createParser } from 'eventsource-parser'
import type { Endpoint } from '../../contract/kinds/endpoint.ts'
import type { ExampleAccess } from '../../contract/serving/examples.ts'
import { readChatPart } from '../../contract/serving/chat.ts'
import { errorMessageIn } from '../../contract/serving/results.ts'
import { caBundle } from '../../contract/tracking/wandb.ts'
import { configPath } from '../connection/config.ts'
import { makeDirectory } from '../connection/directory.ts'
import type { Connection } from '../connection/open.ts'
import { ConnectionPool, type HttpRequest, reasonOf, systemCas } from '../../client/pool.ts'
import { readCa } from '../../client/trust.ts'
import { Exit, exitCode } from '../failure.ts'
import type { Terminal } from '../terminal.ts'

const probeMs = 3000
/** A gateway that is busy, or is starting its thread, is slow to complete the TLS handshake. */
const connectTimeoutMs = 30_000
/** A larger example input would not fit on a command line. */
const mostExampleValues = 100
const firewallHint = "Check that no firewall blocks the gateway's port."

/** Finds a gateway that curl and Python can use from this machine. */
export async function exampleAccess(terminal: Terminal, connection: Connection): Promise<ExampleAccess> {
  const { url, urls } = await connection.client.call('gateway.get', {})
  const { origin, ca } = await verifiedOrigin(terminal, connection, url, urls)
  return { gateway: origin, ca, bundle: ca && (await saveBundle(terminal, ca)) }
}

/**
 * Returns `url`, or else one of `urls`, that other programs can use, and saves the CA certificate next to the login file.
 * Unlike the CLI, they check the host name, and the name that the user logged in with may not be in the certificate.
 */
export async function verifiedOrigin(
  terminal: Terminal,
  { transport: { ca } }: Connection,
  url: string,
  urls: readonly string[],
): Promise<{ origin: string; ca?: string }> {
  if (!ca || url.startsWith('http:') || (await firstVerified([url], systemCas()))) return { origin: url }
  const file = await saveCa(terminal, readCa(ca, 'The login').sha256.slice(0, 8), ca)
  const found = (await firstVerified([url], [ca])) ?? (await firstVerified(urls, [ca]))
  if (!found) terminal.err(`warning: Cannot verify a connection to ${url}. ${firewallHint}\n`)
  return { origin: found ?? url, ca: file }
}

/** Returns the first of `urls` that responds with a certificate that these CAs issued for its host name. */
function firstVerified(urls: readonly string[], ca: string[]): Promise<string | undefined> {
  const pool = new ConnectionPool(() => ({ ca }))
  const init = { method: 'HEAD', timeoutMs: probeMs }
  return Promise.any(urls.map((url) => pool.fetch(url, init).then(() => url)))
    .catch(() => undefined)
    .finally(() => pool.close())
}

/** Saves CA certificates next to the login file, and returns the path. */
export async function saveCa(terminal: Terminal, name: string, pem: string): Promise<string> {
  const directory = path.resolve(path.dirname(configPath(terminal.env)))
  const file = path.join(directory, `ca-${name}.pem`)
  await makeDirectory(directory, 0o700)
    .then(() => writeFile(file, pem))
    .catch(() => terminal.err(`warning: Cannot save the CA certificate as ${file}.\n`))
  return file
}

/** Clients verify other servers with the returned file too, so it adds the file `trusted` to the CAs that they trust so far. */
export async function saveBundle(terminal: Terminal, trusted: string): Promise<string> {
  const { SSL_CERT_FILE, REQUESTS_CA_BUNDLE, CURL_CA_BUNDLE } = terminal.env
  const files = [trusted, SSL_CERT_FILE, REQUESTS_CA_BUNDLE, CURL_CA_BUNDLE].flatMap((file) => file ?? [])
  const texts = await Promise.all(files.map((file) => readFile(file, 'utf8').catch(() => '')))
  const name = path.basename(trusted).replace(/^ca-(.*)\.pem$/, '$1-bundle')
  return saveCa(terminal, name, caBundle([...texts, ...systemCas()]))
}

/** Sends a request with the user's login token. There is no deadline, because a model may have to start first. */
async function request({ transport }: Connection, url: string, init: HttpRequest): Promise<Response> {
  const headers = { authorization: `Bearer ${transport.token ?? ''}`, ...init.headers }
  return transport.pool.fetch(url, { ...init, headers, connectTimeoutMs }).catch((error: unknown) => {
    throw new Exit(
      exitCode.unreachable,
      `error: The request to ${url} failed (${reasonOf(error)}).\nhint: ${firewallHint}`,
    )
  })
}

/** Returns zeros in the shape of a model's only input, if its Open Inference Protocol metadata gives a small one. */
export async function exampleInputs(
  connection: Connection,
  gateway: string,
  endpoint: Endpoint,
): Promise<unknown> {
  // The request would wake an idle endpoint.
  if (!endpoint.protocols.includes('oip') || endpoint.ready_replicas === 0) return undefined
  try {
    const url = `${gateway}${endpoint.path}/v2/models/${endpoint.name}`
    const response = await request(connection, url, { signal: AbortSignal.timeout(probeMs) })
    const { inputs } = (await response.json()) as { inputs: { shape: number[] }[] }
    const shape = inputs[0]?.shape.map((size, at) => (at === 0 ? Math.abs(size) : size)) ?? []
    const values = shape.reduce((product, size) => product * (size >= 1 ? size : Infinity), 1)
    if (inputs.length !== 1 || shape.length < 2 || !(values <= mostExampleValues)) return undefined
    return shape.reduceRight<unknown>((inner, size) => Array.from({ length: size }, () => inner), 0)
  } catch {
    return undefined
  }
}

/** Calls an endpoint through the gateway. Without a body, it sends a GET. Throws Exit for an error status. */
export async function callEndpoint(
  connection: Connection,
  path: string,
  body: HttpRequest['body'],
  contentType = 'application/json',
): Promise<Response> {
  const { url } = await connection.client.call('gateway.get', {})
  const init = body === undefined ? {} : { method: 'POST', body, headers: { 'content-type': contentType } }
  const response = await request(connection, url + path, init)
  if (response.ok) return response
  throw new Exit(exitCode.failure, `error: HTTP ${response.status}: ${errorMessageIn(await response.text())}`)
}

/**
 * Prints a response as it arrives. With `asChat`, prints only the answer of a streamed chat completion, and its reasoning
 * to stderr. Throws Exit if the model reaches its token limit before it answers.
 */
export async function printResponse(terminal: Terminal, response: Response, asChat: boolean): Promise<void> {
  const answer = lineWriter(terminal.out)
  const reasoning = lineWriter((text) => terminal.err(terminal.paint('dim', text)))
  const seen = { answer: false, limit: false }
  const chat = createParser({
    onEvent({ data }) {
      const part = readChatPart(data === '[DONE]' ? {} : JSON.parse(data))
      if (part.error !== undefined) throw new Error(part.error)
      seen.limit ||= part.isTruncated
      reasoning.write(part.reasoning)
      const content = seen.answer ? part.content : part.content.replace(/^\n+/, '')
      if (!content) return
      seen.answer = true
      reasoning.endLine()
      answer.write(content)
    },
  })
  const isChat = asChat && response.headers.get('content-type')?.startsWith('text/event-stream')
  try {
    for await (const text of response.body?.pipeThrough(new TextDecoderStream()) ?? [])
      if (isChat) chat.feed(text)
      else answer.write(text)
  } finally {
    reasoning.endLine()
    answer.endLine()
  }
  if (seen.limit && !seen.answer)
    throw new Exit(
      exitCode.failure,
      'error: The model reached its token limit before it answered. Shorten the prompt, or serve the model with a longer context.',
    )
  if (seen.limit)
    terminal.err('warning: The answer is incomplete, because the model reached its token limit.\n')
}

function lineWriter(print: (text: string) => void) {
  let last = '\n'
  const write = (text: string) => {
    if (text) print((last = text))
  }
  return { write, endLine: () => write(last.endsWith('\n') ? '' : '\n') }
}
