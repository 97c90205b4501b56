import type { Host } from '../ssh/host.ts'
import type { Bundle } from './bundle.ts'
import type { Progress, Role } from './step.ts'

export interface Installation {
  readonly bundle: Bundle
  readonly role: Role
  /** Name of the node. Default: the host's. */
  readonly name?: string
  /** `host:port` at which the others reach it. Default: the address at which we did, port 7460. */
  readonly advertise?: string
  /** Further options of `submarine agent start`, such as `--share-gpu all`. */
  readonly options?: string
}

/** What the steps hand on. */
export interface Work extends Installation {
  readonly host: Host
  readonly advertise: string
  readonly tell: (detail: string) => void
  readonly show: (event: Progress) => void
}
