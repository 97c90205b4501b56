import { expect, test } from 'vitest'
import { message } from '../../../contract/messages/cluster.ts'
import { publicName } from './public-name.ts'

test.each([
  ['private', message('workload.hidden', { owner: 'ana' })],
  ['team', message('workload.hidden', { owner: 'ana' })],
  ['everyone', 'unet'],
] as const)('shows a workload with the visibility %s to other users as "%s"', (visibility, expected) => {
  expect(publicName({ name: 'unet', owner: 'ana', visibility })).toEqual(expected)
})
