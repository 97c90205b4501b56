// test/interop/wandb/api.test.ts reads with the real clients, and test/unit/permissions checks access.
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { runIdOf } from '../compat/wandb/context.ts'
import { valueIn, wandbClient } from '../compat/wandb/testing/client.ts'
import { RowBlocks } from '../tracking/wandb/row-blocks.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let client: ReturnType<typeof wandbClient>
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const idOf = (name: string) => runIdOf({ entity: 'ana', project: 'study' }, name)
const row = (step: number, values: string, seconds = 1000 + step) =>
  `{"_step":${step},"_timestamp":${seconds},${values}}`

async function reset() {
  await served.reset()
  served.world.addUser('ana')
  client = wandbClient(served.origin, served.world.logIn('ana'))
}

/** Returns the project in an answer, or throws its error. */
async function read<T>(fields: string, variables = {}): Promise<T> {
  const { status, text } = await client.query(
    `query ($f: JSON, $o: JSON, $a: JSON) { project(name: "study") { ${fields} } }`,
    variables,
  )
  const { data, errors } = JSON.parse(text) as { data: { project: T }; errors?: [{ message: string }] }
  if (errors) throw new Error(`${status} ${errors[0].message}`)
  return data.project
}
const history = async (range = 'samples: 500', run = 'first') =>
  (await read<{ run: { history: string[] } }>(`run(name: "${run}") { history(${range}) }`)).run.history
const parsed = (rows: string[]) => rows.map((one) => JSON.parse(one) as unknown)

async function list(f: string, o?: string, first = 50, a?: string) {
  const { runs, runCount } = await read<{
    runCount: number
    runs: { edges: { node: { name: string }; cursor: string }[] }
  }>(
    `runCount(filters: $f) runs(filters: $f, order: $o, after: $a, first: ${first}) { edges { node { name } cursor } }`,
    { f, o, a },
  )
  return {
    runCount,
    names: runs.edges.map(({ node }) => node.name).join(''),
    cursor: runs.edges.at(-1)?.cursor,
  }
}

beforeAll(async () => void (served = await serve({ nodes: 1 })))
afterAll(() => served.close())

