import type { Message } from '../../contract/messages/catalog.ts'

/** The titles of the checks that run before an installation, in display order. */
export const checkTitles = {
  sudo: 'Root access',
  clock: 'Clock',
  system: 'Operating system',
  architecture: 'Architecture',
  cpu: 'CPU',
  memory: 'Memory',
  disk: 'Disk',
  storage: 'Store directory',
  port: 'Ports 7460-7461',
  firewall: 'Firewall',
  service: 'Service manager',
  docker: 'Docker Engine',
  restore: 'Docker live restore',
  images: 'Image disk',
  gpu: 'GPU driver',
  toolkit: 'GPU container support',
  updates: 'Driver updates',
  agent: 'Agent',
} as const
export type CheckId = keyof typeof checkTitles

/**
 * `failed`: the installation would fail, or tasks could not run. `warn`: the host works, with a limitation. `unknown`: the
 * check could not be completed, and `what` gives the reason.
 */
export type CheckState = 'ok' | 'warn' | 'failed' | 'unknown'

export interface Check {
  readonly id: CheckId
  readonly title: string
  readonly state: CheckState
  /** What the check found, for example `Docker 27.3.1` or `not installed`. */
  readonly what: Message
  /** Why the finding matters. Null if the check passed. */
  readonly why: Message | null
  /** The command that fixes the problem when run on the host. Null if no single command does. */
  readonly command: string | null
  /** Whether `repair` may run the command. Such commands stop no running process and delete nothing. */
  readonly fixable: boolean
  /** Only for the `storage` check: the store directory to install with, unless it is the data directory. */
  readonly storeDir?: string
}

export type Finding = Pick<Check, 'state' | 'what'> &
  Partial<Pick<Check, 'why' | 'command' | 'fixable' | 'storeDir'>> & {
    /** The shell commands that revert `command`. They run when the agent is uninstalled. */
    readonly undo?: string
  }

/** The inputs of the checks, other than the host. */
export interface CheckOptions {
  /** The ID of the cluster to join. Undefined if the host will create a new cluster. */
  readonly cluster?: string
  /** The platforms that have a bundle, such as `linux-x64`. Default: all supported platforms. */
  readonly platforms?: readonly string[]
  /** The IP addresses of the cluster's present and future nodes. They may include this host's. */
  readonly nodes?: readonly string[]
  /** Whether the host will only vote. It then needs no Docker, no GPUs and few resources. */
  readonly tieBreaker?: boolean
  /** The store directory that the admin has chosen. Default: the check proposes one. */
  readonly storeDir?: string | undefined
}

/** `address` is the IP address at which the host was reached. */
export type ProbeOptions = CheckOptions & { readonly address?: string }

/** One check: a shell script, and a pure function that evaluates its output. */
export interface Probe {
  /** The shell script, which runs as root. */
  readonly script: string
  readonly evaluate: (output: string, wanted: ProbeOptions, at: RoundTrip) => Finding
}

/** When the script was sent and when it returned, in milliseconds on this machine's clock. */
export interface RoundTrip {
  readonly asked: number
  readonly answered: number
}

/** Returns the store directory that a host's checks propose or have examined. */
export const storeDirOf = (checks: readonly { storeDir?: string | undefined }[]): string | undefined =>
  checks.find(({ storeDir }) => storeDir)?.storeDir

/** Returns whether a check prevents the installation. `ignored` has the IDs of the checks that the user overrides. */
export const blocksInstall = (
  { id, state }: { id: string; state: CheckState },
  ignored: readonly string[],
): boolean => state === 'failed' && !ignored.includes(id)
