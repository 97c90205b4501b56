import { expect, it } from 'vitest'
import { holdFor, remainingOf } from '../../agent/scheduler/backfill.ts'
import { type ClusterIndex, finish } from '../../agent/scheduler/cluster-index.ts'
import type { Gang } from '../../agent/scheduler/gang.ts'
import { noBounds, placeGang } from '../../agent/scheduler/place.ts'
import { Calendar } from '../../agent/scheduler/reservations.ts'
import { calm } from '../../agent/scheduler/surroundings.ts'
import { Rng } from '../../raft/testing/rng.ts'
import { generate, hostsFor, specOf, usualMix } from './jobs.ts'
import { Lab } from './lab.ts'
import { planner } from './policies.ts'

/** Returns an overloaded cluster with running, finished and pending jobs. */
function crowded(seed: number): Lab {
  const rng = new Rng(seed)
  const lab = new Lab(hostsFor(64))
  for (const job of generate({ seed, days: 1, gpus: 64, ...usualMix, limited: 1 }).slice(0, 120)) {
    lab.submit(job.id, specOf(job), job.owner)
    lab.now += 60_000
    for (const command of planner(lab)) {
      if (lab.propose(command) !== undefined || command.type !== 'workload.place') continue
      for (const { task } of command.placements) lab.begin(task)
    }
    const running = [...lab.index.live.values()].flatMap(({ tasks }) => tasks)
    if (rng.float() < 0.3 && running.length) lab.end(rng.pick(running).id)
  }
  return lab
}

/** The reference implementation: releases tasks in the order of their end times, and tries the gang after each. */
function tryEach({ view, releases }: ClusterIndex, gang: Gang, now: number) {
  const context = { ...calm(now), view }
  const all = [...releases.from(now)]
  const ended: typeof all = []
  let found: { at: number; remaining: ReturnType<typeof remainingOf> } | undefined
  for (const [next, one] of all.entries()) {
    view.pretend(one.task, 1)
    ended.push(one)
    if (all[next + 1]?.at === one.at) continue
    const takes = placeGang(context, gang, noBounds)
    if (takes) found = { at: one.at, remaining: remainingOf(takes) }
    for (const take of takes?.toReversed() ?? []) view.giveBack(take)
    if (found) break
  }
  for (const { task } of ended.toReversed()) view.pretend(task, -1)
  return found
}

it('the scheduler reserves the earliest time slot in which all tasks of a distributed job fit', () => {
  let remaining = 0
  for (let seed = 1; seed <= 4; seed++) {
    const { index, state, now } = crowded(seed)
    const nothing = {
      bounds: noBounds,
      calendar: new Calendar(state, index.view, index.calendar, now),
      placed: [],
    }
    for (const { members } of index.lanes.byKey.values()) {
      const gang = members[0]?.gangs[0]
      if (!gang) continue
      const hold = finish(holdFor({ ...calm(now), view: index.view }, index, gang, nothing, now))
      expect(hold && { at: hold.at, remaining: hold.remaining }).toEqual(tryEach(index, gang, now))
      if (hold) remaining++
    }
  }
  expect(remaining).toBeGreaterThan(20)
})
