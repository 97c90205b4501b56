import { expect, it } from 'vitest'
import { allocationsOf } from '../../agent/state/scheduling/allocations.ts'
import { workloadOf } from '../../agent/state/workloads/queries.ts'
import { holdsResources } from '../../contract/index.ts'
import { Rng } from '../../raft/testing/rng.ts'
import { generate, hostsFor, usualMix } from './jobs.ts'
import type { Lab } from './lab.ts'
import { planner } from './policies.ts'
import { Simulation } from './simulation.ts'

/** The number of simulated days. For a longer run, use `DAYS=30 npm test -- simulate/soak`. */
const days = Number(process.env['DAYS'] ?? 1)
const gpus = 24

/** Checks that each GPU belongs to at most one task on its node, and that no gang runs partly. */
function check({ state }: Lab): void {
  const owners = new Map<string, string>()
  const parts = new Map<string, number>()
  for (const task of state.tasks.values()) {
    if (!holdsResources(task.state)) continue
    parts.set(task.workload, (parts.get(task.workload) ?? 0) + 1)
    for (const uuid of task.gpus) {
      expect(owners.get(uuid), uuid).toBeUndefined()
      owners.set(uuid, task.id)
      expect(state.nodes.get(task.node ?? '')?.gpus).toContain(uuid)
    }
  }
  for (const [id, running] of parts) expect(running, id).toBe(workloadOf(state, id)?.tasks.length)
}

/** Cordons and uncordons random nodes. After `until`, it uncordons all nodes so that the last jobs can finish. */
function disturb(lab: Lab, rng: Rng, until: number): void {
  if (lab.now > until) {
    for (const { id, cordon } of lab.state.nodes.values())
      if (cordon) lab.must({ type: 'node.uncordon', node: id })
    return
  }
  const node = `node-${1 + rng.int(lab.state.nodes.size)}`
  if (rng.int(20) === 0) lab.propose({ type: 'node.cordon', node, reason: 'a disk is changed' })
  if (rng.int(6) === 0) lab.propose({ type: 'node.uncordon', node })
}

it('resource allocations stay consistent over a simulated day with preemption and cordoned nodes', () => {
  const rng = new Rng(11)
  let decisions = 0
  let leaving = 0
  const jobs = generate({ seed: 11, days, gpus, ...usualMix, load: 1.1, limited: 0.5 })
  const begun = Date.parse('2026-03-02T00:00:00Z')
  const until = begun + (jobs.at(-1)?.at ?? 0) * 1000 - 2 * 3600_000
  const simulation = new Simulation({
    hosts: hostsFor(gpus),
    jobs,
    policy: planner,
    check: (lab) => {
      decisions++
      leaving += allocationsOf(lab.state).leaving.size
      check(lab)
      disturb(lab, rng, until)
    },
  })
  const meter = simulation.run()
  const { lab } = simulation
  expect(decisions).toBeGreaterThan(100 * days)
  expect(leaving).toBeGreaterThan(0)
  expect(meter.figures().unfinished).toBe(0)
  expect(lab.state.tasks.size).toBe(0)
  const held = allocationsOf(lab.state)
  expect([held.byNode.size, held.byWorkload.size, held.leaving.size]).toEqual([0, 0, 0])
  expect([...held.bySubject.values()].filter(({ gpu, cpu, running }) => gpu || cpu || running)).toEqual([])
  expect(lab.index.lanes.size).toBe(0)
}, 600_000)
