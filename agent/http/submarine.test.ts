// Access control, transport and invalid input. test/interop/submarine-v1 runs the real client.
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { submarineRoutes } from '../compat/submarine/index.ts'
import { toExperiment } from '../compat/submarine/spec.ts'
import { serve, type Served } from './testing/served.ts'

let served: Served
const tokens = { anonymous: '', bob: '', readOnly: '', task: '', ana: '' }
const marker = 'classified'
const spec = {
  meta: { name: marker, framework: 'TensorFlow', cmd: 'true', envVars: { K: 'V' }, tags: ['a'] },
  environment: { image: 'python:3.12' },
  spec: { Worker: { replicas: 1, resources: 'cpu=1,memory=1024M' } },
}
const environment = { name: 'ana/env', dockerImage: 'python:3.12', description: marker }
const template = { name: 'ana/tpl', experimentSpec: spec }
const model = { name: 'ana/net', description: marker, version: 1, tag: 'best' }
const version = { ...model, baseDir: 'experiment/exp-done/model.onnx' }
const serving = { modelName: 'ana/net', modelVersion: 1 }
const logged = { id: 'exp-live', key: marker, value: 1, workerIndex: 'worker-0' }

/** Sends `fields` in the route's path parameters, and in its query or body. */
async function send(user: keyof typeof tokens, route: string, fields: object | string = {}, headers = {}) {
  const [method, pattern = ''] = route.split(' ')
  const query = new URLSearchParams(Object.entries(typeof fields === 'string' ? {} : fields))
  const path = pattern.replaceAll(/:(\w+)/g, (_, name: string) => encodeURIComponent(query.get(name) ?? ''))
  const response = await served.fetch(`/api${path}?${method === 'GET' ? query.toString() : ''}`, {
    method,
    headers: {
      ...(tokens[user] && { authorization: `Bearer ${tokens[user]}` }),
      'content-type': 'application/json',
      // Apache Submarine lets this client in without a login.
      'user-agent': 'OpenAPI-Generator/0.8.0/python',
      ...headers,
    },
    ...(method !== 'GET' && { body: typeof fields === 'string' ? fields : JSON.stringify(fields) }),
  })
  const body = (await response.json()) as { code: number; message: string; result: unknown }
  expect(body, route).toMatchObject({ code: response.status, success: response.ok })
  return body
}

beforeEach(async () => {
  served = await serve()
  const { world } = served
  for (const user of ['ana', 'bob'] as const) {
    world.addUser(user)
    tokens[user] = world.logIn(user)
  }
  const read = 'experiment log artifact metric project environment template model endpoint node'.split(' ')
  tokens.readOnly = world.apiToken('ana', { scopes: read.map((kind) => `${kind}:read`) })
  const [task = ''] = world.submit('exp-done', { owner: 'ana', name: marker })
  world.run('exp-done')
  world.finish(task, { artifacts: world.keep({ 'model.onnx': marker }) })
  world.submit('exp-live', { owner: 'ana', name: marker })
  world.run('exp-live')
  world.submit('exp-other', { owner: 'ana' })
  tokens.task = world.run('exp-other')[0] ?? ''
  world.addSession('ana', marker)
})
afterEach(() => served.close())

