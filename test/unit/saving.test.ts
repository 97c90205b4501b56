import { Map as ImmutableMap } from 'immutable'
import { beforeEach, expect, it } from 'vitest'
import { liveSeenBy } from '../../agent/api/access/redact.ts'
import { experimentView } from '../../agent/api/views.ts'
import type { NodeLiveness } from '../../agent/cluster-interface/cluster.ts'
import { because } from '../../agent/cluster/testing/reasons.ts'
import {
  cluster,
  GiB,
  hour,
  placement,
  type Replica,
  submission,
} from '../../agent/cluster/testing/replica.ts'
import { drainController } from '../../agent/controllers/drains.ts'
import { lossesDue } from '../../agent/controllers/node-watch/losses.ts'
import { freeSlots } from '../../agent/kinds/flow/sweep.ts'
import { TransferMeter } from '../../agent/node/host/transfer-meter.ts'
import { ClusterIndex, finish } from '../../agent/scheduler/cluster-index.ts'
import { planSteps } from '../../agent/scheduler/plan.ts'
import { calm } from '../../agent/scheduler/surroundings.ts'
import { begin, pass } from '../../agent/scheduler/testing/pass.ts'
import type { TaskReport } from '../../agent/state/commands.ts'
import { usageOf } from '../../agent/state/scheduling/allocations.ts'
import { monthUseOf } from '../../agent/state/quotas/budget.ts'
import { experimentDetails } from '../../cli/output/describe.ts'
import { experimentTable } from '../../cli/output/experiment-table.ts'
import { RunStatus } from '../../cli/output/run-status.ts'
import type { Terminal } from '../../cli/terminal.ts'
import { type Client, summaryOf } from '../../contract/index.ts'
import { render } from '../../contract/messages/cluster.ts'

let lab: Replica
beforeEach(() => void (lab = cluster([1, 0])))

const first = 'first-worker-0'
const retries = { limit: 1, backoff_seconds: 0, max_backoff_seconds: 0 }
const task = (id = first) => lab.state.tasks.get(id)
const exit = (state: TaskReport['state'] = 'Succeeded', id = first) =>
  lab.report(id, state, { early: true, saving: true, finished_at: lab.at })
const lose = () =>
  lab.do({ type: 'task.lost', task: first, attempt: 1, reason: because('node_lost', 'Lost.') })
const view = (live?: Map<string, NodeLiveness>) =>
  experimentView(lab.state, lab.state.workloads.get('first')!, live)

/** Runs a job on the only GPU for an hour. */
function train(spec: Parameters<typeof submission>[1] = {}, id = 'first'): void {
  lab.do(submission(id, { gpu: 1, ...spec }))
  expect(pass(lab).placed).toEqual([id])
  begin(lab, id)
  lab.now += hour
}

it('frees everything but the disk at the exit, also in the quotas', () => {
  const all = { gpu: 1, cpu: 64, memory: 256 * GiB }
  lab.do({ type: 'quota.put', subject: 'user:ana', change: { limits: { gpu: 1, running: 1 } } })
  train({ ...all, disk: 60 * GiB })
  lab.do(submission('next', all))
  expect(pass(lab).placed).toEqual([])
  exit()
  for (const tasks of [lab.state.tasks, ImmutableMap(lab.state.tasks.toArray())])
    expect(usageOf({ ...lab.state, tasks }, 'user:ana')).toMatchObject({
      gpu: 0,
      cpu: 0,
      memory: 0,
      disk: 60 * GiB,
      running: 0,
    })
  expect(pass(lab).placed).toEqual(['next'])
  lab.end('next', 0)
  lab.do(submission('large', { gpu: 1, disk: 60 * GiB }))
  expect(pass(lab).placed).toEqual([])
  lab.end('first', 0)
  expect(pass(lab).placed).toEqual(['large'])
})

it.each([
  ['Succeeded', 0],
  ['Failed', 3600],
] as const)('charges a job that ends as %s once, and only until its exit', (state, wasted_gpu_seconds) => {
  train()
  exit()
  const { shares } = lab.state
  lab.now += hour
  exit()
  lab.report(first, 'Running')
  expect(task()).toMatchObject({ state: 'Running', reason: { code: 'saving' } })
  expect(monthUseOf(lab.state, 'user:ana', lab.now).gpu_hours).toBe(1)
  lab.end('first', hour, state)
  expect([...lab.state.ledger.values()]).toMatchObject([
    { attempts: 1, gpu_seconds: 3600, wasted_gpu_seconds },
  ])
  expect(lab.state.shares).toBe(shares)
})

it('starts a preemptor while its victim is saving, and requeues the victim afterwards', () => {
  train({ priority: 'low' })
  lab.submit('urgent', { gpu: 1, priority: 'high' })
  expect(pass(lab).left).toEqual(['first'])
  exit('Stopped')
  expect(pass(lab).placed).toEqual(['urgent'])
  lab.end('first', 0, 'Stopped')
  expect(task()).toMatchObject({ state: 'Queued', saving: null, resources: { gpu: 1 } })
})

it('retries a failed job only after its save', () => {
  train({ retries })
  exit('Failed')
  expect(pass(lab).placed).toEqual([])
  lab.end('first', 0, 'Failed')
  expect(pass(lab).placed).toEqual(['first'])
})

it("starts an array's next task while the last one is saving", () => {
  train({ replicas: 2, array: { indices: [0, 1], limit: 1 } })
  exit()
  expect(pass(lab).placed).toEqual(['first'])
})

