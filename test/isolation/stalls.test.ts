// Sends hostile values in every field of every API to the leader. HOSTILE_ROUNDS=30 tries every kind of long string.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { z } from 'zod'
import { layerOf, savedArchive } from '../../agent/api/testing/image-archives.ts'
import { mlflowRoutes } from '../../agent/compat/mlflow/index.ts'
import { submarineRoutes } from '../../agent/compat/submarine/index.ts'
import { logArtifact, wandbClient } from '../../agent/compat/wandb/testing/client.ts'
import { mostValuesFor } from '../../contract/api/untrusted-json.ts'
import { SweepFields } from '../../contract/flows/sweep.ts'
import { type Action, limits, permits, type Route, routes } from '../../contract/index.ts'
import { kinds } from '../../contract/kinds/index.ts'
import { type Agent, Lab, password } from '../cluster/lab.ts'
import { longestWait, maxWaitMs } from '../cluster/waits.ts'
import { calls, type RouteName, usual } from '../unit/permissions/calls.ts'
import { addMlflowObjects, compatClient, locate } from '../unit/permissions/compat-calls.ts'
import { mlflowRows, type Row, submarineRows } from '../unit/permissions/compat-expected.ts'
import { fieldsOf, hostileValues, type Schema } from './hostile-values.ts'

type Fields = Record<string, unknown>
/** A valid request to a route, and the schemas of its parts. */
interface Target extends Pick<Route, 'path' | 'access'> {
  readonly method: string
  readonly params: Fields
  readonly query?: Fields | undefined
  readonly body?: unknown
  readonly contentType?: string
  readonly schemas?: { query?: z.ZodType | undefined; body?: z.ZodType | undefined }
}

const rounds = Number(process.env['HOSTILE_ROUNDS'] ?? 1)
const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const spec = { name: 'exp-own', command: 'true', resources: 'cpu=1, memory=64Mi' }
const submit: Target = {
  method: 'POST',
  access: 'experiment:create',
  path: '/api/v2/experiments',
  params: {},
}
let lab: Lab
let leader: Agent
let token: string
let mlflowFields: Fields

beforeAll(async () => {
  lab = await Lab.start()
  leader = await lab.leader()
  const client = lab.client()
  // The hostile commands must stay pending.
  for (const { name } of lab.agents) await client.call('nodes.cordon', { params: { node: name }, body: {} })
  await client.call('users.create', { body: { name: 'ana', password } })
  token = (await client.call('login.create', { body: { user: 'ana', password } })).token
  mlflowFields = await addMlflowObjects(compatClient(leader.url, token))
  expect(await send({ ...submit, body: spec })).toBe(201)
  for (const { plural, examples } of Object.values(kinds))
    await send({ ...submit, method: 'PUT', path: `/api/v2/${plural}/example`, body: examples[0] })
})
afterAll(() => lab.stop())

/** Sends a request as a member if permitted, and otherwise as an admin. Returns the status. */
async function send({
  method,
  path,
  access,
  params,
  query = {},
  body,
  contentType,
}: Target): Promise<number> {
  const filled = path.replaceAll(/\{(\w+)\*?\}/g, (_, key: string) => encodeURIComponent(String(params[key])))
  const pairs = Object.entries(query).flatMap(([key, value]) =>
    [value].flat().map((one) => [key, String(one)] as [string, string]),
  )
  const response = await fetch(
    `${leader.url}${filled}?${new URLSearchParams(pairs).toString().slice(0, 15_000)}`,
    {
      method,
      redirect: 'manual',
      headers: {
        authorization: `Bearer ${permits(ana, access as Action, { owner: 'ana' }) ? token : lab.token}`,
        'content-type': contentType ?? 'application/json',
      },
      body: contentType ? (body as string | Uint8Array) : JSON.stringify(body),
    },
  )
  await (response.headers.get('content-type')?.includes('json') ? response.text() : response.body?.cancel())
  return response.status
}

