import { count } from '../ui/format.ts'
import { texts } from './language.ts'

const tasks = (number: number) => count(number, 'task')

export const t = texts({
  notInPool: ['not in this node’s GPU pool', '不在此节点的 GPU 池中'],
  nodes: ['Nodes', '节点'],
  allNodes: ['View all nodes', '查看全部节点'],
  noNodes: ['No nodes yet', '还没有节点'],
  joinsSoon: [
    'The agent that serves this console is still joining the cluster.',
    '提供此控制台的 Agent 正在加入集群。',
  ],
  legend: [
    'Bars show current usage. The marker on a bar shows the amount allocated to tasks.',
    '进度条表示当前用量，条上的标记表示已分配给任务的量。',
  ],
  notFound: [(name: string | undefined) => `Node ${name} not found`, (name) => `节点 ${name} 不存在`],
  noResponseFor: [(span: string) => `no response for ${span}`, (span) => `已 ${span}无响应`],
  gpus: ['GPUs', 'GPU'],
  tasks: ['Tasks', '任务'],
  none: ['none', '无'],
  cpus: [(cpus: number) => count(cpus, 'CPU'), (cpus) => `${cpus} 核`],
  viewEvents: ['View node events', '查看节点事件'],
  othersTasks: [
    (tasks: number) => `This node runs ${count(tasks, 'task')} that you cannot view.`,
    (tasks) => `此节点上有 ${tasks} 个你无权查看的任务。`,
  ],
  noTask: ['No running tasks.', '没有运行中的任务。'],

  leader: ['leader', 'Leader'],
  leaderHint: [
    'Schedules tasks. If it fails, the voters elect a new leader.',
    '负责调度任务；故障时由投票成员重新选举。',
  ],
  noIsolation: ['no isolation', '无隔离'],
  noIsolationWhy: [
    'This node has no container engine, so tasks run as host processes',
    '此节点没有容器引擎，任务以宿主机进程运行',
  ],
  draining: ['draining', '排空中'],
  drained: ['drained', '已排空'],
  cordoned: ['cordoned', '已停止调度'],
  diskLow: ['low disk space', '磁盘不足'],

  load: ['Utilization', '使用率'],
  measured: ['updated {when}', '更新于{when}'],
  notYetMeasured: ['no data yet', '暂无数据'],
  unreachable: ['unreachable', '不可达'],
  notMeasured: ['no data yet', '暂无数据'],
  history: ['Utilization history', '历史使用率'],
  span: ['Time range', '时间范围'],
  inPercent: ['Utilization (%)', '使用率（%）'],
  eachGpu: ['Utilization by GPU (%)', '各 GPU 使用率（%）'],
  freeSpace: ['Free disk space (GiB)', '磁盘剩余空间（GiB）'],
  historyNote: [
    (every: string) =>
      `Each point is the mean of ${every}. Gaps have no measurements. Drag to zoom, and double-click to reset.`,
    (every) => `每个点是 ${every}内的平均值，空白处没有测量数据。拖动可放大，双击可还原。`,
  ],
  historyUnsaved: [
    (cause: string) => `The newest points are not saved yet. Check the node's disk: ${cause}`,
    (cause) => `最新的数据尚未保存。请检查节点的磁盘：${cause}`,
  ],
  loadAverage: ['Load average', '平均负载'],
  cpuInUse: [
    (used: string, reserved: string, all: string) => `${used} in use; ${reserved} of ${all} CPUs allocated`,
    (used, reserved, all) => `已使用 ${used}；已分配 ${reserved} / ${all} 核`,
  ],
  memoryInUse: [
    (used: string, reserved: string, all: string) => `${used} in use; ${reserved} of ${all} allocated`,
    (used, reserved, all) => `已使用 ${used}；已分配 ${reserved} / ${all}`,
  ],
  free: [(size: string) => `${size} free`, (size) => `剩余 ${size}`],
  diskInUse: [
    (used: string, all: string) => `${used} of ${all} in use`,
    (used, all) => `已使用 ${used} / ${all}`,
  ],
  diskNearlyFull: ['; nearly full, so new tasks are rejected', '；即将用尽，不再接受新任务'],

  host: ['Host', '主机'],
  hostName: ['Hostname', '主机名'],
  address: ['Address', '地址'],
  system: ['Operating system', '操作系统'],
  kernel: ['Kernel', '内核'],
  processor: ['CPU', 'CPU'],
  allocatableLabel: ['Allocatable', '可分配'],
  allocatable: [
    (cores: string, memory: string, gpus: number) =>
      `${cores} ${cores === '1' ? 'CPU' : 'CPUs'}, ${memory}, ${gpus} ${gpus === 1 ? 'GPU' : 'GPUs'}`,
    (cores, memory, gpus) => `${cores} 核，${memory}，${gpus} 个 GPU`,
  ],
  docker: ['Docker', 'Docker'],
  noneFound: ['not detected', '未检测到'],
  runtimes: ['Runtimes', '运行时'],
  noRuntime: ['none (this node cannot run tasks)', '无（此节点无法运行任务）'],
  defaultImage: ['Default image', '默认镜像'],
  agent: ['Agent', 'Agent'],
  agentOn: [
    (version: string, node: string) => `${version} on Node.js ${node}`,
    (version, node) => `${version}，运行于 Node.js ${node}`,
  ],
  driver: ['GPU driver', 'GPU 驱动'],
  capability: ['Compute capability', '计算能力'],
  driverAnd: [
    (driver: string, cuda: string | undefined) => driver + (cuda ? `, CUDA ${cuda}` : ''),
    (driver, cuda) => driver + (cuda ? `，CUDA ${cuda}` : ''),
  ],
  versions: ['Manage versions', '管理版本'],
  labels: ['Labels', '标签'],
  joined: ['Joined', '加入时间'],
  nodeId: ['Node ID', '节点 ID'],
  nodeIdCopied: ['node ID', '节点 ID'],

  agentLog: ['Agent log', 'Agent 日志'],
  logLevel: ['Log level', '日志级别'],
  noLogLines: ['No log lines at this level since the agent started.', 'Agent 启动以来没有此级别的日志。'],
  readingAgentLog: ['Loading log…', '正在加载日志…'],

  editNode: [(node: string) => `Edit ${node}`, (node) => `编辑 ${node}`],
  nodeChanged: [(node: string) => `Updated ${node}`, (node) => `已更新 ${node}`],
  nodeNameHint: ['Renaming does not affect the node ID or its tasks.', '重命名不影响节点 ID 和其上的任务。'],
  labelsHint: [
    'One label per line, such as zone=a. Experiments and queues select nodes with a constraint such as label.zone = a.',
    '每行一个标签，例如 zone=a。实验和队列可通过 label.zone = a 这样的约束选择节点。',
  ],
  invalidLabel: [
    (line: string) => `“${line}” is not in key=value format`,
    (line) => `“${line}” 不是 key=value 的形式`,
  ],

  cordon: ['Cordon', '停止调度'],
  uncordon: ['Uncordon', '恢复调度'],
  drain: ['Drain', '排空'],
  promote: ['Promote to voter', '提升为投票成员'],
  promoteTitle: [
    (node: string) => `Make ${node} the only voter?`,
    (node) => `将 ${node} 设为唯一的投票成员？`,
  ],
  promoteEffect: [
    (node: string) =>
      `The current voter becomes a learner. The cluster is then unavailable whenever ${node} is down.`,
    (node) => `当前的投票成员将变为学习成员。此后只要 ${node} 停机，集群就不可用。`,
  ],
  promoted: [(node: string) => `${node} is now the only voter`, (node) => `${node} 现在是唯一的投票成员`],
  notPromoted: [(node: string) => `Failed to promote ${node}`, (node) => `无法提升 ${node}`],
  failureCosts: ['If a node fails', '节点故障的影响'],
  confirmDown: ['Confirm down', '确认宕机'],
  nodeCordoned: [(node: string) => `Cordoned ${node}`, (node) => `已停止向 ${node} 调度`],
  notCordoned: [(node: string) => `Failed to cordon ${node}`, (node) => `无法停止向 ${node} 调度`],
  nodeUncordoned: [(node: string) => `Uncordoned ${node}`, (node) => `已恢复向 ${node} 调度`],
  notUncordoned: [(node: string) => `Failed to uncordon ${node}`, (node) => `无法恢复向 ${node} 调度`],
  released: [
    (node: string) => `Marked ${node} as down and released its tasks`,
    (node) => `已将 ${node} 标记为宕机并释放其任务`,
  ],
  notConfirmed: [(node: string) => `Failed to mark ${node} as down`, (node) => `无法将 ${node} 标记为宕机`],
  markDownTitle: [(node: string) => `Confirm that ${node} is down?`, (node) => `确认 ${node} 已宕机？`],
  markDown: ['Confirm down', '确认宕机'],
  markDownEffect: [
    (held: number) =>
      `Continue only if you are sure that the node is down. Its ${tasks(held)} will be marked as lost and may restart on other nodes. If the node is still running, tasks may run twice. The event log records this action under your name.`,
    (held) =>
      `请仅在确认节点已宕机时继续。其上的 ${held} 个任务将被标记为丢失，并可能在其他节点上重启。如果节点仍在运行，任务可能重复执行。此操作会以您的名义记入事件。`,
  ],

  drainNode: [(node: string) => `Drain ${node}`, (node) => `排空 ${node}`],
  drainTasks: [
    (running: number) =>
      `The node stops accepting new tasks. Its ${tasks(running)} can run until the deadline. Unfinished tasks are then stopped and requeued.`,
    (running) =>
      `节点将不再接受新任务。其上的 ${running} 个任务可以运行到截止时间，届时未完成的任务会被停止并重新排队。`,
  ],
  drainEmpty: [
    'The node stops accepting new tasks. It has no running tasks.',
    '节点将不再接受新任务。当前没有运行中的任务。',
  ],
  deadline: ['Deadline', '截止时间'],
  deadlineHint: [
    'For example 30m or 2h. Leave empty to stop tasks immediately.',
    '例如 30m 或 2h。留空表示立即停止任务。',
  ],
  reason: ['Reason', '原因'],
  reasonHint: ['Shown to other users.', '会显示给其他用户。'],
  restarts: [
    'Planned reboot: uncordon the node automatically after it restarts',
    '计划重启：节点重启后自动恢复调度',
  ],
  drainStarted: [(node: string) => `Draining ${node}`, (node) => `正在排空 ${node}`],

  removed: [(node: string) => `Removed ${node}`, (node) => `已移除 ${node}`],
  notRemoved: [(node: string) => `Failed to remove ${node}`, (node) => `无法移除 ${node}`],
  removeNode: [(node: string) => `Remove ${node}?`, (node) => `移除 ${node}？`],
  runsTasks: [
    (running: number) =>
      `The node cannot be removed while it has ${count(running, 'running task')}. Stop its tasks or drain it first.`,
    (running) => `节点上有 ${running} 个运行中的任务，无法移除。请先停止任务或排空节点。`,
  ],
  removeUnknown: [
    'The node does not respond, so it may have data that the cluster has not received.',
    '该节点没有响应，因此可能存有集群尚未收到的数据。',
  ],
  removeEffect: [
    'The node’s agent stops, and the cluster no longer uses its data. The host can rejoin as a new node with an empty data directory.',
    '节点的 Agent 将停止，集群不再使用其数据。清空数据目录后，该主机可以作为新节点重新加入。',
  ],

  drainedBy: [
    (by: string, since: string, why: string, deadline: string) =>
      `Drain started by ${by} at ${since}${why && `: ${why}`}. Tasks still running at ${deadline} are stopped and requeued.`,
    (by, since, why, deadline) =>
      `${by} 于 ${since} 开始排空${why && `：${why}`}。${deadline} 仍在运行的任务将被停止并重新排队。`,
  ],
  restartedBy: [
    (by: string, since: string, why: string, deadline: string) =>
      `Reboot scheduled by ${by} at ${since}${why && `: ${why}`}. Tasks still running at ${deadline} are stopped and requeued.`,
    (by, since, why, deadline) =>
      `${by} 于 ${since} 安排重启${why && `：${why}`}。${deadline} 仍在运行的任务将被停止并重新排队。`,
  ],
  reservedFor: [
    (name: string, gpus: number | null, who: string, from: string, to: string) =>
      `Reservation ${name}: ${gpus === null ? 'the whole node' : count(gpus, 'GPU')} for ${who}, from ${from} to ${to}.`,
    (name, gpus, who, from, to) =>
      `预留 ${name}：${gpus === null ? '整个节点' : `${gpus} 个 GPU`}，供 ${who} 使用，${from} 至 ${to}。`,
  ],
  cordonedBy: [
    (by: string, since: string, why: string) =>
      `Cordoned by ${by} at ${since}${why && `: ${why}`}. The node accepts no new tasks.`,
    (by, since, why) => `${by} 于 ${since} 停止调度${why && `：${why}`}。节点不再接受新任务。`,
  ],
})

