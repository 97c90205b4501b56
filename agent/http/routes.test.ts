import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { runRoutes } from '../../contract/api/routes/runs.ts'
import { fileRoutes, gitDiffPath } from '../../contract/index.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  type Access,
  LdapSettings,
  permits,
  problemOf,
  type Route,
  type RouteId,
  routes,
  urlOf,
} from '../../contract/index.ts'
import { layerOf, savedArchive } from '../api/testing/image-archives.ts'
import { releaseBundle } from '../api/testing/releases.ts'
import { admin } from '../api/testing/world.ts'
import { exampleBodies, exampleParams, putExamples } from '../kinds/testing/examples.ts'
import { fetch2, serve, type Served } from './testing/served.ts'
import { dataRoutes } from '../../contract/api/routes/data.ts'
import { deletionRoutes } from '../../contract/api/routes/deletion.ts'

let served: Served
let userToken: string
let taskToken: string
let taskId: string
const runs = { read: '', purged: '' }

beforeAll(async () => {
  served = await serve()
  const { world } = served
  for (const node of world.log.state.nodes.keys()) world.report(node, { agent_version: '0.1.0' })
  userToken = world.logIn()
  taskId = world.submit('exp-own')[0] ?? ''
  world.submit('exp-other')
  taskToken = world.run('exp-own')[0] ?? ''
  const done = world.submit('exp-done', { upload: world.uploadTree({ [gitDiffPath]: 'diff' }) })[0] ?? ''
  world.run('exp-done')
  world.finish(done, { artifacts: world.keep({ 'model.json': '{}' }) })
  world.addUser('bea')
  world.addUser('gone')
  world.addSession('admin', 'lab')
  for (const name of ['example', 'old']) await putExamples(served.services, admin, name)
  // The first version is read, and the second is deleted.
  for (const from of [{ experiment: 'exp-done' }, { experiment: 'exp-done', path: 'model.json' }])
    await served.services.models.register(admin, 'example', { from })
  for (const use of ['read', 'purged'] as const) runs[use] = (await served.services.runs.create(admin, {})).id
  await served.services.runFiles.upload(admin, runs.read, 'a.txt', Readable.from([Buffer.from('a')]))
  bodies['runs.series'] = bodies['runs.media'] = { runs: [runs.read], key: 'a.txt' }
  bodies['runs.mediaKeys'] = { runs: [runs.read] }
  const upload = world.uploadTree({ 'wheels/a-1-py3-none-any.whl': 'a' }, 'user:admin')
  bodies['mirror.import'] = { upload }
  const counts = { packages: 1, repositories: 0, bytes: 1, catalog_bytes: 1, has_private: false }
  const row = { id: 'imp-1', owner: 'admin', upload, requested: [], approved_by: null, ...counts }
  world.log.propose({ type: 'mirror.import', row, filled: [] }, admin)
  world.addTeam('vision')
  world.addTeam('old')
  world.apiToken('admin', { id: 'tok-1' })
  for (const name of ['lab', 'former'])
    world.log.propose({ type: 'identityProvider.put', name, settings: directory }, { kind: 'system' })
})
afterAll(() => served.close())

const all = Object.entries<Route>(routes) as [RouteId, Route][]

const image = new Uint8Array(savedArchive([{ layers: [layerOf('x')], names: ['tool:v1', 'tool:latest'] }]))

/** An LDAP address that refuses connections immediately. */
const directory = LdapSettings.parse({ kind: 'ldap', urls: ['ldap://127.0.0.1:1'], user_base: 'dc=lab' })

