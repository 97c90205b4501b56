import { expect, it } from 'vitest'
import { labelChanges, labelLines } from './labels.ts'

const before = { zone: 'a', rack: '7' }

it('the node label editor submits only added, changed and removed labels', () => {
  expect(labelChanges(before, labelLines(before))).toEqual({ changes: {} })
  expect(labelChanges(before, ' zone = b \n\ndisk=fast=yes')).toEqual({
    changes: { rack: null, zone: 'b', disk: 'fast=yes' },
  })
  expect(labelChanges(before, '')).toEqual({ changes: { zone: null, rack: null } })
})

it('the node label editor reports the line that has an invalid label', () => {
  expect(labelChanges(before, 'zone=a\nfast')).toEqual({ wrong: 'fast' })
  expect(labelChanges(before, '=a')).toEqual({ wrong: '=a' })
  expect(labelChanges(before, 'rack=a, disk')).toEqual({ wrong: 'rack=a, disk' })
})