/** Names of the minimum levels in the agent log filter. */
export const levels = texts({
  trace: ['All', '全部'],
  warn: ['Warnings and errors', '警告和错误'],
  error: ['Errors', '错误'],
})

/** Text of the GPU and GPU process tables. */
export const cards = texts({
  gpu: ['GPU', 'GPU'],
  allocatedTo: ['Allocated to', '分配给'],
  load: ['Utilization', '使用率'],
  busy: ['Utilization', '使用率'],
  memory: ['Memory', '显存'],
  temperature: ['Temperature', '温度'],
  power: ['Power', '功耗'],
  processesTitle: ['GPU processes', 'GPU 进程'],
  processes: ['GPU processes', 'GPU 进程'],
  owner: ['Owner', '所有者'],
  process: ['Process', '进程'],
  pid: ['PID', 'PID'],
  unknownUser: ['unknown user', '未知用户'],
  foreign: ['external (blocks GPU)', '外部，阻止分配'],
  foreignWhy: [
    'Started outside the cluster. This GPU cannot be allocated while the process runs.',
    '在集群之外启动。该进程运行期间不会分配此 GPU。',
  ],
  outside: ['external', '外部'],
  outsideWhy: [
    'A small or graphics process. This GPU can still be allocated.',
    '占用很小或属于图形进程，此 GPU 仍可分配。',
  ],
  graphics: [' (graphics)', '（图形）'],
  shared: ['shared, no isolation', '共享，无隔离'],
  sharedWhy: [
    'Tasks share this GPU according to the memory they request. Their memory is limited, but their compute is not.',
    '任务按申请的显存共享此 GPU，显存受到限制，算力不受限制。',
  ],
  gpusOf: [(node: string) => `GPUs of ${node}`, (node) => `${node} 的 GPU`],
  startHere: ['Start an experiment on this node', '在此节点上启动实验'],
  open: [(name: string) => `Open ${name}`, (name) => `查看 ${name}`],
  tile: [
    (card: string, state: string, busy: string, used: string, all: string) =>
      `${card}: ${state}, ${busy} utilization, ${used} of ${all}`,
    (card, state, busy, used, all) => `${card}：${state}，使用率 ${busy}，显存 ${used} / ${all}`,
  ],
})

