import { setImmediate } from 'node:timers/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { NodeLoad } from '../../../contract/index.ts'
import { admin, World } from '../testing/world.ts'
import { createNodes } from './nodes.ts'

it("lets a user queue only one read in a node's history", async () => {
  const world = await World.create()
  onTestFinished(() => world.close())
  const { promise, resolve } = Promise.withResolvers<NodeLoad>()
  const load = vi.fn(() => promise)
  const nodes = createNodes(world.deps(world.cluster, { load }), { note: vi.fn() })
  const viewer = { kind: 'user', name: 'eve', role: 'viewer' } as const
  const flood = Promise.allSettled(
    Array.from({ length: 100 }, (_, at) => nodes.load(viewer, at % 2 ? 'node-1' : 'host-1', { span: '7d' })),
  )
  const other = nodes.load(admin, 'node-1', { span: '1h' })
  await setImmediate()
  expect(load).toHaveBeenCalledTimes(2)
  resolve({ every_seconds: 60, points: [] })
  await other
  expect((await flood).at(-1)).toMatchObject({ reason: { code: 'limit_exceeded' } })
})
