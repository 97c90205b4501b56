import { beforeEach, describe, expect, it, vi } from 'vitest'
import { admin } from '../../agent/api/testing/world.ts'
import { batchesAfter, trackingOf } from '../../agent/state/tracking/rules.ts'
import { uidOf } from '../../agent/state/users/user-ids.ts'
import { purgeRuns } from '../../agent/tracking/maintenance.ts'
import { runCli } from '../../cli/testing/run-cli.ts'
import { withMembers } from './isolation/members.ts'

type User = 'admin' | 'ana' | 'mallory'
const all = withMembers()
const world = () => all.served.world
const state = () => world().log.state
const cli = (user: User, line: string) =>
  runCli(line.split(' '), { env: { SUBMARINE_ADDRESS: all.served.origin, SUBMARINE_TOKEN: all[user].token } })
const createRun = async (user: User) => {
  const { id } = await all[user].call('runs.create', { body: { project: 'ana/vision' } })
  return (await all[user].call('runs.edit', { params: { run: id }, body: { status: 'FINISHED' } })).id
}

/** Returns a run after the leader's clean-up. */
async function runAfterPurge(user: User, run: string) {
  await purgeRuns(world().cluster, all.served.services.mlflow.deps.tracking)
  return all[user].call('runs.get', { params: { run } })
}

describe('user delete', () => {
  it('retains shared runs, jobs and the UID, and ends logins and sessions', async () => {
    const run = await createRun('ana')
    await cli('ana', 'project share vision --with user:mallory --level read')
    world().addSession('ana', 'lab')
    world().submit('exp-1', { owner: 'ana' })
    const uid = uidOf(state(), 'ana')
    expect(await cli('admin', 'user delete ana --yes')).toMatchObject({ code: 0 })
    expect(await runAfterPurge('mallory', run)).toMatchObject({ owner: 'ana' })
    expect(['ses-lab', 'exp-1'].map((id) => state().workloads.get(id)?.stop_requested)).toEqual([true, false])
    expect(uidOf(state(), 'ana')).toBe(uid)
    await expect(all.ana.call('me.get', {})).rejects.toMatchObject({ code: 'unauthenticated' })
    expect(await cli('admin', 'project delete ana/vision --yes')).toMatchObject({ code: 0 })
  })
})

it('never deletes a whole experiment because of an empty or unquoted pattern', async () => {
  for (const id of ['job', 'b']) {
    world().submit(id, { owner: 'ana' })
    world().run(id)
    world().finish(`${id}-worker-0`, { artifacts: world().keep({ a: '1', b: '2', c: '3' }) })
  }
  for (const options of [
    '--path',
    '--path ',
    '--path=',
    '--path --yes',
    '--path /*',
    '--task ',
    '--keep-best 1',
  ])
    expect((await cli('ana', `experiment delete job ${options}`)).code, options).not.toBe(0)
  expect((await cli('ana', 'experiment delete job --path a b')).stdout).toBe('Deleted 2 files of job.\n')
  expect([...state().trash.values()]).toMatchObject([{ kind: 'outputs', name: 'job', detail: 'a, b' }])
})

describe('the name of an experiment', () => {
  beforeEach(() => {
    world().submit('exp-ana', { name: 'baseline', owner: 'ana' })
    world().run('exp-ana')
  })

  it("does not delete a member's experiment when an admin repeats the command", async () => {
    world().finish('exp-ana-worker-0')
    world().submit('exp-admin', { name: 'baseline' })
    await cli('admin', 'stop baseline')
    expect(await cli('admin', 'experiment delete baseline --yes')).toMatchObject({ code: 0 })
    expect((await cli('admin', 'experiment delete baseline --yes')).stderr).toContain('use its ID: exp-ana')
    expect(await cli('admin', 'experiment get baseline')).toMatchObject({ code: 0 })
    expect(await cli('admin', 'experiment delete exp-ana --yes')).toMatchObject({ code: 0 })
  })

  it.each([
    'stop baseline',
    'experiment edit baseline --description x',
    'experiment extend baseline 1h',
    'experiment pin baseline',
    'experiment share baseline --with user:mallory --level read',
    'experiment rerun baseline',
    'exec baseline -- true',
    'attach baseline',
    'run --no-upload --detach --input baseline:in -- true',
  ])("never means another user's in `%s`", async (line) => {
    expect((await cli('admin', line)).stderr).toMatch(/you have no experiment named baseline/i)
  })
})