function* attacksOn(target: Target): Generator<[string, Target]> {
  const names = [...target.path.matchAll(/\{(\w+)/g)].map(([, name = '']) => [name, z.string().max(200)])
  const schemas = { ...target.schemas, params: z.object(Object.fromEntries(names)) }
  for (const part of ['params', 'query', 'body'] as const) {
    const schema: Schema | undefined = schemas[part]?.toJSONSchema({ io: 'input', unrepresentable: 'any' })
    // Node refuses a URL of more than 16 KiB, and escaping triples its size.
    const bytes = part === 'body' ? limits.bodyBytes - 4096 : 4800
    const values = mostValuesFor(target.access)
    for (const field of schema ? fieldsOf(schema, target[part] ?? {}) : [])
      for (const [label, value] of field.path || part !== 'params'
        ? hostileValues(field, { bytes, values, rounds })
        : [])
        yield [
          `${target.method} ${target.path}: ${part}${field.path} = ${label}`,
          { ...target, [part]: field.put(value) },
        ]
  }
}

/** Runs the attack. Fails if it stalls the attacked agent for a second, or if another user's read fails or waits too long. */
async function withoutStall(label: string, attack: () => Promise<unknown>): Promise<void> {
  const read = () => expect(lab.client(leader).call('cluster.get', {}), label).resolves.toBeDefined()
  // This route needs no leader and waits for no user's turn, so only a stall of the agent delays it.
  const probe = () =>
    expect(
      fetch(`${leader.url}/livez`).then((response) => response.json()),
      label,
    ).resolves.toEqual({ alive: true })
  const stallMs = await longestWait([probe], async () =>
    expect(await longestWait([read], attack), label).toBeLessThan(maxWaitMs),
  )
  expect(stallMs, label).toBeLessThan(1000)
}

const burst = (request: Target, length: number) => Promise.all(Array.from({ length }, () => send(request)))

/** Sends each attack once, and then the slowest one many times at once. */
async function attackAll(targets: Target[]): Promise<void> {
  let slowest = { ms: 0, label: '', request: submit }
  const statuses = new Map<number, number>()
  const isLast = ({ method, path }: Target) => Number(method === 'DELETE' || /delete|stop/.test(path))
  for (const target of targets.toSorted((a, b) => isLast(a) - isLast(b)))
    await withoutStall(`${target.method} ${target.path}`, async () => {
      for (const [label, request] of attacksOn(target)) {
        const began = performance.now()
        const status = await send(request)
        const ms = performance.now() - began
        expect.soft(status, label).not.toBe(500)
        statuses.set(status, (statuses.get(status) ?? 0) + 1)
        if (ms > slowest.ms) slowest = { ms, label, request }
      }
    })
  // Requests that all fail early would prove nothing.
  expect(statuses.get(200), `statuses: ${JSON.stringify([...statuses])}`).toBeGreaterThan(20)
  expect(await send({ ...submit, body: spec })).toBe(201)
  await withoutStall(slowest.label, () => burst(slowest.request, 16))
}

const compatTargets = (
  table: typeof submarineRoutes | typeof mlflowRoutes,
  rows: readonly Row[],
  shared: Fields,
) =>
  rows.map(([key, , own]): Target => {
    const { access = 'public', schema } = table[key] ?? {}
    const { method, path } = locate(key)
    const fields: Fields = { ...shared, ...own }
    const part = method === 'GET' ? 'query' : 'body'
    const params = { ...fields, rest: fields['*'] }
    const template = path.replaceAll(/:(\w+)/g, '{$1}').replace('*', '{rest}')
    return { method, access, params, path: template, [part]: fields, schemas: { [part]: schema } }
  })

it('refuses an email address of a million @ signs', async () => {
  const edit: Target = { method: 'PATCH', access: 'user:admin', path: '/api/v2/users/ana', params: {} }
  const body = { email: `${'@'.repeat(1_000_000)} ` }
  await withoutStall('email', async () => expect(await send({ ...edit, body })).toBe(400))
})

it('an agent stays responsive while parsing YAML with thousands of keys', async () => {
  const body = `{${Array.from({ length: 7300 }, (_, at) => (at + 13_000).toString(36)).join()}}`
  await withoutStall('YAML', () =>
    burst({ ...submit, path: '/api/v1/experiment', contentType: 'application/yaml', body }, 3),
  )
})

it('an agent stays responsive while reading manifests with hundreds of thousands of values', async () => {
  const upload = { ...submit, contentType: 'application/octet-stream' }
  const many = Array<string>(300_000).fill('')
  const tree = `${JSON.stringify({ path: 'a', type: 'file', parts: many })}\n`
  const image = savedArchive([{ layers: [layerOf('tool')], names: many }])
  for (const [route, body] of [
    ['trees.create', tree],
    ['images.import', image],
  ] as const)
    await withoutStall(route, async () =>
      expect(await burst({ ...upload, path: `/api/v2${routes[route].path}`, body }, 4)).toContain(413),
    )
})

it('an agent stays responsive while expanding job templates with many choices or long lists', async () => {
  const upTo = (length: number) => Array.from({ length }, (_, at) => at)
  const lists = upTo(20).map((at) => ({ name: `p${at}`, type: 'list' }))
  const listText = JSON.stringify(Array(4000).fill({}))
  for (const [parameters, call, status] of [
    [[{ name: 'p', type: 'number', choices: upTo(6000) }], { sweep: { parameters: { p: upTo(950) } } }, 200],
    [lists, { parameters: Object.fromEntries(lists.map(({ name }) => [name, listText])) }, 400],
  ] as const) {
    const path = '/api/v2/templates/large'
    const experiment = { command: parameters.map(({ name }) => `{{${name}}}`) }
    expect(await send({ ...submit, method: 'PUT', path, body: { parameters, experiment } })).toBeLessThan(300)
    await withoutStall(path, async () =>
      expect(await burst({ ...submit, path: `${path}/expand`, body: call }, 16)).toContain(status),
    )
  }
})

it(
  'an agent stays responsive under hostile input to the MLflow API',
  { timeout: rounds * 120_000 },
  async () => {
    await attackAll(compatTargets(mlflowRoutes, mlflowRows, mlflowFields))
  },
)

it(
  'an agent stays responsive under hostile input to the Apache Submarine API',
  { timeout: rounds * 120_000 },
  async () => {
    await attackAll(compatTargets(submarineRoutes, submarineRows, {}))
  },
)

const toWandb = (path: string, body: unknown): Target => ({
  ...submit,
  access: 'project:log',
  path: `/wandb/${path}`,
  body,
  schemas: { body: z.unknown() },
})
const mutation = (name: string, input: object) =>
  toWandb('graphql', {
    query: `mutation ($input: JSON) { ${name}(input: $input) { __typename } }`,
    variables: { input },
  })
const lines = (name: string, content: string[]) =>
  toWandb('files/ana/study/first/file_stream', { files: { [name]: { offset: 0, content } } })
const wandbRead = (fields: string, a: string, b = 'name') =>
  toWandb('graphql', {
    query: `query ($a: JSON, $b: JSON) { project(name: "study") { ${fields} } }`,
    variables: { a, b },
  })
const wandbSearch = (filters: string) =>
  wandbRead('runs(filters: $a, order: $b) { edges { node { config historyKeys } } }', filters)
const wandbHistory = (spec: object) =>
  wandbRead('run(name: $b) { sampledHistory(specs: [$a]) }', JSON.stringify(spec), 'first')

/** Starts the run that the attacks use. The attacks on the MLflow API may have archived its project. */
async function startWandbRun() {
  const restore = { method: 'PUT', path: '/api/v2/projects/ana%2Fstudy', body: { archived: false } }
  expect(await send({ ...submit, ...restore })).toBe(200)
  const client = wandbClient(leader.url, token)
  expect(await client.init()).toMatchObject({ status: 200 })
  return client
}

it(
  'an agent stays responsive under hostile input to the wandb API',
  { timeout: rounds * 120_000 },
  async () => {
    const client = await startWandbRun()
    const { names } = client
    const artifactID = await logArtifact(client, 'weights')
    const texts = (keys: string) => Object.fromEntries(keys.split(' ').map((key) => [key, 'a']))
    await attackAll([
      mutation('upsertBucket', {
        name: 'first',
        entityName: 'ana',
        modelName: 'study',
        tags: ['a'],
        config: '{}',
        ...texts('displayName groupName jobType notes commit jobProgram'),
      }),
      mutation('createRunFiles', { ...names, files: ['a'] }),
      mutation('notifyScriptableRunAlert', { ...names, ...texts('title text') }),
      mutation('createArtifact', {
        ...names,
        aliases: [{ alias: 'a' }],
        tags: [{ tagName: 'a' }],
        ...texts('artifactTypeName artifactCollectionName clientID digest description metadata'),
      }),
      mutation('createArtifactFiles', { artifactFiles: [{ artifactID, name: 'a' }] }),
      ...['createArtifactManifest', 'commitArtifact', 'useArtifact'].map((name) =>
        mutation(name, { ...names, artifactID }),
      ),
      toWandb('graphql', {
        query:
          'query ($a: String, $b: String!) { project(name: $a) { artifact(name: $b) { id } bucket(name: $b) { id } } }',
        variables: { a: 'study', b: 'net:latest' },
      }),
      wandbSearch('{}'),
      wandbHistory({}),
      wandbRead('run(name: "first") { files(pattern: $a, names: [$b]) { edges { node { url } } } }', '%'),
      ...['history.jsonl', 'events.jsonl', 'summary.json'].map((name) => lines(`wandb-${name}`, ['{"a":1}'])),
    ])
  },
)

it(
  'an agent stays responsive while reading large or deep wandb rows, configs and queries',
  { timeout: 300_000 },
  async () => {
    await startWandbRun()
    const list = (length: number, item: (at: number) => string) => Array.from({ length }, (_, at) => item(at))
    const wide = (length: number, value: string) => `{${list(length, (at) => `"k${at}":${value}`).join()}}`
    const deep = `${'{"a":'.repeat(50_000)}1${'}'.repeat(50_000)}`
    const fragments = list(60, (at) => `fragment f${at} on Query { ...f${at + 1} ...f${at + 1} }`).join(' ')
    const history = (content: string[]) => lines('wandb-history.jsonl', content)
    const config = (text: string) =>
      mutation('upsertBucket', { name: 'first', modelName: 'study', config: text })
    for (const [label, request] of Object.entries({
      'many rows': history(list(50_000, (at) => `{"_step":${at},"a":NaN}`)),
      'a whole history': wandbHistory({ samples: 1e9 }),
      'many history keys': wandbHistory({ keys: list(24_000, String) }),
      'a slow regular expression': wandbSearch(`{"name":{"$regex":"${'(.*)*'.repeat(100)}!"}}`),
      'a deep filter': wandbSearch(deep),
      'a wide filter': wandbSearch(`{"$or":[${list(9000, (at) => `{"config.a":${at}}`).join()}]}`),
      'many malformed rows': history(list(50_000, () => '{')),
      'many keys': history([wide(1_000_000, '1')]),
      'many invalid keys': history([`{${list(290_000, (at) => `"\\n${at}":1`).join()}}`]),
      'many bare NaNs': history(['NaN '.repeat(2_500_000)]),
      'many wide rows': history(list(2, () => wide(9000, '1'))),
      'many texts': history(list(2, () => wide(5000, '"a"'))),
      'a long key above many keys': history([`{"${'a'.repeat(500_000)}":${wide(9000, '1')}}`]),
      'a deep row': history([deep]),
      'a wide summary': lines('wandb-summary.json', [wide(20_000, '"a"')]),
      'a wide config': config(wide(10_000, '{"value":1}')),
      'a deep config': config(deep),
      'a deep query': toWandb('graphql', { query: '{a'.repeat(9000) }),
      'nested fragments': toWandb('graphql', {
        query: `{ ...f0 } ${fragments} fragment f60 on Query { viewer { id } }`,
      }),
    }))
      await withoutStall(label, async () => expect.soft(await burst(request, 4), label).not.toContain(500))
  },
)

it(
  'an agent stays responsive under hostile input to the REST API',
  { timeout: rounds * 300_000 },
  async () => {
    const targets = Object.entries<Route>(routes).map(([name, route]): Target => {
      const call = calls[name as RouteName]?.('own') ?? {}
      // The valid requests must not drain a node, disable the attacker or start a command.
      const params = {
        ...usual('own'),
        ...call.params,
        run: mlflowFields['run_id'],
        node: 'none',
        user: 'noor',
      }
      const body = name === 'experiments.create' ? spec : call.body
      return { ...route, query: call.query, body, params, path: `/api/v2${route.path}`, schemas: route }
    })
    // The route's schema leaves these documents open, because they can hold placeholders.
    const sweep = { parameters: { lr: [1, 2] }, minimize: 'loss', trials: 2 }
    const documents: Target[] = [
      {
        ...submit,
        body: { ...spec, command: 'true {{lr}}', sweep },
        schemas: { body: z.looseObject({ sweep: SweepFields }) },
      },
      { ...submit, body: { name: 'flow', steps: [spec] }, schemas: { body: z.unknown() } },
      { ...submit, body: { template: 'example', parameters: { lr: '1' } }, schemas: { body: z.unknown() } },
    ]
    await attackAll([...documents, ...targets])
  },
)
