import { once } from 'node:events'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { performServerHandshake } from 'node:http2'
import { get } from 'node:https'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually, Lab } from './lab.ts'

// Of two nodes, the second is a learner. It supervises, because the first is cordoned.
let lab: Lab
const learner = () => lab.agents[1]!
const at = (...names: string[]) => join(lab.folder, ...names)

async function submitTo(compute: string, start_deadline: number, settings = {}) {
  await mkdir(at(compute))
  const body = {
    submitter: 'spawn',
    settings: { directory: at(compute), ...settings },
    credentials: { key: 'k' },
    start_deadline,
  }
  await lab.client(learner()).call('computes.put', { params: { compute }, body })
  return (await lab.submit({ name: 'job', cluster: compute, command: 'echo done' })).id
}

beforeAll(async () => {
  lab = await Lab.start({ agents: 2, args: ['--submitter-dir', join(import.meta.dirname, 'submitters')] })
  await lab.client().call('nodes.cordon', { params: { node: 'host-1' }, body: {} })
})
afterAll(() => lab.stop())

test('a non-voting node runs a job on an external cluster and cleans up the job files', async () => {
  const id = await submitTo('big', 60)
  expect(await lab.ended(id)).toMatchObject({ state: 'Succeeded', tasks: [{ node: learner().node }] })
  expect(await lab.logOf(id)).toContain('done')
  await mkdir(at('big', 'orphan'))
  await lab.client(learner()).call('computes.delete', { params: { compute: 'big' } })
  expect(await readdir(at('big'))).toEqual([])
})

test('deletes a job on an external cluster if its file transfer hangs past the start deadline', async () => {
  await writeFile(at('held.hold'), '')
  const id = await submitTo('held', 10)
  const find = async () =>
    (await readdir(at('held'), { recursive: true })).find((name) => name.endsWith('/pid')) ?? ''
  await eventually('the job is submitted', find)
  const file = await find()
  const authorization = `Bearer ${await readFile(at('held', file, '../token'), 'utf8')}`
  const request = get(
    `https://${(await lab.ready()).find((node) => node.id === learner().node)?.address}/remote/v1`,
    {
      ca: await readFile(at('held', file, '../ca.pem')),
      headers: { connection: 'upgrade', upgrade: 'submarine-helper', authorization },
    },
  )
  const [, socket, head] = (await once(request, 'upgrade')) as [unknown, Duplex, Buffer]
  socket.unshift(head)
  performServerHandshake(socket)
    .on('error', () => undefined)
    .on('stream', (stream) => {
      stream.on('error', () => undefined).respond()
      if (stream.id === 1)
        stream.end(JSON.stringify({ phase: 'ready', exitCode: null, isolated: true, evicted: false }))
    })
  expect((await lab.ended(id, 40)).tasks[0]?.reason?.message).toMatch(/start deadline.*Copying/)
  await eventually('the job is deleted', async () => !(await readdir(at('held'))).length)
  await rm(at('held.hold'))
})

test('resubmits a pending job to an external cluster once after the agent that manages it dies', async () => {
  const id = await submitTo('full', 8, { full: 'no GPUs' })
  await eventually('the job is submitted', async () => (await readdir(at('full'))).length)
  await learner().kill()
  expect((await lab.ended(id, 100)).tasks).toMatchObject([{ attempt: 2, reason: { code: 'start_deadline' } }])
}, 120_000)