/** Requests about ana's objects, in an order that works. The statuses are for bob, her read-only token, another task of hers, and ana. */
// prettier-ignore
const matrix: [route: string, statuses: string, fields?: object][] = [
  ['GET /v1/experiment/ping',                 '200 200 200 200'],
  ['GET /v1/notebook/ping',                   '200 200 200 200'],
  ['GET /v1/registered-model/ping',           '200 200 200 200'],
  ['GET /v1/model-version/ping',              '200 200 200 200'],
  ['GET /v1/serve/ping',                      '200 200 200 200'],
  ['GET /v1/experiment/tensorboard',          '200 200 200 200'],
  ['GET /v1/experiment/mlflow',               '200 200 200 200'],
  ['GET /v1/cluster/address',                 '200 200 403 200'],
  ['GET /v1/cluster/nodes',                   '200 200 403 200'],
  ['GET /v1/cluster/node/:node/:interpreter', '200 200 403 200', { node: 'node-1', interpreter: 'any' }],
  ['POST /v1/environment',                    '404 403 403 200', environment],
  ['GET /v1/environment',                     '200 200 403 200'],
  ['GET /v1/environment/:id',                 '404 200 403 200', { id: 'ana/env' }],
  ['PATCH /v1/environment/:id',               '404 403 403 200', { id: 'ana/env', ...environment, kernelSpec: { pipDependencies: ['numpy'] } }],
  ['DELETE /v1/environment/:id',              '404 403 403 200', { id: 'ana/env' }],
  ['POST /v1/template',                       '404 403 403 200', template],
  ['GET /v1/template',                        '200 200 403 200'],
  ['GET /v1/template/:id',                    '404 200 403 200', { id: 'ana/tpl' }],
  ['POST /v1/experiment/:id',                 '400 403 403 200', { id: 'ana/tpl', params: { 'spec.Worker.replicas': '1' } }],
  ['PATCH /v1/template/:id',                  '404 403 403 200', { id: 'ana/tpl', ...template }],
  ['DELETE /v1/template/:id',                 '404 403 403 200', { id: 'ana/tpl' }],
  ['POST /metric/add',                        '404 403 404 200', { ...logged, step: 1, timestamp: '2026-03-01 08:30:00' }],
  ['GET /metric/list',                        '404 200 404 200', logged],
  ['GET /metric/:id',                         '404 200 404 200', logged],
  ['POST /metric/selective',                  '404 200 404 200', logged],
  ['PUT /metric/edit',                        '400 400 400 400'],
  ['DELETE /metric/delete',                   '400 400 400 400'],
  ['POST /param/add',                         '404 403 404 200', logged],
  ['GET /param/list',                         '404 200 404 200', logged],
  ['GET /param/:id',                          '404 200 404 200', logged],
  ['POST /param/selective',                   '404 200 404 200', logged],
  ['PUT /param/edit',                         '400 400 400 400'],
  ['DELETE /param/delete',                    '400 400 400 400'],
  ['POST /v1/registered-model',               '404 403 403 200', model],
  ['GET /v1/registered-model',                '200 200 403 200'],
  ['GET /v1/registered-model/:id',            '404 200 403 200', { id: 'ana/net' }],
  ['PATCH /v1/registered-model/:id',          '404 403 403 200', { id: 'ana/net', description: marker }],
  ['POST /v1/registered-model/tag',           '404 403 403 200', model],
  ['DELETE /v1/registered-model/tag',         '404 403 403 200', model],
  ['POST /v1/model-version',                  '404 403 403 200', version],
  ['GET /v1/model-version/:name',             '404 200 403 200', model],
  ['GET /v1/model-version/:name/:version',    '404 200 403 200', model],
  ['PATCH /v1/model-version',                 '404 403 403 200', { ...model, currentStage: 'Developing', dataset: 'mnist' }],
  ['POST /v1/model-version/tag',              '404 403 403 200', model],
  ['DELETE /v1/model-version/tag',            '404 403 403 200', model],
  ['POST /v1/serve',                          '404 403 403 200', serving],
  ['DELETE /v1/serve',                        '404 403 403 200', serving],
  ['DELETE /v1/model-version/:name/:version', '404 403 403 200', model],
  ['DELETE /v1/registered-model/:id',         '404 403 403 200', { id: 'ana/net' }],
  ['GET /v1/notebook',                        '200 200 200 200', { id: 'ana' }],
  ['GET /v1/notebook/:id',                    '404 200 404 200', { id: `ses-${marker}` }],
  ['DELETE /v1/notebook/:id',                 '404 403 404 200', { id: `ses-${marker}` }],
  ['POST /v1/notebook',                       '200 403 403 200', { ...spec, meta: { name: 'own' }, spec: spec.spec.Worker }],
  ['GET /v1/experiment',                      '200 200 200 200', { status: 'Running' }],
  ['GET /v1/experiment/:id',                  '404 200 404 200', { id: 'exp-live' }],
  ['GET /v1/experiment/logs',                 '200 200 200 200'],
  ['GET /v1/experiment/logs/:id',             '404 200 404 200', { id: 'exp-live' }],
  ['GET /v1/experiment/artifacts/:id',        '404 200 404 200', { id: 'exp-done' }],
  ['PATCH /v1/experiment/:id',                '404 403 404 200', { id: 'exp-live', ...spec }],
  ['DELETE /v1/experiment/:id',               '404 403 404 200', { id: 'exp-done' }],
  ['POST /v1/experiment',                     '200 403 403 200', { ...spec, meta: { name: 'own', cmd: 'true' } }],
]

