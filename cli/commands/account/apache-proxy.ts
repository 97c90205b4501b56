// Apache Submarine's CLI sends plain HTTP without credentials, to `http://HOSTNAME:PORT`. Only those two can be configured.
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import type { Command } from 'commander'
import type { Send } from '../../../contract/api/client.ts'
import { describeFailure } from '../../failure.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'

/** Apache's CLI appends its port to the host name, and so to the key. */
const route = /^\/(?<key>\w+)(?::\d+)?(?<path>\/api\/v1\/.*)$/

export function apacheProxyVerb(parent: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    parent,
    'apache-proxy',
    "Let Apache Submarine's CLI use your login\n\nListens on this machine, and forwards requests with a secret key until you press Ctrl+C.",
  ).action((options: CommonOptions) =>
    connected(tool, options, async ({ client, transport }) => {
      await client.call('me.get', {})
      const key = randomBytes(24).toString('hex')
      const server = await listen(transport.send, key)
      terminal.err(
        "Forwarding until you press Ctrl+C. Run this with Apache's CLI, and keep the address secret:\n",
      )
      terminal.out(
        `submarine config set connection.hostname 127.0.0.1:${(server.address() as AddressInfo).port}/${key}\n`,
      )
      await once(server, 'close')
    }),
  )
}

async function listen(send: Send, key: string): Promise<Server> {
  const server = createServer((request, response) => {
    void forward(send, key, request)
      .catch((error: unknown) => failure(502, describeFailure(error).trim()))
      .then(({ status, body }) =>
        response.writeHead(status, { 'content-type': 'application/json' }).end(body),
      )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server
}

async function forward(send: Send, key: string, request: IncomingMessage) {
  // Parsing resolves `..`, so that no other API can be reached.
  const { pathname, search } = new URL(request.url ?? '', 'http://localhost')
  const { key: given = '', path } = route.exec(pathname)?.groups ?? {}
  // Other users of this machine, and web pages, can connect too. Comparing digests reveals nothing through timing.
  if (hash('sha256', given) !== hash('sha256', key))
    return failure(401, 'Wrong address. Run the command that `submarine account apache-proxy` has printed.')
  const body = await buffer(request)
  const content = body.length ? { body, headers: { 'content-type': 'application/json' } } : { headers: {} }
  const reply = await send(`${path}${search}`, { method: request.method ?? 'GET', ...content })
  return { status: reply.status, body: await reply.text() }
}

/** Returns an error in the format of Apache Submarine. */
const failure = (status: number, message: string) => ({
  status,
  body: JSON.stringify({ status: 'ERROR', code: status, success: false, message }),
})
