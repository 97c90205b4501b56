import { kindTitles } from '../kinds/index.ts'
import { texts } from './language.ts'

/** Text of the shell: sidebar, banner and status bar. */
export const t = texts({
  skip: ['Skip to content', '跳到正文'],
  reload: ['Reload', '重新加载'],
  pageFailed: ['Page error', '页面出错'],
  pageFailedWhy: [
    'Only this page is affected. The cluster and its jobs are still running.',
    '仅此页面受影响，集群及其任务仍在正常运行。',
  ],
  retrying: ['Retrying…', '正在重试…'],
  noPage: ['Page not found', '页面不存在'],
  noPageWhy: ['Check the URL for typos.', '请检查网址是否正确。'],
  notAllowed: ['Permission denied', '没有权限'],
  notAllowedWhy: [
    'Your role does not allow access to this page. Ask a cluster admin to change it.',
    '您的角色无权访问此页面，请联系集群管理员调整。',
  ],
  toOverview: ['Go to overview', '前往概览'],
  home: [
    (cluster: string) => `Submarine ${cluster}: go to overview`,
    (cluster) => `Submarine ${cluster}：前往概览`,
  ],
  main: ['Main', '主导航'],
  active: [(count: number) => `${count} active`, (count) => `${count} 个未结束`],
  loggedInAs: [(user: string | undefined) => `Logged in as ${user}`, (user) => `当前用户：${user}`],

  agentUnreachable: [
    (age: string) =>
      `**The agent that serves this console is not responding.** Showing the last data received${age && ` (${age} ago)`}. Reconnecting…`,
    (age) =>
      `**提供此控制台的 Agent 无响应。** 当前显示最后收到的数据${age && `（${age}前）`}。正在重新连接…`,
  ],
  missing: ['Unreachable voters:', '不可达的投票成员：'],
  lastSeen: [(age: string) => `last seen ${age} ago`, (age) => `最后在线于 ${age}前`],
  neverSeen: ['not seen since this agent started', '自此 Agent 启动以来从未在线'],
  otherAgents: ['Other agents:', '其他 Agent：'],
  anyOther: ['You can open the console on any other node instead.', '您可以改用任意其他节点上的控制台。'],
  noLeader: [
    (voters: number | undefined) =>
      `**The cluster has no leader.** Running experiments continue${voters === 1 ? '' : ' or pause'}, but nothing can be started or changed until ${voters === 1 ? 'the voter' : `a majority of the ${voters} voters`} is reachable. This page shows the agent’s local data, which may be stale`,
    (voters) =>
      `**集群没有 Leader。** 运行中的实验${voters === 1 ? '不受影响' : '会继续运行或暂停'}，但在${voters === 1 ? '唯一的投票成员' : ` ${voters} 个投票成员的多数`}恢复之前，无法启动或修改任何内容。当前显示此 Agent 的本地数据，可能已过时`,
  ],
  unavailable: [
    '**The cluster is unavailable.** Running experiments continue, but nothing can be started or changed. If this persists, contact a cluster admin. This page may be stale',
    '**集群不可用。** 运行中的实验不受影响，但无法启动或修改任何内容。如果持续出现，请联系集群管理员。当前页面可能已过时',
  ],
  asOf: [(age: string) => ` (last updated ${age} ago).`, (age) => `（更新于 ${age}前）。`],
  noAge: ['.', '。'],

  stale: ['Data may be stale', '数据可能已过时'],
  staleHint: [
    'The cluster is unavailable. Showing this agent’s local data.',
    '集群不可用，当前显示此 Agent 的本地数据。',
  ],
  nodesReady: [
    (ready: number, all: number) => `${ready} of ${all} nodes ready`,
    (ready, all) => `${ready}/${all} 个节点就绪`,
  ],
  leader: [
    'Leader: schedules tasks. If it fails, the voters elect a new one.',
    'Leader：负责调度任务；故障时由投票成员重新选举。',
  ],
  healthy: ['Healthy', '健康'],
  degraded: ['Degraded', '部分节点异常'],
  backupWarning: ['Backup failed or overdue', '备份失败或已逾期'],
  warnings: [
    (count: number) => `${count} ${count === 1 ? 'warning' : 'warnings'}`,
    (count) => `${count} 条警告`,
  ],
  gpusUnavailable: [
    (gpus: number) => `${gpus} ${gpus === 1 ? 'GPU' : 'GPUs'} unavailable`,
    (gpus) => `${gpus} 个 GPU 不可用`,
  ],
  noFaultTolerance: ['Cannot tolerate a node failure', '无法容忍节点故障'],
  faultTolerance: [
    (failures: number) => `Healthy (tolerates ${failures} node ${failures === 1 ? 'failure' : 'failures'})`,
    (failures) => `健康（可容忍 ${failures} 个节点故障）`,
  ],
  uploading: [(name: string) => `Uploading ${name}`, (name) => `正在上传 ${name}`],
  storing: ['saving', '正在保存'],
  cancelUpload: [(name: string) => `Cancel upload of ${name}`, (name) => `取消上传 ${name}`],
  downloading: [(name: string) => `Downloading ${name}`, (name) => `正在下载 ${name}`],
  downloadWaiting: ['reconnecting', '正在重新连接'],
  cancelDownload: [(name: string) => `Cancel download of ${name}`, (name) => `取消下载 ${name}`],
  downloadSaved: [(path: string) => `Saved ${path}`, (path) => `已保存到 ${path}`],
  downloadFailed: ['Download failed', '下载失败'],
  doneOf: [(done: number, all: number) => `${done} of ${all}`, (done, all) => `${done} / ${all}`],
  stopBatch: [(what: string) => `Cancel: ${what}`, (what) => `取消：${what}`],
  theme: ['Theme', '主题'],
  language: ['Language', '语言'],
  demo: ['Demo', '演示'],
  servedBy: [(node: string) => `served by ${node}`, (node) => `由 ${node} 提供`],
})

