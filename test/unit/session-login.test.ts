import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { shippedFiles } from '../../agent/daemon/shipped-files.ts'
import { serve } from '../../agent/http/testing/served.ts'
import { resourceContext } from '../../agent/state/nodes/sealed.ts'
import { mayOpenForPeer, openForTask } from '../../agent/state/users/secret-access.ts'
import { checkSessionSecret } from '../../agent/state/users/session-jobs.ts'
import type { ResourceRow } from '../../agent/state/state.ts'
import { followCli, runCli } from '../../cli/testing/run-cli.ts'
import { targetOf } from '../../agent/api/access/authorize.ts'
import { createClient, parseSpec, permits } from '../../contract/index.ts'
import { commands } from '../setup/needs.ts'

const served = await serve({ nodes: 1 })
let { world } = served
let ana: string
beforeEach(async () => {
  await served.reset()
  world = served.world
  world.addUser('ana', 'admin')
  world.addUser('ben')
  world.addTeam('bio', { ana: 'admin', ben: 'member' })
  ana = world.logIn('ana')
})
afterAll(() => served.close())

const as = (token: string) =>
  createClient((url, init) =>
    served.fetch(url, {
      ...init,
      headers: { ...(init.headers as object), authorization: `Bearer ${token}` },
    }),
  )
const submit = (token: string, more: object = {}) =>
  as(token).call('experiments.create', {
    body: { name: 'job', ...('steps' in more ? {} : { command: 'true' }), ...more },
  })
const isValid = (token: string) => !!served.services.account.stillThere(token)
const rowOf = (id: string) => world.log.state.workloads.get(id)
const addSecret = (secret: string, more: object = {}) =>
  as(ana).call('secrets.put', { params: { secret }, body: { value: 'c2VjcmV0', ...more } })
const addStorage = () =>
  as(ana).call('storages.put', {
    params: { storage: 'lake' },
    body: { type: 's3', url: 'https://s3.example' },
  })
const logInToStorage = () => addSecret('keys', { kind: 'storage', url: 'https://s3.example' })

/** Runs a session without the builds of its editor. */
async function start(token = ana, fields: object = {}, kind: object = {}) {
  const id = `ses-${world.log.index}`
  const parsed = parseSpec({ name: id, command: 'true', ...fields })
  if ('errors' in parsed) throw new Error(JSON.stringify(parsed.errors))
  const actor = await served.services.account.actorOf(token)
  world.log.propose(
    { type: 'session.create', id, owner: 'ana', spec: parsed.spec, shared: false, ...kind },
    actor,
  )
  return { id, ...world.runSession(id) }
}

it('gives no login to a session that others can enter, to TensorBoard or to a job', async () => {
  world.submit('exp-job', { owner: 'ana' })
  const all = [
    await start(),
    await start(ana, { team: 'bio' }),
    await start(ana, {}, { shared: true }),
    await start(ana, {}, { tensorboard: [] }),
    world.runSession('exp-job'),
  ]
  expect(all.map(({ login }) => isValid(login))).toEqual([true, true, false, false, false])
  await expect(
    as(all[2]?.task ?? '').call('experiments.get', { params: { experiment: 'exp-job' } }),
  ).rejects.toMatchObject({
    hint: expect.stringContaining('have no login'),
  })
})

it("lets a team's admin stop its private session, but not enter it", async () => {
  world.addTeam('chem', { ana: 'member', ben: 'admin' })
  const { id } = await start(ana, { team: 'chem' })
  const ben = await served.services.account.actorOf(world.logIn('ben'))
  const target = targetOf(world.log.state, { kind: 'experiment', id }, ben)
  expect([permits(ben, 'experiment:stop', target), permits(ben, 'experiment:exec', target)]).toEqual([
    true,
    false,
  ])
})

it('acts as a member within the scopes of the token that started the session', async () => {
  const { login, id } = await start()
  world.submit('exp-ben', { owner: 'ben', team: 'bio' })
  for (const experiment of ['exp-ben', id])
    await expect(as(login).call('experiments.stop', { params: { experiment } })).rejects.toThrow('denied')
  await expect(submit(login, { call_endpoints: true })).rejects.toThrow('--call-endpoints')
  const narrow = await start(world.apiToken('ana', { scopes: ['experiment:*'] }))
  await expect(as(narrow.login).call('nodes.list', {})).rejects.toThrow('does not allow node:read')
  world.log.propose({ type: 'environment.settings', settings: { approved_images: ['python:*'] } }, admin)
  await submit(ana, { image: 'own' })
  await expect(submit(login, { image: 'own' })).rejects.toThrow('not approved')
  world.log.propose({ type: 'user.edit', name: 'ana', change: { role: 'viewer' } }, admin)
  await expect(submit(login)).rejects.toThrow('denied')
})

