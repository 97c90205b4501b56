import { expect, test } from 'vitest'
import { World } from '../../api/testing/world.ts'
import { personEnvironment, withGroup, withPerson } from './task-user.ts'

test("renames an image's account and group that have the user's name", () => {
  const user = { name: 'ubuntu', uid: 20_003 }
  expect(withPerson('ubuntu:x:1000:1000::/home/ubuntu:/bin/bash\n', user)).toBe(
    'image-ubuntu:x:1000:1000::/home/ubuntu:/bin/bash\nubuntu:x:20003:20003:ubuntu:/home/u20003:/bin/sh\n',
  )
  expect(withGroup('ubuntu:x:1000:\n', user)).toBe('image-ubuntu:x:1000:\nubuntu:x:20003:\n')
})

test.each([{ name: 'root' }, { name: 'a:b' }, { name: 'ana', hasNumberedAccount: true }])(
  'names the account of %j after its UID',
  (user) => {
    expect(personEnvironment({ ...user, uid: 20_003 })).toMatchObject({
      USER: 'u20003',
      HOME: '/home/u20003',
    })
  },
)

test('gives the named account only to work that is submitted after the upgrade', async () => {
  const world = await World.create(1)
  world.report('node-1', { state_level: 3 })
  world.submit('old')
  world.report('node-1', { state_level: 4 })
  world.submit('new')
  const { workloads } = world.cluster.state()
  expect([workloads.get('old')?.named_account, workloads.get('new')?.named_account]).toEqual([
    undefined,
    true,
  ])
  await world.close()
})
