/** The options of `submarine agent start`. */
export interface AgentOptions {
  /** The data directory. */
  readonly data: string
  /** The directory for stored files, working directories, volumes and caches. The data directory remembers it. */
  readonly storeDir?: string
  /** Create a new cluster. Fails if the data directory already belongs to one. */
  readonly create?: { readonly clusterName: string; readonly adminPassword?: string }
  /** Join a cluster with this token. Fails if the data directory already belongs to one. */
  readonly join?: string
  /** Join as a node that only votes. The data directory remembers this. */
  readonly tieBreaker?: boolean
  readonly name?: string
  /** The HOST:PORT to advertise. The default is the first non-loopback address and the port of `bind`. */
  readonly advertise?: string
  /** The HOST:PORT to listen on. The default is 0.0.0.0 with the port of `advertise`, or 7460. */
  readonly bind?: string
  /** The gateway's port, or 0 for any free port. The default is the port of `bind` plus 1. */
  readonly gatewayPort?: number
  /** The resources that this agent may use, when several agents share a host. */
  readonly share?: { readonly cpu?: number; readonly memory?: number; readonly gpus?: readonly string[] }
  /** GPUs that tasks may share by declared memory: UUIDs, indexes, or `all`. */
  readonly sharedGpus?: readonly string[]
  /**
   * A compute process from outside the cluster blocks a GPU if it uses at least this many bytes. The default is 300
   * MiB.
   */
  readonly foreignGpuMemory?: number
  readonly defaultImage?: string
  /** The directory of submitter plug-ins, with one subdirectory for each. */
  readonly submitterDir?: string
  /** Lets the credentials of compute clusters run programs and read files on this host. */
  readonly trustComputeCredentials?: boolean
  readonly dockerSocket?: string
  readonly docker: boolean
  readonly processRuntime: boolean
  /** Also serve the console and API as plain HTTP on 127.0.0.1 at this port (the demo). */
  readonly httpLoopback?: number
  /** File with the demo experiment, served at /demo.json. */
  readonly demoFile?: string
  /** The number of simulated GPUs that a demo node reports instead of the host's GPUs. */
  readonly demoGpus?: number
  /** New work is rejected below this many free bytes. The default is 5% of the disk, between 1 GiB and 10 GiB. */
  readonly diskFloor?: number
  /** How long a voter must be unreachable before a learner replaces it, in ms. The default is 10 minutes. */
  readonly replaceVoterAfterMs?: number
  readonly logLevel: string
}