/** A valid request body for each route. The bodies refer to objects that exist. */
const bodies: Partial<Record<RouteId, unknown>> = {
  'login.create': { user: 'admin', password: 'wrong' },
  'cluster.join': { secret: 's', request: 'PEM', name: 'host-9', address: '10.0.0.9:7460' },
  'backups.start': { url: 's3://none/backups', storage: 'none', passphrase: 'a long enough passphrase' },
  'backups.file': { sha256: 'a'.repeat(64), holders: [] },
  'cluster.backup': {
    key: 'A'.repeat(43),
    kdf: { name: 'argon2id', salt: 'A'.repeat(22), memory: 8192, passes: 1, parallelism: 1 },
  },
  'uploads.advance': { bytes: 1000 },
  'imageUploads.import': { bytes: 1000 },
  'experiments.create': { name: 'x', command: 'true' },
  'experiments.edit': { description: 'as sent', tags: { seed: '7', gone: null } },
  'experiments.extend': { by: '2h' },
  'experiments.log_metrics': { points: [{ key: 'loss', value: 1 }] },
  'experiments.artifact_batch': {
    task: 'worker-0',
    files: [{ path: 'model.json', sha256: hash('sha256', '{}') }],
  },
  'blobs.missing': { sha256s: [] },
  'nodes.edit': { labels: { zone: 'a' } },
  'nodes.cordon': { reason: 'fans' },
  'nodes.drain': { deadline_seconds: 3600 },
  'nodes.reboot_notice': { deadline_seconds: 60, grace_seconds: 5 },
  'auth.can_i': { action: 'node:read' },
  'users.create': { name: 'cleo', role: 'viewer' },
  'users.edit': { display_name: 'Bea', role: 'admin' },
  'me.set_password': { old: 'not this one', new: 'a long new one' },
  'teams.put': { description: 'sees', groups: ['cn=vision'] },
  'handovers.create': { kind: 'user', ref: 'bea', to: 'user:admin', dry_run: true },
  'projects.offer': { to: 'bea', dry_run: true },
  'projects.accept_offer': { dry_run: true },
  'teams.set_member': { role: 'viewer' },
  'tokens.create': { name: 'ci', scopes: ['experiment:*'] },
  'experiments.share': { visibility: 'everyone', shares: [{ with: 'user:bea', level: 'run' }] },
  'queues.put': { max_runtime: '12h', priority: 'low' },
  'mirror.approve': { approved: true },
  'mirror.report': { misses: [{ type: 'pip', name: 'einops' }] },
  'servingRuntimes.put': { image: 'tool:v1' },
  'quotas.put': { limits: { gpu: 4, memory: '64Gi' }, guaranteed_gpu: 2 },
  'reservations.create': {
    name: 'course',
    holders: ['team:vision'],
    nodes: ['host-3'],
    starts_at: '2030-01-01T00:00:00Z',
    ends_at: '2030-01-02T00:00:00Z',
  },
  ...exampleBodies,
  'computeDefault.set': { cluster: 'local' },
  'environmentDefaults.set_user': { environment: 'example' },
  'environmentDefaults.set_cluster': { environment: null },
  'environmentSettings.set': { pip_index: 'https://mirror.lab/simple' },
  'sessions.create': { environment: { image: 'python:3.12' } },
  'sessions.open': {},
  'publicAccess.update': { urls: [] },
  'runs.search': {},
  'runs.csv': {},
  'runs.groups': { group_by: ['run_name'] },
  'runs.create': {},
  'runs.edit': { status: 'FINISHED' },
  'runs.log': { metrics: [{ key: 'loss', value: 'NaN', time: 1 }] },
  'tensorboards.create': { experiments: ['exp-done'] },
  'workspace.move': { from: 'a.ipynb', to: null },
  'workspace.report': { notes: [] },
  'workspace.idle': { stops_in_seconds: 0 },
  'models.register': { from: { experiment: 'exp-done' }, aliases: ['newest'] },
  // Naming another hub ends the import before it contacts any.
  'models.import': { source: 'hf://org/repo', hub: 'https://hub.invalid' },
  'models.edit_version': { stage: 'Staging', tags: { gone: null } },
  'models.set_alias': { version: 1 },
  'downloads.create': { code: { sync_mode: 'git', url: 'https://git.lab/a.git' } },
  'experiments.retry': {},
  'sweeps.sample': {},
  'experiments.continuation': {},
  'experiments.rerun': {},
  'templates.expand': {},
  'storages.login': { user: 'ana' },
  'outputStorage.set': { url: null },
  'notificationSettings.set': { webhook_hosts: [], smtp: null },
  'endpoints.edit': { max_replicas: 2 },
  'endpoints.rollback': { revision: 1 },
  'deletions.create': { targets: [{ kind: 'experiment', ref: 'exp-done' }], dry_run: true },
  'trash.restore': {},
  'config.set': { value: '50Mi' },
  'retention.set': { logs: { max_age: '90d' } },
  'retention.preview': { outputs: { max_size: '2Ti' } },
  'policy.set': { mounts: [{ path: '/data', for: ['team:vision'] }], root: ['user:bea'] },
  'kerberos.set': {
    realms: [{ realm: 'LAB.EXAMPLE', kdcs: ['kdc.lab.example:88'], domains: ['.lab.example'] }],
  },
  'images.pull': { image: 'tool:v1' },
  'images.build': { name: 'tool:v2', dockerfile: 'FROM debian' },
  'images.push': { image: 'tool:v1', to: 'unknown.example/tool:v1' },
  'images.evict': { image: 'tool:v1', nodes: ['node-1'] },
  'identityProviders.put': { settings: directory },
  'identityProviders.check': {},
  'endpoints.invoke': { path: '/' },
  'doctor.run': {},
  'doctor.report': {},
  'shells.open': {},
  'shells.input': { sequence: 1, data: 'bHM=' },
  'login.poll': { handle: 'x' },
  'upgrade.start': { version: '9.0.0' },
  'registries.add': { host: 'registry.lab:5000', user: 'ana', password: 'secret' },
}
const queries: Partial<Record<RouteId, Record<string, unknown>>> = {
  'experiments.create': { dry_run: 1 },
  'workspace.read': { path: 'a.ipynb' },
  'workspace.save': { path: 'a.ipynb' },
  'workspace.event_file': { path: 'a', experiment: 'a', task: 'b' },
  'datasets.preview': { path: 'a.csv' },
  'datasets.download': { path: 'a.csv' },
  'runs.download': { path: 'a.txt' },
  'runs.upload': { path: 'a.txt' },
  'endpoints.upload': { path: '/', content_type: 'image/png' },
}
function requestTo(id: RouteId, route: Route, experiment: string): [string, RequestInit] {
  const params = {
    experiment,
    node: 'node-1',
    task: `${experiment}-worker-0`,
    path: 'model.json',
    image: 'tool:v1',
    host: 'registry.lab:5000',
    queue: 'nightly',
    setting: 'bandwidth',
    runtime: 'vllm',
    import: 'imp-1',
    subject: 'user:bea',
    reservation: 'course',
    user: id === 'users.delete' ? 'gone' : 'bea',
    team: id === 'teams.delete' ? 'old' : 'vision',
    token: 'tok-1',
    conflict: '1',
    entry: 'trash-1',
    version: id === 'models.delete_version' ? '2' : '1',
    alias: 'champion',
    session: 'lab',
    run: id === 'runs.purge' ? runs.purged : runs.read,
    ...exampleParams(id.endsWith('.delete') ? 'old' : 'example'),
    provider: id === 'identityProviders.delete' ? 'former' : 'lab',
    asset: 'install.sh',
    release: '9.0.0',
    platform: 'linux-x64',
    file: 'agent-x64.tar.gz',
    upload: 'upload-1',
    shell: '0b8f6a9e-2f6c-4c47-8d5a-5f2f0e1c9a11',
  }
  const bytes =
    id === 'images.import'
      ? image
      : id === 'releases.import'
        ? new Uint8Array(releaseBundle())
        : id === 'trees.create'
          ? ''
          : 'bytes'
  const body = route.upload ? bytes : bodies[id] === undefined ? undefined : JSON.stringify(bodies[id])
  return [
    urlOf(route, { params, query: queries[id] ?? {} }),
    {
      method: route.method,
      ...(body === undefined
        ? {}
        : { body, headers: { 'content-type': route.upload ? 'application/x-tar' : 'application/json' } }),
    },
  ]
}
async function callRoute(
  id: RouteId,
  route: Route,
  token: string | undefined,
  experiment: string,
): Promise<Response> {
  const [path, init] = requestTo(id, route, experiment)
  const response = await served.fetch(path, {
    ...init,
    redirect: 'manual',
    headers: { ...init.headers, ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) },
    signal: AbortSignal.timeout(30_000),
  })
  if (route.stream === 'events' && response.ok) await response.body?.cancel()
  return response
}
const codeOf = async (response: Response) => (response.status < 400 ? 'ok' : (await problemOf(response)).code)
/** No containers run here, so shell requests fail after they pass the permission checks. */
const codeOfShells = (id: RouteId) => (id === 'shells.open' ? 'unsupported' : 'conflict')
const isOpen = (access: Access) => access === 'public' || access === 'join token'

