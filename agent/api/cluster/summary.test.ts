import { readFileSync } from 'node:fs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Actor, Usage } from '../../../contract/index.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { admin, GiB, World } from '../testing/world.ts'
import { agentVersion } from '../../daemon/version.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const query = { consistency: 'strong' } as const
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(3)
  for (const name of ['ana', 'bo']) world.addUser(name)
  world.report('node-2', { gpuIds: ['GPU-a'] })
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const summary = async () => (await services.cluster.get(admin, query)).summary!
const risks = async () => (await summary()).risks.map(({ message }) => message)

test('warns that results have no backup, until an admin accepts that', async () => {
  expect(await risks()).toEqual([])
  for (const id of ['A', 'B']) world.submit(id, { owner: 'ana', gpu: 1 })
  world.run('A', 'node-2')
  expect(await summary()).toMatchObject({ gpus: { used: 1, total: 1 }, pending: 1, last_backup: null })
  expect(await risks()).toEqual(['The results have no backup outside the cluster.'])
  await expect(services.config.set(ana, 'accepted-warnings', 'backup')).rejects.toMatchObject({
    code: 'forbidden',
  })
  await services.config.set(admin, 'accepted-warnings', 'backup')
  expect(await risks()).toEqual([])
})

test('finds the fullest disk, and warns from 90% as df counts it', async () => {
  const report = (node: string, used: number) => {
    const disks = [{ path: '/data', total: 200 * GiB, used: used * GiB, free: (100 - used) * GiB }]
    world.log.liveness.set(node, {
      liveness: 'ready',
      silent_ms: 0,
      usage: { gpus: [], disks } as unknown as Usage,
    })
  }
  report('node-1', 89)
  expect(await risks()).toEqual([])
  report('node-2', 92)
  const { name } = world.log.state.nodes.get('node-2')!
  expect((await summary()).fullest_disk).toMatchObject({ node: name, has_store: true })
  expect(await risks()).toEqual([`The disk of /data on ${name} is 92% full (8 GiB free).`])
  await services.config.set(admin, 'accepted-warnings', `disk:${name}`)
  expect(await risks()).toEqual([])
  report('node-2', 98)
  expect(await risks()).toHaveLength(1)
})

test('has the date of the release from the changelog', async () => {
  const changelog = readFileSync(new URL('../../../CHANGELOG.md', import.meta.url), 'utf8')
  expect(changelog).toContain(`## [${agentVersion}] - ${(await summary()).release.date}`)
})

test('does not count a drained node as ready', async () => {
  for (const node of world.log.state.nodes.keys())
    world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
  await services.nodes.drain(admin, 'node-3', { reason: '', deadline_seconds: 60, power_off: false })
  expect((await summary()).nodes).toEqual({ ready: 2, total: 3 })
})
