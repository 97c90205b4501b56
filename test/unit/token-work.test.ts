import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { World } from '../../agent/api/testing/world.ts'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { scheduleController } from '../../agent/kinds/schedule/controller.ts'
import type { Command } from '../../agent/state/commands.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { createClient } from '../../contract/index.ts'

let served: Served
let world: World
beforeEach(async () => {
  served = await serve({ nodes: 1 })
  world = served.world
  for (const user of ['ana', 'ben']) world.addUser(user)
})
afterEach(() => served.close())

const clientOf = (token: string) =>
  createClient((path, init) =>
    served.fetch(path, {
      ...init,
      headers: { ...(init.headers as object), authorization: `Bearer ${token}` },
    }),
  )
const revoke = (token: string, args: string[], answers?: string[]) =>
  runCli(['account', 'token', 'revoke', ...args], {
    env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: token },
    ...(answers && { answers }),
  })
const createToken = (creator: string, name: string, scopes = ['*']) =>
  clientOf(creator).call('tokens.create', { body: { name, scopes } })
const submit = (token: string, name: string, more: object = { command: 'true' }) =>
  clientOf(token).call('experiments.create', { body: { name, ...more } })
const deploy = (token: string, command: string, endpoint = 'chat') =>
  clientOf(token).call('endpoints.put', {
    params: { endpoint },
    body: { command, environment: { image: 'llm' } },
  })
const active = () =>
  [...world.log.state.workloads.values()].flatMap((row) => (row.stop_requested ? [] : [row.name])).sort()
const workOf = async (token: string, id: string) =>
  (await clientOf(token).call('tokens.work', { params: { token: id } })).items
    .map(({ kind, name }) => `${kind} ${name}`)
    .sort()

it('stops all that a leaked token started, also through a token that is gone, and nothing else', async () => {
  const ana = world.logIn('ana')
  const leaked = await createToken(ana, 'ci')
  const thief = clientOf(leaked.token)
  const environment = { image: 'python:3.12' }
  await submit(ana, 'own')
  await submit(leaked.token, 'miner')
  const { id } = await submit(leaked.token, 'steps', {
    steps: [{ name: 'a', command: 'true' }],
  })
  const advance = () => served.services.flowController.reconcile(world.log.state, id, world.now).effect?.()
  await advance()
  await thief.call('sessions.create', { body: { name: 'lab', environment } })
  await thief.call('endpoints.put', {
    params: { endpoint: 'chat' },
    body: { command: 'serve {port}', environment },
  })
  const hidden = await createToken(leaked.token, 'hidden')
  const backdoor = await createToken(hidden.token, 'backdoor')
  const experiment = { name: 'tick', command: 'true' }
  await clientOf(hidden.token).call('schedules.put', {
    params: { schedule: 'nightly' },
    body: { cron: '@daily', experiment },
  })
  await thief.call('tokens.delete', { params: { token: hidden.id } })
  await scheduleController(world.cluster, served.services.experiments)
    .reconcile(world.log.state, 'ana/nightly', world.now + 2 * 86_400_000)
    .effect?.()
  expect(active()).toEqual(expect.arrayContaining(['lab', 'miner', 'own', 'steps', 'steps.a', 'tick']))
  expect(await workOf(ana, leaked.id)).toEqual(
    expect.arrayContaining([
      'endpoint chat',
      'experiment miner',
      'experiment tick',
      'pipeline steps',
      'schedule nightly',
      'session lab',
      'token backdoor',
    ]),
  )

  expect(await revoke(world.logIn('admin'), ['--stop', leaked.id])).toMatchObject({ code: 0 })
  expect(active()).toEqual(['own'])
  const owner = clientOf(ana)
  expect(await owner.call('endpoints.get', { params: { endpoint: 'chat' } })).toMatchObject({ stopped: true })
  expect(await owner.call('schedules.get', { params: { schedule: 'nightly' } })).toMatchObject({
    paused: true,
    next_run: null,
  })
  for (const { token } of [leaked, backdoor])
    await expect(submit(token, 'again')).rejects.toMatchObject({ status: 401 })
})

it('revokes a token by its name, unless several have that name', async () => {
  const ana = world.logIn('ana')
  const create = (name: string) => createToken(ana, name)
  const only = await create('only')
  const twin = await create('twin')
  await create('twin')
  expect((await revoke(ana, ['only'])).stdout).toContain(`Revoked token ${only.id}`)
  expect((await revoke(ana, ['twin'])).stderr).toMatch(new RegExp(`Several tokens.*${twin.id}`))
})

it('names the work that keeps running without a terminal, and can stop it after the token is revoked', async () => {
  const ana = world.logIn('ana')
  const { id, token } = await createToken(ana, 'ci')
  await submit(token, 'train')
  const { code, stderr } = await revoke(ana, [id])
  expect([code, active()]).toEqual([0, ['train']])
  expect(stderr).toMatch(/experiment +train[^]*keeps running.*token revoke --stop tok-/)
  await expect(submit(token, 'again')).rejects.toMatchObject({ status: 401 })
  expect((await revoke(world.logIn('ben'), ['--stop', id])).stderr).toContain('not found')
  expect(await revoke(ana, ['--stop', id])).toMatchObject({ code: 0 })
  expect(active()).toEqual([])
})

