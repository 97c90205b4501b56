import type { WorkloadSpec } from '../../../contract/index.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import type { BuildOf } from '../../state/state.ts'

export type EnvironmentCommand =
  /** Starts a build, unless one with the same key is running or has succeeded. */
  | {
      type: 'build.ensure'
      key: string
      environment: string | null
      owner: string
      spec: WorkloadSpec
      /** See `BuildOf.base`. */
      base?: string | undefined
      reuse?: BuildOf['reuse']
    }
  /** Queues or fails a workload after the build that it awaits has ended. */
  | { type: 'workload.kernel_ended'; id: string }
  | { type: 'environment.settings'; settings: EnvironmentSettings }
  /** Sets the default environment of a user, or of the cluster if `for_user` is null. An `id` of null removes it. */
  | { type: 'environment.select'; id: string | null; for_user: string | null }
