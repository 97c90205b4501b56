/** What is looked at before anything is installed, in the order in which it is shown. */
export const checkTitles = {
  sudo: 'Administrator rights',
  clock: 'Clock',
  system: 'Operating system',
  architecture: 'Architecture',
  cpu: 'Processor',
  memory: 'Memory',
  disk: 'Disk',
  storage: 'Agent storage',
  port: 'Port 7460',
  firewall: 'Firewall',
  service: 'Service manager',
  docker: 'Docker Engine',
  gpu: 'GPU driver',
  toolkit: 'GPUs in containers',
  agent: 'Agent',
} as const
export type CheckId = keyof typeof checkTitles

/**
 * `failed`: work would not run, or the installation would fail. `warn`: it works, but somebody will miss something.
 * `unknown`: could not be found out, `what` says why.
 */
export type CheckState = 'ok' | 'warn' | 'failed' | 'unknown'

export interface Check {
  readonly id: CheckId
  readonly title: string
  readonly state: CheckState
  /** What was found, in a sentence or a figure: `Docker 27.3.1`, `not installed`. */
  readonly what: string
  /** Why it matters; null where all is well. */
  readonly why: string | null
  /** What mends it, to be run on the host as it stands; null where no single command does. */
  readonly command: string | null
  /** `repair` can do it: it stops nothing that runs and deletes nothing. */
  readonly fixable: boolean
}

export type Finding = Pick<Check, 'state' | 'what'> & Partial<Pick<Check, 'why' | 'command' | 'fixable'>>

/** What checks want to know besides the host. */
export interface Wanted {
  /** Id of the cluster that the host shall join; undefined: it shall begin a new one. */
  readonly cluster?: string
  /** Kinds of machines for which there is a bundle, such as `linux-x64`. Default: all that are known. */
  readonly platforms?: readonly string[]
}

/** One check: a shell script whose output is judged by a pure function. */
export interface Probe {
  /** Runs as root unless `plain`; whatever it prints is judged. */
  readonly script: string
  readonly judge: (said: string, wanted: Wanted, at: Moment) => Finding
}

/** When the script was asked for and had answered, by this machine's clock, in milliseconds. */
export interface Moment {
  readonly asked: number
  readonly answered: number
}
