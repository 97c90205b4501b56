import type { Check } from './check.ts'
import { devices } from './devices.ts'
import { explain } from './explain.ts'
import { neverTwice } from './never-twice.ts'
import { preemption } from './preemption.ts'
import { queues } from './queues.ts'
import { refusals } from './refusals.ts'
import { shares } from './shares.ts'
import { shortTasks } from './short-tasks.ts'

export const checks: readonly Check[] = [
  devices,
  refusals,
  queues,
  preemption,
  explain,
  shares,
  shortTasks,
  neverTwice,
]