describe('project delete', () => {
  beforeEach(async () => {
    world().addTeam('lab', { ana: 'admin', mallory: 'member' })
    await cli('ana', 'project set vision --team lab')
    await createRun('ana')
  })

  it("refuses MLflow's deletion of an experiment with a teammate's run", async () => {
    await createRun('mallory')
    const { number } = await all.ana.call('projects.get', { params: { project: 'vision' } })
    const answer = await all.served.fetch('/mlflow/api/2.0/mlflow/experiments/delete', {
      method: 'POST',
      headers: { authorization: `Bearer ${all.ana.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ experiment_id: String(number) }),
    })
    expect([answer.status, await answer.text()]).toEqual([
      400,
      expect.stringContaining('in use by user mallory'),
    ])
  })

  it('refuses if a run was created after the check', async () => {
    const runs_checked = trackingOf(state()).last
    await createRun('mallory')
    const command = { type: 'resource.delete', kind: 'project', id: 'ana/vision', runs_checked } as const
    await expect(world().cluster.propose(command, admin)).rejects.toThrow('new run')
  })

  it('retains a run that a node forwards after the deletion', async () => {
    const id = 'f'.repeat(32)
    const writes = batchesAfter(state(), 0)
      .flatMap((batch) => batch.writes)
      .flatMap((write) =>
        write.type === 'create' ? { ...write, run: { ...write.run, id, owner: 'mallory' } } : [],
      )
    await cli('ana', 'project delete vision')
    const spool = { node: 'node-2', after: 0, through: 1 }
    await world().cluster.propose({ type: 'tracking.append', writes, bytes: 1, spool }, { kind: 'system' })
    expect(await runAfterPurge('mallory', id)).toMatchObject({ project: 'mallory/recovered-runs' })
  })
})

it("lets a member read only her own runs in a teammate's project after `team delete`", async () => {
  world().addTeam('lab', { ana: 'member', mallory: 'member' })
  await cli('ana', 'project set vision --team lab')
  const other = await createRun('ana')
  const own = await createRun('mallory')
  const found = async () => (await all.mallory.call('runs.search', { body: {} })).items.map(({ id }) => id)
  world().log.propose({ type: 'team.member', team: 'lab', user: 'mallory', role: null }, admin)
  expect(await found()).toEqual([])
  world().addTeam('lab', { mallory: 'member' })
  world().log.propose({ type: 'team.delete', name: 'lab' }, admin)
  expect(await found()).toEqual([own])
  expect(await runAfterPurge('mallory', own)).toMatchObject({ owner: 'mallory' })
  await expect(runAfterPurge('mallory', other)).rejects.toMatchObject({ code: 'not_found' })
})

describe('node remove', () => {
  beforeEach(() => {
    const ready = { liveness: 'ready', silent_ms: 0, usage: null } as const
    vi.spyOn(world().cluster.peers, 'liveness').mockReturnValue(new Map(state().nodes.map(() => ready)))
  })
  const cutOff = () =>
    world().log.propose({ type: 'node.liveness', node: 'node-3', unreachable: true, silent_ms: 0 }, admin)

  it.each([false, true])('names the job of a node that was cut off (confirmed down: %s)', async (isDown) => {
    world().submit('exp-1')
    world().run('exp-1', 'node-3')
    cutOff()
    if (isDown) world().log.propose({ type: 'node.confirm_down', node: 'node-3' }, admin)
    const { stderr } = await cli('admin', 'node remove host-3 --yes')
    expect(stderr).toMatch(/Not safe to remove: .*exp-1-worker-0/)
    expect(stderr).not.toContain('is safe')
    expect(state().nodes.has('node-3')).toBe(true)
    expect(await cli('admin', 'node remove host-3 --yes --force')).toMatchObject({ code: 0 })
  })

  it('calls the data of an idle node safe only if the node responds', async () => {
    expect((await cli('admin', 'node remove host-1')).stderr).toContain('Stored data is safe')
    cutOff()
    const { code, stderr } = await cli('admin', 'node remove host-3 --yes')
    expect([code, stderr]).toEqual([0, expect.stringContaining('does not respond')])
    expect(stderr).not.toContain('is safe')
  })
})
