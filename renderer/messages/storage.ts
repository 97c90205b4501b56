import { texts } from './language.ts'

export const t = texts({
  storage: ['Storage', '存储'],
  loading: ['storage usage', '存储用量'],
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
})
