import { setTimeout as pause } from 'node:timers/promises'
import { type Row, row } from '../report.ts'
import { cpuMs, residentMiB } from './site.ts'

interface Idle {
  readonly mib: number
  readonly percent: number
}

/** Of each process: memory at the end, CPU over the time. */
export async function idleOf(pids: readonly number[], ms: number): Promise<Idle[]> {
  await pause(ms)
  const from = await Promise.all(pids.map(cpuMs))
  const started = performance.now()
  await pause(ms)
  const took = performance.now() - started
  return Promise.all(
    pids.map(async (pid, at) => ({
      mib: await residentMiB(pid),
      percent: (((await cpuMs(pid)) - (from[at] ?? 0)) / took) * 100,
    })),
  )
}

/** Of the Swarm, which lives in dockerd: what dockerd takes more than before. */
export function idleRows({
  begun,
  ours,
  before,
  after,
}: Record<'begun' | 'ours' | 'before' | 'after', Idle[]>): Row[] {
  const more = (of: keyof Idle) => after.map((idle, at) => Math.max(0, idle[of] - (before[at]?.[of] ?? 0)))
  const mine = (of: keyof Idle) => ours.map((idle) => idle[of])
  return [
    row('idle memory per node', 'MiB', mine('mib'), more('mib'), true),
    row('the same of the largest node', 'MiB', [Math.max(...mine('mib'))], [Math.max(...more('mib'))], true),
    row('idle cpu per node', '% of a core', mine('percent'), more('percent'), true),
    row(
      'the same of the busiest node',
      '% of a core',
      [Math.max(...mine('percent'))],
      [Math.max(...more('percent'))],
      true,
    ),
    row(
      'the same in the first minute',
      '% of a core',
      begun.map(({ percent }) => percent),
      [],
      true,
    ),
  ]
}
