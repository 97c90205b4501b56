import { expect, it, onTestFinished } from 'vitest'
import { mirrorKeyOf } from '../../pki/crypto/mirror-key.ts'
import { World } from '../testing/world.ts'
import { TokenReader } from './actors.ts'
import { readMirrorKey } from './mirror-key.ts'

it('accepts a mirror key only for the mirror, and only while its attempt runs', async () => {
  const world = await World.create(1)
  onTestFinished(() => world.close())
  const [, task = ''] = world.submit('exp-a', { replicas: 2 })
  const [, token = ''] = world.run('exp-a')
  const key = mirrorKeyOf(token)
  const read = (text: string) => readMirrorKey(world.log.state, text)

  expect(read(key)).toEqual({ kind: 'task', task, workload: 'exp-a', attempt: 1 })
  expect(read(key.slice(0, -8) + '0'.repeat(8))).toBeUndefined()
  expect(read(token)).toBeUndefined()
  expect(new TokenReader(Date.now, () => undefined).read(world.log.state, key)).toBeUndefined()
  world.finish(task)
  expect(read(key)).toBeUndefined()
})
