// test/interop/wandb runs the real clients, and test/unit/permissions checks access. These are the cases that they cannot cause.
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { crashedTag, RunSearch, warningTag } from '../../contract/tracking/run.ts'
import { runIdOf } from '../compat/wandb/context.ts'
import { logArtifact, valueIn, wandbClient } from '../compat/wandb/testing/client.ts'
import { notificationsOf, statusOf } from '../state/settings/notify.ts'
import { userActorOf } from '../state/users/user-ids.ts'
import { endCrashedRuns, endRuns } from '../tracking/maintenance.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let client: ReturnType<typeof wandbClient>
let token: string
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const id = runIdOf({ entity: 'ana', project: 'study' }, 'first')
const run = () => served.services.runs.get(ana, id)
const row = (step: number, values: string, seconds = 1000 + step) =>
  `{"_step":${step},"_timestamp":${seconds},${values}}`
const pointsOf = async (key: string) =>
  (await served.services.runQueries.history(served.services.runs.writer(ana), id, key, 100)).map(
    ([step, value]) => [step, value],
  )

beforeAll(async () => void (served = await serve({ nodes: 1 })))
beforeEach(async () => {
  await served.reset()
  const { world } = served
  for (const user of ['ana', 'bob']) world.addUser(user)
  world.addTeam('bio', { ana: 'member', bob: 'member' })
  token = world.logIn('ana')
  client = wandbClient(served.origin, token)
})
afterAll(() => served.close())