it('refuses every use of a secret that the session was not given', async () => {
  await addSecret('given')
  await addSecret('other', { url: 'https://git.example' })
  await addStorage()
  await logInToStorage()
  await as(ana).call('datasets.put', { params: { dataset: 'raw' }, body: { url: 's3://bucket/raw' } })
  const { login } = await start(ana, { secrets: ['given'] })
  await submit(login, { secrets: ['given'] })
  for (const fields of [
    { secrets: ['other'] },
    { storages: ['lake'] },
    { command: 'cat s3://bucket/a' },
    { datasets: ['raw'] },
    { code: { sync_mode: 'git', url: 'https://git.example/a.git' } },
    { localize_artifacts: ['https://git.example/a.bin'] },
    { steps: [{ name: 'a', command: 'true', secrets: ['other'] }] },
  ]) {
    const refusal = await submit(login, fields).catch((error: Error) => [error.message, error])
    expect.soft(JSON.stringify(refusal), JSON.stringify(fields)).toContain('was not given the secret')
  }
  const { state } = world.log
  const mayOpen = (name: string) =>
    mayOpenForPeer(
      state,
      'node-1',
      resourceContext(state.resources.get(`secret:ana/${name}`) as ResourceRow),
      login,
      world.now,
    )
  expect(['given', 'other'].map(mayOpen)).toEqual([true, false])
  expect(() => checkSessionSecret({ id: 'ses', secrets: ['ana/key#ticket'] }, 'ana/key')).toThrow('not given')
})

it("does not let a session's login retry, resume or edit a job that has other secrets", async () => {
  await addSecret('other')
  const { login } = await start()
  const { id, tasks } = await submit(ana, { secrets: ['other'] })
  const params = { experiment: id }
  await expect(as(login).call('experiments.edit', { params, body: { priority: 'low' } })).rejects.toThrow(
    'denied',
  )
  world.run(id)
  await as(login).call('experiments.stop', { params })
  world.finish(tasks[0]?.id ?? '', { state: 'Stopped', artifacts: world.keep({ step: '1' }) })
  const { spec } = await as(login).call('experiments.continuation', { params, body: {} })
  await expect(as(login).call('experiments.create', { body: spec })).rejects.toThrow('not given')
  await expect(as(login).call('experiments.retry', { params, body: {} })).rejects.toThrow('not given')
  await submit(login, { resume: id })
})

it('runs a pipeline after its session has ended, without credentials that were added later', async () => {
  await addStorage()
  const session = await start()
  const job = await submit(session.login, { storages: ['lake'] })
  const steps = [
    { name: 'a', command: 'true' },
    { name: 'b', command: 'true', storages: ['lake'] },
  ]
  const { id } = await submit(session.login, { steps })
  await as(ana).call('experiments.stop', { params: { experiment: session.id } })
  await expect(submit(session.login)).rejects.toThrow('login has ended')
  await logInToStorage()
  await served.services.flowController.reconcile(world.log.state, id, world.now).effect?.()
  const { items } = await as(ana).call('experiments.children', { params: { experiment: id } })
  expect(items).toMatchObject([
    { state: 'Accepted' },
    { reason: { message: expect.stringContaining('not given') } },
  ])
  world.run(job.id)
  const secret = world.log.state.resources.find(({ kind }) => kind === 'secret')?.id ?? ''
  const request = { task: job.tasks[0]?.id ?? '', attempt: 1, id: secret }
  expect(() => openForTask(world.log.state, 'node-1', request, { open: () => '' })).toThrow('not given')
})

it("attack: a session cannot hide another secret in a sweep, for the owner's rerun", async () => {
  for (const name of ['a1', 'a2', 'b1', 'b2']) await addSecret(name)
  const { login } = await start(ana, { secrets: ['a1', 'b1', 'b2'] })
  const sweep = (parameters: object, more: object = { secrets: ['{{x}}{{y}}'] }) =>
    submit(login, { ...more, sweep: { algorithm: 'random', trials: 2, parameters } })
  await expect(sweep({ x: ['a', 'b'], y: [1, 2] })).rejects.toThrow('not given the secret ana/a2')
  await sweep({ x: ['a', 'b'], y: [1] })
  const many = { x: 'int:1:1000' }
  await sweep(many, { command: 'echo {{x}}' })
  await expect(sweep(many, { image: 'lab:{{x}}' })).rejects.toThrow('more than 100')
  await expect(sweep({ x: [1] }, { code: { url: 'https://git.lab/{{x}}.git' } })).rejects.toThrow('its code')
})

