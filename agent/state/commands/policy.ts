import type { ContainerPolicy } from '../../../contract/index.ts'

/** Sets the container policy, which controls host access by containers. */
export type PolicyCommand = { type: 'policy.set'; policy: ContainerPolicy }