it('authenticates and authorizes every route, and refuses other origins', { timeout: 60_000 }, async () => {
  expect(matrix.map(([route]) => route).sort()).toEqual(Object.keys(submarineRoutes).sort())
  for (const [route, statuses, fields] of matrix) {
    expect((await send('anonymous', route, fields)).code, route).toBe(401)
    expect((await send('ana', route, fields, { origin: 'https://evil.example' })).code, route).toBe(403)
    const answers = []
    for (const user of ['bob', 'readOnly', 'task', 'ana'] as const)
      answers.push(await send(user, route, fields))
    expect.soft(answers.map(({ code }) => code).join(' '), `${route}: ${answers[3]?.message}`).toBe(statuses)
    expect(JSON.stringify([answers[0]?.result, answers[2]?.result]), route).not.toMatch(/classified|exp-live/)
  }
})

/** Returns copies of a value in which one field, at any depth, is replaced. */
const mutations = (value: unknown): object[] =>
  Object.entries(typeof value === 'object' ? (value ?? {}) : {}).flatMap(([key, inner]) =>
    [null, 1e300, [{}], '__proto__', 'constructor=1', '\0\ud800{{x}}', ...mutations(inner)].map((bad) =>
      Array.isArray(value) ? [bad] : { ...(value as object), [key]: bad },
    ),
  )

it('never answers invalid input with a server error', { timeout: 120_000 }, async () => {
  for (const [route, , fields] of matrix)
    for (const bad of [fields, '[1]', '{', ...mutations(fields)])
      expect.soft((await send('ana', route, bad)).code, `${route} ${JSON.stringify(bad)}`).toBeLessThan(500)
})

it('audits denials and failed logins', async () => {
  const refused = vi.spyOn(served.services.audit, 'refused')
  await send('readOnly', 'POST /v1/environment', environment)
  expect((await send('anonymous', 'POST /auth/token', { username: 'ana', password: 'wrong' })).code).toBe(401)
  expect(refused.mock.calls.flat()).toMatchObject([
    { actor: { name: 'ana' }, access: 'environment:create' },
    { account: 'ana' },
  ])
})

it('reads YAML, but no aliases or large documents', async () => {
  const post = async (rest: string) =>
    (
      await send('ana', 'POST /v1/environment', `name: &a env\nimage: python\n${rest}`, {
        'content-type': 'application/yaml',
      })
    ).code
  for (const bad of ['description: *a', `x: ${'['.repeat(20_000)}`, '#'.repeat(40_000)])
    expect(await post(bad)).toBe(400)
  expect([await post(''), await post('')]).toEqual([200, 409])
})

it("does not store a repository's password", async () => {
  const code = { git: { url: 'https://git.example/a.git', password: 'secret' } }
  expect((await send('ana', 'POST /v1/experiment', { ...spec, code })).message).toContain(
    'store it in a secret',
  )
})

it('links the repository to $CODE_PATH/current', () => {
  const root = mkdtempSync(`${tmpdir()}/code-`)
  onTestFinished(() => rmSync(root, { recursive: true }))
  mkdirSync(`${root}/repo`)
  writeFileSync(`${root}/repo/file`, 'content')
  const { roles } = toExperiment({
    ...spec,
    meta: { name: 'a', cmd: 'true' },
    code: { git: { url: 'repo' } },
  })
  const command = [roles['worker']?.entrypoint ?? [], 'sh', '-c', 'cat $CODE_PATH/current/file'].flat()
  expect(String(execFileSync('env', command, { cwd: `${root}/repo` }))).toBe('content')
})
