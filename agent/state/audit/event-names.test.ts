import { expect, it } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import { cluster, placement, submission } from '../../cluster/testing/replica.ts'
import { apply } from '../apply.ts'
import type { Command } from '../commands.ts'
import { withNames } from './event-names.ts'

function run(replica: ReturnType<typeof cluster>, command: Command, actor: Actor = { kind: 'system' }) {
  const origin = { address: '10.0.0.1', request: 'r-1' }
  const { events, audit } = apply(replica.state, replica.index + 1, {
    v: 1,
    at: replica.at,
    actor,
    command,
    origin,
  })
  return {
    events: events.map(({ text }) => render(text)),
    audit: audit.map(({ text }) => text && render(text)),
  }
}

it.each([
  ['experiment', 1, 'unet', 'unet'],
  ['experiment', 2, 'unet worker-0', 'unet'],
  ['session', 1, 'unet (notebook)', 'unet (notebook)'],
  ['replica', 1, 'unet (endpoint replica)', 'unet (endpoint replica)'],
  ['build', 1, 'unet (package build)', 'unet (package build)'],
] as const)(
  'uses names in the events of a workload of kind %s (tasks: %i)',
  (kind, replicas, task, whole) => {
    const replica = cluster([1])
    replica.do({ ...submission('id-1', { name: 'unet', replicas }), kind })
    const tasks = replica.state.workloads.get('id-1')!.tasks.map((id) => [id, 'node-1'] as const)
    const { events } = run(replica, placement(replica.state, 'id-1', tasks))
    expect(events).toContain(`${task} was placed on host-1 (attempt 1)`)
    expect(events).toContain(`${whole} is starting`)
    expect(events.join()).not.toContain('id-1')
  },
)

it('leaves audit records as the previous release writes them, because their digest is replicated', () => {
  const replica = cluster([1])
  const { events, audit } = run(replica, { ...submission('id-1', { name: 'lab' }), kind: 'session' })
  expect([events, audit]).toEqual([['ana submitted lab (notebook)'], ['ana submitted lab']])
})

it('names a private job only in messages about that job', () => {
  const replica = cluster([1])
  replica.submit('id-1', { name: 'secret-plan' })
  const text = message('resource.created', { who: 'id-1-worker-0', kind: 'model', id: 'ana/iris' })
  expect(render(withNames(text, 'ana/iris', [replica.state]))).toBe('a job of ana created model ana/iris')
})

it('does not name a package build in the events of a job, because it may be named after another job', () => {
  const replica = cluster([1])
  replica.do({ ...submission('bld-1', { name: 'secret-plan' }), kind: 'build' })
  const text = message('kernel.building', { build: 'bld-1' })
  expect(render(text)).toBe('Waiting for the package build bld-1.')
  expect(render(withNames(text, 'id-2', [replica.state]))).toBe('Waiting for the package build.')
})
