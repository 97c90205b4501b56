import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  type Actor,
  type ExperimentPatch,
  holdsResources,
  isFinal,
  type Inventory,
  type ProblemError,
} from '../../contract/index.ts'
import { message } from '../../contract/messages/cluster.ts'
import { apply, UnknownCommand } from './apply.ts'
import type { Command, TaskReport } from './commands.ts'
import type { State } from './state.ts'
import { emptyState } from './core/transaction.ts'
import { because } from '../cluster/testing/reasons.ts'

const GiB = 1024 ** 3
const admin: Actor = { kind: 'user', name: 'admin', role: 'admin' }
const inventory = { gpus: [], runtimes: ['docker', 'process'], default_image: 'base' } as unknown as Inventory

/** Applies commands to a state, as the Raft log does. */
class Replica {
  state: State = emptyState
  index = 0
  readonly events: string[] = []

  do(command: Command, at = '2026-01-01T00:00:00.000Z'): unknown {
    const { state, events, outcome } = apply(this.state, ++this.index, { v: 1, at, actor: admin, command })
    this.state = state
    this.events.push(...events.map((event) => event.code))
    if ('problem' in outcome) throw outcome.problem
    return outcome.value
  }

  refused(command: Command): string {
    try {
      this.do(command)
    } catch (error) {
      return (error as ProblemError).code
    }
    return 'accepted'
  }
}

function cluster(nodes = 2, cpu = 4, gpus: string[][] = []): Replica {
  const replica = new Replica()
  replica.do({
    type: 'cluster.create',
    id: 'c1',
    name: 'lab',
    ca: 'pem',
    sealed_ca_key: 'sealed',
    admin: { name: 'admin', password_hash: 'hash' },
    node: { name: 'host-1', address: 'h1:7460' },
  })
  for (let n = 2; n <= nodes; n++) {
    replica.do({ type: 'joinToken.create', sha256: `t${n}`, expires_at: '2027-01-01T00:00:00.000Z' })
    replica.do({ type: 'node.join', token_sha256: `t${n}`, name: `host-${n}`, address: `h${n}:7460` })
  }
  for (let n = 1; n <= nodes; n++) replica.do(nodeReport(n, cpu, gpus[n - 1]))
  return replica
}

const nodeReport = (n: number, cpu: number, gpus: string[] = []): Command => ({
  type: 'node.report',
  node: `node-${n}`,
  address: `h${n}:7460`,
  inventory,
  gpus,
  allocatable: { cpu, memory: 8 * GiB, gpu: gpus.length, disk: 100 * GiB },
})

function create(id: string, cpu = 1, replicas = 1, gpu = 0, key?: string): Command {
  const role = { replicas, resources: { cpu, memory: GiB, gpu, disk: 0 }, command: ['true'], env: {} }
  return {
    type: 'workload.create',
    kind: 'experiment',
    id,
    owner: 'admin',
    spec: { name: id, type: 'script', tags: [], roles: { worker: role } },
    ...(key ? { idempotency: { key, request_sha256: id } } : {}),
  }
}

const place = (id: string, on: [index: number, node: string, gpus?: string[]][], attempt = 1): Command => ({
  type: 'workload.place',
  id,
  placements: on.map(([index, node, gpus = []]) => ({
    task: `${id}-worker-${index}`,
    attempt,
    node,
    runtime: 'docker',
    gpus,
  })),
})

const report = (id: string, state: TaskReport['state'], more: Partial<TaskReport> = {}): TaskReport => ({
  type: 'task.report',
  task: `${id}-worker-0`,
  attempt: 1,
  node: 'node-1',
  state,
  ...more,
})

const logCopied = (sha256: string): Command => ({
  type: 'holders.update',
  changes: [
    {
      source: 'task',
      id: 'e1-worker-0',
      sha256,
      key: { attempt: 1, kind: 'log' },
      from: ['node-1'],
      to: ['node-1', 'node-2'],
    },
  ],
})

