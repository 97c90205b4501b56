import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import type { Experiment, ExperimentInput } from '../../contract/index.ts'
import { faketime, needs } from '../setup/needs.ts'
import { eventually, Lab } from './lab.ts'
import { sharedLab } from './shared-lab.ts'

let lab: Lab | undefined
afterEach(async () => {
  await lab?.stop()
  lab = undefined
})

const shell = (name: string, script: string, more: Partial<ExperimentInput> = {}): ExperimentInput => ({
  name,
  command: ['sh', '-c', script],
  resources: 'cpu=0.5, memory=64Mi',
  ...more,
})
/** Returns a script that exits on SIGTERM. `sleep` runs in the background, so that the trap fires at once. */
const exitOnSigterm = (onTerm: string) => `trap '${onTerm}; exit 0' TERM; sleep 600 & wait`

const running = (experiment: Experiment) => experiment.tasks.every(({ state }) => state === 'Running')
const eventCodes = async (cluster: Lab, id: string) => {
  const { items } = await cluster.client().call('experiments.events', { params: { experiment: id } })
  return items.map(({ code }) => code)
}

describe('task failures', () => {
  const cluster = sharedLab({ agents: 1 })

  it('retries a failed task with exponential backoff and retains the log of each attempt', async () => {
    const testLab = await cluster()
    const script = 'echo attempt $SUBMARINE_ATTEMPT; [ $SUBMARINE_ATTEMPT = 3 ]'
    const retries = { limit: 3, backoff: 1, max_backoff: 60 }
    const { id } = await testLab.submit(shell('again', script, { retries }))
    const { state, tasks } = await testLab.ended(id)
    expect(state).toBe('Succeeded')
    const [task] = tasks
    expect(task).toMatchObject({ attempt: 3, retried: 2, exit_code: 0 })
    expect(task?.past).toMatchObject([
      { attempt: 1, exit_code: 1, reason: { code: 'exit_code' } },
      { attempt: 2, exit_code: 1, reason: { code: 'exit_code' } },
    ])
    const { items } = await testLab.client().call('experiments.events', { params: { experiment: id } })
    const times = (code: string) => items.filter((e) => e.code === code).map((e) => Date.parse(e.at))
    const queued = times('task.queued')
    const placed = times('task.placed').slice(1)
    // The second delay is twice the first.
    expect(queued.map((at, n) => (placed[n] ?? 0) - at >= 1000 * 2 ** n)).toEqual([true, true])
    for (const attempt of [1, 2, 3])
      expect(await testLab.logOf(id, { attempt })).toEqual([`attempt ${attempt}`])
  })

  it("fails a pipeline and registers no model when the first line of a step's command fails", async () => {
    const testLab = await cluster()
    const steps = [
      { name: 'check', command: 'sh -c "exit 1"\necho weights > model.pt' },
      { name: 'register', type: 'register', model: 'champion', from: 'check' },
    ]
    const body = { name: 'gate', resources: 'cpu=0.5, memory=64Mi', steps }
    const { id } = await testLab.client().call('experiments.create', { body })
    expect((await testLab.ended(id)).state).toBe('Failed')
    expect((await testLab.client().call('models.list', {})).items).toEqual([])
  })

  it('restarts all tasks of a gang when one of them fails', async () => {
    const testLab = await cluster()
    const script = '[ $SUBMARINE_ATTEMPT = 2 ] && exit 0; [ $SUBMARINE_INDEX = 1 ] && exit 9; exec sleep 600'
    const roles = { worker: { replicas: 3 } }
    const { id } = await testLab.submit(
      shell('gang', script, { roles, retries: { limit: 1, backoff: 0 }, grace: 1 }),
    )
    const { state, tasks } = await testLab.ended(id)
    expect(state).toBe('Succeeded')
    expect(tasks.map(({ attempt, retried }) => [attempt, retried])).toEqual([
      [2, 1],
      [2, 1],
      [2, 1],
    ])
    expect(tasks.map(({ past }) => past?.[0]?.reason?.code)).toEqual([
      'peer_retried',
      'exit_code',
      'peer_retried',
    ])
  })
})

describe('task arrays', () => {
  it('runs all tasks of a job array within its concurrency limit, and fails the job if one fails', async () => {
    const testLab = (lab = await Lab.start({ agents: 1, cpu: 8 }))
    const script = 'echo $SUBMARINE_ARRAY_INDEX; sleep 0.3; [ $SUBMARINE_ARRAY_INDEX != 12 ]'
    const { id } = await testLab.submit(shell('array', script, { array: '10-15%2' }))
    let maxConcurrent = 0
    const { state, reason, tasks } = await testLab.until(id, (now) => {
      maxConcurrent = Math.max(
        maxConcurrent,
        now.tasks.filter((t) => t.state === 'Starting' || (t.state === 'Running' && !t.saving)).length,
      )
      return now.state === 'Failed' || now.state === 'Succeeded'
    })
    expect(maxConcurrent).toBeLessThanOrEqual(2)
    expect([state, reason?.code]).toEqual(['Failed', 'exit_code'])
    expect(tasks.map((task) => [task.array_index, task.state])).toEqual([
      [10, 'Succeeded'],
      [11, 'Succeeded'],
      [12, 'Failed'],
      [13, 'Succeeded'],
      [14, 'Succeeded'],
      [15, 'Succeeded'],
    ])
    expect((await testLab.logOf(id)).toSorted()).toEqual(['10', '11', '12', '13', '14', '15'])
  })
})

