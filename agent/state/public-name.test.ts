import { expect, test } from 'vitest'
import { publicName } from './public-name.ts'

test.each([
  ['private', 'work of ana'],
  ['team', 'work of ana'],
  ['everyone', 'unet'],
] as const)('a workload with the visibility %s is called "%s"', (visibility, expected) => {
  expect(publicName({ name: 'unet', owner: 'ana', visibility })).toBe(expected)
})