describe('API routes', () => {
  it.each(all)('serves the route %s with its declared status and schema', async (id, route) => {
    if (id === 'experiments.delete' || id === 'login.delete') return // These delete shared fixtures, so they are tested below.
    const experiment = id in fileRoutes ? 'exp-done' : 'exp-own'
    const response = await callRoute(id, route, userToken, experiment)
    if (id === 'login.create' || id === 'me.set_password') {
      expect(await codeOf(response)).toBe('bad_credentials')
      return
    }
    if (
      id === 'login.device' ||
      id === 'login.poll' ||
      id === 'backups.start' ||
      id === 'backups.run' ||
      id === 'trash.restore'
    ) {
      // An LDAP provider has no device flow, the backup names no real storage, and the trash is empty.
      expect(await codeOf(response)).toBe('not_found')
      return
    }
    if (route.access === 'workspace:sync') {
      // Only a session may call these. See agent/kinds/notebook/sessions.test.ts.
      expect(await codeOf(response)).toBe('forbidden')
      return
    }
    if (id.startsWith('shells.')) {
      expect(await codeOf(response)).toBe(codeOfShells(id))
      return
    }
    if (id === 'volumes.download' || id === 'volumes.delete_conflict') {
      // No task has used the example.
      expect(await codeOf(response)).toBe('conflict')
      return
    }
    if (id in dataRoutes && !id.startsWith('outputStorage.') && id !== 'datasets.lineage') {
      // These need Docker. See test/docker/data.test.ts.
      expect(await problemOf(response)).toMatchObject({
        message: expect.stringContaining('has no Docker') as string,
      })
      return
    }
    if (id === 'experiments.retry' || id === 'sweeps.sample') {
      // These need a pipeline or a sweep. See agent/kinds/flow/ and test/interop/sweeps/.
      expect(await codeOf(response)).toBe(id === 'sweeps.sample' ? 'forbidden' : 'conflict')
      return
    }
    if (id === 'images.push') {
      // This needs a registry. See agent/kinds/images/build.test.ts and test/interop/image-builds/.
      expect(await codeOf(response)).toBe('not_found')
      return
    }
    if (id === 'models.import') {
      expect((await problemOf(response)).message).toContain('Your HF_ENDPOINT is')
      return
    }
    if (id === 'experiments.extend') {
      expect(await problemOf(response)).toMatchObject({
        code: 'conflict',
        message: expect.stringMatching(/no time limit/) as string,
      })
      return
    }
    if (id === 'nodes.confirm_down') {
      expect(await problemOf(response)).toMatchObject({
        code: 'conflict',
        message: expect.stringMatching(/^Cannot mark node host-1 as down: it is still responding/),
      })
      return
    }
    if (id === 'projects.accept_offer') {
      expect((await problemOf(response)).message).toContain('not offered to you')
      return
    }
    if (id === 'sessions.restore') {
      expect((await problemOf(response)).message).toContain('no conflict copy')
      return
    }
    if (id === 'nodes.remove') {
      // No node sends heartbeats here, so the removal would leave no quorum.
      expect(await problemOf(response)).toMatchObject({
        code: 'conflict',
        message: expect.stringMatching(/without host-1: 0 of 3/) as string,
      })
      return
    }
    expect(response.status).toBe(id === 'experiments.create' ? 200 : route.status)
    if (route.stream || !route.reply) return
    // The response must match the schema in the API contract.
    expect(route.reply.safeParse(await response.json()).error?.issues ?? []).toEqual([])
  })

  it.each(all)('requires authentication for %s unless the route is public', async (id, route) => {
    const anonymous = await codeOf(await callRoute(id, route, undefined, 'exp-own'))
    const bad = await codeOf(await callRoute(id, route, 'sdc_nobody-knows-this-one', 'exp-own'))
    if (isOpen(route.access)) {
      expect([anonymous, bad]).not.toContain('unauthenticated')
      expect(bad).toBe(anonymous)
    } else expect([anonymous, bad]).toEqual(['unauthenticated', 'unauthenticated'])
  })

  it.each(all.filter(([, route]) => !isOpen(route.access)))(
    "limits a task's API token to its permissions and its own experiment on the route %s",
    async (id, route) => {
      if (['login.delete', 'me.get', 'me.set_password'].includes(id) || id in deletionRoutes) {
        expect(await codeOf(await callRoute(id, route, taskToken, 'exp-own'))).toBe('forbidden')
        return
      }
      const actor = { kind: 'task', task: taskId, workload: 'exp-own', attempt: 1 } as const
      const action = route.access as Exclude<Access, 'public' | 'join token'>
      const allowed = permits(actor, action, { workload: 'exp-own' })
      const own = await codeOf(await callRoute(id, route, taskToken, 'exp-own'))
      // On runs, a task acts for its owner.
      if (id in runRoutes) return expect(own).toBe(id === 'runs.purge' ? 'forbidden' : 'ok')
      // This task is not a session, and cannot see one.
      if (route.path.includes('{session}') && action !== 'volume:edit') return expect(own).toBe('not_found')
      // A task uses the mirror as its owner.
      if (action === 'mirror:read' || id === 'mirror.report') return expect(own).toBe('ok')
      if (action === 'workspace:sync' || id === 'sweeps.sample' || id === 'experiments.retry')
        return expect(own).toBe('forbidden')
      // A running task has no stored outputs yet, so the request is allowed but finds nothing.
      const expected = ['experiments.artifact', 'experiments.artifact_batch', 'experiments.archive'].includes(
        id,
      )
        ? 'not_found'
        : id === 'experiments.code_diff'
          ? 'forbidden'
          : action === 'experiment:exec'
            ? codeOfShells(id)
            : 'ok'
      expect(own).toBe(allowed ? expected : 'forbidden')
      if (route.path.includes('{experiment}'))
        expect(await codeOf(await callRoute(id, route, taskToken, 'exp-other'))).toBe('not_found')
    },
  )

  it('serves the API over HTTP/2', async () => {
    const authorization = `Bearer ${userToken}`
    const got = await fetch2(served.h2, '/api/v2/experiments/exp-own?consistency=local', { authorization })
    expect(got.status).toBe(200)
    expect(got.headers).toMatchObject({ 'submarine-consistency': 'local', 'submarine-age': '0' })
    expect(JSON.parse(got.text)).toMatchObject({ id: 'exp-own', state: 'Running' })
    const created = await fetch2(
      served.h2,
      '/api/v2/experiments?dry_run=1',
      { ':method': 'POST', authorization, 'content-type': 'application/json' },
      JSON.stringify({ name: 'two', command: 'true' }),
    )
    expect([created.status, JSON.parse(created.text)]).toMatchObject([200, { id: 'dry-run', name: 'two' }])
    const missing = await fetch2(served.h2, '/api/v2/nothing')
    expect([missing.status, missing.headers['content-type']]).toEqual([404, 'application/problem+json'])
  })

  it('logs in with a cookie, returns the current user, and logs out', async () => {
    const loggedIn = await served.fetch('/api/v2/login', {
      method: 'POST',
      headers: { 'content-type': 'application/json', origin: served.origin },
      body: JSON.stringify({ user: 'admin', password: 'correct horse' }),
    })
    expect(loggedIn.status).toBe(201)
    const cookie = loggedIn.headers.get('set-cookie') ?? ''
    expect(cookie).toMatch(/^submarine_login=sdc_[\w-]+; Path=\/; Expires=[^;]+; HttpOnly; SameSite=Strict$/)
    expect(cookie).not.toContain('Secure')
    const headers = { cookie: cookie.split(';')[0] ?? '', origin: served.origin }
    expect(await (await served.fetch('/api/v2/me', { headers })).json()).toMatchObject({ name: 'admin' })
    const out = await served.fetch('/api/v2/login', { method: 'DELETE', headers })
    expect([out.status, out.headers.get('set-cookie')]).toEqual([
      204,
      'submarine_login=; Max-Age=0; Path=/; HttpOnly; SameSite=Strict',
    ])
    expect((await served.fetch('/api/v2/me', { headers })).status).toBe(401)
  })

  it('edits an experiment only if If-Match matches and the patch is valid', async () => {
    const headers = { authorization: `Bearer ${userToken}`, 'content-type': 'application/merge-patch+json' }
    const path = '/api/v2/experiments/exp-done'
    const edit = (patch: unknown, ifMatch?: string) =>
      served.fetch(path, {
        method: 'PATCH',
        headers: { ...headers, ...(ifMatch === undefined ? {} : { 'if-match': ifMatch }) },
        body: JSON.stringify(patch),
      })
    const before = (await served.fetch(path, { headers })).headers.get('etag') ?? ''
    const first = await edit({ description: 'good', tags: { lr: '0.1', seed: '7' } }, before)
    expect([first.status, await first.json()]).toMatchObject([
      200,
      { description: 'good', tags: { lr: '0.1', seed: '7' } },
    ])
    const after = first.headers.get('etag') ?? ''
    expect(after).not.toBe(before)
    expect((await edit({ description: 'lost' }, before)).status).toBe(412)
    expect(await (await edit({ tags: { lr: null } }, after)).json()).toMatchObject({
      description: 'good',
      tags: { seed: '7' },
    })
    const wrong = await edit({ description: 7, tags: { '': 'x', 'a=b': 'x', ok: 7 }, state: 'Succeeded' })
    expect([wrong.status, await wrong.json()]).toMatchObject([400, { code: 'invalid_request' }])
    const pointers = ((await (await edit({ tags: { 'a=b': 'x' } })).json()) as { errors: object[] }).errors
    expect(pointers).toMatchObject([{ pointer: '/tags/a=b' }])
    const many = Object.fromEntries(Array.from({ length: 65 }, (_, at) => [`k${at}`, 'v']))
    expect([(await edit({ tags: many })).status, (await edit({ tags: null })).status]).toEqual([400, 200])
  })

  it('refuses even a forced node removal unless a quorum stays reachable', async () => {
    const headers = { authorization: `Bearer ${userToken}` }
    const remove = (query: string) =>
      served.fetch(`/api/v2/nodes/host-3${query}`, { method: 'DELETE', headers })
    expect((await remove('?force=perhaps')).status).toBe(400)
    served.world.log.liveness.set('node-2', { liveness: 'ready', silent_ms: 0, usage: null })
    const refused = await remove('?force=1')
    expect(await problemOf(refused)).toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('1 of 3 voters would be reachable') as string,
    })
    served.world.log.liveness.set('node-1', { liveness: 'ready', silent_ms: 0, usage: null })
    expect((await remove('')).status).toBe(204)
    expect((await remove('')).status).toBe(404)
  })

  it('deletes a finished experiment only if If-Match matches', async () => {
    served.world.submit('exp-unused')
    served.world.log.propose({ type: 'workload.stop', id: 'exp-unused' }, { kind: 'system' })
    const headers = { authorization: `Bearer ${userToken}` }
    const path = '/api/v2/experiments/exp-unused'
    const etag = (await served.fetch(path, { headers })).headers.get('etag') ?? ''
    expect(etag).toMatch(/^"\d+"$/)
    expect((await served.fetch(path, { headers: { ...headers, 'if-none-match': etag } })).status).toBe(304)
    const remove = (ifMatch: string) =>
      served.fetch(path, { method: 'DELETE', headers: { ...headers, 'if-match': ifMatch } })
    expect((await remove('"1"')).status).toBe(412)
    expect((await remove('W/"1"')).status).toBe(400)
    expect((await remove(etag)).status).toBe(204)
    expect((await remove(etag)).status).toBe(404)
  })
})
