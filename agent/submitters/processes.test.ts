import { readFile } from 'node:fs/promises'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { computeKind } from '../../contract/kinds/compute.ts'
import { admin } from '../api/testing/world.ts'
import { serve, type Served } from '../http/testing/served.ts'
import { Submitters } from './processes.ts'

let served: Served
let submitters: Submitters
const put = (more: object) =>
  served.services.computes.put(
    admin,
    'big',
    computeKind.input.parse({ submitter: 'faulty', settings: { url: 'a' }, ...more }),
  )
const open = (limits = {}) =>
  new Submitters({
    ...served.world.deps(),
    submitterDir: `${import.meta.dirname}/testing`,
    limits: { memoryMiB: 256, ...limits },
  })

beforeEach(async () => {
  served = await serve({ nodes: 1 })
  await put({ credentials: { token: 'hunter2' } })
  submitters = open()
})
afterEach(async () => {
  submitters.close()
  await served.close()
})

const submit = (name: string) =>
  submitters.of('big').submit({ name, workload: 'w', user: { name: 'ana', uid: 1 }, roles: [] })
const inspect = async () =>
  JSON.parse(await submitters.of('big').logs({ job: '', role: '', index: 0 })) as { pids: number[] }
const longTimeout = { timeout: 30_000 }
async function expectEnded({ pids }: { pids: number[] }) {
  for (const pid of pids)
    await expect.poll(() => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => ''), longTimeout).toBe('')
}

test.for([
  ['exit', 'crashed (exit code 3)'],
  ['uncaught', 'crashed: boom'],
  ['stdout', 'did not answer "submit" within 5 seconds'],
  ['endless', 'sent a reply of more than 4 MiB'],
  ['garbage', 'sent an invalid message'],
  ['unasked', 'sent an unexpected message'],
  ['memory', 'used more than 256 MiB of memory'],
] as const)(
  'kills a job submission plug-in and its children, and fails the call, on the fault "%s"',
  longTimeout,
  async ([fault, why]) => {
    if (fault === 'stdout') submitters = open({ callMs: 5000 })
    const before = await inspect()
    await expect(submit(fault)).rejects.toMatchObject({
      message: `The submitter faulty ${why}.`,
      permanent: undefined,
    })
    await expectEnded(before)
  },
)

test(
  "reuses a job submission plug-in's process after errors and replaces it after a crash",
  longTimeout,
  async () => {
    const [first, second] = await Promise.all([inspect(), inspect()])
    await expect(submit('refuse')).rejects.toMatchObject({ message: 'No quota.', permanent: true })
    await expect(submitters.of('big').observe()).rejects.toThrow('invalid result at observe.0.replicas')
    expect([second, await inspect()]).toEqual([first, first])
    await expect(submit('exit')).rejects.toThrow('crashed')
    await expect.poll(inspect, longTimeout).toHaveProperty('pids')
  },
)

test(
  'restarts a job submission plug-in with the same credentials after its settings change',
  longTimeout,
  async () => {
    submitters = open({ idleMs: 1000 })
    const before = await inspect()
    await put({ settings: { url: 'b' }, agent_urls: ['https://lab:1'] })
    const after = await inspect()
    expect(after).toMatchObject({
      settings: { url: 'b' },
      credentials: { token: 'hunter2' },
      trustsCredentials: false,
      files: { 'agents.json': '["https://lab:1"]', 'helper.mjs': expect.any(String) },
    })
    await expectEnded(before)
    await expectEnded(after)
  },
)
