import { texts } from './language.ts'

export const t = texts({
  backup: ['Backup', '备份'],
  description: [
    'A backup is one passphrase-encrypted file with the cluster state: users, experiments, runs, nodes, events and cluster keys. Logs, artifacts and uploaded code are not included.',
    '备份是一个用口令加密的文件，包含集群状态：用户、实验、运行、节点、事件和集群密钥。不包含日志、产物和上传的代码。',
  ],
  lastBackup: ['Last backup: {when} by {who}.', '上次备份：{when}，由 {who} 创建。'],
  noBackup: [
    'No backup has been downloaded yet. If all nodes are lost, you need a backup to restore the cluster.',
    '尚未下载过备份。如果所有节点都丢失，只能通过备份恢复集群。',
  ],
  downloadBackup: ['Download backup', '下载备份'],
  passphrase: ['Passphrase', '口令'],
  passphraseHint: [
    (shortest: number) =>
      `At least ${shortest} characters. The passphrase never leaves your browser, and the backup cannot be restored without it. Store it separately.`,
    (shortest) => `至少 ${shortest} 个字符。口令不会离开浏览器；没有口令将无法恢复备份，请另行保管。`,
  ],
  confirmPassphrase: ['Confirm passphrase', '确认口令'],
  mismatch: ['Passphrases do not match.', '两次输入的口令不一致。'],
  download: ['Download', '下载'],
  downloaded: [
    (file: string) => `Downloaded ${file}. To verify it, run \`submarine cluster backup verify\`.`,
    (file) => `已下载 ${file}。可运行 \`submarine cluster backup verify\` 进行验证。`,
  ],

  fullBackups: ['Full backups', '完整备份'],
  fullDescription: [
    'A full backup contains the cluster’s state, logs, outputs, code, images, models, volumes, datasets and notebooks. It is encrypted, and copies only new files.',
    '完整备份包含集群状态、日志、输出、代码、镜像、模型、卷、数据集和笔记本。备份经过加密，且只复制新文件。',
  ],
  backUpToStorage: ['Back up to a storage', '备份到存储'],
  scheduled: [(cron: string) => `Scheduled (${cron})`, (cron) => `定时（${cron}）`],
  backUpNow: ['Back up now', '立即备份'],
  started: ['Backup started', '备份已开始'],
  notStarted: ['Could not start the backup', '无法开始备份'],
  replacesSchedule: [
    (old: string) => `This replaces the destination’s schedule: ${old}.`,
    (old) => `这将替换该目标位置现有的计划：${old}。`,
  ],
  manual: ['Manual', '手动'],
  lastSuccess: ['Last success:', '上次成功：'],
  nextBackup: ['Next backup:', '下次备份：'],
  running: [(size: string) => `Running: ${size} copied`, (size) => `进行中：已复制 ${size}`],
  removeJob: ['Remove backup schedule', '移除备份计划'],
  removeJobEffect: [
    'The job stops and does not run again. Finished backups stay on the storage.',
    '该作业将停止且不再运行。已完成的备份仍保留在存储中。',
  ],
  destination: ['Destination', '目标位置'],
  schedule: ['Schedule', '定时计划'],
  retain: ['Backups to retain', '保留的备份数'],
  storedPassphraseHint: [
    (shortest: number) =>
      `At least ${shortest} characters. You need it to restore, so store it outside the cluster.`,
    (shortest) => `至少 ${shortest} 个字符。恢复时需要此口令，请在集群之外保管。`,
  ],
  missing: ['Files missing', '文件已丢失'],

  ca: ['Certificate authority (CA)', '证书颁发机构（CA）'],
  caHint: [
    'The CA signs the certificates that agents use to authenticate each other. Rotate it if a voter’s disk may have been compromised.',
    'CA 签发 Agent 之间相互认证所用的证书。如果投票成员的磁盘可能已泄露，请轮换 CA。',
  ],
  fingerprint: ['Fingerprint', '指纹'],
  previousCa: ['Previous CA', '旧 CA'],
  previousCaTrusted: [
    (nodes: string) => `The previous CA stays trusted until these nodes have new certificates: ${nodes}`,
    (nodes) => `在以下节点获得新证书之前，旧 CA 仍受信任：${nodes}`,
  ],
  rotate: ['Rotate', '轮换'],
  rotateCaTitle: ['Rotate the certificate authority?', '轮换证书颁发机构？'],
  rotateCaEffect: [
    'Running jobs are not affected, and agents renew their certificates automatically. Browsers must trust the new CA. Existing join tokens become invalid.',
    '运行中的任务不受影响，Agent 会自动更新证书。浏览器需要信任新的 CA，现有的加入令牌将失效。',
  ],
  caRotated: ['CA rotated', '已轮换 CA'],
  caNotRotated: ['Failed to rotate the CA', '无法轮换 CA'],
  finish: ['Retire previous CA', '停用旧 CA'],
  finishEffect: [
    (nodes: string) =>
      `The rotation finishes without waiting for ${nodes}. These nodes get new certificates when they reconnect.`,
    (nodes) => `将不再等待 ${nodes}，直接完成轮换。这些节点重新连接后会获得新证书。`,
  ],
  finished: ['Previous CA retired', '已停用旧 CA'],
  notFinished: ['Failed to retire the previous CA', '无法停用旧 CA'],

  key: ['Cluster key', '集群密钥'],
  keyHint: [
    'The cluster key encrypts all secrets. All voters must be online to rotate it.',
    '集群密钥用于加密所有机密。轮换时所有投票成员都必须在线。',
  ],
  rotateKeyTitle: ['Rotate the cluster key?', '轮换集群密钥？'],
  rotateKeyEffect: [
    'Secrets keep their values and are protected by the new key. Also change any secret that may have been exposed.',
    '机密的值保持不变，并改由新密钥保护。可能已泄露的机密也应一并更换。',
  ],
  keyRotated: ['Cluster key rotated', '已轮换集群密钥'],
  keyNotRotated: ['Failed to rotate the cluster key', '无法轮换集群密钥'],
  daily: ['Every day', '每天'],
  weekly: [(day: string) => `Every ${day}`, (day) => `每${day}`],
  once: ['Only once', '仅一次'],
  startTime: ['Time', '时间'],
  destinationHint: [
    'An existing directory on an NFS share that all nodes mount, or an S3 URL.',
    '所有节点都挂载的 NFS 共享上的现有目录，或 S3 URL。',
  ],
  registerShare: [
    (name: string) => `Register this directory as the storage “${name}”`,
    (name) => `将此目录注册为外部存储“${name}”`,
  ],
})
