import { z } from 'zod'
import { MessageSchema, Reason, StoredReason, Texts } from '../api/reason.ts'
import { Resources } from '../grammar/resources.ts'
import { Name, ResourceVersion, Time } from '../grammar/text.ts'
import { workloadKinds } from '../workload/states.ts'
import { Transfer } from '../workload/transfer.ts'

/**
 * The link between two GPUs, fastest first: NVLink (`NV4` means four links) or AMD's XGMI, one PCIe switch, several
 * switches, the host bridge, the same NUMA node, and across sockets.
 */
export const GpuLink = z.union([
  z.string().regex(/^NV\d+$/),
  z.enum(['XGMI', 'PIX', 'PXB', 'PHB', 'NODE', 'SYS']),
])
export type GpuLink = z.infer<typeof GpuLink>

/** A fault is stored without its `message`. The API adds it. */
const GpuFault = StoredReason.extend({ message: z.string().optional() })

export const Gpu = z
  .object({
    uuid: z.string(),
    index: z.int(),
    vendor: z.enum(['nvidia', 'amd']),
    model: z.string(),
    memory: z
      .int()
      .nullable()
      .describe('Memory of the GPU or MIG instance, in bytes. Null if unknown, as with unified memory.'),
    driver: z.string().optional(),
    cuda: z.string().optional(),
    compute_capability: z.string().optional().describe('CUDA compute capability, such as 8.6.'),
    bus_id: z.string().optional().describe('PCI bus ID.'),
    numa: z.int().optional().describe('NUMA node of the GPU, if known.'),
    links: z.record(z.string(), GpuLink).optional().describe('Links to the node’s other GPUs, by UUID.'),
    mig_mode: z
      .boolean()
      .optional()
      .describe('Whether the GPU is partitioned into MIG instances, which are allocated instead of it.'),
    mig: z
      .object({ parent: z.string().describe('UUID of the parent GPU.'), profile: z.string() })
      .optional()
      .describe('Set for a MIG instance.'),
    shared: z
      .boolean()
      .optional()
      .describe(
        'Whether tasks can share the GPU by declaring their memory use. Their memory is limited, but they are not isolated.',
      ),
    device: z.string().optional().describe('Device file that is passed to tasks (AMD only).'),
    fault: GpuFault.nullable()
      .optional()
      .describe('Reason why the GPU cannot be allocated. Absent or null if it is healthy.'),
  })
  .meta({ id: 'Gpu' })
export type Gpu = z.infer<typeof Gpu>

const ofDevices = new Set([
  'NVIDIA_VISIBLE_DEVICES',
  'NVIDIA_MIG_CONFIG_DEVICES',
  'NVIDIA_MIG_MONITOR_DEVICES',
  'CUDA_VISIBLE_DEVICES',
  'HIP_VISIBLE_DEVICES',
  'ROCR_VISIBLE_DEVICES',
  'GPU_DEVICE_ORDINAL',
  'AMD_VISIBLE_DEVICES',
])

/** Whether an environment variable selects GPUs. Only the node may set these. */
export const isDeviceVariable = (name: string): boolean => ofDevices.has(name.toUpperCase())

/** A process that is using a GPU, started by a task or outside the cluster. */
export const GpuProcess = z
  .object({
    pid: z.int(),
    user: z.string().nullable().describe('Null if unknown.'),
    name: z.string(),
    memory: z.int().nullable().describe('GPU memory in bytes, or null if the driver does not report it.'),
    kind: z.enum(['compute', 'graphics']).describe('A process that does both is reported as `compute`.'),
    task: z
      .string()
      .nullable()
      .describe('Task that the process belongs to, or null if it was started outside the cluster.'),
    blocking: z
      .boolean()
      .describe(
        'Whether the process prevents the GPU from being allocated. True for all but very small compute processes from outside the cluster.',
      ),
  })
  .meta({ id: 'GpuProcess' })
export type GpuProcess = z.infer<typeof GpuProcess>

export const RuntimeName = z.enum(['docker', 'process', 'remote']).meta({ id: 'RuntimeName' })
export type RuntimeName = z.infer<typeof RuntimeName>

export const Architecture = z.enum(['x64', 'arm64'])
export type Architecture = z.infer<typeof Architecture>

