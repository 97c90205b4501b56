import { afterEach, beforeEach, expect, test } from 'vitest'
import type { Actor } from '../../../contract/index.ts'
import { render } from '../../../contract/messages/cluster.ts'
import { shortReason } from '../../../contract/messages/waiting.ts'
import { createServices, type Services } from '../../compose/services.ts'
import { admin, World } from '../testing/world.ts'
import { userActorOf } from '../../state/users/user-ids.ts'
import { QuotaInput } from '../../../contract/cluster/queues.ts'

const ana: Actor = { kind: 'user', name: 'ana', role: 'member' }
const query = { consistency: 'strong' } as const
let world: World
let services: Services
beforeEach(async () => {
  world = await World.create(3)
  for (const name of ['ana', 'bo']) world.addUser(name)
  world.report('node-2', { gpuIds: ['GPU-a'] })
  for (const node of world.log.state.nodes.keys())
    world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

const explain = (id: string, actor: Actor = ana) => services.explanations.get(actor, id, query)
const summary = async (id: string, actor: Actor = ana) => (await explain(id, actor)).summary?.message
const nameOf = (node: string) => world.log.state.nodes.get(node)?.name

test('names the scarce GPU, its holder and the place in the queue, but no node without GPUs', async () => {
  for (const id of ['A', 'B', 'C']) world.submit(id, { owner: 'ana', gpu: 1 })
  world.run('A', 'node-2')
  const node = nameOf('node-2')
  expect(await summary('B')).toBe(`Waiting for the GPU on ${node}, which your job A is using. You are next.`)
  expect(await summary('C')).toMatch(/ 1 job is ahead of you\.$/)
  const { reason, summary: full } = await explain('B')
  expect(shortReason(reason!)).toBe(`Waiting for a GPU on ${node}.`)
  expect(render(full!.text!, 'zh')).toMatch(/^正在等待.*您的作业 A.*下一个就轮到您。$/)
})

test('says who keeps the tasks of a gang from starting together', async () => {
  world.report('node-3', { gpuIds: ['GPU-b'] })
  world.submit('A', { owner: 'ana', gpu: 1 })
  world.run('A', 'node-2')
  world.submit('gang', { owner: 'ana', gpu: 1, replicas: 2 })
  expect(await summary('gang')).toMatch(
    /^2 tasks must start together. Waiting for the GPU on .* your job A is using. You are next.$/,
  )
})

test("names another user's job only for those who can read it", async () => {
  world.submit('secret', { owner: 'bo', gpu: 1 })
  world.run('secret', 'node-2')
  world.submit('B', { owner: 'ana', gpu: 1 })
  expect(await summary('B')).toContain('which a job of bo is using')
  expect(JSON.stringify(await explain('B'))).not.toContain('secret')
  expect(await summary('B', admin)).toContain("which bo's job secret is using")
})

test('says who holds the team volume that ties a job to a busy node', async () => {
  world.report('node-3', { gpuIds: ['GPU-b'] })
  world.addTeam('vision', { ana: 'member', bo: 'member' })
  await services.queues.putQuota(admin, 'team:vision', QuotaInput.parse({ limits: { storage: '100Gi' } }))
  const member = (name: string) => userActorOf(world.log.state, name)!
  await services.resources('volume').put(member('ana'), 'shared', { team: 'vision', team_writable: true })
  const submit = (name: string, actor: Actor) =>
    services.experiments.create(
      actor,
      {
        name,
        command: 'true',
        image: 'python:3.12',
        resources: { gpu: 1 },
        volumes: ['ana/shared:/data:ro'],
      },
      { dryRun: false },
    )
  world.run((await submit('reader', member('bo'))).id, 'node-2')
  const text = await summary((await submit('mine', member('ana'))).id)
  expect(text).toContain(`because a job of bo mounted the volume ana/shared on ${nameOf('node-2')}`)
})
