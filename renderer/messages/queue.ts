import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  queue: ['Queue', '队列'],
  pending: ['Pending', '排队中'],
  queues: ['Queues', '队列设置'],
  quotas: ['Quotas', '配额'],
  reservations: ['Reservations', '预留'],

  requested: ['Requested', '申请的资源'],
  submitted: ['Submitted', '提交时间'],
  pendingReason: ['Pending reason', '排队原因'],
  position: ['Position', '排队位置'],
  expectedStart: ['Estimated start', '预计启动'],
  startGuessed: ['Rough estimate, based on the time limits of running jobs', '根据运行中任务的时限粗略估计'],
  startNotKnown: [
    'No estimate: the job is blocked by a quota, a very long queue or jobs without a time limit',
    '无法估计：受配额限制、队列过长，或在等待没有时限的任务',
  ],
  gpusFree: [
    (free: number, all: number) => `${free} of ${count(all, 'GPU')} ${free === 1 ? 'is' : 'are'} free.`,
    (free, all) => `${all} 个 GPU 中有 ${free} 个空闲。`,
  ],
  part: [
    (waiting: number, all: number) => `${waiting} of ${count(all, 'task')}`,
    (waiting, all) => `${all} 个任务中的 ${waiting} 个`,
  ],
  notEvaluated: ['Waiting for the scheduler.', '等待调度器处理。'],
  noPending: ['No pending experiments', '没有排队中的实验'],
  pendingHint: [
    'Jobs that cannot start yet are listed here with their pending reason.',
    '暂时无法启动的作业及其排队原因会显示在这里。',
  ],
  gpus: [(gpus: number) => count(gpus, 'GPU'), (gpus) => `${gpus} 个 GPU`],
  cpus: [(cpus: number) => count(cpus, 'CPU'), (cpus) => `${cpus} 核`],

  defaultPriority: ['Default priority', '默认优先级'],
  maxPriority: ['Maximum priority', '最高优先级'],
  defaultTimeLimit: ['Default time limit', '默认时限'],
  cpuPerGpu: ['Default CPUs per GPU', '每个 GPU 的默认 CPU 数'],
  memoryPerGpu: ['Default memory per GPU', '每个 GPU 的默认内存'],
  gpuShareHint: ["Leave empty for the GPU's share of its node.", '留空则按 GPU 占节点的比例分配。'],
  maxTimeLimit: ['Maximum time limit', '最长时限'],
  nodes: ['Nodes', '节点'],
  open: ['Open queue', '开放队列'],
  openQueue: [(queue: string) => `Open queue ${queue}`, (queue) => `开放队列 ${queue}`],
  close: ['Close queue', '关闭队列'],
  closeQueue: [(queue: string) => `Close queue ${queue}`, (queue) => `关闭队列 ${queue}`],
  closeQueueEffect: [
    'The queue rejects new jobs until you reopen it. Pending and running jobs are not affected.',
    '重新开放之前，该队列将拒绝新作业。排队中和运行中的作业不受影响。',
  ],
  closed: ['closed', '已关闭'],
  unlimited: ['unlimited', '不限'],
  allNodes: ['all', '全部'],
  queueClosed: [(queue: string) => `Closed queue ${queue}`, (queue) => `已关闭队列 ${queue}`],
  queueOpened: [(queue: string) => `Opened queue ${queue}`, (queue) => `已开放队列 ${queue}`],
  notChanged: [(queue: string) => `Failed to update ${queue}`, (queue) => `无法修改 ${queue}`],
  queuesHint: [
    'Each queue sets priorities, time limits and eligible nodes for its jobs.',
    '每个队列为其中的作业设定优先级、时限和可用节点。',
  ],
  newQueue: ['New queue', '新建队列'],
  queueNamed: [(queue: string) => `Queue: ${queue}`, (queue) => `队列：${queue}`],
  queueSaved: [(queue: string) => `Queue ${queue} saved`, (queue) => `已保存队列 ${queue}`],
  removeQueueEffect: [
    'Only an empty queue can be removed. If it has pending or running jobs, close it and wait for them to finish.',
    '只能移除空队列。如果仍有排队或运行中的作业，请先关闭队列并等待它们结束。',
  ],
  defaultPriorityHint: ['Used for jobs that do not specify a priority.', '用于未指定优先级的作业。'],
  maxPriorityHint: [
    'The highest priority that a job in this queue can request.',
    '在此队列中最高可以申请的优先级。',
  ],
  defaultTimeLimitHint: [
    'Used for jobs that do not specify a time limit. Leave empty for no limit.',
    '用于未指定时限的作业。留空表示不限。',
  ],
  nodesHint: [
    'One constraint per line, such as label.zone = a. Leave empty to allow all nodes.',
    '每行一条约束，例如 label.zone = a。留空表示全部节点。',
  ],

  wholeCluster: ['Entire cluster', '整个集群'],
  otherUsers: ['Default per user', '每个用户的默认值'],
  otherTeams: ['Default per team', '每个团队的默认值'],
  quotaOf: [(subject: string) => `Quota: ${subject}`, (subject) => `配额：${subject}`],
  quotaName: [(subject: string) => `quota for ${subject}`, (subject) => `${subject} 的配额`],
  newQuota: ['New quota', '新建配额'],
  quotaSaved: [(subject: string) => `Saved quota for ${subject}`, (subject) => `已保存 ${subject} 的配额`],
  removeQuotaEffect: [
    'Running jobs are not affected. Jobs blocked only by this quota can start immediately.',
    '运行中的作业不受影响。仅受此配额限制的作业可以立即启动。',
  ],
  appliesTo: ['Applies to', '适用对象'],
  expectedNumber: ['Enter a number, or leave empty.', '请输入数字，或留空。'],
  storageHint: ['For users and teams. Empty: the default quota.', '适用于用户和团队。留空则使用默认配额。'],
  noLimitHint: ['Leave empty for no limit.', '留空表示不限。'],
  guaranteedGpus: ['Guaranteed GPUs', '保障的 GPU 数'],
  guaranteedHint: ['Other users can borrow these GPUs while they are idle.', '空闲时可借给他人使用。'],
  weight: ['Fair-share weight', '公平份额权重'],
  weightHint: ['A weight of 2 gets twice the share of a weight of 1.', '权重为 2 的份额是权重为 1 的两倍。'],
  limits: ['Limits', '上限'],
  guaranteed: ['Guaranteed', '保障'],
  borrowed: [(gpus: number) => `${gpus} borrowed`, (gpus) => `借用 ${gpus} 个`],
  noLimits: ['no limits', '不限'],
  noQuotas: ['No quotas', '没有配额'],
  noQuotasHint: [
    'Quotas limit the resources that a user or team can use. Without quotas, jobs can use the whole cluster and are ordered by fair share.',
    '配额限制用户或团队可使用的资源。没有配额时，作业可使用整个集群，并按公平份额排序。',
  ],
  atMost: [(limit: string) => `limit ${limit}`, (limit) => `上限 ${limit}`],
  usedOf: [(used: string, limit: string) => `${used} of ${limit}`, (used, limit) => `${used} / ${limit}`],

  newReservation: ['New reservation', '新建预留'],
  reserved: [(name: string) => `Created reservation ${name}`, (name) => `已创建预留 ${name}`],
  reservedFor: ['Reserved for', '预留给'],
  gpusPerNode: ['GPUs per node', '每个节点的 GPU 数'],
  wholeNodes: ['Leave empty to reserve whole nodes.', '留空表示整个节点。'],
  from: ['Start time', '开始时间'],
  fromHint: ['Leave empty to start now.', '留空表示立即开始。'],
  to: ['End time', '结束时间'],
  overRunning: [
    'Allow overlap with running jobs. Jobs without a time limit are preempted and requeued when the reservation starts.',
    '允许与运行中的作业重叠。预留开始时，没有时限的作业会被抢占并重新排队。',
  ],
  reservation: ['Reservation', '预留'],
  resources: ['Resources', '资源'],
  deleteReservationEffect: [
    'The reserved resources become available to all users immediately. Running jobs are not affected.',
    '预留的资源会立即向所有用户开放。运行中的作业不受影响。',
  ],
  past: ['ended', '已结束'],
  now: ['active', '生效中'],
  gpusOnNodes: [
    (gpus: number, nodes: string) => `${count(gpus, 'GPU')} per node on ${nodes}`,
    (gpus, nodes) => `${nodes} 各 ${gpus} 个 GPU`,
  ],
  noReservations: ['No reservations', '没有预留'],
  reservationHint: [
    'Reserve nodes or GPUs for a user or team for a fixed period, such as a course or a paper deadline.',
    '在一段时间内为用户或团队预留节点或 GPU，例如上课期间或论文截稿前。',
  ],

  byUser: ['By user', '按用户'],
  byTeam: ['By team', '按团队'],
  byWorkload: ['By workload', '按工作负载'],
  byEndpoint: ['By endpoint', '按服务端点'],
  requests: ['Requests', '请求数'],
  promptTokens: ['Prompt tokens', '输入 Token'],
  completionTokens: ['Completion tokens', '输出 Token'],
  byDay: ['By day', '按日期'],
  usage: ['Usage', '用量'],
  month: ['Month', '月份'],
  attempts: ['Attempts', '尝试次数'],
  gpuHoursUsed: ['GPU-hours', 'GPU 小时'],
  wasted: ['Wasted GPU-hours', '浪费的 GPU 小时'],
  suspended: ['Suspended GPU-hours', '挂起的 GPU 小时'],
  idle: ['Idle GPU-hours', '闲置的 GPU 小时'],
  cpuHours: ['CPU-hours', 'CPU 小时'],
  cost: ['Cost', '费用'],
  total: ['Total', '合计'],
  earlier: ['Older workloads', '较早的工作负载'],
  withoutTeam: ['no team', '无团队'],
  byMonth: ['GPU-hours and waiting time', 'GPU 小时与等待时间'],
  exportMonths: ['Export all months', '导出所有月份'],
  meanWait: ['Mean wait', '平均等待'],
  monthHours: [
    (month: string, hours: string) => `${month}: ${hours} GPU-hours.`,
    (month, hours) => `${month}：${hours} GPU 小时。`,
  ],
  waits: [
    (starts: number, mean: string, max: string) =>
      `Starts: ${starts}. Mean wait: ${mean}. Longest wait: ${max}.`,
    (starts, mean, max) => `启动 ${starts} 次，平均等待 ${mean}，最长等待 ${max}。`,
  ],
  noWaits: ['No waiting time was recorded.', '未记录等待时间。'],
  waitNote: [
    'Wait: the time that GPU jobs spent in the queue, without dependencies and builds. A dash means that none was recorded.',
    '等待：GPU 作业的排队时间，不含等待依赖和构建的时间。短横线表示没有记录。',
  ],
  usageNote: [
    (from: string, to: string) =>
      `${from} to ${to} (UTC). Wasted: used by attempts that failed, were preempted or were lost. Idle: allocated but not used.`,
    (from, to) => `${from} 至 ${to}（UTC）。浪费：失败、被抢占或丢失的尝试所用。闲置：已分配但未使用。`,
  ],

  idleNow: ['Experiments with idle GPUs', 'GPU 闲置的实验'],
  heldGpus: ['GPUs', 'GPU'],
  idleFor: ['Idle for', '闲置时长'],
  noIdleGpus: [
    'No allocated GPU has been idle for 10 minutes or more.',
    '没有已分配的 GPU 闲置超过 10 分钟。',
  ],

  prices: ['Edit prices', '编辑价格'],
  chooseSubject: ['Choose…', '请选择…'],
  noLimit: ['No limit', '不限'],
  usualLimit: ['Default', '默认'],
  sizeExample: [', or such as 512Gi', '，或如 512Gi'],
})

/** Column titles for the grouping keys of the usage report. */
export const parts = texts({
  user: ['User', '用户'],
  team: ['Team', '团队'],
  workload: ['Workload', '工作负载'],
  endpoint: ['Endpoint', '服务端点'],
  day: ['Day', '日期'],
})

/** Names of the priorities. */
export const classes = texts({ low: ['low', '低'], normal: ['normal', '普通'], high: ['high', '高'] })

/** Names of the quota limits. */
export const bounds = texts({
  gpu: ['GPUs', 'GPU'],
  cpu: ['CPUs', 'CPU'],
  memory: ['Memory', '内存'],
  disk: ['Disk', '磁盘'],
  storage: ['Storage', '存储'],
  running: ['Concurrent experiments', '并发实验数'],
  gpu_hours_month: ['GPU-hours this month', '本月 GPU 小时'],
  money_month: ['Cost this month', '本月费用'],
  requests_per_minute: ['Requests per minute', '每分钟请求数'],
  tokens_per_minute: ['Tokens per minute', '每分钟 Token 数'],
})