describe('experiments', () => {
  it('emits one event for each state change of an experiment from Accepted to Succeeded', () => {
    const replica = cluster()
    replica.events.length = 0
    replica.do(create('e1'))
    replica.do(place('e1', [[0, 'node-1']]))
    replica.do(report('e1', 'Running', { started_at: '2026-01-01T00:00:01.000Z' }))
    replica.do(report('e1', 'Succeeded', { exit_code: 0 }))
    replica.do(report('e1', 'Succeeded', { exit_code: 0 }))
    expect(replica.events).toEqual([
      'experiment.accepted',
      'task.placed',
      'experiment.starting',
      'task.running',
      'experiment.running',
      'task.succeeded',
      'experiment.succeeded',
    ])
    expect(replica.state.workloads.get('e1')).toMatchObject({
      state: 'Succeeded',
      started_at: '2026-01-01T00:00:01.000Z',
    })
  })

  it('creates one task per index of an array job, with the index in its name', () => {
    const replica = cluster()
    const command = create('e1', 1, 1, 1) as Extract<Command, { type: 'workload.create' }>
    const { worker } = command.spec.roles
    const roles = { worker: { ...(worker as NonNullable<typeof worker>), gpu: { model: 'A100' } } }
    replica.do({ ...command, spec: { ...command.spec, roles, array: { indices: [3, 7], limit: 1 } } })
    expect(replica.state.workloads.get('e1')?.tasks).toEqual(['e1-worker-3', 'e1-worker-7'])
    expect(replica.state.tasks.get('e1-worker-7')).toMatchObject({
      array_index: 7,
      index: 7,
      gpu: { model: 'A100' },
      resources: { gpu: 1 },
    })
  })

  it("ignores a node's late status reports for a finished task", () => {
    const replica = cluster()
    replica.do(create('e1'))
    replica.do(place('e1', [[0, 'node-1']]))
    replica.do(report('e1', 'Failed', { exit_code: 3, reason: because('exit_code', 'exited with 3') }))
    replica.do(report('e1', 'Running'))
    replica.do(report('e1', 'Succeeded', { exit_code: 0 }))
    expect(replica.state.tasks.get('e1-worker-0')).toMatchObject({ state: 'Failed', exit_code: 3 })
    expect(replica.state.workloads.get('e1')).toMatchObject({
      state: 'Failed',
      reason: because('exit_code', 'exited with 3'),
    })
  })

  it("accepts or rejects each task status report in a node's batch independently", () => {
    const replica = cluster()
    for (const id of ['e1', 'e2']) {
      replica.do(create(id))
      replica.do(place(id, [[0, 'node-1']]))
    }
    const late = report('e1', 'Running', { attempt: 0 })
    const all = [report('e1', 'Running'), late, report('nobody', 'Running'), report('e2', 'Succeeded')]
    expect(replica.do({ type: 'task.reports', reports: all })).toEqual([
      null,
      'stale_attempt',
      'not_found',
      null,
    ])
    expect(['e1', 'e2'].map((id) => replica.state.workloads.get(id)?.state)).toEqual(['Running', 'Succeeded'])
  })

  it('rejects a task status report from the wrong node or for the wrong attempt', () => {
    const replica = cluster()
    replica.do(create('e1'))
    replica.do(place('e1', [[0, 'node-1']]))
    expect(replica.refused(report('e1', 'Running', { attempt: 0 }))).toBe('stale_attempt')
    expect(replica.refused(report('e1', 'Running', { attempt: 2 }))).toBe('conflict')
    expect(replica.refused(report('e1', 'Running', { node: 'node-2' }))).toBe('conflict')
  })

  it('creates only one experiment per idempotency key', () => {
    const replica = cluster()
    expect(replica.do(create('e1', 1, 1, 0, 'admin:k'))).toEqual({ id: 'e1', made: true })
    const again = {
      ...create('e2', 1, 1, 0, 'admin:k'),
      idempotency: { key: 'admin:k', request_sha256: 'e1' },
    } as Command
    expect(replica.do(again)).toEqual({ id: 'e1', made: false })
    expect(replica.refused(create('e3', 1, 1, 0, 'admin:k'))).toBe('idempotency_mismatch')
    expect([...replica.state.workloads.keys()]).toEqual(['e1'])
  })

  it('expires API idempotency keys when too many are stored, not when the clock jumps', () => {
    const replica = cluster()
    const keyed = (id: string, key: string) =>
      ({ ...create(id), idempotency: { key, request_sha256: key } }) as Command
    replica.do(keyed('first', 'k0'))
    replica.do(keyed('ahead', 'ahead'), '2026-03-01T00:00:00.000Z')
    expect(replica.do(keyed('again', 'k0'))).toEqual({ id: 'first', made: false })
    const row = { request_sha256: 'x', made: 'x', at: '2026-01-01T00:00:00.000Z', resource_version: 0 }
    const many = Array.from({ length: 10_997 }, (_, at): [string, typeof row] => [
      `many-${at}`,
      { ...row, resource_version: replica.index + at / 1e5 },
    ])
    replica.state = { ...replica.state, idempotency: replica.state.idempotency.concat(many) }
    replica.do(keyed('last', 'last'))
    expect(replica.state.idempotency.size).toBe(11_000)
    expect(replica.state.idempotency.has('k0')).toBe(true)
    replica.do(keyed('next', 'next'))
    expect(replica.state.idempotency.size).toBe(10_001)
    const known = ['k0', 'ahead', 'many-997', 'many-998', 'last', 'next'].filter((key) =>
      replica.state.idempotency.has(key),
    )
    expect(known).toEqual(['many-998', 'last', 'next'])
  })

  it('stops a pending experiment immediately, and a running one when its node confirms', () => {
    const replica = cluster()
    replica.do(create('waits'))
    replica.do({ type: 'workload.stop', id: 'waits' })
    expect(replica.state.workloads.get('waits')?.state).toBe('Stopped')
    replica.do(create('runs'))
    replica.do(place('runs', [[0, 'node-1']]))
    replica.do({ type: 'workload.stop', id: 'runs' })
    expect(replica.state.workloads.get('runs')).toMatchObject({ state: 'Starting', stop_requested: true })
    replica.do(report('runs', 'Stopped'))
    expect(replica.state.workloads.get('runs')?.state).toBe('Stopped')
    expect(replica.refused({ type: 'workload.stop', id: 'runs' })).toBe('conflict')
  })

  it('fails an experiment when one of its tasks fails', () => {
    const replica = cluster()
    replica.do(create('gang', 1, 2))
    replica.do(
      place('gang', [
        [0, 'node-1'],
        [1, 'node-2'],
      ]),
    )
    replica.do(report('gang', 'Failed', { reason: because('exit_code', 'exited with 1') }))
    expect(replica.state.workloads.get('gang')).toMatchObject({ stop_requested: true, state: 'Starting' })
    replica.do({ ...report('gang', 'Stopped'), task: 'gang-worker-1', node: 'node-2' })
    expect(replica.state.workloads.get('gang')).toMatchObject({
      state: 'Failed',
      reason: because('exit_code', 'exited with 1'),
    })
  })

  it('applies a JSON merge patch to an experiment only if the expected version matches', () => {
    const replica = cluster()
    replica.do(create('e1'))
    const edit = (patch: ExperimentPatch, if_version?: number): Command => ({
      type: 'workload.edit',
      id: 'e1',
      patch,
      ...(if_version === undefined ? {} : { if_version }),
    })
    const row = () => replica.state.workloads.get('e1')
    const created = replica.index
    replica.do(edit({ description: 'first', tags: { a: '1', b: '2' } }, created))
    expect(row()).toMatchObject({
      description: 'first',
      tags: { a: '1', b: '2' },
      resource_version: replica.index,
    })
    expect(replica.refused(edit({ description: 'late' }, created))).toBe('precondition_failed')
    const version = row()?.resource_version
    replica.do(edit({ description: 'first', tags: { b: '2', none: null } }))
    replica.do(edit({}))
    expect(row()?.resource_version).toBe(version)
    replica.do(edit({ tags: { b: null, c: '3' } }))
    expect(row()).toMatchObject({ description: 'first', tags: { a: '1', c: '3' } })
    replica.do(edit({ description: null, tags: null }))
    expect(row()).toMatchObject({ description: '', tags: {} })
    expect(replica.events.filter((code) => code === 'experiment.edited')).toHaveLength(3)
    expect(replica.refused({ ...edit({}), id: 'none' } as Command)).toBe('not_found')
  })

  it('rejects an experiment edit as outdated if one of its tasks changed since it was read', () => {
    const replica = cluster()
    replica.do(create('e1'))
    replica.do(place('e1', [[0, 'node-1']]))
    replica.do(report('e1', 'Running'))
    replica.do({
      ...report('e1', 'Succeeded'),
      log: { files: 1, bytes: 1, sha256: 'x', holders: ['node-1'] },
    })
    const before = replica.state.workloads.get('e1')?.resource_version ?? 0
    replica.do(logCopied('x'))
    expect(replica.state.workloads.get('e1')?.resource_version).toBe(before)
    const edit = (if_version: number): Command => ({
      type: 'workload.edit',
      id: 'e1',
      patch: { description: 'x' },
      if_version,
    })
    expect(replica.refused(edit(before))).toBe('precondition_failed')
    expect(replica.refused(edit(replica.index - 1))).toBe('accepted')
  })

  it('limits an experiment to 64 tags', () => {
    const replica = cluster()
    replica.do(create('e1'))
    const tags = (from: number, count: number) =>
      Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${from + at}`, 'v']))
    replica.do({ type: 'workload.edit', id: 'e1', patch: { tags: tags(0, 64) } })
    expect(replica.refused({ type: 'workload.edit', id: 'e1', patch: { tags: tags(64, 1) } })).toBe(
      'invalid_request',
    )
    replica.do({ type: 'workload.edit', id: 'e1', patch: { tags: { k0: null, k64: 'v' } } })
  })

  it('deletes an experiment only after it has ended', () => {
    const replica = cluster()
    replica.do(create('e1'))
    expect(replica.refused({ type: 'workload.delete', id: 'e1' })).toBe('conflict')
    replica.do({ type: 'workload.stop', id: 'e1' })
    expect(replica.refused({ type: 'workload.delete', id: 'e1', if_version: 1 })).toBe('precondition_failed')
    replica.do({ type: 'workload.delete', id: 'e1' })
    expect(replica.state.tasks.size).toBe(0)
    expect(replica.refused({ type: 'workload.delete', id: 'e1' })).toBe('not_found')
  })
})

describe('placement', () => {
  it('rejects a placement that would overcommit a node', () => {
    const replica = cluster(2, 2)
    replica.do(create('big', 2))
    replica.do(create('more', 1))
    replica.do(place('big', [[0, 'node-1']]))
    expect(replica.refused(place('more', [[0, 'node-1']]))).toBe('conflict')
    expect(replica.refused(place('more', [[0, 'node-2']]))).toBe('accepted')
  })

  it('rejects a partial placement of a distributed job without changing the state', () => {
    const replica = cluster(2, 2)
    replica.do(create('gang', 2, 2))
    expect(replica.refused(place('gang', [[0, 'node-1']]))).toBe('conflict')
    const before = replica.state
    expect(
      replica.refused(
        place('gang', [
          [0, 'node-1'],
          [1, 'node-1'],
        ]),
      ),
    ).toBe('conflict')
    expect(replica.state).toBe(before)
  })

  it('allocates a GPU to only one task, and only on the node that owns it', () => {
    const replica = cluster(2, 8, [['GPU-a'], ['GPU-b']])
    for (const id of ['x', 'y', 'z']) replica.do(create(id, 1, 1, 1))
    replica.do(place('x', [[0, 'node-1', ['GPU-a']]]))
    expect(replica.refused(place('y', [[0, 'node-1', ['GPU-a']]]))).toBe('conflict')
    expect(replica.refused(place('y', [[0, 'node-1', ['GPU-b']]]))).toBe('conflict')
    expect(replica.refused(place('y', [[0, 'node-2', []]]))).toBe('conflict')
    replica.do(report('x', 'Succeeded'))
    expect(replica.refused(place('z', [[0, 'node-1', ['GPU-a']]]))).toBe('accepted')
  })

  it('assigns a GPU that two nodes detect to the node that reported it first', () => {
    const replica = cluster(2, 8, [['GPU-a'], ['GPU-a', 'GPU-b']])
    expect(replica.state.nodes.get('node-2')?.gpus).toEqual(['GPU-b'])
    expect(replica.events).toContain('node.gpu_refused')
  })
})

describe('node join', () => {
  it('accepts a join token only once, and only before it expires', () => {
    const replica = cluster(1)
    const join = (name: string): Command => ({ type: 'node.join', token_sha256: 't', name, address: 'a:1' })
    expect(replica.refused(join('b'))).toBe('bad_credentials')
    replica.do({ type: 'joinToken.create', sha256: 't', expires_at: '2026-01-01T00:00:00.000Z' })
    expect(replica.refused(join('b'))).toBe('bad_credentials')
    replica.do({ type: 'joinToken.create', sha256: 't', expires_at: '2026-06-01T00:00:00.000Z' })
    expect(replica.refused(join('host-1'))).toBe('already_exists')
    expect(replica.do(join('b'))).toEqual({ member: 2, node: 'node-2' })
    expect(replica.refused(join('c'))).toBe('bad_credentials')
  })
})

describe('node removal', () => {
  const output = (...holders: string[]) => ({ files: 1, bytes: 1, sha256: 's', holders })
  const remove = (node: string, force = false): Command => ({ type: 'node.remove', node, force })

  it("allows reuse of a removed node's name, but not of its ID", () => {
    const replica = cluster(2)
    replica.do(remove('node-2'))
    expect([...replica.state.nodes.keys()]).toEqual(['node-1'])
    expect(replica.events.at(-1)).toBe('node.removed')
    replica.do({ type: 'joinToken.create', sha256: 't', expires_at: '2027-01-01T00:00:00.000Z' })
    const again = replica.do({ type: 'node.join', token_sha256: 't', name: 'host-2', address: 'h2:7460' })
    expect(again).toEqual({ member: 3, node: 'node-3' })
  })

  it('refuses to remove the last node, a busy node, or a node with the only copy of a file', () => {
    const replica = cluster(1)
    expect(replica.refused(remove('node-1', true))).toBe('conflict')
    const two = cluster(2)
    expect(two.refused(remove('node-9'))).toBe('not_found')
    two.do(create('e1'))
    two.do(place('e1', [[0, 'node-1']]))
    expect(two.refused(remove('node-1'))).toBe('conflict')
    two.do(report('e1', 'Succeeded', { log: output('node-1') }))
    expect(two.refused(remove('node-1'))).toBe('conflict')
    two.do(logCopied(output().sha256))
    two.do({ type: 'blob.create', sha256: 'b', bytes: 1, holders: ['node-1'] })
    expect(two.refused(remove('node-1'))).toBe('conflict')
    two.do({ type: 'blob.create', sha256: 'b', bytes: 1, holders: ['node-1', 'node-2'] })
    two.do(remove('node-1'))
    // Files on the removed node no longer count as replicas.
    expect(two.refused(remove('node-2', true))).toBe('conflict')
  })

  it('fails the tasks of a force-removed node, and stops the other tasks of their jobs', () => {
    const replica = cluster(2)
    replica.do(create('e1', 1, 2))
    replica.do(
      place('e1', [
        [0, 'node-1'],
        [1, 'node-2'],
      ]),
    )
    replica.do(report('e1', 'Starting', { task: 'e1-worker-1', node: 'node-2', token_sha256: 't' }))
    replica.do(remove('node-2', true))
    expect(replica.state.tasks.get('e1-worker-1')).toMatchObject({
      state: 'Failed',
      token_sha256: null,
      reason: { code: 'node_removed', text: message('lost.node_removed', { who: 'admin', node: 'host-2' }) },
    })
    expect(replica.state.workloads.get('e1')).toMatchObject({ state: 'Starting', stop_requested: true })
    // A late report from the removed node is ignored.
    replica.do(report('e1', 'Running', { task: 'e1-worker-1', node: 'node-2' }))
    expect(replica.state.tasks.get('e1-worker-1')?.state).toBe('Failed')
  })
})

describe('commands from a newer version', () => {
  it('throws on an unknown Raft command instead of skipping it', () => {
    const entry = { v: 1, at: '', actor: admin, command: { type: 'model.create' } } as unknown as Parameters<
      typeof apply
    >[2]
    expect(() => apply(emptyState, 1, entry)).toThrow(UnknownCommand)
    expect(() => apply(emptyState, 1, { ...entry, v: 2, command: create('x') } as never)).toThrow(
      UnknownCommand,
    )
  })
})

describe('random command sequences', () => {
  const ids = ['a', 'b', 'c']
  const gpu = fc.subarray(['GPU-1', 'GPU-2', 'GPU-3'], { maxLength: 2 })
  const nodeName = fc.constantFrom('node-1', 'node-2', 'node-9')
  const anyCommand: fc.Arbitrary<Command> = fc.oneof(
    fc
      .record({
        id: fc.constantFrom(...ids),
        cpu: fc.constantFrom(0.5, 1, 3),
        replicas: fc.integer({ min: 1, max: 3 }),
        gpu: fc.integer({ min: 0, max: 2 }),
      })
      .map((r) => create(r.id, r.cpu, r.replicas, r.gpu)),
    fc
      .record({
        id: fc.constantFrom(...ids),
        on: fc.array(fc.tuple(nodeName, gpu), { minLength: 1, maxLength: 3 }),
        attempt: fc.integer({ min: 1, max: 2 }),
      })
      .map((r) =>
        place(
          r.id,
          r.on.map(([node, gpus], index) => [index, node, gpus]),
          r.attempt,
        ),
      ),
    fc
      .record({
        id: fc.constantFrom(...ids),
        state: fc.constantFrom<TaskReport['state']>('Starting', 'Running', 'Succeeded', 'Failed', 'Stopped'),
        node: nodeName,
        attempt: fc.integer({ min: 0, max: 2 }),
      })
      .map((r) => report(r.id, r.state, { node: r.node, attempt: r.attempt })),
    fc.constantFrom(...ids).map((id): Command => ({ type: 'workload.stop', id })),
    fc.constantFrom(...ids).map((id): Command => ({ type: 'workload.delete', id })),
    fc
      .record({ id: fc.constantFrom(...ids), text: fc.constantFrom('a', 'b', null) })
      .map(({ id, text }): Command => ({
        type: 'workload.edit',
        id,
        patch: { description: text, tags: { t: text } },
      })),
    fc
      .constantFrom(...ids)
      .map((id): Command => ({ type: 'workload.wait', id, reason: because('no_room', 'full') })),
  )

  it("never overcommits a node, allocates a GPU twice, or changes a task's final state", async () => {
    await fc.assert(
      fc.property(fc.array(anyCommand, { maxLength: 60 }), (commands) => {
        const replica = cluster(2, 4, [['GPU-1', 'GPU-2'], ['GPU-3']])
        for (const command of commands) {
          const before = replica.state
          const outcome = replica.refused(command)
          if (outcome !== 'accepted') expect(replica.state).toBe(before)
          check(before, replica.state)
        }
      }),
      { numRuns: 500 },
    )
  })

  function check(before: State, after: State): void {
    for (const node of after.nodes.values()) {
      const holders = [...after.tasks.values()].filter(
        (task) => task.node === node.id && holdsResources(task.state),
      )
      expect(holders.reduce((sum, task) => sum + task.resources.cpu, 0)).toBeLessThanOrEqual(
        node.allocatable?.cpu ?? 0,
      )
      const held = holders.flatMap((task) => task.gpus)
      expect(new Set(held).size).toBe(held.length)
      expect(held.every((uuid) => node.gpus.includes(uuid))).toBe(true)
    }
    for (const [id, task] of before.tasks) {
      const now = after.tasks.get(id)
      if (!now) continue
      if (
        isFinal(task.state) &&
        after.workloads.get(now.workload)?.created_at === before.workloads.get(task.workload)?.created_at
      )
        expect(now.state).toBe(task.state)
      expect(now.attempt).toBeGreaterThanOrEqual(task.attempt)
    }
  }
})
