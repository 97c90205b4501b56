import { expect, it } from 'vitest'
import { message } from '../../contract/messages/cluster.ts'
import { allModels, treesOfModel } from '../state/resources/models.ts'
import { recall } from '../state/workloads/archive.ts'
import { retentionOf } from '../state/deletion/retention.ts'
import type { Archived, StoredOutput } from '../state/state.ts'
import { type Replica, cluster, hour } from '../cluster/testing/replica.ts'
import { Transaction } from '../state/core/transaction.ts'
import { namedBlobs } from '../store/upkeep/repair-plan.ts'
import { type NewGroup, regroup } from './regroup.ts'

const at = '2026-03-11T00:00:00.000Z'
const group: NewGroup = {
  cluster: { id: 'c2', name: 'lab', ca: 'pem', sealed_ca_key: 'sealed', key: 'k' },
  node: { name: 'host-1', address: 'h1:7460' },
  survivor: 'node-1',
  keepTokens: true,
  event: { code: 'cluster.recovered', text: message('cluster.recovered', { name: 'host-1', index: 9 }) },
}
const recovered = ({ state }: Replica) => regroup(state, 1000, at, group)

const digest = (of: string) => `sha256:${of.repeat(64)}`
const blob = (of: string) => ({ digest: digest(of), media_type: 'x', bytes: 1 })

it("recovering a cluster from one surviving node retains that node's image layers", () => {
  const lab = cluster([1, 1, 1])
  const manifest = {
    ...blob('1'),
    os: 'linux',
    architecture: 'amd64',
    config: blob('2'),
    layers: [blob('3')],
  }
  lab.do({
    type: 'image.import',
    digest: digest('1'),
    media_type: 'x',
    manifests: [manifest],
    names: ['lab/tool:v1'],
    holders: ['node-1', 'node-2'],
    created_at: null,
    replaces: [],
  })
  const { state, node } = recovered(lab)
  expect(state.images.get(digest('1'))?.holders).toEqual([node])
  expect([...namedBlobs(state, node).kept]).toHaveLength(3)
})

it('restoring a backup clears data retention rules, but recovering from a surviving node does not', () => {
  const lab = cluster([1])
  lab.do({ type: 'retention.set', change: { outputs: { max_age: 60 } } })
  const { state } = regroup(lab.state, 1000, at, { ...group, restored: { digests: new Set(), archived: 0 } })
  expect(retentionOf(state).outputs.max_age).toBeNull()
  expect(retentionOf(recovered(lab).state).outputs.max_age).toBe(60)
})

it("a cluster recovered from one node counts only that node's copies of model versions", () => {
  const lab = cluster([1, 1, 1])
  const version = (holders: string[]) => ({ tree: { holders } })
  const status = { versions: [version(['node-1', 'node-2']), version(['node-2', 'node-3'])] }
  const row = { kind: 'model', id: 'ana/m', refs: [], past: [], status }
  const resources = lab.state.resources.set('model:ana/m', row as never)
  const { state, node } = regroup({ ...lab.state, resources }, 1000, at, group)
  expect(allModels(state).flatMap(treesOfModel)).toEqual([{ holders: [node] }, { holders: [] }])
})

it("a cluster recovered from one node retains only that node's labels, images and reservations", () => {
  const lab = cluster([1, 1])
  lab.do({ type: 'node.label', node: 'node-1', labels: { room: 'b' } })
  const engine = { names: ['a:1'], bytes: 1, os: 'linux', architecture: 'amd64', brought: null, since: at }
  for (const node of ['node-1', 'node-2'])
    lab.do({ type: 'node.images', node, images: [{ ...engine, id: digest(node.slice(-1)) }] })
  lab.do({ type: 'image.job', kind: 'pull', image: 'a:1', nodes: ['node-1', 'node-2'] })
  const times = { starts_at: lab.at, ends_at: new Date(lab.now + 90 * 24 * hour).toISOString() }
  const both = { id: 'r', name: 'r', nodes: ['node-1', 'node-2'], holders: ['user:ana'], gpus: 1 }
  lab.do({ type: 'reservation.create', ...both, over_running: false, ...times })
  const { state, node } = recovered(lab)
  expect(state.nodes.get(node)?.labels).toEqual({ room: 'b' })
  expect([...state.engineImages].map(([key, { images }]) => [key, images[0]?.id])).toEqual([
    [node, digest('1')],
  ])
  expect([...state.imageJobs].map(([key, job]) => [key, job.node])).toEqual([[`${node}/a:1`, node]])
  expect([...state.reservations.values()].map(({ nodes }) => nodes)).toEqual([[node]])
})

it('a cluster recovered from one node correctly counts the copies of archived task outputs', () => {
  const lab = cluster([1, 1])
  const output: StoredOutput = { files: 1, bytes: 1, sha256: 'd', holders: ['node-1', 'node-2'] }
  lab.submit('e', { retries: { limit: 1, backoff_seconds: 0, max_backoff_seconds: 0 } })
  for (const state of ['Failed', 'Succeeded'] as const) {
    lab.run('e', 'node-1')
    lab.report('e-worker-0', state, { log: output, artifacts: output })
  }
  const { workloads, tasks } = lab.state
  const record = { workload: workloads.get('e'), tasks: [tasks.get('e-worker-0')] } as Archived
  lab.do({ type: 'workloads.archive', ids: ['e'] })
  const { state, node, archived } = recovered(lab)
  expect(state.archive.get('self')?.holders).toEqual({ [node]: 3 })
  const tx = new Transaction(state, 1001, at, 'system')
  recall(tx, { type: 'workload.recall', record: archived(record), read_at: 1000 })
  expect(tx.state.archive.get('self')?.holders).toEqual({})
})
