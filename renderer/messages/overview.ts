import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  overview: ['Overview', '概览'],
  newExperiment: ['New experiment', '新建实验'],
  installCli: ['Install CLI', '安装命令行工具'],
  fleet: ['Cluster nodes', '集群节点'],
  mine: ['My experiments', '我的实验'],
  allOf: [(all: number) => `View all ${all}`, (all) => `查看全部 ${all} 个`],
  noExperiments: ['No experiments yet', '您还没有实验'],
  firstExperiment: [
    'Submit a command, and the cluster schedules it on a node and stores its logs, metrics and artifacts. The demo trains a penguin classifier and needs no internet access.',
    '提交一条命令，集群会将其调度到节点上，并保存日志、指标和产物。演示实验会训练一个企鹅分类器，无需联网。',
  ],
  readOnly: [
    'Your account is read-only. Ask an admin for permission to submit experiments.',
    '您的账户为只读。如需提交实验，请联系管理员。',
  ],
  runDemo: ['Run demo', '运行演示实验'],
  preparingDemo: ['Preparing image…', '正在准备镜像…'],
  noDemo: ['Failed to start the demo', '演示实验无法运行'],
  running: ['Running', '运行中'],
  queued: ['Queued', '排队中'],
  runningForYou: ['Running (visible to you)', '运行中（您可见的）'],
  queuedForYou: ['Queued (visible to you)', '排队中（您可见的）'],
  allocated: [(what: string) => `${what} allocated`, (what) => `已分配 ${what}`],
  of: [(all: string) => `of ${all}`, (all) => `/ ${all}`],
  gpus: ['GPUs', 'GPU'],

  leader: ['leader', 'Leader'],
  leaderHint: ['Leader: schedules tasks', 'Leader：负责调度任务'],
  noGpu: ['no GPU', '无 GPU'],
  tasks: [(tasks: number) => count(tasks, 'task'), (tasks) => `${tasks} 个任务`],
  noTasks: ['no tasks', '无任务'],
  noNodes: ['no reachable nodes', '没有可达的节点'],

  activity: ['Activity', '动态'],
  all: ['View all', '查看全部'],
  noActivity: ['No recent activity.', '暂无动态。'],

  health: ['Cluster health', '集群健康状况'],
  healthy: ['Healthy', '健康'],
  unavailable: ['Unavailable', '不可用'],
  open: ['View', '查看'],
  members: ['View members', '查看集群成员'],
  nodes: ['View nodes', '查看节点'],
  unreachable: [(node: string) => `${node} is unreachable`, (node) => `${node} 不可达`],
  notResponding: [(node: string) => `${node} is not responding`, (node) => `${node} 无响应`],
  diskLow: [(node: string) => `${node} is low on disk space`, (node) => `${node} 磁盘空间不足`],
  noRuntime: [
    (node: string) => `${node} has no runtime and cannot run tasks`,
    (node) => `${node} 没有运行时，无法运行任何任务`,
  ],
  underReplicated: [
    (items: number, size: string) =>
      `Under-replicated data: ${count(items, 'item')} (${size}) with only one usable replica`,
    (items, size) => `数据副本不足：${items} 项（${size}）仅有一个可用副本`,
  ],
  dataUnavailable: [
    (items: number, size: string) =>
      `Unavailable data: ${count(items, 'item')} (${size}) without a usable replica`,
    (items, size) => `数据不可用：${items} 项（${size}）没有可用副本`,
  ],
  noFurtherVoter: ['The cluster cannot tolerate another voter failure', '集群无法再容忍投票成员故障'],
})
