import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import type { DeletionPlan } from '../../contract/data/deletion.ts'
import { planText } from '../output/deletion-plan.ts'
import { runCli } from '../testing/run-cli.ts'

let served: Served
const cli = (user: string, line: string, ...answers: string[]) =>
  runCli(line.split(' '), {
    env: { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn(user) },
    ...(answers.length > 0 && { answers }),
  })
const exists = (id: string) => served.world.log.state.resources.has(`volume:${id}`)
const trashOwners = () => [...served.world.log.state.trash.values()].map(({ owner }) => owner)

beforeEach(async () => {
  served = await serve()
  onTestFinished(() => served.close())
  const { world } = served
  world.addUser('ana')
  await cli('ana', 'volume set data --size 1Gi')
})

describe('deleting with the CLI', () => {
  it('shows the plan before it asks, and prints a command that undoes the deletion', async () => {
    const { stdout, stderr } = await cli('ana', 'volume delete data', 'y')
    expect(stderr).toMatch(/data +ana .*move to trash.*restored until.*Delete volume data\? \[y\/N\]/s)
    expect([stdout, exists('ana/data')]).toEqual(['Deleted volume data.\n', false])
    const [, undo = ''] = /run: submarine (.*)/.exec(stderr) ?? []
    await cli('ana', 'volume set data --size 1Gi')
    expect(await cli('ana', undo)).toMatchObject({ code: 5 })
    await cli('ana', `${undo} --name old`)
    expect(exists('ana/old')).toBe(true)
  })

  it('deletes nothing in a dry run, after a no, or if one name is missing or empty', async () => {
    const { stdout } = await cli('ana', 'volume delete data --dry-run --yes -o json')
    expect(JSON.parse(stdout)).toMatchObject({ objects: [{ owner: 'ana', action: 'trash' }], trash: [] })
    expect(await cli('ana', 'volume delete data', 'n')).toMatchObject({ code: 1 })
    expect(await cli('ana', 'volume delete data old.txt')).toMatchObject({ code: 3 })
    expect(await cli('ana', 'volume delete data ')).toMatchObject({ code: 2 })
    expect(exists('ana/data')).toBe(true)
  })

  it("needs --yes for another user's work without a terminal", async () => {
    expect((await cli('admin', 'volume delete ana/data')).stderr).toContain(
      'work of ana requires confirmation',
    )
    expect(await cli('admin', 'volume delete ana/data --yes --permanent')).toMatchObject({ code: 0 })
    expect([exists('ana/data'), trashOwners()]).toEqual([false, []])
  })

  it('does not delete an object that was replaced after the plan was shown', async () => {
    const { deletions } = served.services
    vi.spyOn(deletions, 'create').mockImplementationOnce(async (actor, request) => {
      const plan = await deletions.create(actor, request)
      await cli('ana', 'volume delete data')
      await cli('ana', 'volume set data --size 1Gi')
      return plan
    })
    expect((await cli('ana', 'volume delete data --yes')).stderr).toContain('the plan has changed')
    expect(exists('ana/data')).toBe(true)
  })

  it('refuses an object in use without asking, and asks with --force', async () => {
    await cli('ana', 'run --no-upload --detach --name train --volume data:/data -- true')
    const refused = await cli('ana', 'volume delete data', 'y')
    expect(refused).toMatchObject({ code: 5, stderr: expect.stringMatching(/train.*needs --force/) })
    expect(refused.stderr).not.toContain('[y/N]')
    expect((await cli('ana', 'volume delete data --force', 'y')).stderr).toMatch(/will fail.*\[y\/N\]/s)
    expect(exists('ana/data')).toBe(false)
  })

  it('lets no name hide or add a line of the plan', () => {
    const textWith = (name: string) => {
      const named = { kind: 'run', name, owner: name }
      const plan: DeletionPlan = {
        digest: '',
        objects: [{ ...named, id: 'r1', count: 1, bytes: 1, action: 'delete' }],
        dependants: [{ ...named, target: name, reason: 'uses', blocks: true, can_force: true }],
        freed: { quota: [{ user: name, bytes: 1 }], disk: null },
        restorable_until: null,
        trash: [],
      }
      return planText(plan, false)
    }
    expect(textWith('a\u001b[8m\u001b[2J\nb\rc\u202ed')).toBe(textWith('a b c d'))
  })
})

describe('the trash in the CLI', () => {
  it("empties only an admin's own entries by default, and succeeds if there are none", async () => {
    await cli('admin', 'volume set data --size 1Gi')
    await cli('admin', 'volume delete data ana/data --yes')
    expect((await cli('ana', 'trash list')).stdout).toMatch(/^ID.*\n\S+ +volume +data +ana .* by admin .*\n$/)
    expect(await cli('admin', 'trash empty')).toMatchObject({ code: 2 })
    expect((await cli('admin', 'trash empty -y')).stdout).toBe('Deleted 1 entry from the trash.\n')
    expect(await cli('admin', 'trash empty -y')).toMatchObject({
      code: 0,
      stdout: 'Nothing to delete.\n',
      stderr: expect.stringContaining('add --all'),
    })
    expect(trashOwners()).toEqual(['ana'])
    await cli('admin', 'trash empty --all', 'y')
    expect(trashOwners()).toEqual([])
  })

  it('sets the duration with the retention rules', async () => {
    expect((await cli('admin', 'storage retention set trash --max-age 14d')).stdout).toMatch(/trash +14d/)
    expect(await cli('admin', 'storage retention set trash --max-age none')).toMatchObject({ code: 2 })
  })
})
