import { expect, test } from 'vitest'
import { hostsInOrder, inOrder } from './order.ts'

test('sorts host names in natural order', () => {
  const names = ['gpu-1', 'gpu-2', 'gpu-10', 'gpu-10b', 'lab1-node3', 'lab2-node1', 'lab10-node1', 'storage']
  expect(names.toReversed().sort(hostsInOrder)).toEqual(names)
  expect(names.toReversed().sort(inOrder)).toEqual(names)
  expect(hostsInOrder('a01', 'a1')).not.toBe(0)
  expect(hostsInOrder('a1', 'a1')).toBe(0)
})
