import { eventsKeptDays } from '../../contract/api/events.ts'
import { count } from '../ui/format.ts'
import { texts } from './language.ts'

/** The list of experiments, what is done with them, and the page of one. */
export const t = texts({
  experiments: ['Experiments', '实验'],
  newExperiment: ['New experiment', '新建实验'],
  searchExperiments: ['Search experiments', '搜索实验'],
  searchBy: ['Name, owner, tag, id', '名称、所有者、标签或 ID'],
  nothingMatches: ['Nothing matches', '没有匹配项'],
  noMatch: [
    (text: string, state: string) =>
      `No experiment${text && ` contains “${text}”`}${state && ` is ${state.toLowerCase()}`}.`,
    (text, state) =>
      `没有${state && `状态为“${state}”`}${text && state && '且'}${text && `包含“${text}”`}的实验。`,
  ],
  listed: [
    (number: number) => `The newest ${number} experiments are listed and searched here.`,
    (number) => `此处列出并搜索最新的 ${number} 个实验。`,
  ],
  older: ['Older experiments', '更早的实验'],
  showOlder: ['Show older ones', '显示更早的实验'],
  searchOlder: ['Search the older ones, too', '同时搜索更早的实验'],
  noneOlder: ['There are no further ones.', '没有更早的实验了。'],
  showAll: ['Show all', '显示全部'],
  noExperiments: ['No experiments yet', '还没有实验'],
  noneForYou: ['No experiments that you may see', '没有您可以查看的实验'],
  whatItIs: [
    'An experiment is a command in a container. The cluster finds a node for it and keeps its log, metrics and files.',
    '实验就是在容器中运行的一条命令。集群会为它找到合适的节点，并保存其日志、指标和文件。',
  ],
  tags: ['Tags', '标签'],
  gpus: ['GPUs', 'GPU'],
  metric: ['Metric', '指标'],
  metricShown: ['Metric in the list', '列表中显示的指标'],
  mine: ['Mine', '我的'],
  duration: ['Duration', '时长'],
  submitted: ['Submitted', '提交时间'],

  selected: [(number: number) => `${number} selected`, (number) => `已选 ${number} 个`],
  clear: ['Clear', '取消选择'],
  stop: ['Stop', '停止'],
  compareSome: [(number: number) => `Compare ${number || ''}`, (number) => `比较 ${number || ''}`],
  compareWhich: [
    (most: number) => `Two to ${most} experiments can be compared`,
    (most) => `可比较 2 到 ${most} 个实验`,
  ],
  extend: ['Extend time', '延长时间'],
  extendOne: [(name: string) => `Give ${name} more time`, (name) => `延长 ${name} 的运行时间`],
  mayRun: [
    (limit: string) => `It is stopped when it has run for ${limit}.`,
    (limit) => `运行满 ${limit}后会被停止。`,
  ],
  longer: ['How much longer', '延长多久'],
  inAll: [(limit: string) => `${limit} in all`, (limit) => `总共 ${limit}`],
  notDuration: ['Expected a duration such as 2h or 30 mins', '应为时长，例如 2h 或 30 mins'],
  extended: [(name: string) => `${name} has more time`, (name) => `已延长 ${name} 的运行时间`],
  endsBy: ['must end by {when}', '最迟于{when}停止'],
  runAgain: ['Run again', '再次运行'],
  submittedAgain: [(name: string) => `Submitted ${name} again`, (name) => `已再次提交 ${name}`],
  notSubmitted: [(name: string) => `${name} could not be submitted`, (name) => `无法提交 ${name}`],
  clone: ['Clone', '克隆'],
  stopAll: [
    (number: number) => `Stop ${count(number, 'experiment')}?`,
    (number) => `停止 ${number} 个实验？`,
  ],
  deleteAll: [
    (number: number) => `Delete ${count(number, 'experiment')}?`,
    (number) => `删除 ${number} 个实验？`,
  ],
  andMore: [(more: number) => ` and ${more} more`, (more) => `等，另有 ${more} 个`],
  stopAllEffect: [
    (names: string) => `${names}. Each command is asked to end, and ended after its grace.`,
    (names) => `${names}。每条命令都会先被要求结束，宽限期过后强制结束。`,
  ],
  deleteAllEffect: [
    (names: string) => `${names}. Their logs, metrics and artifacts go with them and cannot be brought back.`,
    (names) => `${names}。它们的日志、指标和产物会一并删除，且无法恢复。`,
  ],
  forceStop: ['Force stop', '强制停止'],
  forceStopEffect: [
    'The tasks are killed at once. They get no time to write a checkpoint.',
    '任务将被立即终止，没有时间写入检查点。',
  ],
  stopOne: [(name: string) => `Stop ${name}?`, (name) => `停止 ${name}？`],
  deleteOne: [(name: string) => `Delete ${name}?`, (name) => `删除 ${name}？`],
  stopEffect: [
    (running: number, waiting: number) =>
      `${running ? `Ends ${count(running, 'running task')}${waiting ? ` and takes ${waiting} more out of the queue` : ''}` : 'Takes it out of the queue'}. What it has written to its log so far stays.`,
    (running, waiting) =>
      `${running ? `将结束 ${running} 个运行中的任务${waiting ? `，并将另外 ${waiting} 个移出队列` : ''}` : '将把它移出队列'}。已写入日志的内容会保留。`,
  ],
  deleteEffect: [
    'Its log, metrics and artifacts go with it and cannot be brought back.',
    '其日志、指标和产物会一并删除，且无法恢复。',
  ],
  stopping: [(name: string) => `Stopping ${name}`, (name) => `正在停止 ${name}`],
  stoppingAll: [
    (number: number) => `Stopping ${count(number, 'experiment')}`,
    (number) => `正在停止 ${number} 个实验`,
  ],
  deletingAll: [
    (number: number) => `Deleting ${count(number, 'experiment')}`,
    (number) => `正在删除 ${number} 个实验`,
  ],
  ofAll: [
    (number: number, all: number) =>
      number === all ? count(all, 'experiment') : `${number} of ${all} experiments`,
    (number, all) => (number === all ? `${all} 个实验` : `${number} / ${all} 个实验`),
  ],
  notStopped: [(name: string) => `${name} could not be stopped`, (name) => `无法停止 ${name}`],
  deleted: [(name: string) => `Deleted ${name}`, (name) => `已删除 ${name}`],
  notDeleted: [(name: string) => `${name} could not be deleted`, (name) => `无法删除 ${name}`],

  overview: ['Overview', '概览'],
  log: ['Log', '日志'],
  artifacts: ['Artifacts', '产物'],
  events: ['Events', '事件'],
  spec: ['Spec', '规格'],
  parts: ['Parts of the experiment', '实验的各部分'],
  isStopping: ['stopping', '停止中'],
  noSuch: ['There is no such experiment', '没有这个实验'],
  mayBeDeleted: ['It may have been deleted.', '它可能已被删除。'],
  allExperiments: ['All experiments', '全部实验'],
  theExperiment: ['the experiment', '实验'],
  experimentId: ['experiment id', '实验 ID'],
  submittedWhen: ['submitted {when}', '提交于{when}'],
  ranFor: ['ran {span}', '运行了 {span}'],
  runningFor: ['running for {span}', '已运行 {span}'],
  on: ['on {nodes}', '位于 {nodes}'],

  editNotes: ['Edit description and tags', '编辑描述和标签'],
  edit: ['Edit', '编辑'],
  describe: ['Describe', '添加描述'],
  about: [(name: string) => `About ${name}`, (name) => `关于 ${name}`],
  description: ['Description', '描述'],
  tagsHint: [
    'Words or KEY=VALUE, one on each line. Those in its spec stay as they are.',
    '每行一个词或 KEY=VALUE。规格中的标签保持不变。',
  ],
  changedMeanwhile: [
    (now: string) => `Somebody changed it meanwhile, to “${now}”. Saving puts yours in its place.`,
    (now) => `在此期间已有人将其改为“${now}”。保存将以您的内容替换。`,
  ],
  notSaved: ['What you wrote could not be saved', '无法保存您填写的内容'],
  expectedPair: [
    (line: string) => `expected KEY=VALUE, not ${line}`,
    (line) => `应为 KEY=VALUE，而不是 ${line}`,
  ],
  givenTwice: [(key: string) => `${key} is given twice`, (key) => `${key} 重复`],

  metrics: ['Metrics', '指标'],
  readingMetrics: ['metrics', '指标'],
  noMetricsYet: ['No metrics yet', '还没有指标'],
  noMetrics: ['It logged no metrics', '它没有记录指标'],
  metricsHint: [
    'Charts appear here when the command logs metric points to the cluster’s API.',
    '命令通过集群 API 记录指标后，图表会显示在这里。',
  ],
  tasks: ['Tasks', '任务'],
  latestLines: ['Latest log lines', '最新日志'],
  latestLinesOf: [(task: string) => `Latest log lines of ${task}`, (task) => `${task} 的最新日志`],
  wholeLog: ['Whole log', '完整日志'],

  task: ['Task', '任务'],
  attemptWord: ['Attempt', '尝试'],
  besideEachOther: ['Side by side', '并排显示'],
  tasksShown: [
    (first: number, last: number, all: number) => `Tasks ${first} to ${last} of ${all}`,
    (first, last, all) => `任务 ${first}–${last}，共 ${all} 个`,
  ],
  tasksBefore: ['The tasks before', '前面的任务'],
  tasksAfter: ['The tasks after', '后面的任务'],
  allTasks: ['All tasks', '全部任务'],
  newestAttempt: ['Newest attempt', '最近一次尝试'],
  attempt: [(number: number) => `Attempt ${number}`, (number) => `第 ${number} 次尝试`],
  storedSpec: ['Spec, ready to be submitted again', '规格（可再次提交）'],
  format: ['Format', '格式'],
  specCopied: ['spec', '规格'],
  nothingHappened: ['Nothing has happened yet', '还没有任何事件'],
  eventsKept: [`Events are kept for ${eventsKeptDays} days`, `事件保留 ${eventsKeptDays} 天`],
  readingEvents: ['events', '事件'],
  readingExperiments: ['experiments', '实验'],

  file: ['File', '文件'],
  copies: ['Copies', '副本'],
  digest: ['SHA-256', 'SHA-256'],
  digestOf: [(file: string) => `SHA-256 of ${file}`, (file) => `${file} 的 SHA-256`],
  download: ['Download', '下载'],
  downloadFile: [(file: string) => `Download ${file}`, (file) => `下载 ${file}`],
  bytes: [(bytes: number) => `${bytes} bytes`, (bytes) => `${bytes} 字节`],
  oneCopy: ['1 copy so far', '目前仅 1 个副本'],
  oneCopyWhy: [
    'A second copy is made as soon as another node is there',
    '一旦有其他节点可用，就会创建第二个副本',
  ],
  manyCopies: [(copies: number) => `${copies} copies`, (copies) => `${copies} 个副本`],
  noFiles: ['It left no files', '它没有留下文件'],
  noFilesYet: ['No files yet', '还没有文件'],
  output: [
    'What a task writes to `$SUBMARINE_OUTPUT` (in a container `/output`) is collected when it ends.',
    '任务写入 `$SUBMARINE_OUTPUT`（容器中为 `/output`）的内容会在其结束时收集。',
  ],
  readingArtifacts: ['artifacts', '产物'],
})

export const filterNames = texts({
  all: ['All', '全部'],
  open: ['Open', '未结束'],
  Running: ['Running', '运行中'],
  Queued: ['Queued', '排队中'],
  Succeeded: ['Succeeded', '成功'],
  Failed: ['Failed', '失败'],
  FailedToday: ['Failed today', '今天失败'],
  Stopped: ['Stopped', '已停止'],
})
