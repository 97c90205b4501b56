import { expect, it } from 'vitest'
import type { Explanation } from '../../contract/workload/scheduling.ts'
import type { Terminal } from '../terminal.ts'
import { explanationText } from './explain.ts'

const terminal = { paint: (_: string, text: string) => text } as unknown as Terminal
const resources = { cpu: 1, memory: 1, gpu: 1, disk: 0 }

it('groups private jobs by owner when explaining why a job is pending', () => {
  const holder = (workload: string, owner: string) => {
    const name = workload ? 'unet' : `work of ${owner}`
    return { task: '', workload, name, owner, resources }
  }
  const holders = [
    holder('', 'ana'),
    holder('', 'bob'),
    holder('', 'bob'),
    { ...holder('exp-1', 'bob'), whole_gpus: 1 / 7 },
  ]
  const why: Explanation = {
    workload: 'exp-2',
    placeable: false,
    reason: null,
    position: 2,
    rules: [],
    placements: [],
    expected_start: null,
    help: [],
    nodes: [{ node: 'node-1', name: 'host-1', fits: false, reasons: [], holders }],
    ahead: [{ workload: '', name: 'work of bob', owner: 'bob', why: 'is placed first' }],
    victims: [{ workload: 'exp-1', name: 'unet', owner: 'bob' }],
  }
  const text = explanationText(terminal, why, 1)
  expect(text).toContain('work of ana (1 GPU), work of bob (2 GPUs), bob/unet (0.14 GPUs)')
  expect(text).toContain('ahead: work of bob: is placed first')
  expect(text).toContain('Preempts: bob/unet (exp-1)')
})
