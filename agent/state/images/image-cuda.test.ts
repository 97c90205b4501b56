import { expect, test } from 'vitest'
import { meetsCuda } from './image-cuda.ts'
import type { NodeRow } from '../state.ts'

test('evaluates a long requirement once for all roles, and all GPUs with the same driver', () => {
  let reads = 0
  const gpu = {
    vendor: 'nvidia',
    model: 'NVIDIA A100',
    get cuda() {
      reads++
      return '12.4'
    },
  }
  const nodes = Array.from({ length: 20 }, () => ({ inventory: { gpus: Array(8).fill(gpu) } }) as NodeRow)
  const requirement = `${'cuda>1,'.repeat(130)}cuda>99`
  for (let role = 0; role < 64; role++) expect(nodes.some((node) => meetsCuda(node, requirement))).toBe(false)
  expect(reads).toBeLessThan(1000)
})