/** A node's hardware and software. Sizes are in bytes. */
export const Inventory = z
  .object({
    hostname: z.string(),
    dns_names: z.array(z.string()).optional().describe('Full DNS names of the host.'),
    admin_subnets: z
      .array(z.string())
      .optional()
      .describe('Subnets from which the host was installed. The Docker networks of all nodes avoid them.'),
    os: z.string(),
    kernel: z.string(),
    arch: Architecture,
    cpu: z.object({ model: z.string(), cores: z.int() }),
    memory: z.int(),
    disk: z.object({ path: z.string(), total: z.int(), free: z.int() }),
    gpus: z.array(Gpu),
    docker: z
      .object({
        version: z.string(),
        api: z.string(),
        storage_driver: z.string(),
        cgroup: z.string(),
        runtimes: z.array(z.string()),
        cdi: z.boolean().optional().describe('Whether Docker supports the Container Device Interface (CDI).'),
        id_mapped_mounts: z
          .boolean()
          .optional()
          .describe('Whether containers can mount team volumes from the node’s disk. Default: true.'),
      })
      .nullable(),
    runtimes: z.array(RuntimeName),
    kerberos: z
      .string()
      .optional()
      .describe('Version of krb5-user, which is used to get Kerberos tickets for tasks.'),
    default_image: z.string().nullable(),
    agent_version: z.string(),
    state_level: z.int().optional().describe('Latest state format that the agent supports.'),
    self_upgrade: z.boolean().optional().describe('Whether the agent can upgrade itself. Default: false.'),
    node_version: z.string(),
  })
  .meta({ id: 'Inventory' })
export type Inventory = z.infer<typeof Inventory>

const Prefetch = z.object({
  task: z.string(),
  state: z.enum(['fetching', 'ready', 'no_space', 'failed']),
  bytes: z.int().describe('Bytes of its inputs that are on the node.'),
  total: z.int().describe('Bytes of the inputs whose size is known so far.'),
})
export type Prefetch = z.infer<typeof Prefetch>

/** A file system that the agent or Docker uses. Sizes are in bytes. */
export const Disk = z
  .object({
    path: z.string().describe('A directory on it.'),
    total: z.number(),
    used: z.number(),
    free: z.number().describe('Blocks that are reserved for root are neither used nor free, as in df.'),
    evictable: z.number().optional().describe('Caches, which are deleted when space runs out.'),
    images: z.number().optional().describe('Docker images.'),
  })
  .meta({ id: 'Disk' })
export type Disk = z.infer<typeof Disk>

/** Live usage, which is not stored in the log. Units are percent (0–100), bytes, °C and W. */
export const Usage = z
  .object({
    at: Time,
    cpu_percent: z.number(),
    memory_used: z.int(),
    memory_total: z.int(),
    disk_free: z.int(),
    disk_total: z.int(),
    disks: z.array(Disk).optional().describe('The disk of the store directory comes first.'),
    load1: z.number(),
    gpus: z.array(
      z.object({
        uuid: z.string(),
        utilization_percent: z.number().nullable(),
        memory_used: z.int().nullable(),
        temperature_c: z.number().nullable(),
        power_w: z.number().nullable(),
        processes: z.array(GpuProcess).optional(),
        fault: GpuFault.nullable()
          .optional()
          .describe('Fault found by the latest reading, or null if the GPU is healthy.'),
      }),
    ),
    warnings: z
      .array(z.string())
      .optional()
      .describe('Measurement problems, such as a driver that is not responding.'),
    warning_texts: Texts,
    firewall_fault: MessageSchema.nullable()
      .optional()
      .describe('Reason why the network rules are not enforced, or null if they are.'),
    disk_low: z.boolean(),
    pulls: z
      .array(z.object({ image: z.string(), bytes: z.int(), total: z.int().nullable() }))
      .optional()
      .describe('Image pulls in progress.'),
    transfers: z
      .array(z.object({ task: z.string(), ...Transfer.shape }))
      .optional()
      .describe('Progress of the tasks that are fetching inputs or saving outputs.'),
    prefetches: z.array(Prefetch).optional().describe('Inputs that the node fetches for pending tasks.'),
    tasks: z
      .array(
        z.object({
          task: z.string(),
          cpu: z.number(),
          memory: z.int(),
          results: z
            .record(z.string(), z.number())
            .optional()
            .describe('Latest value of each metric that the task logs (at most 12).'),
          quiet: z
            .object({ seconds: z.int(), longest_seconds: z.int() })
            .optional()
            .describe(
              'For a job with GPUs: the time since the task last wrote a log line, a metric or a file, and its longest earlier pause.',
            ),
        }),
      )
      .optional()
      .describe('CPU usage (in CPUs), memory usage (in bytes) and progress of each task.'),
  })
  .meta({ id: 'Usage' })
export type Usage = z.infer<typeof Usage>

/** A node is suspect after 4 s without a heartbeat and unreachable after 8 s, by the leader's monotonic clock. */
export const Liveness = z.enum(['ready', 'suspect', 'unreachable', 'unknown']).meta({ id: 'Liveness' })
export type Liveness = z.infer<typeof Liveness>

/** The total resources allocated to tasks. Unlike in `Resources`, every value may be zero. */
export const Allocated = z
  .object({ cpu: z.number().min(0), memory: z.int().min(0), gpu: z.int().min(0), disk: z.int().min(0) })
  .meta({ id: 'Allocated' })

export const TieBreaker = z
  .literal(true)
  .optional()
  .describe('Set if the node only votes. It runs no tasks and stores no files or runs.')

