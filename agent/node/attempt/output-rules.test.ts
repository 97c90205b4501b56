import { expect, test } from 'vitest'
import type { WorkloadSpec } from '../../../contract/index.ts'
import type { Found } from '../../store/trees/walk.ts'
import { OutputRules } from './output-rules.ts'

test.for([
  ['code/wandb/run-20210701_120000-a1/logs/debug.log', true],
  ['output/wandb/offline-run-20210701_120000-a1/logs/debug.log', true],
  ['code/wandb/run-20210701_120000-a1/logs/debug-internal.log', false],
  ['code/run-1/logs/debug.log', false],
] as const)(
  "skips only the log in which wandb may have written the task's token: %s",
  ([path, isSkipped]) => {
    expect(new OutputRules({} as WorkloadSpec).skip({ entry: { path, type: 'file' } } as Found)).toBe(
      isSkipped,
    )
  },
)
