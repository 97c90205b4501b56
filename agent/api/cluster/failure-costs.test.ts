import { expect, it } from 'vitest'
import type { Message } from '../../../contract/messages/catalog.ts'
import { failureCosts } from './failure-costs.ts'

/** One node per character: `v` voter, `l` learner, `t` tie-breaker. Upper case means unreachable. */
const costsOf = (text: string) =>
  failureCosts(
    [...text].map((kind, at) => ({
      name: String(at + 1),
      role: /l/i.test(kind) ? 'learner' : 'voter',
      reachable: kind === kind.toLowerCase(),
      ...(/t/i.test(kind) && { tie_breaker: true }),
    })),
  ).map(({ args }) => {
    const { nodes, effects } = args as { nodes: string[]; effects: Message[] }
    return `${nodes.join('')}: ${effects.map(({ key }) => key.replace('failure.', '')).join(' ')}`
  })

it.each([
  ['v', ['1: last_server']],
  ['vl', ['1: own_tasks no_voter', '2: tasks_wait one_replica']],
  ['vL', ['1: last_server']],
  ['vvt', ['12: tasks_move one_replica', '3: nothing']],
  ['vVt', ['1: last_server', '3: no_majority']],
  ['vvT', ['12: own_tasks no_majority']],
  ['vvv', ['123: tasks_move']],
  ['vvVl', ['12: own_tasks no_majority', '4: tasks_move']],
  ['vvvvV', ['1234: tasks_move']],
])('states the cost of each node failure in the cluster %s', (cluster, costs) => {
  expect(costsOf(cluster)).toEqual(costs)
})