describe('logging', () => {
  beforeEach(async () => expect((await client.init()).status).toBe(200))

  it('stores the points of a repeated request once', async () => {
    const rows = [row(0, '"loss":NaN'), row(1, '"loss":-Infinity,"note":"NaN is no number"')]
    for (const [lines, offset] of [
      [rows, 0],
      [rows, 0],
      [[row(2, '"loss":1')], 2],
    ] as const)
      await client.log(lines, offset)
    expect(await pointsOf('loss')).toEqual([
      [0, NaN],
      [1, -Infinity],
      [2, 1],
    ])
  })

  it('overwrites the history of a run that starts again without resuming', async () => {
    await client.log([row(0, '"loss":9'), row(1, '"loss":8')])
    await client.log([row(0, '"loss":7', 2000)])
    expect(await pointsOf('loss')).toEqual([[0, 7]])
  })

  it.each([
    ['a row that is not JSON', '{"loss":', 'Skipped a row'],
    ['a deeply nested row', '{"a":'.repeat(5000), 'levels of nesting'],
    ['a long key', row(1, `"${'k'.repeat(251)}":1`), 'at most 250 characters'],
    [
      'too many keys',
      row(1, Array.from({ length: 26_000 }, (_, at) => `"k${at}":1`).join()),
      'at most 25000 keys',
    ],
    ['a long text', row(1, `"text":"${'x'.repeat(70_000)}"`), 'Skipped a value of text'],
    [
      'a path outside the run',
      row(1, '"image":{"_type":"image-file","path":"../x.png"}'),
      'Skipped a value of image',
    ],
    [
      'a histogram without edges',
      row(1, '"h":{"_type":"histogram","values":[1],"bins":[0,NaN]}'),
      'Skipped a value of h',
    ],
  ])('skips %s with a warning, and stores the other rows', async (_, bad, warning) => {
    expect((await client.log([row(0, '"loss":2'), bad, row(2, '"loss":1')])).status).toBe(200)
    expect(await pointsOf('loss')).toEqual([
      [0, 2],
      [2, 1],
    ])
    expect((await run()).tags[warningTag]).toContain(warning)
  })

  it('goes on with the metrics of a run that has no room for more names', async () => {
    const names = Array.from({ length: 20_000 }, (_, at) => `"${String(at).padEnd(240, 'x')}":1`)
    await client.log([row(0, '"loss":2'), row(1, names.join()), row(2, '"loss":1')])
    expect(await pointsOf('loss')).toEqual([
      [0, 2],
      [2, 1],
    ])
    expect((await run()).tags[warningTag]).toContain('Skipped new metrics')
  })

  it('shows only what a script has added to the summary, although it is not in step with the history', async () => {
    const summary = (text: string) => ({ 'wandb-summary.json': { content: [text] } })
    const counts = async () =>
      Object.entries((await run()).metrics).map(([key, { last, count }]) => [key, last, count])
    await client.log([row(0, '"loss":2')], 0, summary('{"_step":0,"loss":1,"acc":5,"best":3}'))
    await client.log([row(1, '"loss":1,"acc":5'), row(2, '"loss":0')], 1)
    expect(await counts()).toEqual([
      ['acc', 5, 1],
      ['best', 3, 1],
      ['loss', 0, 3],
    ])
    await client.log([], 3, summary('{"_step":2,"loss":0.5,"acc":5,"best":3}'), { complete: true })
    expect(await counts()).toEqual([
      ['acc', 5, 1],
      ['best', 3, 1],
      ['loss', 0, 3],
      ['loss.summary', 0.5, 1],
    ])
  })

  it('takes the extremes in a summary from the whole history, and gives each one point', async () => {
    const summary = (step: number, max: number) => ({
      'wandb-summary.json': { content: [`{"_step":${step},"acc":{"max":${max}}}`] },
    })
    await client.log([row(0, '"acc":0.8')], 0, summary(0, 0.8), { complete: true })
    await client.log([row(1, '"acc":0.9')], 1, summary(1, 0.9), { complete: true })
    await client.log([row(2, '"acc":0.6')], 2, summary(2, 0.6), { complete: true })
    expect((await run()).metrics['acc.max']).toMatchObject({ last: 0.9, count: 1 })
  })

  it('gives an imported run the times of its training', async () => {
    await client.log(
      [row(0, '"_runtime":4,"loss":1'), row(60, '"_runtime":64,"loss":1')],
      0,
      {},
      { complete: true },
    )
    expect(await run()).toMatchObject({ start_time: 996_000, end_time: 1_060_000 })
  })

  it('lets a run that was moved find and register its artifacts by their aliases', async () => {
    await logArtifact(client, 'good', { aliases: [{ alias: 'best' }] })
    await logArtifact(client, 'the last')
    await served.services.runs.edit(ana, id, { project: 'other' })
    const found = await client.query(
      '{ project(name: "study") { artifact(name: "net:best") { versionIndex } } }',
    )
    expect(found.text).toContain('"versionIndex":0')
    const { models } = await run()
    expect(models.map(({ labels }) => labels)).toEqual([['v0', 'best'], ['v1']])
    expect(
      (await served.services.runFiles.asVersion(served.world.blobs.lease(), ana, id, 'net:best')).source,
    ).toMatchObject({
      logged_model: models[0]?.id,
    })
  })

  it('stores the same points again after their run was permanently deleted', async () => {
    await client.log([row(0, '"loss":2')])
    await served.services.runs.purge(ana, id)
    await client.init()
    await client.log([row(0, '"loss":2')])
    expect(await pointsOf('loss')).toEqual([[0, 2]])
  })

  it('goes on after a summary whose step is an object', async () => {
    await client.log([], 0, { 'wandb-summary.json': { content: ['{"_step":{"valueOf":1,"toString":1}}'] } })
    expect((await client.log([row(0, '"loss":2')])).status).toBe(200)
  })

  it('keeps a name from the console when the client repeats its own', async () => {
    await client.init({ displayName: 'given' })
    await served.services.runs.edit(ana, id, { name: 'renamed' })
    await client.init({ displayName: 'given', config: '{"seed":{"value":9007199254740993}}' })
    expect(await run()).toMatchObject({ name: 'renamed', params: { seed: '9007199254740993' } })
  })

  it('fails a run whose heartbeats end, and continues it when the client is back', async () => {
    const { cluster, tracking } = served.services.wandb.deps
    await endCrashedRuns(cluster, tracking, served.world.now + 4 * 60_000)
    expect((await run()).status).toBe('RUNNING')
    await endCrashedRuns(cluster, tracking, served.world.now + 6 * 60_000)
    expect(await run()).toMatchObject({ status: 'FAILED', tags: { [crashedTag]: 'true' } })
    await client.log([])
    const { status, tags } = await run()
    expect([status, tags[crashedTag]]).toEqual(['RUNNING', undefined])
  })

  it('warns on the run about a file that is over the storage quota', async () => {
    served.world.log.propose(
      { type: 'quota.put', subject: 'user:ana', change: { limits: { storage: 10 } } },
      { kind: 'system' },
    )
    expect((await client.send('PUT', `uploads/${id}/big.bin`, 'x'.repeat(100))).status).toBe(400)
    expect((await run()).tags[warningTag]).toContain('Skipped the file big.bin')
  })

  it("sends an alert to the user's notifications, but not its repetitions", async () => {
    await served.services.notifications.put(ana, 'mail', { type: 'email', events: ['end'] })
    for (const title of ['Loss is NaN', 'Loss is NaN', 'Done'])
      await client.mutate('notifyScriptableRunAlert', { ...client.names, title, text: 'at step 3' })
    const queues = notificationsOf(served.world.log.state, 'ana').map((one) => statusOf(one).queue)
    expect(queues).toMatchObject([
      [{ event: 'alert', text: { args: { title: 'Loss is NaN' } } }, { text: { args: { title: 'Done' } } }],
    ])
  })
})

