import { meanLoad, type Timeline, type TimelineGpu } from '../../../contract/cluster/timeline.ts'
import { plain, table } from '../../output/table.ts'

const columns = 48
const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'

/** Formats one line per GPU. Each character stands for the user who held the GPU longest in that part of the period. */
export function timelineText({ from, to, nodes, users, gpu_hours, missing_gpu_hours }: Timeline): string {
  if (!nodes.length) return 'The cluster has no GPUs.\n'
  const named = users.filter(({ user }) => user !== null)
  const letterOf = (user: string | null) => letters[named.findIndex((one) => one.user === user)] ?? '#'
  const step = (to - from) / columns
  const letterAt = ({ bars }: TimelineGpu, time: number) => {
    const held = new Map<string, number>()
    for (const { start, end, user } of bars) {
      const seconds = Math.min(end, time + step) - Math.max(start, time)
      if (seconds > 0) held.set(letterOf(user), (held.get(letterOf(user)) ?? 0) + seconds)
    }
    return [...held].sort((a, b) => b[1] - a[1])[0]?.[0] ?? '.'
  }
  const gpus = table<TimelineGpu & { node: string }>(
    [
      { title: 'NODE', cell: ({ node }) => plain(node) },
      { title: 'GPU', cell: ({ label }) => plain(label) || '-' },
      {
        title: utc(from).padEnd(columns / 2) + utc(to).padStart(columns / 2),
        cell: (gpu) => Array.from({ length: columns }, (_, at) => letterAt(gpu, from + at * step)).join(''),
      },
      { title: 'HOURS', cell: ({ bars }) => bars.reduce((sum, bar) => sum + bar.gpu_hours, 0).toFixed(2) },
      { title: 'LOAD', cell: ({ load }) => meanLoad(load)?.toFixed(0).concat('%') ?? '-' },
    ],
    nodes.flatMap(({ name, state, gpus }) =>
      gpus.map((gpu) => ({ ...gpu, node: state === 'ready' ? name : `${name} (${state})` })),
    ),
  )
  const legend = table<[string, number]>(
    [
      { title: 'USER', cell: ([user]) => plain(user) },
      { title: 'GPU-HOURS', cell: ([, hours]) => hours.toFixed(2) },
    ],
    [
      ...users.map((one): [string, number] => [
        `${letterOf(one.user)} ${one.user ?? 'other users'}`,
        one.gpu_hours,
      ]),
      ['total', gpu_hours],
    ],
  )
  const missing = `Not shown: ${missing_gpu_hours.toFixed(2)} GPU-hours on these days, whose GPUs were not recorded.\n`
  return `${gpus}\n${legend}${missing_gpu_hours ? missing : ''}`
}

const utc = (seconds: number) => `${new Date(seconds * 1000).toISOString().slice(0, 16)}Z`
