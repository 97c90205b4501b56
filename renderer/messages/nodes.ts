import { count } from '../ui/format.ts'
import { texts } from './language.ts'

const tasks = (number: number) => count(number, 'task')

export const t = texts({
  notGiven: ['not given to this node', '未分配给此节点'],
  nodes: ['Nodes', '节点'],
  allNodes: ['All nodes', '全部节点'],
  noNodes: ['No nodes yet', '还没有节点'],
  joinsSoon: ['The agent that serves this page joins in a moment.', '提供此页面的 Agent 稍后就会加入。'],
  legend: [
    'A mark on a bar shows what tasks have reserved; the bar itself shows what is in use.',
    '进度条表示实际使用量，条上的标记表示任务已预留的量。',
  ],
  theNode: ['the node', '节点'],
  notNamed: [(name: string | undefined) => `No node is named ${name}`, (name) => `没有名为 ${name} 的节点`],
  silentFor: [(span: string) => `silent for ${span}`, (span) => `已 ${span}无响应`],
  role: ['Role', '角色'],
  gpus: ['GPUs', 'GPU'],
  tasks: ['Tasks', '任务'],
  none: ['none', '无'],
  cores: [(cores: number | string) => `${cores} cores`, (cores) => `${cores} 核`],
  happened: ['What happened here', '此处发生的事件'],
  othersTasks: [
    (tasks: number) => `${count(tasks, 'task')} of others ${tasks === 1 ? 'runs' : 'run'} here.`,
    (tasks) => `他人的 ${tasks} 个任务在此运行。`,
  ],
  noTask: ['No task runs here now.', '当前没有任务在此运行。'],

  leader: ['leader', 'Leader'],
  leaderDoes: [
    'Decides what runs where; any voter can take over',
    '决定任务在哪里运行；任何投票成员都可以接任',
  ],
  noIsolation: ['no isolation', '无隔离'],
  noIsolationWhy: [
    'No container engine here: tasks run as plain processes',
    '此处没有容器引擎：任务以普通进程运行',
  ],
  draining: ['draining', '排空中'],
  drained: ['drained', '已排空'],
  cordoned: ['cordoned', '已停止调度'],
  diskLow: ['disk low', '磁盘不足'],

  load: ['Load', '负载'],
  measured: ['measured {when}', '测量于{when}'],
  notYetMeasured: ['not measured yet', '尚未测量'],
  noAnswer: ['no answer', '无响应'],
  notMeasured: ['not measured yet', '尚未测量'],
  history: ['Load over time', '历史负载'],
  theLoad: ['how busy it was', '历史负载'],
  span: ['Time shown', '显示时间'],
  inPercent: ['In use, percent', '使用率（%）'],
  sinceStart: [
    'Kept by its agent since that started; a restart begins anew.',
    '由其 Agent 自启动起记录；重启后重新开始。',
  ],
  loadAverage: ['Load average', '平均负载'],
  cpuInUse: [
    (used: string, reserved: string, all: string) =>
      `${used} in use; ${reserved} reserved of ${all} cores for tasks`,
    (used, reserved, all) => `已使用 ${used}；可供任务使用的 ${all} 核中已预留 ${reserved} 核`,
  ],
  memoryInUse: [
    (used: string, reserved: string, all: string) =>
      `${used} in use; ${reserved} reserved of ${all} for tasks`,
    (used, reserved, all) => `已使用 ${used}；可供任务使用的 ${all} 中已预留 ${reserved}`,
  ],
  free: [(size: string) => `${size} free`, (size) => `剩余 ${size}`],
  diskInUse: [
    (used: string, all: string) => `${used} of ${all} in use`,
    (used, all) => `已使用 ${used} / ${all}`,
  ],
  diskNearlyFull: ['; nearly full: new work is refused', '；即将用尽，不再接受新任务'],

  host: ['Host', '主机'],
  hostName: ['Host name', '主机名'],
  address: ['Address', '地址'],
  system: ['System', '操作系统'],
  kernel: ['Kernel', '内核'],
  processor: ['Processor', '处理器'],
  forTasks: ['For tasks', '可供任务使用'],
  allocatable: [
    (cores: string, memory: string, gpus: number) =>
      `${cores} ${cores === '1' ? 'core' : 'cores'}, ${memory}, ${gpus} ${gpus === 1 ? 'GPU' : 'GPUs'}`,
    (cores, memory, gpus) => `${cores} 核，${memory}，${gpus} 个 GPU`,
  ],
  docker: ['Docker', 'Docker'],
  noneFound: ['none found', '未找到'],
  runtimes: ['Runtimes', '运行时'],
  noRuntime: ['none: tasks cannot run here', '无：此处无法运行任务'],
  defaultImage: ['Default image', '默认镜像'],
  agent: ['Agent', 'Agent'],
  agentOn: [
    (version: string, node: string) => `${version} on Node ${node}`,
    (version, node) => `${version}，运行于 Node.js ${node}`,
  ],
  driver: ['GPU driver', 'GPU 驱动'],
  driverAnd: [
    (driver: string, cuda: string | undefined) => driver + (cuda ? `, CUDA ${cuda}` : ''),
    (driver, cuda) => driver + (cuda ? `，CUDA ${cuda}` : ''),
  ],
  versions: ['Versions and upgrade', '版本与升级'],
  labels: ['Labels', '标签'],
  joined: ['Joined', '加入时间'],
  nodeId: ['Node id', '节点 ID'],
  nodeIdCopied: ['node id', '节点 ID'],

  agentLog: ['What its agent says', 'Agent 日志'],
  logLevel: ['Lines shown', '显示的日志级别'],
  agentSilent: ['It wrote nothing of this kind since it started.', '自启动以来没有此类日志。'],
  readingAgentLog: ['Reading its log…', '正在读取日志…'],

  changeNode: [(node: string) => `Change ${node}`, (node) => `修改 ${node}`],
  nodeChanged: [(node: string) => `${node} is changed`, (node) => `已修改 ${node}`],
  nodeNameHint: ['Its id stays, and so do its tasks.', '节点 ID 和其上的任务保持不变。'],
  labelsHint: [
    'One a line, such as zone=a. Experiments and queues can ask for them: label.zone = a.',
    '每行一个，例如 zone=a。实验和队列可以要求它们：label.zone = a。',
  ],
  noLabel: [
    (line: string) => `“${line}” is not written as key=value`,
    (line) => `“${line}” 不是 key=value 的形式`,
  ],

  cordon: ['Cordon', '停止调度'],
  uncordon: ['Uncordon', '恢复调度'],
  drain: ['Drain', '排空'],
  confirmDown: ['Confirm down', '确认宕机'],
  takesNothing: [(node: string) => `${node} takes nothing new`, (node) => `${node} 不再接受新任务`],
  notCordoned: [(node: string) => `${node} could not be cordoned`, (node) => `无法停止向 ${node} 调度`],
  takesAgain: [(node: string) => `${node} takes new work again`, (node) => `${node} 重新接受新任务`],
  notUncordoned: [(node: string) => `${node} could not be uncordoned`, (node) => `无法恢复向 ${node} 调度`],
  released: [(node: string) => `What waited for ${node} is released`, (node) => `等待 ${node} 的任务已释放`],
  notConfirmed: [
    (node: string) => `${node} could not be confirmed down`,
    (node) => `无法确认 ${node} 已宕机`,
  ],
  reallyDown: [(node: string) => `Is ${node} really down?`, (node) => `${node} 确实已经宕机？`],
  isDown: ['It is down', '已宕机'],
  vouch: [
    (held: number) =>
      `You vouch that this host does not run any more: ${tasks(held)} held there count as lost and may start elsewhere. If it does still run, they run twice. It is written into the events under your name.`,
    (held) =>
      `您确认这台主机已不再运行：其上的 ${held} 个任务将视为丢失，并可能在别处启动。如果主机仍在运行，这些任务会重复执行。此操作会以您的名义记入事件。`,
  ],

  drainNode: [(node: string) => `Drain ${node}`, (node) => `排空 ${node}`],
  drainTasks: [
    (running: number) =>
      `It takes nothing new. ${tasks(running)} may finish until the deadline; what is not done by then is asked to stop and waits for another place.`,
    (running) =>
      `它将不再接受新任务。${running} 个任务可以运行到截止时间；届时未完成的任务会被要求停止，并等待其他节点。`,
  ],
  drainEmpty: [
    'It takes nothing new. No task runs there now.',
    '它将不再接受新任务。当前没有任务在其上运行。',
  ],
  deadline: ['Deadline', '截止时间'],
  deadlineHint: ['Such as 30 mins or 2h; empty: at once.', '例如 30 mins 或 2h；留空表示立即。'],
  reason: ['Reason', '原因'],
  reasonHint: ['For the people who wonder.', '供其他人了解情况。'],
  restarts: [
    'The host is restarted then; after that it takes work again by itself.',
    '届时主机会重启；重启后自动恢复接受任务。',
  ],
  emptying: [(node: string) => `${node} is being emptied`, (node) => `正在排空 ${node}`],
  notDrained: [(node: string) => `${node} could not be drained`, (node) => `无法排空 ${node}`],

  removed: [(node: string) => `Removed ${node}`, (node) => `已移除 ${node}`],
  notRemoved: [(node: string) => `${node} could not be removed`, (node) => `无法移除 ${node}`],
  removeNode: [(node: string) => `Remove ${node}?`, (node) => `移除 ${node}？`],
  runsTasks: [
    (running: number) => `It runs ${tasks(running)}, so it will not go yet: stop them first.`,
    (running) => `它正在运行 ${running} 个任务，暂时无法移除：请先停止这些任务。`,
  ],
  removeEffect: [
    'Its agent stops and its data no longer counts. The host can join again, as a new node, with an empty data folder.',
    '它的 Agent 将停止，数据不再有效。清空数据目录后，这台主机可以作为新节点重新加入。',
  ],

  drainedBy: [
    (by: string, since: string, why: string, deadline: string) =>
      `Drained by ${by} since ${since}${why && `: ${why}`}. What is not done by ${deadline} is stopped and waits for another place.`,
    (by, since, why, deadline) =>
      `自 ${since} 起由 ${by} 排空${why && `：${why}`}。${deadline} 前未完成的任务将被停止，并等待其他节点。`,
  ],
  restartedBy: [
    (by: string, since: string, why: string, deadline: string) =>
      `To be restarted by ${by} since ${since}${why && `: ${why}`}. What is not done by ${deadline} is stopped and waits for another place.`,
    (by, since, why, deadline) =>
      `自 ${since} 起由 ${by} 准备重启${why && `：${why}`}。${deadline} 前未完成的任务将被停止，并等待其他节点。`,
  ],
  reservedFor: [
    (name: string, gpus: number | null, who: string, from: string, to: string) =>
      `Reservation ${name}: ${gpus === null ? 'the whole node' : count(gpus, 'GPU')} for ${who}, from ${from} to ${to}.`,
    (name, gpus, who, from, to) =>
      `预留 ${name}：${gpus === null ? '整个节点' : `${gpus} 个 GPU`}，供 ${who} 使用，${from} 至 ${to}。`,
  ],
  cordonedBy: [
    (by: string, since: string, why: string) =>
      `Takes nothing new since ${since}, cordoned by ${by}${why && `: ${why}`}.`,
    (by, since, why) => `自 ${since} 起由 ${by} 停止调度，不再接受新任务${why && `：${why}`}。`,
  ],
})

