// The helper's connections to the agents.
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { get } from 'node:https'
import { connect, createServer } from 'node:net'
import { checkServerIdentity } from 'node:tls'

const read = (name) => readFileSync(new URL(name, import.meta.url), 'utf8')
const connectMs = 5000

/** The agents' URLs. The latest supervisor comes first. */
export const agents = JSON.parse(read('agents.json'))

/** Every node's certificate names localhost, whereas an address behind NAT is in none. */
const tls = {
  ca: read('ca.pem'),
  servername: '',
  checkServerIdentity: (_, certificate) => checkServerIdentity('localhost', certificate),
}

/** Resolves to `{ socket }` if the agent supervises the task, and otherwise to `{ status }`. */
export function dial(url, token, instance = '') {
  const headers = {
    connection: 'upgrade',
    upgrade: 'submarine-helper',
    authorization: `Bearer ${token}`,
    instance,
  }
  const request = get(new URL('/remote/v1', url), { ...tls, headers, agent: false, timeout: connectMs })
  return new Promise((resolve, reject) => {
    request.on('error', reject).on('timeout', () => request.destroy(new Error('connection timed out')))
    request.on('response', (response) => resolve({ status: response.destroy().statusCode }))
    request.on('upgrade', (response, socket, head) => {
      // Nodes may have joined since the job was submitted.
      const current = response.headers.agents?.split(' ') ?? []
      agents.splice(0, Infinity, ...new Set([url, ...agents, ...current]))
      socket.setTimeout(0).unshift(head)
      resolve({ socket })
    })
  })
}

/** Returns whether any agent responds, and prints why the others do not. */
export async function probe() {
  const reach = (url) =>
    dial(url, '').catch(({ message }) => console.log(`Cannot reach the agent at ${url}: ${message}`))
  return (await Promise.all(agents.map(reach))).some(Boolean)
}

/** Connects two streams. What one has sent before it closes is still delivered. */
export function splice(a, b) {
  const forward = (from, to) => {
    from.on('error', () => to.destroy()).on('close', () => to.resume().end(() => to.destroySoon?.()))
    from.pipe(to)
  }
  forward(a, b)
  forward(b, a)
}

/** Forwards a loopback port to any live agent, and returns the port. TLS is between the task and the agent. */
export async function relayApi() {
  const server = createServer({ noDelay: true }, async (client) => {
    client.on('error', () => {})
    for (const { hostname, port } of agents.map((url) => new URL(url))) {
      const socket = connect({ host: hostname.replace(/[[\]]/g, ''), port: port || 443, noDelay: true })
      const signal = AbortSignal.timeout(connectMs)
      if (await once(socket, 'connect', { signal }).catch(() => false)) return splice(client, socket)
      socket.destroy()
    }
    client.destroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return server.address().port
}