it("sends a task's alerts when the leader is back", async () => {
  const { world, services } = served
  await services.notifications.put(ana, 'mail', { type: 'email', events: ['end'] })
  const [task = ''] = world.submit('job', { owner: 'ana' })
  const inTask = wandbClient(served.origin, world.run('job')[0])
  await inTask.init()
  world.log.setLeader(null)
  for (const title of ['Loss is NaN', 'Loss is NaN', 'Done'])
    await inTask.mutate('notifyScriptableRunAlert', { ...inTask.names, title, text: 'at step 3' })
  world.log.setLeader('node-1')
  await services.wandb.deps.tracking.spool.flush(task, AbortSignal.timeout(10_000))
  const queue = notificationsOf(world.log.state, 'ana').flatMap((one) => statusOf(one).queue)
  expect(queue).toMatchObject(
    ['Loss is NaN', 'Done'].map((title) => ({ event: 'alert', text: { args: { title } } })),
  )
  expect(queue[0]?.id).not.toBe(queue[1]?.id)
  expect((await run()).tags[warningTag]).toBeUndefined()
})

it("fails a task's run that was never finished, even if the task succeeds", async () => {
  const { world, services } = served
  const [task = ''] = world.submit('job', { owner: 'ana' })
  const inTask = wandbClient(served.origin, world.run('job')[0])
  await inTask.init()
  await services.wandb.deps.tracking.spool.flush(task, AbortSignal.timeout(10_000))
  world.finish(task)
  await endRuns(services.wandb.deps.cluster, services.wandb.deps.tracking)
  expect((await run()).status).toBe('FAILED')
})

it("logs to a team's project, and replaces any other entity by the user", async () => {
  const bob = served.world.logIn('bob')
  expect(valueIn(await wandbClient(served.origin, token, 'bio').init(), 'name')).toBe('bio')
  await wandbClient(served.origin, bob, 'bio').init({ name: 'second' })
  expect(valueIn(await wandbClient(served.origin, bob, 'ana').init({ modelName: 'other' }), 'name')).toBe(
    'bob',
  )
  const { items } = await served.services.runQueries.search(
    userActorOf(served.world.log.state, 'bob') ?? ana,
    RunSearch.parse({}),
  )
  expect(items.map(({ owner, project }) => `${owner} ${project}`).sort()).toEqual([
    'ana ana/study',
    'bob ana/study',
    'bob bob/other',
  ])
})