/** Page titles, for the navigation and the browser tab. */
const fixedPages = texts({
  overview: ['Overview', '概览'],
  experiments: ['Experiments', '实验'],
  newExperiment: ['New experiment', '新建实验'],
  newPipeline: ['New pipeline', '新建流水线'],
  compare: ['Compare experiments', '比较实验'],
  nodes: ['Nodes', '节点'],
  addHosts: ['Add nodes', '添加节点'],
  doctor: ['Doctor', '集群诊断'],
  queue: ['Pending', '排队中'],
  timeline: ['GPU timeline', 'GPU 时间线'],
  usage: ['Usage', '用量'],
  trash: ['Trash', '回收站'],
  images: ['Images', '镜像'],
  mirror: ['Mirror', '离线源'],
  users: ['Users', '用户'],
  security: ['Container policy', '容器策略'],
  events: ['Events', '事件'],
  settings: ['Settings', '设置'],
  docs: ['Documentation', '文档'],
  about: ['About', '关于'],
  disks: ['Disks', '磁盘'],
  queues: ['Queues', '队列设置'],
  quotas: ['Quotas', '配额'],
  reservations: ['Reservations', '预留'],
  storageUsage: ['Storage usage', '存储用量'],
  registries: ['Registries', '镜像仓库'],
  imageCleanup: ['Image cleanup', '镜像清理'],
  teams: ['Teams', '团队'],
  providers: ['Identity providers', '身份提供方'],
  kerberos: ['Kerberos', 'Kerberos'],
  audit: ['Audit log', '审计日志'],
  account: ['Account', '账户'],
  tokens: ['Tokens', '令牌'],
  config: ['Configuration', '配置'],
  backups: ['Backups', '备份'],
  upgrades: ['Upgrades', '升级'],
})
export const pages = { ...fixedPages, ...kindTitles }

/** The entries of the navigation. */
export const sectionTitles = texts({
  overview: ['Overview', '概览'],
  experiments: ['Experiments', '实验'],
  results: ['Results', '结果'],
  notebooks: ['Notebooks', '笔记本'],
  data: ['Data', '数据'],
  models: ['Models', '模型'],
  gpus: ['GPUs', 'GPU'],
  nodes: ['Nodes', '节点'],
  users: ['Users', '用户'],
  settings: ['Settings', '设置'],
  account: ['Account', '账户'],
})

export const connections = texts({
  connecting: ['Connecting', '连接中'],
  live: ['Live', '实时'],
  lost: ['Disconnected', '连接已断开'],
})

export const looks = texts({
  system: ['System', '跟随系统'],
  light: ['Light', '浅色'],
  dark: ['Dark', '深色'],
  contrast: ['High contrast', '高对比度'],
})

export const densities = texts({
  comfortable: ['Comfortable', '宽松'],
  compact: ['Compact', '紧凑'],
})

export const motions = texts({
  system: ['System', '跟随系统'],
  reduced: ['Off', '关闭'],
})