/** From which level on lines of an agent's log are shown. */
export const levels = texts({
  trace: ['All', '全部'],
  warn: ['Warnings and errors', '警告和错误'],
  error: ['Errors', '错误'],
})

/** Cards and who works on them. */
export const cards = texts({
  card: ['Card', '卡'],
  heldBy: ['Held by', '占用者'],
  load: ['Load', '使用率'],
  busy: ['busy', '使用率'],
  memory: ['Memory', '显存'],
  temperature: ['Temperature', '温度'],
  power: ['Power', '功耗'],
  now: ['On the GPUs now', 'GPU 上的进程'],
  processes: ['Processes on the GPUs', 'GPU 上的进程'],
  whose: ['Whose', '归属'],
  process: ['Process', '进程'],
  pid: ['PID', 'PID'],
  somebody: ['somebody', '未知用户'],
  foreign: ['foreign', '外部'],
  foreignWhy: ['Started outside the cluster; the card is not handed out', '在集群之外启动；该卡不会分配出去'],
  outside: ['outside', '集群外'],
  outsideWhy: [
    'Too small, or graphics: the card is handed out all the same',
    '占用很小或属于图形进程：该卡仍会分配',
  ],
  graphics: [' (graphics)', '（图形）'],
  shared: ['shared, no isolation', '共享，无隔离'],
  sharedWhy: [
    'Tasks share it by the memory they declare; nothing keeps one from taking more, or all of its time',
    '任务按声明的显存共享该卡；没有机制阻止某个任务占用更多显存或全部算力',
  ],
  gpusOf: [(node: string) => `GPUs of ${node}`, (node) => `${node} 的 GPU`],
  startHere: ['Start an experiment here', '在此启动实验'],
  open: [(name: string) => `Open ${name}`, (name) => `查看 ${name}`],
  tile: [
    (card: string, state: string, busy: string, used: string, all: string) =>
      `${card}: ${state}, ${busy} busy, ${used} of ${all}`,
    (card, state, busy, used, all) => `${card}：${state}，使用率 ${busy}，显存 ${used} / ${all}`,
  ],
})

