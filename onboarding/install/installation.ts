import type { Message } from '../../contract/messages/catalog.ts'
import type { Host } from '../ssh/host.ts'
import type { Bundle, Bundles } from './bundle.ts'
import type { Progress, InstallMode } from './step.ts'

export interface Installation {
  readonly bundles: Bundles
  readonly mode: InstallMode
  /** Whether the host joins as a node that only votes. */
  readonly tieBreaker?: boolean
  /** A path that `isStorePath` accepts. Default: the data directory. */
  readonly storeDir?: string | undefined
  /** The node's name. Default: the host name. */
  readonly name?: string
  /** The `host:port` at which other nodes reach this one. Default: the host's address in the SSH connection, port 7460. */
  readonly advertise?: string
  /** Further options of `submarine agent start`, such as `--share-gpu all`. */
  readonly options?: string
}

/** The context that every installation step receives. */
export interface StepContext extends Installation {
  readonly host: Host
  /** The bundle for the host's platform. */
  readonly bundle: Bundle
  readonly advertise: string
  readonly setDetail: (detail: Message) => void
  readonly show: (event: Progress) => void
}