/** The workload that holds a GPU. All users can see its owner, its kind and when it ends. */
export const GpuHolder = z
  .object({
    owner: z.string(),
    kind: z.enum(workloadKinds),
    name: z.string().optional().describe('Absent if you cannot read the workload.'),
    limit_seconds: z.int().nullable().describe('Its time limit. Null means no limit.'),
    ends_at: Time.nullable().describe('When it reaches its time limit, or an announced idle stop.'),
    idle_stop_seconds: z.int().nullable().describe('It stops after being idle for this long.'),
  })
  .meta({ id: 'GpuHolder' })
export type GpuHolder = z.infer<typeof GpuHolder>

export const Node = z
  .object({
    id: z.string(),
    name: Name,
    member: z.int(),
    address: z.string(),
    role: z.enum(['voter', 'learner', 'joining']),
    tie_breaker: TieBreaker,
    liveness: Liveness,
    silent_ms: z.int().nullable().describe('Milliseconds since the leader last heard from the node.'),
    unreachable_since: Time.nullable().describe('Null while the node is reachable.'),
    joined_at: Time,
    labels: z.record(z.string(), z.string()).optional(),
    cordon: z
      .object({
        by: z.string(),
        at: Time,
        reason: z.string(),
        drain: z
          .object({
            deadline: Time.describe('Tasks still running at this time are stopped and requeued.'),
            grace_seconds: z.int().nullable().describe('Null means each task’s own grace period.'),
            power_off: z
              .boolean()
              .optional()
              .describe('Whether the node’s vote and leadership are transferred to other nodes.'),
            reboot: z.boolean().optional().describe('Whether the node is uncordoned after its next boot.'),
          })
          .nullable(),
      })
      .nullable()
      .optional()
      .describe('Set while the node is cordoned and accepts no new tasks.'),
    unhealthy_since: Time.optional().describe(
      'Set while the node cannot start containers and accepts no new tasks. The first of `faults` has the remedy.',
    ),
    inventory: Inventory.nullable().describe('Null until the node first reports its hardware.'),
    allocatable: Resources.nullable(),
    allocated: Allocated,
    faults: z.array(z.string()).optional().describe('Problems with the node or its devices.'),
    fault_texts: Texts,
    network_gaps: z
      .array(z.string())
      .optional()
      .describe('Cases in which the node does not enforce the network rules.'),
    network_gap_texts: Texts,
    suspension: Reason.optional().describe('Whether it suspends tasks (the code `suspends`), or why not.'),
    gpus_pooled: z.array(z.string()).optional().describe('UUIDs of the GPUs that can be allocated to tasks.'),
    gpus_held: z.array(z.object({ uuid: z.string(), task: z.string(), holder: GpuHolder.optional() })),
    tasks: z.int().describe('Number of tasks that hold resources on the node.'),
    workloads: z
      .array(z.string())
      .optional()
      .describe('IDs of the workloads of these tasks, if the caller may read them.'),
    state_differs: z
      .string()
      .nullable()
      .optional()
      .describe('Set if the node’s replica of the state has diverged from the others.'),
    usage: Usage.nullable(),
    resource_version: ResourceVersion,
  })
  .meta({ id: 'Node' })
export type Node = z.infer<typeof Node>

export const LoadSpan = z.enum(['1h', '24h', '7d', '30d', '1y', '10y'])
export type LoadSpan = z.infer<typeof LoadSpan>

const Seconds = z.coerce.number().int().min(0).max(1e11)
export const LoadQuery = z.object({
  span: LoadSpan.default('1h').describe('Length of the period, unless `from` is set.'),
  from: Seconds.optional().describe('Start of the period, as Unix time in seconds.'),
  to: Seconds.optional().describe('End of the period, as Unix time in seconds. Default: now.'),
  every: Seconds.max(86_400).optional().describe('Minimum number of seconds per point.'),
})
export type LoadQuery = z.output<typeof LoadQuery>

const LoadSeries = z.array(z.number().nullable())
const LoadPoint = z.tuple([z.int(), z.number(), z.number(), z.number().nullable()])
export type LoadPoint = z.infer<typeof LoadPoint>

/** A node's load history. */
export const NodeLoad = z
  .object({
    every_seconds: z.int().describe('Seconds that each point is averaged over.'),
    points: z
      .array(LoadPoint)
      .describe(
        '[Unix time in seconds, CPU percent, memory percent, GPU percent]. The GPU value is null if no GPU reported one. There are no points for times when the agent was down.',
      ),
    from: z.int().optional().describe('Start of the period.'),
    to: z.int().optional(),
    gpus: z
      .record(z.string(), LoadSeries)
      .optional()
      .describe('Utilization in percent at each point, by GPU UUID.'),
    disks: z
      .array(
        z.object({
          path: z.string(),
          total: z.number(),
          free: LoadSeries,
          evictable: LoadSeries.optional().describe(
            'Size of the caches that are deleted when space runs out.',
          ),
        }),
      )
      .optional()
      .describe('The file systems that the agent and Docker use, with their free bytes at each point.'),
    save_error: z.string().optional().describe('Why the newest points are not saved on disk yet.'),
  })
  .meta({ id: 'NodeLoad' })
export type NodeLoad = z.infer<typeof NodeLoad>
