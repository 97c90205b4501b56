import { describe, expect, it, onTestFinished } from 'vitest'
import { admin } from '../../../agent/api/testing/world.ts'
import { mlflowRoutes } from '../../../agent/compat/mlflow/index.ts'
import { submarineRoutes } from '../../../agent/compat/submarine/index.ts'
import { addMlflowObjects, compatClient } from './compat-calls.ts'
import { marker, mlflowRows, submarineRows } from './compat-expected.ts'
import { callers, openScene, sessionLogin } from './users.ts'
import { isCompatRouteForSession, sessionCell } from './session-expected.ts'

const columns = [...callers, 'read-only token', 'team task', 'reader'] as const
const mayKnow = ['owner', 'admin', 'task token', 'read-only token', 'reader']

async function open() {
  const { served, tokens } = await openScene()
  onTestFinished(() => served.close())
  const { world } = served
  const [done = ''] = world.submit('exp-done', { owner: 'ana', name: marker })
  world.run('exp-done')
  world.finish(done, { artifacts: world.keep({ 'model.onnx': marker }) })
  world.submit('exp-team-job', { owner: 'ana', team: 'bio' })
  world.addUser('rita')
  const read = 'experiment log artifact metric project environment template model endpoint node'.split(' ')
  const all = {
    ...tokens,
    'read-only token': world.apiToken('ana', { scopes: read.map((kind) => `${kind}:read`) }),
    'team task': world.run('exp-team-job')[0],
    reader: world.logIn('rita'),
  }
  const as = (caller: keyof typeof all) => compatClient(served.origin, all[caller])
  const mlflowFields = await addMlflowObjects(as('owner'))
  const sharing = { visibility: 'private' as const, shares: [{ with: 'user:rita', level: 'read' as const }] }
  for (const kind of ['project', 'model'] as const)
    world.log.propose({ type: 'resource.share', kind, id: 'ana/study', sharing }, admin)
  return { as, mlflowFields, served }
}

describe.each([
  { api: 'MLflow', routes: mlflowRoutes, rows: mlflowRows },
  { api: 'Apache Submarine', routes: submarineRoutes, rows: submarineRows },
])('permission matrix of the $api API', ({ api, routes, rows }) => {
  it('the permission tests cover every route of the MLflow and Apache Submarine APIs', () => {
    expect(rows.map(([route]) => route).sort()).toEqual(Object.keys(routes).sort())
  })

  it.each(columns)(
    'every MLflow or Apache Submarine API route enforces the permissions of the caller "%s"',
    async (caller) => {
      const { as, mlflowFields } = await open()
      for (const [route, statuses, own] of rows) {
        const fields = { ...(api === 'MLflow' && mlflowFields), ...own }
        const { status, text } = await as(caller)(route, fields)
        expect
          .soft(status === 200 ? '+' : String(status), `${route}: ${text}`)
          .toBe(statuses.split(/ +/)[columns.indexOf(caller)])
        // Later rows need the effect of this one.
        if (status !== 200) await as('owner')(route, fields)
        else if (!mayKnow.includes(caller)) expect.soft(text, route).not.toMatch(/classified|exp-own|ses-lab/)
        else if (route.endsWith('/search')) expect.soft(text, route).toContain(marker)
      }
    },
  )

  it("allows a session's login only to read and submit", async () => {
    const { as, mlflowFields, served } = await open()
    const send = compatClient(served.origin, sessionLogin(served))
    for (const [route, statuses, own] of rows) {
      const fields = { ...(api === 'MLflow' && mlflowFields), ...own }
      const { status, text } = await send(route, fields)
      expect
        .soft(status === 200 ? '+' : String(status), `${route}: ${text}`)
        .toBe(sessionCell(isCompatRouteForSession(route), statuses))
      if (status !== 200) await as('owner')(route, fields)
    }
  })

  it('rejects cross-origin requests on every MLflow or Apache Submarine API route', async () => {
    const { as } = await open()
    for (const [route, , fields] of rows)
      expect((await as('owner')(route, fields, { origin: 'https://evil.example' })).status, route).toBe(403)
  })
})

it('serves the health, version and token routes without a login', async () => {
  const { served } = await openScene()
  onTestFinished(() => served.close())
  for (const path of ['health', 'version', 'api/3.0/mlflow/server-info'])
    expect((await served.fetch(`/mlflow/${path}`)).status, path).toBe(200)
  const login = await compatClient(served.origin, undefined)('POST /auth/token', {
    username: 'ana',
    password: 'ana',
  })
  expect(login.status).toBe(200)
})

/** Returns copies of a value in which one field, at any depth, is replaced. */
const mutations = (value: unknown): object[] =>
  Object.entries(typeof value === 'object' ? (value ?? {}) : {}).flatMap(([key, inner]) =>
    [null, 1e300, [{}], '__proto__', 'constructor=1', '\0\ud800{{x}}', ...mutations(inner)].map((bad) =>
      Array.isArray(value) ? [bad] : { ...(value as object), [key]: bad },
    ),
  )

it('returns no server error for malformed Apache Submarine API requests', { timeout: 120_000 }, async () => {
  const send = (await open()).as('owner')
  for (const [route, , fields] of submarineRows)
    for (const bad of [fields, '[1]', '{', ...mutations(fields)]) {
      const { status, text } = await send(route, bad)
      expect.soft(status, `${route} ${JSON.stringify(bad)}`).toBeLessThan(500)
      expect(JSON.parse(text), route).toMatchObject({ code: status, success: status === 200 })
    }
})
