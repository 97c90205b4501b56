import { counted } from '../../contract/grammar/counted.ts'
import { texts } from './language.ts'

export const t = texts({
  storage: ['Storage', '存储'],
  storageOf: [(user: string) => `Storage of ${user}`, (user) => `${user} 的存储`],
  used: ['Used', '已用'],
  usedOf: [(used: string, limit: string) => `${used} of ${limit}`, (used, limit) => `${used} / ${limit}`],
  quota: ['Quota', '配额'],
  uploads: ['Uploads', '上传'],
  outputs: ['Outputs', '输出'],
  volumes: ['Volumes', '存储卷'],
  code: ['Code', '代码'],
  hint: [
    'Outputs include logs and metrics. Deleting an experiment frees its outputs immediately. Unused uploads are deleted after a day.',
    '输出包括日志和指标。删除实验会立即释放其输出。未使用的上传会在一天后删除。',
  ],
  full: [
    'The storage quota is used up. New uploads and experiments are refused until space is freed or an admin raises the quota.',
    '存储配额已用完。在释放空间或管理员提高配额之前，无法上传文件或提交实验。',
  ],
  largest: ['Largest experiments', '占用最多的实验'],
  allUsers: ['All users', '所有用户'],
  prune: ['Delete unused uploads', '删除未使用的上传'],
  pruneEffect: [
    'Uploads that no experiment uses are deleted now. An upload that is in progress has to start again.',
    '将立即删除没有实验使用的上传。正在进行的上传需要重新开始。',
  ],
  pruned: ['Unused uploads deleted', '已删除未使用的上传'],
  notPruned: ['Could not delete the uploads', '无法删除上传'],
  disks: ['Disks', '磁盘'],
  allData: [
    'All stored data. Caches and Docker’s own files are not included.',
    '所有已存储的数据，不含缓存和 Docker 自身的文件。',
  ],
  ownData: ['Your stored data and that of your teams.', '你和你所在团队存储的数据。'],
  by: [(group: string) => `By ${group.toLowerCase()}`, (group) => `按${group}`],
  category: ['Category', '类别'],
  withReplicas: ['With replicas', '含副本'],
  unassigned: ['(none)', '（无）'],
  retention: ['Retention rules', '保留规则'],
  max_age: ['Maximum age', '最长保留时间'],
  max_age_hint: ['Time since the job ended, such as 90d.', '自作业结束起的时间，例如 90d。'],
  max_size: ['Maximum size', '最大总量'],
  max_size_hint: [
    'Total for the cluster, such as 2Ti. The oldest data expires first.',
    '集群总量，例如 2Ti。最旧的数据最先过期。',
  ],
  unlimited: ['Unlimited', '不限'],
  preview: ['Preview', '预览'],
  wouldDelete: [
    (count: number, size: string) => `Saving permanently deletes ${counted(count, 'item')} (${size}).`,
    (count, size) => `保存后将永久删除 ${count} 项（${size}）。`,
  ],
  pinHint: [
    'To retain the data of an experiment, pin it before it expires.',
    '如需保留实验的数据，请在过期前固定该实验。',
  ],
  pin: ['Pin', '固定'],
  unpin: ['Unpin', '取消固定'],
  pinned: [
    'Pinned: logs, outputs, metrics and run artifacts will not expire',
    '已固定：日志、输出、指标和运行产物不会过期',
  ],
  unpinned: ['Unpinned: the retention rules apply again', '已取消固定：保留规则重新生效'],
  notPinned: ['Could not change the pin', '无法更改固定状态'],
  expired: [
    (data: string, time: string) => `${data} expired on ${time.slice(0, 10)} under the retention rules.`,
    (data, time) => `${data}已于 ${time.slice(0, 10)} 按保留规则过期。`,
  ],
})

export const dataNames = texts({
  notebooks: ['Notebooks', '笔记本'],
  models: ['Models', '模型'],
  volumes: ['Volumes', '存储卷'],
  datasets: ['Datasets', '数据集'],
  run_artifacts: ['Run artifacts', '运行产物'],
  runs: ['Runs and metrics', '运行和指标'],
  outputs: ['Outputs', '输出'],
  code: ['Code and uploads', '代码和上传'],
  logs: ['Logs', '日志'],
  metrics: ['Metrics', '指标'],
  usage: ['Resource usage', '资源用量'],
  images: ['Images', '镜像'],
  kernels: ['Package builds', '软件包构建'],
  releases: ['Releases', '发行版'],
})
