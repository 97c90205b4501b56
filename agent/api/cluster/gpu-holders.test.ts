import { expect, it } from 'vitest'
import { editors } from '../../../contract/notebooks/editors.ts'
import { cluster, hour, submission } from '../../cluster/testing/replica.ts'
import { apply } from '../../state/apply.ts'
import { changesOf } from '../changes.ts'
import { gpuHolder } from './gpu-holders.ts'

function running(command: ReturnType<typeof submission>) {
  const replica = cluster([1])
  replica.do(command)
  replica.run('a', 'node-1', replica.state.nodes.get('node-1')!.gpus)
  return { replica, holder: () => gpuHolder(replica.state, replica.state.tasks.get('a-worker-0')!) }
}

it("tells when a GPU's job reaches its time limit, and updates watchers when that is extended", () => {
  const { replica, holder } = running(submission('a', { gpu: 1, timeout_seconds: 3600 }))
  expect(holder()).toMatchObject({ owner: 'ana', ends_at: new Date(replica.now + hour).toISOString() })
  const command = { type: 'workload.extend', id: 'a', timeout_seconds: 7200 } as const
  const { state, changed } = apply(replica.state, 99, {
    v: 1,
    at: replica.at,
    actor: { kind: 'system' },
    command,
  })
  const changes = changesOf({ index: 99, changed, events: [] }, replica.state, state)
  expect(changes.map(({ kind }) => kind)).toContain('node')
})

it('tells after how much idle time a notebook releases its GPU', () => {
  const session = submission('a', { gpu: 1 })
  session.spec.roles['worker']!.command = [editors.jupyterlab.program, '{host}', '{port}', '1800', 'home']
  const { holder } = running({ ...session, kind: 'session' })
  expect(holder()).toMatchObject({ kind: 'session', ends_at: null, idle_stop_seconds: 1800 })
})
