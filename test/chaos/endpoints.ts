import { findNode } from '../../cli/pinned-node.js'
import type { Activity } from './activity.ts'
import type { ChaosAgent } from './agent.ts'
import type { Fleet } from './fleet.ts'

const server = `require('http').createServer((_, response) => response.end(process.argv[3])).listen(process.argv[1], process.argv[2])`

/** An HTTP server that answers with its version. */
export const deployment = (version: string) => ({
  command: [findNode(), '-e', server, '{port}', '{host}', version],
  resources: 'cpu=0.1, memory=128Mi',
})

/** Creates up to three endpoints, updates them, and calls them through every gateway. */
export function endpoints(fleet: Fleet): Activity {
  const acknowledged = new Map<string, { version: string; revision: number }>()
  /** The versions of requests that got no answer, and may be applied at any later time. */
  const unanswered: string[] = []
  const call = async ({ host }: ChaosAgent, endpoint: string) =>
    (await fleet.fetch(`https://${host.address}:7461/endpoints/admin/${endpoint}/`)).text()
  return {
    kinds: ['endpoint create', 'endpoint update', 'endpoint call'],
    async round(number, { send }) {
      const endpoint = `endpoint-${Math.floor(number / 3) % 3}`
      const version = `${endpoint} v${number}`
      await send(acknowledged.has(endpoint) ? 'endpoint update' : 'endpoint create', async (client) => {
        unanswered.push(version)
        const { revision } = await client.call('endpoints.put', {
          params: { endpoint },
          body: deployment(version),
        })
        unanswered.pop()
        acknowledged.set(endpoint, { version, revision })
      })
      for (let count = 0; count < 10; count++)
        await send('endpoint call', (_, agent) => call(agent, endpoint))
    },
    async check() {
      const wrong: string[] = []
      for (const [endpoint, last] of acknowledged)
        for (const agent of fleet.agents) {
          const { state, revision, reason } = await fleet
            .client(agent)
            .call('endpoints.get', { params: { endpoint } })
          const answer = state === 'ready' ? await call(agent, endpoint) : state
          if (answer !== last.version && !(revision > last.revision && unanswered.includes(answer)))
            wrong.push(
              `${last.version} was acknowledged, but ${agent.name} answers "${answer}" ${JSON.stringify(reason)}`,
            )
        }
      return wrong
    },
  }
}