describe('node maintenance', () => {
  it('moves tasks off a drained node and schedules nothing there until it is uncordoned', async () => {
    const testLab = (lab = await Lab.start())
    const client = testLab.client()
    const { id } = await testLab.submit(shell('moves', exitOnSigterm('echo saved'), { grace: 20 }))
    const before = await testLab.until(id, running)
    const from = testLab.agentOf(before.tasks[0]?.node ?? null)
    await testLab.until(id, running)
    const params = { node: from.name }
    const drained = await client.call('nodes.drain', { params, body: { reason: 'new fans' } })
    expect(drained.cordon).toMatchObject({ by: 'admin', reason: 'new fans', drain: { grace_seconds: null } })
    const after = await testLab.until(id, (now) => running(now) && now.tasks[0]?.attempt === 2)
    expect(after.tasks[0]?.node).not.toBe(from.node)
    expect(after.tasks[0]).toMatchObject({ retried: 0, past: [{ attempt: 1, reason: { code: 'drained' } }] })
    expect(await testLab.logOf(id, { attempt: 1 })).toEqual(['saved'])
    await eventually('the node.drained event is recorded', async () => {
      const { items } = await client.call('events.list', {})
      return items.some(({ code, subject }) => code === 'node.drained' && subject.id === from.node)
    })
    // This gang needs all three nodes, so it stays queued until the node is uncordoned.
    const full = shell('full', 'sleep 600', {
      resources: 'cpu=1.5, memory=64Mi',
      roles: { worker: { replicas: 3 } },
    })
    const waiting = await testLab.submit(full)
    await testLab.until(waiting.id, ({ state }) => state === 'Queued')
    await client.call('nodes.uncordon', { params })
    const placed = await testLab.until(waiting.id, running)
    expect(placed.tasks.map(({ node }) => node)).toContain(from.node)
  })

  it('renames and labels a node, and demotes it to a Raft learner before a power-off', async () => {
    const testLab = (lab = await Lab.start({ agents: 4 }))
    const client = testLab.client()
    const leader = await testLab.leader()
    const params = { node: leader.node }
    const body = { name: 'old-box', labels: { zone: 'a', gone: null } }
    expect(await client.call('nodes.edit', { params, body })).toMatchObject({
      name: 'old-box',
      labels: { zone: 'a' },
    })
    const taken = testLab.agents.find((agent) => agent !== leader)?.name
    await expect(client.call('nodes.edit', { params, body: { name: taken } })).rejects.toMatchObject({
      code: 'already_exists',
    })
    await client.call('nodes.drain', { params: { node: 'old-box' }, body: { power_off: true } })
    await eventually('another node leads and the drained node is a learner', async () => {
      const { leader: now, members } = await client.call('cluster.get', {})
      const roles = members
        .map(({ node, role }) => `${node === leader.node ? 'it' : 'other'} ${role}`)
        .toSorted()
      return (
        now !== null &&
        now !== leader.node &&
        roles.join() === 'it learner,other voter,other voter,other voter'
      )
    })
    await leader.kill()
    await client.call('nodes.get', { params: { node: leader.node } })
  })
})

describe('preemption', needs.faketime, () => {
  it('preempts a low-priority task, which saves a checkpoint on SIGTERM and resumes later', async () => {
    const clock = join(tmpdir(), `submarine-clock-${process.pid}`)
    await writeFile(clock, '+0')
    const fake = {
      LD_PRELOAD: faketime,
      FAKETIME_TIMESTAMP_FILE: clock,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    }
    const testLab = (lab = await Lab.start({ agents: 1, cpu: 1, env: fake }))
    const script = `echo have $(cat "$SUBMARINE_OUTPUT/step" 2>/dev/null); ${exitOnSigterm('echo 7 > "$SUBMARINE_OUTPUT/step"')}`
    const low = shell('low', script, { resources: 'cpu=1, memory=64Mi', priority: 'low', grace: 20 })
    const victim = await testLab.submit(low)
    await testLab.until(victim.id, running)
    // A task that has just started is protected from preemption.
    await writeFile(clock, '+11m')
    const high = shell('high', 'echo mine', { resources: 'cpu=1, memory=64Mi', priority: 'high' })
    const { id } = await testLab.submit(high)
    expect((await testLab.ended(id)).state).toBe('Succeeded')
    const resumed = await testLab.until(victim.id, (now) => running(now) && now.tasks[0]?.attempt === 2)
    expect(resumed.tasks[0]).toMatchObject({ retried: 0, past: [{ reason: { code: 'preempted' } }] })
    expect(await eventCodes(testLab, victim.id)).toContain('experiment.preempted')
    await eventually('the task resumes from its checkpoint', async () =>
      (await testLab.logOf(victim.id, { attempt: 2 })).includes('have 7'),
    )
  })
})