it.each([
  ['grid', 'Succeeded', 1],
  ['random', 'Succeeded', 1],
  ['random', 'Failed', 0],
  ['tpe', 'Succeeded', 0],
] as const)(
  'a %s sweep whose only trial has %s and is saving can start %i more',
  (algorithm, state, free) => {
    const slots = (...ids: string[]) =>
      freeSlots(
        lab.state,
        { algorithm, trials: 5, parallel: 1 } as never,
        ids.map((name) => ({ ...lab.state.workloads.get(name), child: { name } }) as never),
      )
    train({ retries })
    expect(slots('first')).toBe(0)
    exit(state)
    expect(slots('first')).toBe(free)
    lab.do(submission('next', { gpu: 1 }))
    lose()
    expect(slots('first', 'next')).toBe(0)
  },
)

it('does not let a distributed job succeed if a rank is lost during its save', () => {
  train({ type: 'distributed-pytorch', owner: 'admin', gpu: 0, replicas: 2 })
  exit()
  exit('Succeeded', 'first-worker-1')
  lab.report('first-worker-1', 'Succeeded')
  lose()
  expect(view().state).toBe('Failed')
})

it('lets a drain wait for a save beyond its deadline', () => {
  train()
  exit()
  lab.do({
    type: 'node.drain',
    node: 'node-1',
    reason: '',
    deadline: lab.at,
    grace_seconds: null,
    power_off: false,
  })
  expect(drainController.reconcile(lab.state, 'node-1', lab.now + hour)).toEqual({ commands: [] })
  expect(lab.events).not.toContain('node.drained')
  lab.end('first', hour)
  expect(lab.events).toContain('node.drained')
})

it.each([{ kind: 'replace-now' }, { kind: 'lease', seconds: 60 }] as const)(
  'waits ten minutes for a node that is saving, despite the loss policy %j',
  (loss_policy) => {
    const lostAfter = (minutes: number) => {
      const node = { liveness: 'unreachable', silent_ms: minutes * 60_000, usage: null } as const
      return lossesDue(lab.state, new Map([['node-1', node]]), () => Infinity).length
    }
    train({ loss_policy })
    expect(lostAfter(9)).toBe(1)
    exit()
    expect([lostAfter(9), lostAfter(11)]).toEqual([0, 1])
    // The node would take the time of the exit as proof that its files are stored, and delete them.
    lab.now += hour
    lose()
    expect(task()?.past?.[0]?.finished_at).toBe(lab.at)
  },
)

it('bounds the saves of one user on one node', () => {
  for (let at = 0; at < 7; at++) {
    train({}, `job${at}`)
    exit('Succeeded', `job${at}-worker-0`)
  }
  train()
  lab.submit('next', { gpu: 1 })
  lab.submit('small')
  lab.submit('other', { gpu: 1, owner: 'bob', priority: 'low' })
  const index = ClusterIndex.of(lab.state)
  const replan = () => {
    index.update(lab.state, [{ changed: new Map([['tasks', new Set([first])]]) }])
    return finish(planSteps(index, lab.state, calm(lab.now)))
  }
  exit()
  const { place, wait } = replan()
  expect(place).toMatchObject([
    { workload: 'other' },
    { workload: 'small', placements: [{ node: 'node-2' }] },
  ])
  expect(render(wait[0]!.reason.text)).toMatch(/host-1.*still saving the outputs of too many earlier jobs/)
  expect(lab.refusal(placement(lab.state, 'small', [['small-worker-0', 'node-1']]))).toContain('still saving')
  lab.end('first', 0)
  expect(replan().place[0]?.workload).toBe('next')
})

it('shows the bytes, rate and time left of a save, only to users who may read the job', async () => {
  train()
  exit()
  let now = 0
  const meter = new TransferMeter(() => now)
  meter.begin('saving', () => 4 * GiB)
  meter.add(GiB / 2)
  expect(meter.read()).toBeUndefined()
  now = 8000
  await expect.poll(() => meter.read()?.total, { timeout: 30_000 }).toBe(4 * GiB)
  now += 4000
  meter.add(GiB / 2)
  const usage = { gpus: [], transfers: [{ task: first, ...meter.read() }] }
  const node = { liveness: 'ready', usage } as unknown as NodeLiveness
  const job = view(new Map([['node-1', node]]))
  let followed = ''
  const terminal = { err: (text) => void (followed += text), paint: (_style, text) => text } as Terminal
  new RunStatus(terminal, {} as Client).show(job)
  for (const text of [
    followed,
    experimentDetails(terminal, job),
    experimentTable(terminal, [summaryOf(job)]),
  ])
    expect(text).toContain('Saving outputs: 1 GiB of 4 GiB, 128 MiB/s, 24s left')
  expect(liveSeenBy({ kind: 'user', name: 'bob', role: 'member' }, lab.state, node).usage?.transfers).toEqual(
    [],
  )
})

it('counts only a sync that reached two nodes as a safe copy', () => {
  const sync = (sha256: string, holders: string[]) => {
    const outputs = { sha256, holders, files: 1, bytes: 1, stored: 1, as_of: lab.at }
    const replaces = task()?.artifacts?.sha256 ?? null
    lab.do({ type: 'task.synced', task: first, attempt: 1, node: 'node-1', outputs, replaces })
    lab.now += hour
    return view().tasks[0]?.safe_copy_at
  }
  train()
  expect(sync('a', ['node-1'])).toBeNull()
  const { at } = lab
  expect([sync('b', ['node-1', 'node-2']), sync('c', ['node-1'])]).toEqual([at, at])
})
