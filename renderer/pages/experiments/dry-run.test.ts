import { expect, test } from 'vitest'
import type { Explanation } from '../../../contract/workload/scheduling.ts'
import { dryRunSummary } from './dry-run.ts'

const plan: Explanation = {
  workload: 'exp-1',
  placeable: true,
  reason: null,
  position: 1,
  ahead: [],
  rules: [],
  nodes: [{ node: 'node-1', name: 'lab-1', fits: true, reasons: [], holders: [] }],
  placements: [{ task: 'exp-1-0', node: 'node-1', gpus: [] }],
  victims: [],
  expected_start: null,
  help: [],
}

test('a dry run shows the node on which the job could start now', () => {
  const help = ['no node has torch:2: it is pulled first, or `submarine image import` brings it']
  expect(dryRunSummary({ ...plan, help })).toEqual({
    text: 'The experiment can start now on lab-1.',
    waits: false,
    notes: ['No node has torch:2: it is pulled first, or `submarine image import` brings it.'],
  })
})

test('a dry run shows why the job could not start now', () => {
  const reason = { code: 'no_room', message: 'no node has room' }
  expect(dryRunSummary({ ...plan, placeable: false, reason, placements: [], help: ['wait'] })).toMatchObject({
    text: expect.stringContaining('No node has room') as string,
    waits: true,
    notes: [],
  })
})
