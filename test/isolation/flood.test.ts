// Clients without a login flood three real agents, from the same address as a user who submits jobs.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Agent, Lab, password } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import type { FloodKind } from './flood-process.ts'

let lab: Lab
beforeAll(async () => {
  lab = await Lab.start()
  for (const { name } of lab.agents)
    await lab.client().call('nodes.cordon', { params: { node: name }, body: {} })
})
afterAll(() => lab.stop())

const apiPort = (agent: Agent) => `https://127.0.0.1:${agent.tls}`

/** Posts on a new connection, as the CLI does, and with each part as one chunk. Returns the status or the error. */
function post(agent: Agent, path: string, parts: readonly string[]): Promise<number | string | undefined> {
  const headers = { authorization: `Bearer ${lab.token}`, 'content-type': 'application/json' }
  const signal = AbortSignal.timeout(20_000)
  return new Promise((resolve) => {
    const options = { method: 'POST', headers, agent: false, rejectUnauthorized: false, signal }
    const sent = request(`${apiPort(agent)}/api/v2/${path}`, options, (response) =>
      resolve(text(response).then(() => response.statusCode, String)),
    )
    for (const part of parts) sent.write(part)
    sent.on('error', (error) => resolve(error.message)).end()
  })
}

function memoryMiB({ process }: Agent, field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${process?.pid}/status`, 'utf8')
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1]) / 1024
}

/** Submits to each agent in turn, during a flood of 64 connections to each. */
async function expectService(
  kind: FloodKind,
  seconds: number,
  urls = lab.agents.map(apiPort),
): Promise<void> {
  // This resets the peak, VmHWM.
  for (const { process } of lab.agents) writeFileSync(`/proc/${process?.pid}/clear_refs`, '5')
  const before = lab.agents.map((agent) => memoryMiB(agent, 'VmRSS'))
  const flood = fork(new URL('flood-process.ts', import.meta.url), [kind, '64', ...urls], { execArgv: [] })
  const submissions: { status: unknown; ms: number }[] = []
  let login: unknown
  try {
    await once(flood, 'message')
    for (const end = performance.now() + seconds * 1000; performance.now() < end;)
      for (const agent of lab.agents) {
        const began = performance.now()
        const status = await post(agent, 'experiments', [JSON.stringify({ name: 'honest', command: 'true' })])
        submissions.push({ status, ms: Math.round(performance.now() - began) })
        await new Promise((resolve) => setTimeout(resolve, 200))
      }
    login = await post(lab.agentOf('node-1'), 'login', JSON.stringify({ user: 'admin', password }).split(''))
    expect(flood.exitCode).toBeNull()
  } finally {
    flood.kill()
  }
  const failures = submissions.filter(({ status }) => status !== 201).map(({ status }) => status)
  const slowestMs = Math.max(...submissions.map(({ ms }) => ms))
  const growthMiB = lab.agents.map((agent, at) => Math.round(memoryMiB(agent, 'VmHWM') - (before[at] ?? 0)))
  console.log(JSON.stringify({ kind, submissions: submissions.length, failures, slowestMs, growthMiB }))
  expect(failures).toEqual([])
  expect(slowestMs).toBeLessThan(5000)
  expect(Math.max(...growthMiB)).toBeLessThan(200)
  expect(login).toBe(201)
}

describe('an anonymous flood', () => {
  it('delays no submission for a minute of one-byte chunks', needs.fullRun, () =>
    expectService('one-byte chunks', 60),
  )

  it('delays no submission for five seconds of one-byte chunks', () => expectService('one-byte chunks', 5))

  it.for<FloodKind>([
    'chunks with a bogus token',
    'chunks that the route ignores',
    'chunks for the gateway',
    'chunk extensions',
    'pipelined requests',
    'one-byte HTTP/2 frames',
    'HTTP/2 requests',
    'one-byte TLS records',
  ])('delays no submission with %s', needs.fullRun, (kind) => expectService(kind, 15))

  it('delays no submission from the plain HTTP port', needs.fullRun, () =>
    expectService(
      'one-byte chunks',
      10,
      lab.agents.map(({ url }) => url),
    ),
  )

  it("delays no submission from the gateway's port", needs.fullRun, async () => {
    const { urls } = await lab.client().call('gateway.get', {})
    await expectService('chunks with a bogus key', 10, urls)
  })
})
