// test/unit/permissions checks access to each route, and test/interop/tracking compares the answers with MLflow's.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ProblemError } from '../../contract/index.ts'
import { SlotsExceeded } from '../api/access/user-slots.ts'
import { mlflowError } from '../compat/mlflow/errors.ts'
import { mlflowRoutes } from '../compat/mlflow/index.ts'
import type { Context } from '../compat/mlflow/route.ts'
import { userActorOf } from '../state/users/user-ids.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
const tokens = { ana: '', bob: '', anonymous: '' }
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const marker = 'classified'
const tags = [{ key: 'note', value: marker }]
const ids = { experiment_id: '', run_id: '', model_id: '' }
const proxy = 'mlflow-artifacts/artifacts'
const root = () => `${ids.experiment_id}/${ids.run_id}/artifacts`

async function send(user: keyof typeof tokens, route: string, fields: object = {}, headers = {}) {
  const [method, path] = route.split(' ')
  const query = new URLSearchParams(method === 'GET' ? Object.entries(fields) : [])
  const response = await served.fetch(`/mlflow/api/2.0/${path}?${query.toString()}`, {
    method,
    headers: { authorization: `Bearer ${tokens[user]}`, 'content-type': 'application/json', ...headers },
    ...(method !== 'GET' && { body: JSON.stringify(fields) }),
  })
  return { status: response.status, text: await response.text(), headers: response.headers }
}

async function create(path: string, fields: object, id?: keyof typeof ids): Promise<void> {
  const { status, text } = await send('ana', `POST mlflow/${path}`, { ...ids, tags, ...fields })
  expect(status, text).toBe(200)
  if (id) ids[id] = new RegExp(`"${id}":"(.*?)"`).exec(text)?.[1] ?? ''
}

beforeAll(async () => {
  served = await serve()
  for (const user of ['ana', 'bob'] as const) {
    served.world.addUser(user)
    tokens[user] = served.world.logIn(user)
  }
  await create('experiments/create', { name: 'study' }, 'experiment_id')
  await create('runs/create', {}, 'run_id')
  await create('logged-models', {}, 'model_id')
  await send('ana', `PUT ${proxy}/${root()}/page.html`, tags)
  await send('ana', `PUT ${proxy}/0/models/${ids.model_id}/artifacts/page.html`, tags)
  await create('registered-models/create', { name: 'net' })
  await create('model-versions/create', { name: 'net', source: `models:/${ids.model_id}` })
  await create('registered-models/alias', { name: 'net', version: 1, alias: 'best' })
})
afterAll(() => served.close())

describe('private runs and models', () => {
  it("blocks indirect access to another user's private MLflow runs and models", async () => {
    await send('bob', 'POST mlflow/registered-models/create', { name: 'mine' })
    const paths = [`0/${ids.run_id}/artifacts`, `0/models/${ids.model_id}/artifacts`, 'registry/ana/net/1']
    for (const path of paths) {
      expect((await send('ana', `GET ${proxy}/${path}/page.html`)).text).toContain(marker)
      expect((await send('bob', `GET ${proxy}/${path}/page.html`)).status).toBe(404)
      expect((await send('bob', `GET ${proxy}`, { path })).status).toBe(404)
    }
    const uris = [`runs:/${ids.run_id}`, `models:/${ids.model_id}`, 'models:/ana~net@best']
    for (const source of [...uris, ...paths.map((path) => `mlflow-artifacts:/${path}`)])
      expect((await send('bob', 'POST mlflow/model-versions/create', { name: 'mine', source })).status).toBe(
        404,
      )
    const model = { experiment_id: 0, source_run_id: ids.run_id }
    expect((await send('bob', 'POST mlflow/logged-models', model)).status).toBe(404)
    const { id } = await served.services.runs.create({ ...ana, name: 'bob' }, {})
    const point = { ...ids, run_id: id, key: 'planted', value: 1, timestamp: 1 }
    expect((await send('bob', 'POST mlflow/runs/log-metric', point)).status).toBe(200)
    expect((await send('ana', `GET mlflow/logged-models/${ids.model_id}`)).text).not.toContain('planted')
  })
})

