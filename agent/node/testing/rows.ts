import type { Resources } from '../../../contract/index.ts'
import type { WorkloadRow, TaskRow } from '../../state/state.ts'

export const resources: Resources = { cpu: 1, memory: 1024 ** 3, gpu: 0, disk: 0 }

export function workloadRow(given: Partial<WorkloadRow> & { command?: string[]; timeout?: number } = {}) {
  const { command = ['true'], timeout, ...rest } = given
  const row: WorkloadRow = {
    resource_version: 1,
    id: 'exp-1',
    kind: 'experiment',
    name: 'first',
    owner: 'ana',
    spec: {
      name: 'first',
      type: 'script',
      tags: [],
      ...(timeout === undefined ? {} : { timeout_seconds: timeout }),
      roles: { worker: { replicas: 1, resources, command, env: { GREETING: 'hello' } } },
    },
    state: 'Starting',
    reason: null,
    stop_requested: false,
    created_at: '2026-01-01T00:00:00Z',
    started_at: null,
    finished_at: null,
    tasks: ['exp-1-worker-0'],
    ...rest,
  }
  return row
}

export function taskRow(given: Partial<TaskRow> = {}): TaskRow {
  return {
    resource_version: 1,
    id: 'exp-1-worker-0',
    workload: 'exp-1',
    role: 'worker',
    index: 0,
    state: 'Starting',
    reason: null,
    resources,
    attempt: 1,
    node: 'node-1',
    runtime: 'process',
    gpus: [],
    token_sha256: null,
    exit_code: null,
    started_at: null,
    finished_at: null,
    artifacts: null,
    log: null,
    metrics: null,
    ...given,
  }
}
