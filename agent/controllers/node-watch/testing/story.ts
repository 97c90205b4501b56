// Seeded fault scenarios for three hosts in virtual time.
import type { Faults, Host } from './host.ts'
import { type Planning, World } from './world.ts'

/** A small, fast and portable random number generator (mulberry32). */
function randomFrom(seed: number): () => number {
  let a = seed
  return () => {
    a = (a + 0x6d2b79f5) | 0
    let t = Math.imul(a ^ (a >>> 15), 1 | a)
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32
  }
}

/** Injects partitions, deposed leaders, agent crashes, power losses, and correct node-down confirmations. */
export function disturb(world: World): void {
  const host = world.pick(world.hosts)
  if (!host) return
  if (world.chance(0.08)) world.submit()
  if (world.chance(0.04)) host.link = world.pick(['up', 'down', 'deposed', 'aside'] as const) ?? 'up'
  if (host.link === 'deposed') host.deposedAt ||= world.now
  else host.deposedAt = 0
  if (world.chance(0.03)) {
    if (host.alive) host.kill()
    else host.revive()
  }
  if (world.chance(0.01)) host.powerOff()
  if (world.chance(0.05)) host.powerOn()
  if (world.chance(0.02)) world.electedAt = world.now
  // The same leader may return.
  if (world.chance(world.leading ? 0.01 : 0.2)) world.leading = !world.leading
  if (!host.on && world.chance(0.1)) world.propose({ type: 'node.confirm_down', node: host.id })
  if (world.chance(0.01)) drain(world, host.id)
  if (world.chance(0.03)) world.propose({ type: 'node.uncordon', node: host.id })
  const any = world.pick([...world.state.workloads.keys()])
  if (any && world.chance(0.01)) world.propose({ type: 'workload.stop', id: any })
}

/** Applies a permanent fault to one host after 30 seconds, while submissions continue. */
export const afflicted = (fault: (host: Host) => void) => (world: World) => {
  if (world.chance(0.08)) world.submit()
  const [host] = world.hosts
  if (host && world.now > 1_030) fault(host)
}

/** One host never reaches the leader, which sometimes loses its quorum without being replaced. */
export function outOfTouch(world: World): void {
  afflicted((host) => (host.link = 'aside'))(world)
  if (world.chance(world.leading ? 0.2 : 0.5)) world.leading = !world.leading
}

/** One host is cut off, and returns for a second at about the time when the leader replaces its tasks. */
export function flickering(world: World): void {
  afflicted((host) => (host.link = (world.now - 1_030) % 48 ? 'down' : 'up'))(world)
}

function drain(world: World, node: string): void {
  const deadline = '2026-01-01T00:00:00.000Z'
  world.propose({ type: 'node.drain', node, reason: '', deadline, grace_seconds: 3, power_off: false })
}

/** The duration of fault injection, in virtual time. */
const seconds = 400

export function run(seed: number, faults: Faults = {}, scenario = disturb, planning?: Planning): World {
  const world = new World(randomFrom(seed), faults, planning)
  for (let at = 0; at < seconds; at++) {
    scenario(world)
    world.tick()
  }
  return world
}

function heal(world: World): void {
  world.leading = true
  for (const host of world.hosts) {
    host.link = 'up'
    host.powerOn()
    host.revive()
    world.propose({ type: 'node.uncordon', node: host.id })
  }
  for (let at = 0; at < 60; at++) world.tick()
}

/**
 * Throws if a task ran twice at once under `hold` or `lease`, or for too long under `replace-now`. Also throws if the
 * state and the containers still disagree after all faults are fixed.
 */
export function checkNeverTwice(seed: number, planning?: Planning): void {
  const world = run(seed, {}, disturb, planning)
  const overlaps = [
    ...world.overlaps,
    ...[outOfTouch, flickering].flatMap((scenario) => run(seed, {}, scenario, planning).overlaps),
  ]
  if (overlaps.length) throw new Error(overlaps.join('; '))
  heal(world)
  // A placed task may not have started yet, so only lasting mismatches count.
  const stuck = new Set(world.unsettled())
  for (let at = 0; at < 20 && stuck.size; at++) {
    world.tick()
    const now = new Set(world.unsettled())
    for (const one of stuck) if (!now.has(one)) stuck.delete(one)
  }
  if (stuck.size) throw new Error([...stuck].join('; '))
}
