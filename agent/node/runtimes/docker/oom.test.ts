import { beforeEach, expect, test } from 'vitest'
import { OomKills } from './oom.ts'

const id = '789adcd65ce7d590589b64c09eccdfaa512e13df14e1621a10302016df04a713'
const other = 'f'.repeat(64)
// Recorded from Linux 6.12 with cgroup v2.
const scope = `/system.slice/docker-${id}.scope`
const report = `oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=docker-${id}.scope,mems_allowed=0,oom_memcg=${scope},task_memcg=${scope},task=dd,pid=3850,uid=20000`
const kill =
  'Memory cgroup out of memory: Killed process 3850 (dd) total-vm:67840kB, anon-rss:32316kB, file-rss:1404kB, shmem-rss:0kB, UID:20000 pgtables:92kB oom_score_adj:0'

let lines: string[]
let kills: OomKills
beforeEach(() => {
  lines = []
  kills = new OomKills({
    *newLines() {
      yield* lines.splice(0)
    },
    close: () => undefined,
  })
})

const isOom = (container: string, exitCode: number, at = new Date()) =>
  kills.explain(container, { exitCode, oomKilled: false, failure: null, finishedAt: at.toISOString() })
    .oomKilled

test('recognizes an OOM kill that the engine missed, only for the container that the kernel names', () => {
  expect(isOom(id, 137)).toBe(false)
  lines.push(report, kill)
  expect([isOom(other, 137), isOom(id, 137), isOom(id, 1)]).toEqual([false, true, true])
})

test('attributes an OOM kill without a report to a container that got SIGKILL at that time', () => {
  expect(isOom(other, 137)).toBe(false)
  lines.push(report, kill, kill)
  const later = new Date(Date.now() + 60_000)
  expect([isOom(other, 137), isOom(other, 1), isOom(other, 137, later)]).toEqual([true, false, false])
})

test('ignores an OOM kill that a task has forged in the name of a file', () => {
  lines.push(`oom-kill:[7]: segfault at 0 ip 7f03 sp 7ff8 error 4 in ;${report}`)
  expect(isOom(id, 3)).toBe(false)
})

test('ignores OOM kills without a report from before the agent started', () => {
  lines.push(kill)
  expect(isOom(other, 137)).toBe(false)
})
