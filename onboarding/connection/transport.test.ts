import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { createClient } from '../../contract/api/client.ts'
import { ProblemError } from '../../contract/api/problem.ts'
import { DoubleAgent, DoubleCluster } from '../../cli/testing/double-agent.ts'
import { Transport, type TransportOptions } from './transport.ts'

let cluster: DoubleCluster
const open: Transport[] = []
beforeEach(async () => {
  cluster = new DoubleCluster()
  for (let i = 0; i < 2; i++) await DoubleAgent.start(cluster)
})
afterEach(async () => {
  for (const transport of open.splice(0)) await transport.close()
  for (const agent of cluster.agents) agent.kill()
})

function clientWith(more: Partial<TransportOptions>) {
  const addresses = cluster.agents.map(({ origin }) => origin)
  const transport = new Transport({ addresses, token: 'known-token', ...more })
  open.push(transport)
  return createClient(transport.send)
}
const refuse = (why: string) => {
  for (const agent of cluster.agents)
    agent.beforeAnswer = () => {
      throw new ProblemError('no_leader', why)
    }
}

it('reports once that it is waiting for a leader, then completes the request', async () => {
  refuse('no majority')
  const onWaiting = vi.fn((_: string) => {
    for (const agent of cluster.agents) agent.beforeAnswer = () => undefined
  })
  const { items } = await clientWith({ onWait: onWaiting }).call('nodes.list', {})
  expect(items).toEqual([])
  expect(onWaiting.mock.calls).toEqual([
    [expect.stringMatching(/^Waiting for a leader \(http.*: no leader; http/)],
  ])
})

it("reports an agent's error on timeout, even if other agents are unreachable", async () => {
  refuse('2 of the 3 voters must reach each other')
  cluster.agents[1]?.kill()
  const request = clientWith({ patienceMs: 300 }).call('nodes.list', {})
  await expect(request).rejects.toMatchObject({
    code: 'no_leader',
    message: '2 of the 3 voters must reach each other',
  })
})

it('retries for longer after an agent has responded once', async () => {
  const onWaiting = vi.fn((_: string) => {
    for (const agent of cluster.agents) agent.beforeAnswer = () => undefined
  })
  const client = clientWith({ patienceMs: 0, laterPatienceMs: 60_000, onWait: onWaiting })
  await client.call('nodes.list', {})
  refuse('an election')
  await client.call('nodes.list', {})
  expect(onWaiting).toHaveBeenCalledOnce()
})

it('warns when it restarts a large upload', async () => {
  cluster.agents[0]?.kill()
  const onWait = vi.fn()
  const body = new Blob([Buffer.alloc(9 * 1024 ** 2)])
  const server = createServer((request, response) => request.resume().on('end', () => response.end('{}')))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const addresses = [
    cluster.agents[0]?.origin ?? '',
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  ]
  await clientWith({ onWait, addresses }).raw('releases.import', {}, body)
  expect(onWait).toHaveBeenCalledWith(
    expect.stringMatching(/^The upload failed \(http.*again from the start/),
  )
})
