import { beforeEach, expect, it } from 'vitest'
import type { Sharing } from '../../contract/index.ts'
import { openAiVariables } from '../../contract/serving/task-key.ts'
import { admin } from '../api/testing/world.ts'
import { sha256Of } from '../pki/crypto/seal.ts'
import type { WorkloadRow } from '../state/state.ts'
import { Rig } from './testing/rig.ts'
import { newToken } from '../node/attempt/records.ts'

let rig: Rig
let jobs = 0
beforeEach(async () => {
  rig = await Rig.start()
  rig.world.addTeam('bio', { ana: 'member', ben: 'member' })
  rig.endpoint('ana/own')
  rig.endpoint('ben/own')
  rig.endpoint('ben/team', { team: 'bio', visibility: 'team' })
  rig.endpoint('ben/open', { visibility: 'everyone' })
})

/** Starts a job of `ana` that may call endpoints, and returns its token. `row` changes its workload. */
function job(more: Parameters<Rig['world']['submit']>[1] = {}, row: Partial<WorkloadRow> = {}): string {
  const id = `exp-${++jobs}`
  const token = newToken()
  const [task = ''] = rig.world.submit(id, { owner: 'ana', ...more })
  rig.world.run(id)
  rig.change(({ tasks, workloads }) => ({
    tasks: tasks.update(task, (one) => one && { ...one, token_sha256: sha256Of(token) }),
    workloads: workloads.update(
      id,
      (one) => one && { ...one, spec: { ...one.spec, call_endpoints: true }, ...row },
    ),
  }))
  return token
}

async function modelsOf(token: string): Promise<string[]> {
  const { data } = (await (await rig.fetch('/v1/models', { as: token })).json()) as { data: { id: string }[] }
  return data.map(({ id }) => id).sort()
}

it("lets a task call with its OpenAI variables, and charges the task's owner", async () => {
  const token = job()
  const replica = await rig.replica('ana/own')
  const { OPENAI_BASE_URL: url = '', OPENAI_API_KEY: key = '' } = openAiVariables('', token)
  const call = async (base: string, as: string) =>
    (await rig.fetch(`${base}/embeddings`, { as, json: { model: 'own' } })).status
  expect([await call(url, key), await call(url, token), await call('/v1', token)]).toEqual([200, 200, 200])
  expect(rig.metered.map(({ user }) => user)).toEqual(['ana', 'ana', 'ana'])
  expect(replica.requests[0]).toMatchObject({ url: '/v1/embeddings', headers: { 'submarine-user': 'ana' } })
  expect([await call('/v1', key), await call(url, 'sk-own')]).toEqual([401, 401])
})

it('names the option when it refuses a task without it', async () => {
  rig.world.submit('exp-plain', { owner: 'ana' })
  const response = await rig.fetch('/v1/models', { as: rig.world.run('exp-plain')[0] ?? '' })
  expect([response.status, await response.text()]).toEqual([403, expect.stringContaining('--call-endpoints')])
})

it("gives a private job its owner's endpoints, but an admin's job no admin rights", async () => {
  expect(await modelsOf(job())).toEqual(['ana/own', 'ben/open', 'ben/team'])
  expect(await modelsOf(job({ owner: 'admin' }))).toEqual(['ben/open'])
})

it('keeps private endpoints from a workload in which other users can run code', async () => {
  expect(await modelsOf(job({ team: 'bio' }))).toEqual(['ben/open', 'ben/team'])
  const sharing: Sharing = { visibility: 'private', shares: [{ with: 'user:ben', level: 'write' }] }
  expect(await modelsOf(job({ sharing }))).toEqual(['ben/open'])
  expect(await modelsOf(job({}, { had_guests: true }))).toEqual(['ben/open'])
  const replica = job({}, { replica: { endpoint: 'ana/own', revision: 1 } })
  expect(await modelsOf(replica)).toContain('ana/own')
  rig.change(({ resources }) => ({
    resources: resources.update('endpoint:ana/own', (row) => row && { ...row, sharing }),
  }))
  const refused = await rig.fetch('/endpoints/ana/own/', { as: replica })
  expect([refused.status, await refused.text()]).toEqual([404, expect.stringContaining('shared or team')])
})

it("ends a task's open call when its owner is disabled", async () => {
  const token = job()
  const replica = await rig.replica('ana/own', () => undefined)
  const response = rig.fetch('/endpoints/ana/own/', { as: token })
  await expect.poll(() => replica.requests.length).toBe(1)
  rig.world.log.propose({ type: 'user.edit', name: 'ana', change: { disabled: true } }, admin)
  expect((await response).status).toBe(403)
})