describe('searching', () => {
  beforeAll(async () => {
    await reset()
    for (const [name, lr, more] of [
      ['a', '1e-05', '"opt":{"value":{"beta":0.9}},"seed":{"value":9007199254740993}'],
      ['b', '"1e-05"', '"opt.beta":{"value":0.5},"seed":{"value":9007199254740992}'],
      ['c', '1', '"on":{"value":true},"sizes":{"value":[1,2]}'],
      ['d', 'NaN', '"on":{"value":null}'],
    ])
      await client.init({
        name,
        displayName: `Run-${name}`,
        notes: 'a'.repeat(80),
        tags: ['all', name],
        config: `{"lr":{"value":${lr}},${more}}`,
      })
  })

  it.each([
    ['{"config.lr":0.00001}', 'a'],
    ['{"config.lr.value":"1e-05"}', 'b'],
    ['{"config.lr":{"$gt":0,"$lte":1}}', 'ac'],
    ['{"config.lr":{"$not":{"$lt":1}}}', 'bcd'],
    ['{"config.opt.beta":{"$gte":0.5}}', 'ab'],
    ['{"config.opt.value.beta":0.9,"config.opt":{"beta":0.9}}', 'a'],
    ['{"config.seed":9007199254740993}', 'a'],
    ['{"config.on":null}', 'abd'],
    ['{"config.on":{"$exists":true,"$ne":true}}', 'd'],
    ['{"config.sizes":[1,2]}', 'c'],
    ['{"tags":{"$all":["all","b"]}}', 'b'],
    ['{"$nor":[{"tags":"a"},{"name":{"$nin":["a","b","c"]}}]}', 'bc'],
    [String.raw`{"displayName":{"$regex":"(?i)^run\\-(?!a)"}}`, 'bcd'],
    ['{"createdAt":{"$gt":"2001-01-01"},"username":"ana","state":"running"}', 'abcd'],
  ])('finds the runs that match %s', async (filter, names) => {
    expect(await list(filter)).toMatchObject({ names, runCount: names.length })
  })

  it.each([
    ['{"$or":[{},{"sweep":"x"}]}', 'by sweep'],
    ['{"constructor":1}', 'by constructor'],
    ['{"name":{"$in":"a"}}', 'needs a list'],
    ['{"created_at":{"$gt":"yesterday"}}', 'expected a time'],
    ['{"name":{"$regex":"[[:alpha:]]"}}', 'Invalid regular expression'],
    ['{"notes":{"$regex":"(a+)+b"}}', 'takes too long'],
    // Compiling this takes over 15 s, so even a fast CPU exceeds the limit of one second.
    [JSON.stringify({ name: { $regex: String.raw`(\p{L}|\P{L})`.repeat(8) } }), 'too complex'],
  ])('refuses %s in a form that old clients show', async (filter, message) => {
    await expect(list(filter)).rejects.toThrow(new RegExp(`^200 .*${message}`))
  })

  it('refuses to order by a dictionary, and orders by one of its keys', async () => {
    await expect(list('{}', '+config.opt')).rejects.toThrow('Name one of its keys')
    expect((await list('{}', '+config.opt.beta')).names).toBe('bacd')
  })

  it('returns NaN and infinity in a config as they were sent', async () => {
    const config = '{"a":{"value":[NaN,Infinity,-Infinity]}}'
    await client.init({ modelName: 'other', config })
    const { text } = await client.query('{ project(name: "other") { run(name: "first") { config } } }')
    expect(text).toContain(JSON.stringify(config))
  })

  it('refuses the histories of a whole list', async () => {
    await expect(read('runs { edges { node { history } } }')).rejects.toThrow('too large')
  })

  it('refuses several histories in one response', async () => {
    const run = 'run(name: "a") { history }'
    await expect(read(`${run} again: ${run}`)).rejects.toThrow('too large')
  })

  it("never answers for another team or user with the caller's own runs", async () => {
    served.world.addUser('bob')
    served.world.addTeam('bio', { bob: 'member' })
    const bob = wandbClient(served.origin, served.world.logIn('bob'), 'bio')
    await bob.init({ name: 'theirs' })
    await client.init({ modelName: null })
    const firstIn = async (entity: string, name: string) =>
      valueIn(
        await client.query(
          `{ project(entityName: "${entity}", name: "${name}") { runs { edges { node { name } } } } }`,
        ),
        'name',
      )
    expect([await firstIn('bio', 'study'), await firstIn('bob', 'uncategorized')]).toEqual(['', ''])
    served.world.log.propose(
      {
        type: 'resource.share',
        kind: 'project',
        id: 'bob/study',
        sharing: { visibility: 'private', shares: [{ with: 'user:ana', level: 'read' }] },
      },
      { ...ana, name: 'bob' },
    )
    expect(await firstIn('bio', 'study')).toBe('theirs')
  })

  it('continues a list that the agent has forgotten', async () => {
    expect((await list('{}', '-created_at', 50, `other ${idOf('c')}`)).names).toBe('ba')
  })

  // https://github.com/wandb/wandb/issues/6614
  it('neither repeats nor skips runs that change between pages', async () => {
    expect((await list('{}', '-config.lr')).names).toBe('cabd')
    const { cursor } = await list('{}', '-config.lr', 1)
    await client.init({ name: 'b', config: '{"lr":{"value":9}}' })
    await served.services.runs.edit(ana, idOf('a'), { deleted: true })
    expect((await list('{}', '-config.lr', 1, cursor)).names).toBe('b')
  })
})

