import type { WorkloadSpec } from '../../../contract/index.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'

export type KernelCommand =
  /** Starts a build, unless one with the same key is running or has succeeded. */
  | { type: 'build.ensure'; key: string; environment: string | null; owner: string; spec: WorkloadSpec }
  /** Queues or fails a workload after the build that it awaits has ended. */
  | { type: 'workload.kernel_ended'; id: string }
  | { type: 'environment.settings'; settings: EnvironmentSettings }