it("keeps a session's limits when the owner retries a sweep that the session has written", async () => {
  const { login } = await start()
  async function isLimited(author: string, retriers: string[]) {
    const { id } = await submit(author, { command: 'echo {{x}}', sweep: { parameters: { x: [1, 2] } } })
    const params = { experiment: id }
    const advance = () => served.services.flowController.reconcile(world.log.state, id, world.now).effect?.()
    for (const token of retriers) {
      await as(ana).call('experiments.stop', { params })
      await advance()
      await as(token).call('experiments.retry', { params, body: {} })
    }
    await advance()
    return world.log.state.workloads.some(({ parent, from_session }) => parent === id && !!from_session)
  }
  expect(await isLimited(ana, [login, ana])).toBe(false)
  expect(await isLimited(login, [ana, ana])).toBe(true)
})

it('ends the login with the token that started it, and records its jobs for that token and in the audit log', async () => {
  const session = await start(world.apiToken('ana', { id: 'tok-leaked' }))
  const { id } = await submit(session.login)
  const { items } = await as(ana).call('audit.list', {})
  expect(items.find(({ object }) => object.id === id)).toMatchObject({ actor: 'user:ana', token: session.id })
  const params = { token: 'tok-leaked' }
  await as(ana).call('tokens.delete', { params })
  expect([isValid(session.login), isValid(session.task), rowOf(id)?.stop_requested]).toEqual([
    false,
    true,
    false,
  ])
  await as(ana).call('tokens.delete', { params, query: { stop: '1' } })
  expect(rowOf(id)?.stop_requested).toBe(true)
})

it('outlasts a logout and an expired login, but not an expired API token or a new password', async () => {
  const all = [await start(), await start(world.logIn('ana')), await start(world.apiToken('ana'))]
  await as(ana).call('login.delete', {})
  world.now += 2 * 3600_000
  expect(all.map(({ login }) => isValid(login))).toEqual([true, true, false])
  await submit(all[0]?.login ?? '')
  world.log.propose({ type: 'user.password', name: 'ana', password_hash: 'new', must_change: false }, admin)
  expect(all.map(({ login }) => isValid(login))).toEqual([false, false, false])
})

/** Returns the directory and the variables of a terminal in a session. */
async function terminal() {
  const { login, task } = await start()
  const root = await mkdtemp(path.join(tmpdir(), 'session-login-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const HOME = path.join(root, 'home')
  await mkdir(path.join(HOME, '.local'), { recursive: true })
  for (const name of ['train.py', '.bash_history', '.local/torch.py'])
    await writeFile(path.join(HOME, name), '')
  await symlink('/run/submarine/mounts/data', path.join(HOME, 'data'))
  await writeFile(path.join(root, 'login'), login)
  const env = {
    HOME,
    SUBMARINE_API: served.origin,
    SUBMARINE_TOKEN: task,
    SUBMARINE_LOGIN_FILE: path.join(root, 'login'),
    SUBMARINE_SESSION: 'llama',
    SUBMARINE_CONSOLE: 'https://lab.example',
  }
  return { cwd: HOME, env }
}

it('submits the home directory without its hidden entries, and links to the public console', async () => {
  const options = await terminal()
  const preview = await runCli(['run', '--dry-run', '--', 'true'], options)
  expect(preview.stdout + preview.stderr).toMatch(/Would upload 1 file.*\n.*train\.py/)
  const run = followCli(['run', '--', 'true'], options)
  await run.saw('Console: ')
  await as(ana).call('experiments.stop', { params: { experiment: 'llama-job' } })
  expect((await run.ended).stderr).toContain('Console: https://lab.example/experiments/exp-')
  expect(await runCli(['env'], options)).toMatchObject({ code: 0, stdout: '' })
})

it(
  "reads a job's outputs in Python, and still logs with the session's task token",
  { ...commands('python3'), timeout: 120_000 },
  async () => {
    const { cwd, env } = await terminal()
    const [task = ''] = world.submit('exp-done', { owner: 'ana' })
    world.run('exp-done')
    world.finish(task, { artifacts: world.keep({ 'loss.csv': '0.5' }) })
    const cell = `import pathlib, submarine, submarine._code as code
print([one.name for one in code._select(pathlib.Path.cwd(), pathlib.Path.home())])
submarine.upload_code(".")
job = submarine.get_experiment("exp-done")
print(job.download_outputs("out")[0].read_text(), job.runs())
submarine.log_metric("loss", 1)
print(submarine.flush())`
    const python = { PATH: process.env.PATH, PYTHONPATH: shippedFiles.pythonSdk }
    const { stdout } = await promisify(execFile)('python3', ['-Bc', cell], {
      cwd,
      env: { ...env, ...python },
    })
    expect(stdout).toBe("['train.py']\n0.5 []\nTrue\n")
  },
)
