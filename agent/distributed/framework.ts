/** One task of a distributed experiment, and where the others reach it. */
export interface Member {
  /** Its host name within the gang, such as `worker-0`. */
  readonly name: string
  readonly role: string
  readonly index: number
  /** The IP address of its node. */
  readonly address: string
  /** The TCP port that is leased to it. */
  readonly port: number
  readonly cpu: number
  /** In bytes. */
  readonly memory: number
  readonly gpus: number
}

/** A gang as one of its tasks sees it. */
export interface GangPlacement {
  /** All tasks in rank order. */
  readonly members: readonly [Member, ...Member[]]
  readonly self: Member
  readonly rank: number
  /** The command of the task's role. */
  readonly command: readonly string[]
  /** Where the task sees the scripts of `container/distributed`. */
  readonly tools: string
  /** Where the task sees the file that `MemberSetup.hostfile` fills. */
  readonly hostfilePath: string
}

/** A framework's settings for one task. */
export interface MemberSetup {
  /** Variables of the same name in the spec take precedence. */
  readonly env: Readonly<Record<string, string>>
  /** Replaces the role's command. */
  readonly command?: readonly string[]
  /** The number of processes that share the task's CPUs. Default: 1. */
  readonly processes?: number
  readonly hostfile?: string
  /** Warnings for the beginning of the log. */
  readonly notes?: readonly string[]
}

/** How the tasks of one experiment type find each other. Both functions are pure. */
export interface Framework {
  setUp(placement: GangPlacement): MemberSetup
  /** Returns the tasks, given in rank order, whose success completes the experiment. The others are then stopped. */
  decisive<Task extends { readonly role: string }>(tasks: readonly Task[]): readonly Task[]
  /** The tasks need a shared secret in SUBMARINE_GANG_KEY. */
  readonly needsKey?: true
}