describe('MLflow transport', () => {
  it('accepts an API token, but not the account password, in MLflow Basic authentication', async () => {
    const get = (password: string) =>
      send('anonymous', 'GET mlflow/runs/get', ids, { authorization: `Basic ${btoa(`ana:${password}`)}` })
    expect([(await get(tokens.ana)).status, (await get('ana')).status]).toEqual([200, 401])
  })

  it('never lets a browser render an MLflow artifact as a web page', async () => {
    const { headers } = await send('ana', `GET ${proxy}/${root()}/page.html`)
    expect(headers.get('content-type')).toBe('application/octet-stream')
    expect(headers.get('content-disposition')).toMatch(/^attachment/)
  })

  it('returns a retryable status to MLflow clients only for temporary errors', async () => {
    const problems = [
      new ProblemError('limit_exceeded'),
      new SlotsExceeded('limit_exceeded'),
      new ProblemError('no_leader'),
    ]
    expect(problems.map((problem) => mlflowError(problem).status)).toEqual([400, 429, 503])
    expect(await send('ana', 'POST mlflow/traces')).toMatchObject({
      status: 404,
      text: expect.stringContaining('not traces'),
    })
  })

  it('serves the web console at the link that MLflow clients print', async () => {
    for (const url of ['/mlflow/', '/mlflow/~end/'])
      expect((await served.fetch(url)).headers.get('content-type')).toContain('text/html')
  })
})

it('retains all MLflow tags that several workers set at the same moment', async () => {
  const keys = ['w1', 'w2', 'w3', 'w4']
  await Promise.all(keys.map((key) => create('experiments/set-experiment-tag', { key, value: 'x' })))
  expect((await send('ana', 'GET mlflow/experiments/get', ids)).text.match(/w\d/g)?.sort()).toEqual(keys)
})

it("matches an MLflow search's LIKE pattern with many wildcards in linear time", async () => {
  await create('experiments/create', { name: 'a'.repeat(400) })
  const filter = `name LIKE '${'%a'.repeat(100)}b'`
  expect((await send('ana', 'POST mlflow/experiments/search', { filter })).text).toBe('{"experiments":[]}')
})

it("does not let a team job's token rename a project through the MLflow API", async () => {
  const { world, services } = served
  world.addTeam('crew', { ana: 'member' })
  const [task = ''] = world.submit('team-job', { owner: 'ana', team: 'crew' })
  const context = {
    ...services.mlflow,
    actor: { kind: 'task', task, workload: 'team-job', attempt: 1 },
  } as Context
  const open = await services
    .resources('project')
    .put(userActorOf(world.log.state, 'ana') ?? ana, 'open', { team: 'crew' })
  await expect(
    mlflowRoutes['POST mlflow/experiments/update']?.handle(
      { experiment_id: open.number, new_name: 'next' },
      context,
    ),
  ).rejects.toMatchObject({ code: 'forbidden' })
})

it('keeps the agent responsive while one user runs several MLflow searches', async () => {
  const context = { ...served.services.mlflow, actor: ana } as Context
  const search = async () => mlflowRoutes['POST mlflow/experiments/search']?.handle({}, context)
  const first = search()
  const others = [search(), search(), search()]
  await first
  expect(
    await Promise.race([Promise.all(others), new Promise((resolve) => setImmediate(resolve, 'turn'))]),
  ).toBe('turn')
})

it('names the invalid key when it refuses a batch of MLflow metrics', async () => {
  const metrics = ['loss', 'recall@10'].map((key) => ({ key, value: 1, timestamp: 1, step: 0 }))
  const { status, text } = await send('ana', 'POST mlflow/runs/log-batch', { ...ids, metrics })
  expect([status, text]).toEqual([400, expect.stringContaining('recall@10')])
})
