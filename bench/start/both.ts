import type { Agents } from './agents.ts'
import type { Site } from './site.ts'
import type { Swarm } from './swarm.ts'

/** The two that are compared, on the same engines. */
export interface Both {
  readonly site: Site
  readonly agents: Agents
  readonly swarm: Swarm
  readonly quick: boolean
}