export const spans = texts({
  '1h': ['1 hour', '1 小时'],
  '24h': ['24 hours', '24 小时'],
  '7d': ['7 days', '7 天'],
  '30d': ['30 days', '30 天'],
  '1y': ['1 year', '1 年'],
  '10y': ['All', '全部'],
})

export const gpuStates = texts({
  faulty: ['unavailable', '不可用'],
  free: ['free', '空闲'],
  held: ['allocated', '已分配'],
  foreign: ['used by an external process', '被外部进程占用'],
  cut: ['partitioned (MIG)', '已切分为 MIG 实例'],
  unknown: ['unknown', '未知'],
})

/** Short GPU states with a count, for node tiles. */
export const gpuWords = texts({
  faulty: [(cards: number) => `${cards} unavailable`, (cards) => `${cards} 不可用`],
  free: [(cards: number) => `${cards} free`, (cards) => `${cards} 空闲`],
  held: [(cards: number) => `${cards} allocated`, (cards) => `${cards} 已分配`],
  foreign: [(cards: number) => `${cards} in external use`, (cards) => `${cards} 被外部占用`],
  cut: [(cards: number) => `${cards} partitioned`, (cards) => `${cards} 已切分`],
  unknown: [(cards: number) => `${cards} unknown`, (cards) => `${cards} 未知`],
})

export const roles = texts({
  tieBreaker: ['tie-breaker', '仲裁节点'],
  voter: ['voter', '投票成员'],
  learner: ['learner', '学习成员'],
  joining: ['joining', '加入中'],
})