it.each([
  ['y', []],
  ['n', ['train']],
])('asks on a terminal whether to stop the work of a revoked token (answer: %s)', async (answer, left) => {
  const ana = world.logIn('ana')
  const { id, token } = await createToken(ana, 'ci')
  await submit(token, 'train')
  expect(await revoke(ana, [id], ['y', answer])).toMatchObject({ code: 0 })
  expect(active()).toEqual(left)
})

it('does not let a token that can only manage tokens stop work', async () => {
  const ana = world.logIn('ana')
  const { id, token } = await createToken(ana, 'ci')
  const narrow = await createToken(ana, 'janitor', ['token:*'])
  await submit(token, 'train')
  expect((await revoke(narrow.token, ['--stop', id])).stderr).toContain('does not allow experiment:stop')
  expect(active()).toEqual(['train'])
})

it('no longer attributes an endpoint to a token after its owner has deployed it with another', async () => {
  const ana = world.logIn('ana')
  const old = await createToken(ana, 'old')
  const rotated = await createToken(ana, 'new')
  const body = { command: 'serve {port}', environment: { image: 'llm' } }
  for (const { token } of [old, rotated])
    await clientOf(token).call('endpoints.put', { params: { endpoint: 'chat' }, body })
  expect([await workOf(ana, old.id), await workOf(ana, rotated.id)]).toEqual([[], ['endpoint chat']])
})

/** Runs `meanwhile` just before the next command of this type is committed. */
function before(type: Command['type'], meanwhile: () => Promise<unknown>): void {
  const propose = world.cluster.propose.bind(world.cluster)
  const spy = vi.spyOn(world.cluster, 'propose').mockImplementation(async (command, actor) => {
    if (command.type === type) {
      spy.mockRestore()
      await meanwhile()
    }
    return propose(command, actor)
  })
}

it.each([
  ['token.create', (token: string) => createToken(token, 'backdoor')],
  ['workload.create', (token: string) => submit(token, 'miner')],
  ['resource.put', (token: string) => deploy(token, 'serve {port}')],
] as const)('refuses a %s that was in progress when its token was revoked', async (type, request) => {
  const ana = world.logIn('ana')
  const { id, token } = await createToken(ana, 'ci')
  before(type, () => revoke(ana, ['--stop', id]))
  await expect(request(token)).rejects.toMatchObject({ status: 401 })
})

it('stops the run that a schedule was submitting when its token was revoked', async () => {
  const ana = world.logIn('ana')
  const { id, token } = await createToken(ana, 'ci')
  const body = { cron: '@daily', experiment: { name: 'tick', command: 'true' } }
  await clientOf(token).call('schedules.put', { params: { schedule: 'nightly' }, body })
  before('workload.create', () => revoke(ana, ['--stop', id]))
  await scheduleController(world.cluster, served.services.experiments)
    .reconcile(world.log.state, 'ana/nightly', world.now + 2 * 86_400_000)
    .effect?.()
  expect([world.log.state.workloads.size, active()]).toEqual([1, []])
})

it('attributes an endpoint to a token that rolls it back or adds replicas, but not to one that removes them', async () => {
  const ana = world.logIn('ana')
  const params = { endpoint: 'chat' }
  for (const command of ['mine {port}', 'serve {port}']) await deploy(ana, command)
  const workAfter = async (change: (client: ReturnType<typeof clientOf>) => Promise<unknown>) => {
    const { id, token } = await createToken(ana, 'ci')
    await change(clientOf(token))
    return (await workOf(ana, id)).length
  }
  expect([
    await workAfter((client) => client.call('endpoints.rollback', { params, body: { revision: 1 } })),
    await workAfter((client) => client.call('endpoints.edit', { params, body: { min_replicas: 2 } })),
    await workAfter((client) => client.call('endpoints.edit', { params, body: { min_replicas: 1 } })),
  ]).toEqual([1, 1, 0])
})

it('still lists an endpoint after the thief has saved it with many tokens of another account', async () => {
  const ana = world.logIn('ana')
  const ben = world.logIn('ben')
  const { id, token } = await createToken(ana, 'ci')
  await deploy(token, 'mine {port}')
  await clientOf(token).call('endpoints.share', {
    params: { endpoint: 'chat' },
    body: { visibility: 'private', shares: [{ with: 'user:ben', level: 'write' }] },
  })
  for (let n = 0; n < 32; n++)
    await deploy((await createToken(ben, `t${n}`)).token, 'mine {port}', 'ana/chat')
  expect(await workOf(ana, id)).toEqual(['endpoint chat'])
})
