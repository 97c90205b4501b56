import { beforeEach, expect, test } from 'vitest'
import type { Actor, Sharing } from '../../../contract/index.ts'
import { findExperiment } from '../../api/access/authorize.ts'
import { admin } from '../../api/testing/world.ts'
import { unusedUploads } from '../../state/storage/blobs.ts'
import { Simulation } from './testing/simulation.ts'

const ben: Actor = { kind: 'user', name: 'ben', role: 'member' }
let sim: Simulation
beforeEach(async () => {
  sim = await Simulation.create()
  sim.world.addUser('ben')
  await sim.serve('chat')
  sim.run(5)
})
const share = (level: Sharing['shares'][number]['level']) =>
  sim.service.share(admin, 'chat', { visibility: 'everyone', shares: [{ with: 'user:ben', level }] })

test("requires write access to read a serving replica's log, and rejects edits of the replica", async () => {
  const id = sim.view('chat').replicas[0]?.id ?? ''
  const asBen = (action: 'log:read' | 'experiment:edit') =>
    findExperiment(sim.world.cluster, ben, action, id, 'local')
  await share('run')
  await expect(asBen('log:read')).rejects.toThrow('not found')
  await share('write')
  await asBen('log:read')
  await expect(asBen('experiment:edit')).rejects.toThrow('is a replica of endpoint admin/chat')
})

test("forbids other users to add the owner's secrets or host paths to an endpoint", async () => {
  await share('write')
  for (const fields of [{ secrets: ['token'] }, { mounts: ['/data'] }])
    await expect(sim.serve('admin/chat', fields, ben)).rejects.toThrow('Only admin can add')
  await expect(sim.serve('admin/chat', { call_endpoints: true }, ben)).rejects.toThrow('Only admin can let')
})

test.each([
  [{ template: { source: { secrets: ['token'] } } }, 'Only admin can add secrets'],
  [{ template: { source: { mounts: ['/data'] } } }, 'Only admin can add mounts'],
  [{ model: { id: 'admin/private', version: 1, file: null } }, 'is not shared with you'],
])(
  "forbids a non-owner's endpoint rollback to restore a secret, mount or private model (%#)",
  async (removed, refusal) => {
    await sim.serve('chat', { command: 'second' })
    sim.run(10)
    await share('write')
    const { log } = sim.world
    const row = sim.row('chat')
    const revisions = row.status.revisions.map((one) => (one.revision === 1 ? { ...one, ...removed } : one))
    const changed = { ...row, status: { ...row.status, revisions } }
    log.state = { ...log.state, resources: log.state.resources.set('endpoint:admin/chat', changed) }
    await expect(sim.service.change(ben, 'admin/chat', { type: 'endpoint.rollback' })).rejects.toThrow(
      refusal,
    )
  },
)

test('lets another user with write access roll back an endpoint', async () => {
  await sim.serve('chat', { command: 'second' })
  sim.run(10)
  await share('write')
  expect((await sim.service.change(ben, 'admin/chat', { type: 'endpoint.rollback' })).revision).toBe(1)
})

test('requires the experiment:create scope to deploy an endpoint that runs code', async () => {
  await expect(sim.serve('other', {}, { ...ben, scopes: ['endpoint:*'] })).rejects.toThrow(
    'experiment:create',
  )
})

test("retains the code of an endpoint's earlier revision for a rollback", async () => {
  const upload = 'a'.repeat(64)
  sim.propose({ type: 'blob.create', sha256: upload, bytes: 1, holders: ['node-1'], by: 'user:admin' }, admin)
  await sim.serve('chat', { code: { upload }, kernel: { file: false } })
  await sim.serve('chat')
  await sim.serve('chat', { concurrency: 2 })
  expect(unusedUploads(sim.state, '2100-01-01T00:00:00.000Z')).toEqual([])
})

test('each revision of an endpoint installs the project in its code, unless its runtime runs no code', async () => {
  const filesFor = async (files: Record<string, string>, fields: object = { script: 'serve.py' }) => {
    const code = { upload: sim.world.uploadTree({ 'serve.py': '', 'requirements.txt': 'six', ...files }) }
    await sim.serve('chat', { command: undefined, environment: { image: 'python:3.12' }, code, ...fields })
    return sim.row('chat').status.revisions.at(-1)?.template.spec.roles['server']?.kernels?.[0]?.files
  }
  expect(await filesFor({})).toEqual(['requirements.txt'])
  expect(await filesFor({ 'serve.py': '# /// script\n# dependencies = ["idna"]\n# ///' })).toEqual([
    'serve.py',
  ])
  sim.world.log.propose({ type: 'runtime.put', name: 'triton', change: { command: ['tritonserver'] } }, admin)
  expect(await filesFor({}, { runtime: 'triton' })).toBeUndefined()
})