it("does not let a teammate redirect a team's runs by renaming a project or taking a run ID", async () => {
  const { world, services } = served
  const bob = userActorOf(world.log.state, 'bob') ?? ana
  const [own, other] = [token, world.logIn('bob')].map((one) => wandbClient(served.origin, one, 'bio'))
  await services.resources('project').put(bob, 'early', { team: 'bio' })
  await own?.init()
  await services.resources('project').put(bob, 'early', { title: 'study' })
  await own?.init({ name: 'second' })
  const second = runIdOf({ entity: 'bio', project: 'study' }, 'second')
  expect((await services.runs.get({ ...ana, teams: { bio: 'member' } }, second)).project).toBe('ana/study')
  await other?.init({ name: 'taken' })
  await services.runs.edit(bob, runIdOf({ entity: 'bio', project: 'study' }, 'taken'), { project: 'trap' })
  await services
    .resources('project')
    .share(bob, 'trap', { visibility: 'private', shares: [{ with: 'user:ana', level: 'write' }] })
  expect((await own?.init({ name: 'taken' }))?.text).toContain('is taken')
})

it('finds the newest version of an artifact that has an alias, and serves it only with a valid link', async () => {
  await client.init()
  for (const [content, alias] of [
    ['zero', 'best'],
    ['one', 'best'],
    ['two', 'latest'],
  ] as const)
    await logArtifact(client, content, { aliases: [{ alias }] })
  const linkOf = async (ref: string) =>
    valueIn(
      await client.query(
        `{ project(name: "study") { artifact(name: "${ref}") { files { edges { node { directUrl } } } } } }`,
      ),
      'directUrl',
    )
  const read = async (link: string) => (await fetch(link)).text()
  const links = await Promise.all(['net:best', 'net:latest', 'net:v0'].map(linkOf))
  expect(await Promise.all(links.map(read))).toEqual(['one', 'two', 'zero'])
  expect((await fetch(`${links[0]}AAAA`)).status).toBe(401)
  const all =
    '{ project(name: "study") { artifact(name: "net:v0") { files(first: -1) { edges { __typename } } } } }'
  expect((await client.query(all)).status).toBe(400)
})

it("does not accept the console's cookie, whose token a response would reveal", async () => {
  const headers = { cookie: `submarine_login=${token}`, origin: served.origin }
  const answer = await wandbClient(served.origin, undefined).send(
    'POST',
    'graphql',
    '{"query":"{viewer{id}}"}',
    headers,
  )
  expect(answer.status).toBe(401)
})

it('leads the links that the client prints to the console', async () => {
  const response = await served.fetch('/wandb/ana/study/runs/first', { redirect: 'manual' })
  expect(response.headers.get('location')).toBe(`/runs/${id}`)
})

it.each([
  ['many tokens', `{ ${'__typename '.repeat(3000)} }`],
  ['many aliases', '{ a: viewer { id } b: viewer { id } }'],
  ['recursive introspection', '{ __type(name: "Query") { fields { type { name } } } }'],
  ['a fragment that contains itself', '{ ...a } fragment a on Query { ...a }'],
  [
    'fragments that multiply',
    `{ ...f0 } ${Array.from({ length: 40 }, (_, n) => `fragment f${n} on Query { ...f${n + 1} ...f${n + 1} }`).join(' ')}`,
  ],
  [
    'many levels',
    `{ project { ${'artifactCollection(name: "a") { project { '.repeat(7)} id ${'}'.repeat(16)}`,
  ],
])('refuses a query with %s', async (_, query) => {
  expect(await client.query(query)).toMatchObject({
    status: 400,
    text: expect.stringMatching(/too large|2000 tokens|20000/) as unknown,
  })
})
