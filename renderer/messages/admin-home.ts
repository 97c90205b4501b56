import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  cluster: ['Cluster summary', '集群概况'],
  nodesReady: ['Nodes ready', '就绪节点'],
  gpusInUse: ['GPUs in use', '使用中的 GPU'],
  of: [(some: number, all: number) => `${some} of ${all}`, (some, all) => `${some} / ${all}`],
  pending: [(all: number) => `${all} pending`, (all) => `${all} 个排队中`],
  fullestDisk: ['Fullest disk', '最满的磁盘'],
  freeOn: [(free: string, node: string) => `${free} free on ${node}`, (free, node) => `${node} 剩余 ${free}`],
  lastBackup: ['Last backup', '上次备份'],
  onlyDownloaded: ['Downloaded. None on a storage.', '已下载，存储中没有备份。'],
  never: ['Never', '从未'],
  daysAgo: [
    (days: number) => (days ? `${count(days, 'day')} ago` : 'Today'),
    (days) => (days ? `${days} 天前` : '今天'),
  ],
  release: ['Release', '版本'],
  daysOld: [(days: number) => `${count(days, 'day')} old`, (days) => `发布于 ${days} 天前`],

  setUp: ['Set up your cluster', '设置您的集群'],
  hide: ['Hide', '隐藏'],
  runDoctor: ['Check the nodes', '检查节点'],
  addUsers: ['Add users', '添加用户'],
  scheduleBackup: ['Schedule a backup', '设置定时备份'],
  getAlerts: ['Get alerts', '接收告警'],

  disks: ['Disks of the nodes', '节点磁盘'],
  used: ['Used', '已用'],
  free: ['Free', '剩余'],
  contents: ['Contents', '内容'],
})

export const diskParts = texts({
  stored: ['Stored data', '已存储的数据'],
  caches: ['Caches', '缓存'],
  images: ['Docker images', 'Docker 镜像'],
  other: ['Other files', '其他文件'],
})
