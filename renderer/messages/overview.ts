import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  overview: ['Overview', '概览'],
  newExperiment: ['New experiment', '新建实验'],
  installCli: ['Install CLI', '安装命令行工具'],
  fleet: ['Cluster nodes', '集群节点'],
  mine: ['My work', '我的工作'],
  more: [(rows: number) => `${rows} more`, (rows) => `还有 ${rows} 个`],
  details: ['Details', '详情'],
  idleUntil: [
    (time: string, gpus: number) => `Idle; ${gpus ? 'releases its GPU' : 'stops'} at ${time}`,
    (time, gpus) => `空闲中，将于 ${time} ${gpus ? '释放 GPU' : '停止'}`,
  ],
  noWork: ['You have nothing running', '您没有正在运行的工作'],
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
  running: ['My running work', '我正在运行的工作'],
  pending: ['My pending work', '我正在等待的工作'],
  experiments: [(all: number) => count(all, 'experiment'), (all) => `${all} 个实验`],
  sessions: [(all: number) => count(all, 'notebook'), (all) => `${all} 个 Notebook`],
  replicas: [(all: number) => count(all, 'endpoint'), (all) => `${all} 个服务端点`],
  comma: [', ', '、'],
  freeGpus: ['Free GPUs', '空闲 GPU'],
  freeOn: [
    (free: number, model: string, nodes: string, more: number) =>
      `${free} × ${model} on ${nodes}${more > 0 ? ` +${more}` : ''}`,
    (free, model, nodes, more) => `${free} × ${model}：${nodes}${more > 0 ? ` +${more}` : ''}`,
  ],
  allocated: [(what: string) => `${what} allocated`, (what) => `已分配 ${what}`],
  of: [(all: string) => `of ${all}`, (all) => `/ ${all}`],
  gpus: ['GPUs', 'GPU'],

  leader: ['leader', 'Leader'],
  leaderHint: ['Leader: schedules tasks', 'Leader：负责调度任务'],
  noGpu: ['no GPU', '无 GPU'],
  free: [(gpus: number) => `${gpus} free`, (gpus) => `${gpus} 个空闲`],
  startOn: [(node: string) => `Start an experiment on ${node}`, (node) => `在 ${node} 上新建实验`],
  foreign: ['process outside the cluster', '集群外的进程'],
  faulty: ['Unavailable', '不可用'],
  cordoned: ['Unused, but the node accepts no tasks', '未使用，但节点已停止调度'],
  reserved: ['Reserved', '已预留'],
  unknown: ['Unknown', '未知'],
  until: [(time: string) => `until ${time}`, (time) => `至 ${time}`],
  upTo: [(span: string) => `up to ${span}`, (span) => `最长 ${span}`],
  untilIdle: [(span: string) => `until idle for ${span}`, (span) => `空闲 ${span}后停止`],
  orIdle: [
    (limit: string, span: string) => `${limit}, or idle for ${span}`,
    (limit, span) => `${limit}，或空闲 ${span}后停止`,
  ],
  noTimeLimit: ['no time limit', '无时限'],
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
  noFurtherVoter: ['The cluster cannot tolerate another node failure', '集群无法再容忍节点故障'],
  startNotebook: ['Start notebook', '启动 Notebook'],
  addNode: ['Add nodes', '添加节点'],
  setUpBackup: ['Set up backup', '设置备份'],
  accept: ['Accept', '接受'],
  accepted: ['Hidden for everyone', '已对所有人隐藏'],
  notAccepted: ['Could not change the accepted warnings', '未能修改已接受的警告'],
  oneNode: [
    (node: string) =>
      `${node} is the only node, so all data has only one copy. Three nodes tolerate a failure.`,
    (node) => `${node} 是唯一的节点，所有数据只有一份。三个节点才能容忍故障。`,
  ],
  oneVoter: [
    (node: string) =>
      `Nothing can start while ${node} is down. Add a third node to tolerate that. It can be any small computer.`,
    (node) => `${node} 停机期间无法启动任何工作。添加第三个节点即可容忍此故障，任意小型计算机均可。`,
  ],
})

export const kinds = texts({
  experiment: ['experiment', '实验'],
  session: ['notebook', 'Notebook'],
  replica: ['endpoint', '服务端点'],
  build: ['build', '构建'],
  check: ['check', '检查'],
})
