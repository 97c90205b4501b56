import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { beforeEach, describe, expect, it } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { Watch } from '../../agent/api/watch.ts'
import type { Command } from '../../agent/state/commands.ts'
import { userActorOf } from '../../agent/state/users/user-ids.ts'
import { mayReadOutputs } from '../../agent/state/workloads/resume.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { type Member, memberOf, withMembers } from './isolation/members.ts'

const all = withMembers()
let ben: Member
const world = () => all.served.world
const state = () => world().log.state
const propose = (command: Command) => world().log.propose(command, admin)
const cli = ({ token }: { token: string }, line: string) =>
  runCli(line.split(' '), { env: { SUBMARINE_ADDRESS: all.served.origin, SUBMARINE_TOKEN: token } })
async function ok(user: { token: string }, line: string) {
  const { code, stdout, stderr } = await cli(user, line)
  expect(code, stderr).toBe(0)
  return stderr + stdout
}
const refused = async (user: { token: string }, line: string) => (await cli(user, line)).stderr
const submit = async (user: Member, name: string, more: object = { project: 'paper' }) =>
  (await user.call('experiments.create', { body: { name, command: 'true', ...more } })).id
async function finished(user: Member, name: string, more?: object) {
  const id = await submit(user, name, more)
  world().run(id)
  world().finish(`${id}-worker-0`, { artifacts: world().keep({ weights: name }) })
  return id
}
async function beforeUpgrade<T>(work: () => Promise<T>): Promise<T> {
  world().report('node-1', { state_level: 4 })
  const result = await work()
  world().report('node-1')
  return result
}
const asTask = (token: string | undefined, route: string, body: object) =>
  all.served.fetch(`/api/v2${route}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
const seenBy = async (user: Member, project?: string) =>
  (await user.call('experiments.list', { query: { project } })).items.map(({ name }) => name).sort()
const ownerOf = async (experiment: string) =>
  (await all.admin.call('experiments.get', { params: { experiment } })).owner

beforeEach(async () => {
  ben = memberOf(all.served, 'ben')
  await ok(all.ana, 'project set paper')
})

describe('sharing a project', () => {
  it("gives the sharer's live, archived and later jobs, until the share is revoked", async () => {
    const id = await finished(all.ana, 'archived')
    propose({ type: 'workloads.archive', ids: [id] })
    await submit(all.ana, 'live', { project: 'ana/paper' })
    await submit(all.ana, 'elsewhere', { project: 'other' })
    await submit(all.ana, 'unnamed', {})
    await submit(all.mallory, 'of-mallory', { project: 'ana/paper' })
    expect(await ok(all.ana, 'project share paper --with user:ben')).toContain('code of 2 of your jobs')
    await submit(all.ana, 'later')
    expect(await seenBy(ben)).toEqual(['archived', 'later', 'live'])
    expect(await seenBy(all.ana, 'paper')).toEqual(['archived', 'later', 'live'])
    expect(await seenBy(all.mallory, 'ana/paper')).toEqual(['of-mallory'])
    expect(await ok(ben, 'experiment list --project ana/paper')).toContain(id)
    expect(await refused(ben, 'experiment list --project papre')).toContain('Project papre not found')

    await ok(all.ana, 'project share paper --without user:ben')
    expect(await seenBy(ben)).toEqual([])
    expect(await refused(ben, `experiment files ${id}`)).toContain('not found')
  })

  it('lets a colleague read logs and outputs, rerun the code and resume, only while it is shared', async () => {
    const code = { upload: world().uploadTree({ 'train.py': 'print(1)' }, 'user:ana') }
    const id = await finished(all.ana, 'train', { project: 'paper', code })
    const mayMount = () => mayReadOutputs(state(), 'ben', state().workloads.get(id)!)
    await ok(all.ana, 'project share paper --with user:ben')
    await ok(ben, `experiment logs ${id}`)
    await using directory = await mkdtempDisposable(path.join(tmpdir(), 'outputs-'))
    await ok(ben, `experiment download ${id} --to ${directory.path}`)
    expect(await readFile(path.join(directory.path, 'weights'), 'utf8')).toBe('train')
    await ok(ben, `experiment rerun ${id}`)
    expect([...state().workloads.values()].find(({ owner }) => owner === 'ben')?.spec.code).toEqual(code)
    await submit(ben, 'resumed', { resume: id })
    expect(mayMount()).toBe(true)

    await ok(all.ana, 'project share paper --with user:ben --no-jobs')
    expect(mayMount()).toBe(false)
    await expect(submit(ben, 'again', { resume: id })).rejects.toThrow()
    await expect(submit(all.mallory, 'stolen', { code })).rejects.toMatchObject({ code: 'invalid_spec' })
  })

  it("gives a project's admin no shell, control or secret of a job", async () => {
    await all.ana.call('secrets.put', { params: { secret: 'key' }, body: { value: 'hunter2hunter2' } })
    const id = await submit(all.ana, 'train', {
      project: 'paper',
      secrets: [{ name: 'ana/key', env: 'KEY' }],
    })
    world().run(id)
    await ok(all.ana, 'project share paper --with user:ben --level admin')
    for (const action of [
      'experiment:exec',
      'experiment:stop',
      'experiment:edit',
      'experiment:share',
      'experiment:delete',
      'metric:write',
      'log:read',
    ] as const) {
      const { allowed } = await ben.call('auth.can_i', {
        body: { action, object: { kind: 'experiment', id } },
      })
      expect(allowed, action).toBe(action === 'log:read')
    }
    expect(await refused(ben, `experiment retry ${id}`)).toContain('only ana or an admin')
    expect(await refused(ben, `experiment rerun ${id}`)).toContain('with your secrets')
  })

  it("lets no other user open or reopen the owner's jobs", async () => {
    await submit(all.ana, 'of-ana')
    await submit(ben, 'of-ben', { project: 'ana/paper' })
    await ok(all.ana, 'project share paper --with user:ben --level admin')
    await ok(all.admin, 'project share ana/paper --with user:mallory --old-jobs')
    await ok(ben, 'project share ana/paper --with user:mallory --jobs')
    expect(await seenBy(all.mallory)).toEqual(['of-ben'])

    await ok(all.admin, 'project share ana/paper --without user:ben')
    await ok(all.admin, 'project share ana/paper --with user:ben --level admin')
    expect(await seenBy(ben)).toEqual(['of-ben'])
    // Ben could not have revoked his share meanwhile.
    expect(await seenBy(all.mallory)).toEqual([])
  })

  it('needs options for an existing share, for jobs from before 0.6, and for the default project', async () => {
    await beforeUpgrade(async () => {
      const id = await finished(all.ana, 'old')
      propose({ type: 'workloads.archive', ids: [id] })
      await ok(all.ana, 'project share paper --with user:ben')
      expect(await refused(all.ana, 'project share paper --with user:ben --jobs')).toContain('upgraded')
    })
    await submit(all.ana, 'new')
    await submit(all.ana, 'unnamed', {})
    await ok(all.ana, 'project set default')
    for (const line of ['paper --with user:ben --level write', 'default --with user:ben'])
      expect(await ok(all.ana, `project share ${line}`)).toContain('none of your jobs')
    await ok(all.ana, 'project share paper --visibility everyone')
    expect(await seenBy(ben)).toEqual([])
    expect(await ok(all.ana, 'project share paper --with user:ben --jobs')).toContain('Not shared: 1 from')
    expect(await seenBy(ben)).toEqual(['new'])
    await ok(all.ana, 'project share paper --with user:ben --old-jobs')
    await ok(all.ana, 'project share default --with user:ben --jobs')
    expect(await seenBy(ben)).toEqual(['new', 'old', 'unnamed'])
    expect(await seenBy(all.mallory)).toEqual([])
  })

  it('opens no jobs with a token that has only the scopes of projects', async () => {
    await submit(all.ana, 'train')
    const token = world().apiToken('ana', { scopes: ['project:*'] })
    await ok({ token }, 'project share paper --with user:ben')
    expect(await refused({ token }, 'project share paper --with user:ben --jobs')).toContain(
      'experiment:share',
    )
    expect(await refused({ token }, 'project share paper --offer-to ben --yes')).toContain('experiment:share')
    expect(await seenBy(ben)).toEqual([])
  })

  // See https://github.com/Zipstack/unstract/pull/2234.
  it("follows a team's members", async () => {
    world().addTeam('lab', { ben: 'member' })
    const id = await finished(all.ana, 'train')
    propose({ type: 'workloads.archive', ids: [id] })
    await ok(all.ana, 'project share paper --with team:lab')
    expect([await seenBy(ben), await seenBy(all.mallory)]).toEqual([['train'], []])
    await ok(all.admin, 'team remove lab ben')
    expect(await seenBy(ben)).toEqual([])
  })

  // See https://github.com/mlflow/mlflow/issues/11591.
  it('ends with a deletion, also if the project comes back under the name of other jobs', async () => {
    await finished(all.ana, 'train')
    await finished(all.ana, 'private', { project: 'secret' })
    await ok(all.ana, 'project share paper --with user:ben')
    await ok(all.ana, 'project delete paper --yes')
    await ok(all.ana, 'project set paper')
    await ok(all.ana, 'trash restore paper --name secret')
    expect(await seenBy(ben)).toEqual([])
  })

  // See https://github.com/CenterForOpenScience/osf.io/issues/212.
  it("ends a colleague's watch when the access changes, and no other", async () => {
    await ok(all.ana, 'project share paper --with user:ben')
    const after = world().log.index
    const watch = new Watch(world().deps())
    await submit(all.ana, 'train')
    await ok(all.ana, 'project share paper --without user:ben')
    const resume = (user: string) => () =>
      watch.open(userActorOf(state(), user)!, { kinds: 'experiment', after }, AbortSignal.abort())
    expect(resume('ben')).toThrow('permissions have changed')
    expect(resume('mallory')).not.toThrow()
    watch.close()
  })

  it('includes a job whose script chooses the project, unless its spec names another or it had guests', async () => {
    await ok(all.ana, 'project share paper --with user:ben')
    for (const [name, more] of Object.entries({ script: {}, named: { project: 'other' }, guests: {} })) {
      const id = await submit(all.ana, name, more)
      if (name === 'guests') await ok(all.ana, `experiment share ${id} --with user:mallory --level write`)
      await asTask(world().run(id)[0], '/runs', { project: 'paper' })
    }
    expect((await ben.call('runs.search', { body: { projects: ['ana/paper'] } })).items).toHaveLength(3)
    expect(await seenBy(ben)).toEqual(['script'])
  })

  it('includes the children of a pipeline, unless they name another project', async () => {
    const steps = ['plain', 'private'].map((name) => ({ name, command: 'true' }))
    const { id: parent } = await all.ana.call('experiments.create', {
      body: { name: 'flow', type: 'pipeline', project: 'paper', steps },
    })
    for (const { name } of steps) {
      const spec = {
        name,
        type: 'script' as const,
        tags: [],
        roles: {},
        ...(name === 'private' && { project: 'other' }),
      }
      const end = { state: 'Succeeded', reason: null } as const
      propose({ type: 'flow.record', id: `exp-${name}`, parent, child: { name }, spec, end })
    }
    await ok(all.ana, 'project share paper --with user:ben')
    expect(await seenBy(ben)).toEqual(['flow', 'plain'])
  })

  it('does not quote a private job in the reason of a shared one', async () => {
    await ok(all.ana, 'project share paper --with user:ben')
    const first = await submit(all.ana, 'top-secret', { project: 'other' })
    const experiment = await submit(all.ana, 'next', { project: 'paper', after: [first] })
    const { reason } = await ben.call('experiments.get', { params: { experiment } })
    expect(reason?.message).toContain(first)
    expect(reason?.message).not.toContain('top-secret')
  })
})

describe('handing over a project', () => {
  it('moves the offered jobs only when the receiver accepts, and names what the receiver cannot read', async () => {
    await all.ana.call('datasets.put', {
      params: { dataset: 'cats' },
      body: { upload: world().uploadTree({ a: 'a' }, 'user:ana') },
    })
    const old = await beforeUpgrade(() => finished(all.ana, 'old'))
    const train = await finished(all.ana, 'train', { project: 'paper', datasets: ['cats'] })
    propose({ type: 'workloads.archive', ids: [train] })
    const others = [old, await submit(all.ana, 'busy'), await finished(all.ana, 'unnamed', {})]
    await ok(all.ana, 'project share paper --with user:mallory')
    expect(await ok(all.ana, 'project share paper --offer-to ben --yes')).toMatch(
      /ana\/cats.*ben cannot read it/,
    )
    expect([await ownerOf(train), await seenBy(ben)]).toEqual(['ana', []])
    expect(await ok(ben, 'project list')).toContain('offered to ben')
    expect(await refused(all.mallory, 'project share ana/paper --accept --yes')).toContain(
      'not offered to you',
    )

    const plan = await ok(ben, 'project share ana/paper --accept --yes')
    expect(plan).toMatch(/lose access to the jobs: user:mallory/)
    for (const id of others) expect([plan.includes(id), await ownerOf(id)]).toEqual([false, 'ana'])
    await submit(all.ana, 'afterwards')
    expect([await seenBy(ben, 'ana/paper'), await seenBy(all.mallory)]).toEqual([['train'], []])
    await ok(ben, 'project share ana/paper --with user:mallory --jobs')
    expect(await seenBy(all.mallory)).toEqual(['train'])
    expect(await ok(ben, 'project list')).not.toContain('offered')
  })

  it("refuses an offer by another user, of the default project, or out of the project's team", async () => {
    world().addTeam('lab', { ana: 'member' })
    await ok(all.ana, 'project set ours --team lab')
    await ok(all.ana, 'project set default')
    await ok(all.ana, 'project share paper --with user:mallory --level admin')
    const offer = (user: Member, line: string) => refused(user, `project share ${line} --yes`)
    expect(await offer(all.mallory, 'ana/paper --offer-to mallory')).toContain('only its owner')
    expect(await offer(all.ana, 'default --offer-to ben')).toContain('--jobs')
    expect(await offer(all.ana, 'ours --offer-to ben')).toContain('ben is not a member')
    expect(await offer(all.ana, 'paper --offer-to nobody')).toContain('nobody')
  })

  it('refuses to end a share that does not exist', async () => {
    await ok(all.ana, 'project share paper --with user:ben')
    expect(await refused(all.ana, 'project share paper --without user:bne')).toContain(
      'The shares are: user:ben',
    )
  })

  it.for([
    ['ana', '--cancel-offer'],
    ['ben', '--cancel-offer'],
    ['ana', '--without user:ben'],
  ] as const)('ends an offer when %s uses %s', async ([user, options]) => {
    await ok(all.ana, 'project share paper --offer-to ben --yes')
    await ok(user === 'ana' ? all.ana : ben, `project share ana/paper ${options}`)
    await ok(all.ana, 'project share paper --with user:ben')
    expect(await refused(ben, 'project share ana/paper --accept --yes')).toContain('not offered to you')
  })

  it("lists the job of each run in an admin's plan, and opens none through the receiver's earlier share", async () => {
    const logged = (name: string, more: object) =>
      beforeUpgrade(async () => {
        const id = await submit(all.ana, name, more)
        await asTask(world().run(id)[0], '/runs', { project: 'paper' })
        world().finish(`${id}-worker-0`)
        return id
      })
    const ids = [
      await logged('script', {}),
      await logged('named', { project: 'other' }),
      await finished(all.ana, 'train'),
    ]
    await ok(all.ana, 'project share paper --with user:ben --level admin')
    await ok(ben, 'project share ana/paper --with user:mallory --old-jobs')
    const plan = await ok(all.admin, 'admin hand-over project ana/paper --to ben --yes')
    for (const id of ids) expect(plan).toContain(id)
    expect(await Promise.all(ids.map(ownerOf))).toEqual(['ben', 'ana', 'ben'])
    expect(await seenBy(all.mallory)).toEqual([])
  })
})
