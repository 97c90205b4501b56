// The requests on which old clients differ. test/interop/wandb/old-clients.test.ts runs the real ones.
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { RunSearch, warningTag, xAxisTag } from '../../contract/tracking/run.ts'
import { logArtifact, valueIn, wandbClient } from '../compat/wandb/testing/client.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
let client: ReturnType<typeof wandbClient>
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const runs = async () => (await served.services.runQueries.search(ana, RunSearch.parse({}))).items

beforeAll(async () => void (served = await serve({ nodes: 1 })))
beforeEach(async () => {
  await served.reset()
  served.world.addUser('ana')
  client = wandbClient(served.origin, served.world.logIn('ana'))
})
afterAll(() => served.close())

it('gives no null as a version', async () => {
  const { text } = await client.query('{ serverInfo { latestLocalVersionInfo { latestVersionString } } }')
  expect(text).toContain('"latestVersionString":""')
})

it('stores an artifact without a client ID, and has the fields that 0.13 reads', async () => {
  await client.init()
  const id = await logArtifact(client, 'weights', { clientID: undefined })
  const answer = await client.query(
    `{ artifact(id: "${id}") { labels artifactType { id project { name } } } }`,
  )
  expect(valueIn(answer, 'name')).toBe('study')
})

it('accepts an upload whose Authorization header was replaced from ~/.netrc', async () => {
  await client.init()
  const answer = await client.mutate(
    'createRunFiles',
    { ...client.names, files: ['a'] },
    'uploadHeaders files { uploadUrl }',
  )
  const [, name = '', token] = /"(x-[\w-]+):(.*?)"/.exec(answer.text) ?? []
  const upload = (headers = {}) =>
    wandbClient(served.origin, 'sdc_the-start-of-a-token').send(
      'PUT',
      valueIn(answer, 'uploadUrl'),
      'a',
      headers,
    )
  expect(await upload({ [name]: 'sdc_wrong' })).toMatchObject({ status: 401 })
  expect(await upload({ [name]: token })).toMatchObject({ status: 200 })
})

it('accepts an image list without file names', async () => {
  await client.init()
  await client.log(['{"_step":0,"samples":{"_type":"images/separated","format":"png","count":2}}'])
  expect((await runs())[0]?.tags).not.toHaveProperty([warningTag])
})

it("plots only the values that were copied from TensorBoard by TensorBoard's step", async () => {
  await client.init({ config: '{"_wandb":{"value":{"t":{"3":[35]}}}}' })
  await client.log(['{"_step":0,"own":1}', '{"_step":1,"copied":1,"global_step":100}'])
  const axes = Object.entries((await runs())[0]?.tags ?? {}).filter(([key]) => key.startsWith(xAxisTag))
  expect(axes).toEqual([[`${xAxisTag}copied`, 'global_step']])
})

it.for([
  { sent: 'code', program: 'train.py', expected: 'uncategorized' },
  { sent: 'code-a_b', program: '/code/a/b/train.py', project: 'paper', expected: 'paper' },
  { sent: 'code-generation', program: 'train.py', project: 'paper', expected: 'code-generation' },
  { sent: 'vision-a', program: 'a/train.py', directory: 'vision', expected: 'vision' },
  { sent: 'vision', program: 'train.py', directory: 'vision', project: 'paper', expected: 'paper' },
])('answers the project $sent of $program with $expected, and resumes the run', async (one) => {
  const { world, services } = served
  const git = { commit: 'a'.repeat(40), dirty: false }
  const code = { upload: world.uploadTree({ 'train.py': '' }, 'user:ana'), git, directory: one.directory }
  const job = await services.experiments.create(
    ana,
    { name: 'job', command: 'true', code, project: one.project },
    { dryRun: false },
  )
  const task = wandbClient(served.origin, world.run(job.id, 'node-1', 'task-with-a-long-token-')[0])
  const input = { name: 'first', modelName: one.sent, jobProgram: one.program }
  expect(valueIn(await task.mutate('upsertBucket', input, 'bucket { project { name } }'), 'name')).toBe(
    one.expected,
  )
  const resumed = await task.query(`{ model(name: "${one.sent}") { bucket(name: "first") { name } } }`)
  expect(valueIn(resumed, 'name')).toBe('first')
})
