import { expect, test } from 'vitest'
import { Replica, submission } from '../../cluster/testing/replica.ts'

/** An experiment with a build as its child, a replica as its grandchild, and an unrelated experiment. */
function family(): Replica {
  const replica = new Replica()
  replica.submit('parent')
  replica.do({ ...submission('child', {}), kind: 'build', parent: 'parent' })
  replica.do({ ...submission('grandchild', {}), kind: 'replica', parent: 'child' })
  replica.submit('other')
  return replica
}
const states = ({ state }: Replica) => state.workloads.map((row) => row.state).toObject()

test('stopping a workload also stops all nested workloads, and emits an event for each', () => {
  const replica = family()
  replica.do({ type: 'workload.stop', id: 'parent' })
  expect(states(replica)).toEqual({
    parent: 'Stopped',
    child: 'Stopped',
    grandchild: 'Stopped',
    other: 'Accepted',
  })
  expect(replica.events).toEqual(
    expect.arrayContaining(['experiment.stopped', 'build.stopped', 'replica.stopped']),
  )
})

test('keeps a parent job running when one of its child jobs is stopped', () => {
  const replica = family()
  replica.do({ type: 'workload.stop', id: 'child' })
  expect(states(replica)).toMatchObject({ parent: 'Accepted', grandchild: 'Stopped' })
})

test('deleting a workload deletes its descendants and their tasks', () => {
  const replica = family()
  replica.do({ type: 'workload.stop', id: 'parent' })
  replica.do({ type: 'workload.delete', id: 'parent' })
  expect(states(replica)).toEqual({ other: 'Accepted' })
  expect([...replica.state.tasks.keys()]).toEqual(['other-worker-0'])
})

test('refuses to create a child job under a stopped or missing parent job', () => {
  const replica = family()
  replica.do({ type: 'workload.stop', id: 'parent' })
  expect(replica.refusal({ ...submission('late', {}), parent: 'parent' })).toMatch(/^conflict/)
  expect(replica.refusal({ ...submission('late', {}), parent: 'none' })).toMatch(/^not_found/)
})

test("retains a user's idempotency keys when another user floods the API with new ones", () => {
  const replica = new Replica()
  const submit = (id: string, key: string) =>
    replica.do({ ...submission(id, {}), idempotency: { key, request_sha256: '' } })
  submit('first', 'ana:k')
  const flood = Array.from(
    { length: 11_000 },
    (_, at) => [`mallory:${at}`, { request_sha256: '', made: '', at: '', resource_version: 2 + at }] as const,
  )
  replica.state = { ...replica.state, idempotency: replica.state.idempotency.concat(flood as never) }
  submit('flood', 'mallory:more')
  expect([replica.state.idempotency.size, submit('again', 'ana:k')]).toEqual([
    10_002,
    { id: 'first', made: false },
  ])
})