export const spans = texts({
  '1h': ['1 hour', '1 小时'],
  '24h': ['24 hours', '24 小时'],
  '7d': ['7 days', '7 天'],
})

export const gpuStates = texts({
  faulty: ['kept out', '已停用'],
  free: ['free', '空闲'],
  held: ['in use', '使用中'],
  foreign: ['busy outside the cluster', '被集群外的程序占用'],
  cut: ['cut into slices', '已切分为 MIG 实例'],
  unknown: ['not known', '未知'],
})

/** The same beside a number of cards, where there is little room. */
export const gpuWords = texts({
  faulty: [(cards: number) => `${cards} kept out`, (cards) => `${cards} 已停用`],
  free: [(cards: number) => `${cards} free`, (cards) => `${cards} 空闲`],
  held: [(cards: number) => `${cards} in use`, (cards) => `${cards} 使用中`],
  foreign: [(cards: number) => `${cards} busy outside`, (cards) => `${cards} 被外部占用`],
  cut: [(cards: number) => `${cards} cut`, (cards) => `${cards} 已切分`],
  unknown: [(cards: number) => `${cards} not known`, (cards) => `${cards} 未知`],
})

export const roles = texts({
  voter: ['voter', '投票成员'],
  learner: ['learner', '学习成员'],
  joining: ['joining', '加入中'],
})