describe('a history', () => {
  beforeEach(() => reset().then(() => client.init()))

  it('has the text of each row once, even of one that is larger than a write', async () => {
    const rows = ['"a":1.0,"b":NaN', `"a":"${randomBytes(600_000).toString('hex')}"`, '"a":null'].map(
      (values, step) => row(step, values),
    )
    await client.log(rows)
    await client.log(rows)
    expect(await history()).toEqual(rows)
    expect((await served.services.runMedia.keys(ana, [idOf('first')])).items).toEqual([])
  })

  it('replaces the rows after the step to which a run has gone back', async () => {
    await client.log([row(0, '"a":0'), row(1, '"a":1')])
    await client.log([row(2, '"a":2')], 2)
    await client.log([row(1, '"a":9', 2000)], 3)
    expect(parsed(await history())).toMatchObject([{ a: 0 }, { a: 9 }])
  })

  it('loses no rows when a second process resumes a run that is still logging', async () => {
    await client.log([row(0, '"a":0')])
    await client.log([row(1, '"a":1'), row(2, '"a":2')], 1)
    await client.log([row(1, '"score":9', 2000)], 1)
    expect(parsed(await history())).toMatchObject([{ a: 0 }, { a: 1, score: 9 }, { a: 2 }])
    // A new start has one writer again, even if that repeats a request.
    for (const step of [0, 1, 1]) await client.log([row(step, '"a":true', 3000)], step)
    expect(parsed(await history())).toMatchObject([{ a: true }, { a: true }])
  })

  it('has the rows of a run that is resumed in shared mode', async () => {
    await client.log([row(0, '"a":0')])
    await client.log(['{"a":1}'], 1)
    expect(parsed(await history())).toMatchObject([{ a: 0 }, { a: 1 }])
  })

  it("lists a moved run by the cluster's ID if its own would lead to another run", async () => {
    const moved = runIdOf({ entity: 'ana', project: 'old' }, 'first')
    await client.init({ modelName: 'old' })
    await served.services.runs.edit(ana, moved, { project: 'study' })
    expect((await list('{}')).names).toBe(`first${moved}`)
  })

  it('joins the metrics and media of an old run with later rows', async () => {
    await client.init()
    // An old run has its first steps only as metrics and media.
    const spy = vi.spyOn(RowBlocks.prototype, 'add').mockReturnValue()
    await client.log([row(0, '"a":0.5,"note":"hi"')])
    spy.mockRestore()
    await client.log([row(1, '"a":true')], 1)
    expect(parsed(await history())).toMatchObject([{ _timestamp: 1000, a: 0.5, note: 'hi' }, { a: true }])
  })

  it('expires with the metrics, and not with the files', async () => {
    const { tracking } = served.services.wandb.deps
    await client.log([row(0, '"a":0,"note":"hi"'), row(1, '"a":1')], 0, {}, { complete: true })
    await tracking.write({ type: 'expire_files', id: idOf('first') })
    expect(await history()).toHaveLength(2)
    await tracking.write({ type: 'expire', id: idOf('first') })
    await expect(history()).rejects.toThrow(/^200 .*expired/)
    expect(await tracking.read('header', idOf('first'))).toMatchObject({ data_bytes: 24 })
  })

  it.each(['"a":null', '"a":1'])('expires although no metric has a second point: %s', async (values) => {
    const { tracking } = served.services.wandb.deps
    await client.log([row(0, values)], 0, {}, { complete: true })
    expect(await tracking.read('expirableHistories', 0)).toMatchObject([
      { ended: expect.any(Number) as number },
    ])
    await tracking.write({ type: 'expire', id: idOf('first') })
    await expect(history()).rejects.toThrow(/^200 .*expired/)
    expect(await tracking.read('expirableHistories', 0)).toEqual([])
    expect(await tracking.read('header', idOf('first'))).toMatchObject({
      data_bytes: values === '"a":1' ? 24 : 0,
    })
  })

  it("has every value of another logger's run, also those of a repeated step", async () => {
    const { runs } = served.services
    const { id } = await runs.create(ana, { project: 'study' })
    const metrics = [0, 0, 7].map((step, at) => ({ key: 'loss', value: at, step, time: at }))
    await runs.log(ana, id, { metrics, params: { lr: '1e-05', on: 'True', python: '3.10' } })
    expect(parsed(await history('minStep: 0, maxStep: 1, samples: 1', id))).toMatchObject([
      { loss: 0 },
      { loss: 1 },
    ])
    const filter = '{"config.lr":1e-5,"config.on":true,"config.python":"3.10","summary_metrics.loss":2}'
    expect((await list(filter)).names).toBe(id)
    const f = '{"keys":["global_step","loss"],"samples":1}'
    expect(await read(`run(name: "${id}") { historyKeys sampledHistory(specs: [$f]) }`, { f })).toMatchObject(
      {
        run: { historyKeys: { lastStep: 7 }, sampledHistory: [[{ global_step: 7, loss: 2 }]] },
      },
    )
  })

  it('is refused if two moved runs have its ID', async () => {
    for (const project of ['one', 'two']) {
      await client.init({ name: 'same', modelName: project })
      await served.services.runs.edit(ana, runIdOf({ entity: 'ana', project }, 'same'), { project: 'study' })
      await list('{}')
      if (project === 'one') expect(await history(undefined, 'same')).toEqual([])
    }
    await expect(history(undefined, 'same')).rejects.toThrow('Several runs')
  })

  it('is found in the old and the new project of a moved run', async () => {
    await served.services.runs.edit(ana, idOf('first'), { project: 'other' })
    for (const project of ['study', 'other'])
      expect(
        valueIn(
          await client.query(`{ project(name: "${project}") { run(name: "first") { id history } } }`),
          'id',
        ),
      ).toBe(idOf('first'))
  })
})
