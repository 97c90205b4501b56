import { expect, test } from 'vitest'
import type { Event } from '../../../contract/api/objects.ts'
import { experiment, task } from '../../testing/objects.ts'
import { withoutDuplicateTaskEvents } from './events.ts'

const about = (kind: Event['subject']['kind'], id: string): Event => ({
  id: `${kind}-${id}`,
  at: '2026-01-31T12:00:00Z',
  code: `${kind}.running`,
  subject: { kind, id },
  message: '',
  reason: null,
  actor: 'system',
})

test('the console hides task events of notebooks and of experiments with a single task', () => {
  const experiments = [
    experiment({ id: 'lone', tasks: [task({ id: 'lone-worker-0' })] }),
    experiment({ id: 'pair', tasks: [task({ id: 'pair-worker-0' }), task({ id: 'pair-worker-1' })] }),
  ]
  const events = [
    about('experiment', 'lone'),
    about('task', 'lone-worker-0'),
    about('task', 'pair-worker-1'),
    about('task', 'ses-1-lab-0'),
    about('node', 'lone-worker-0'),
  ]
  expect(withoutDuplicateTaskEvents(events, experiments).map(({ id }) => id)).toEqual([
    'experiment-lone',
    'task-pair-worker-1',
    'node-lone-worker-0',
  ])
})
