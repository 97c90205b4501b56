import { texts } from './language.ts'

export const t = texts({
  share: ['Share', '共享'],
  shareOne: [(name: string) => `Share ${name}`, (name) => `共享 ${name}`],
  changed: [(name: string) => `Updated sharing for ${name}`, (name) => `已更新 ${name} 的共享设置`],
  visibility: ['Visibility', '可见范围'],
  sharedWith: ['Shared with', '共享给'],
  stopSharing: [(who: string) => `Stop sharing with ${who}`, (who) => `停止共享给 ${who}`],
  noShares: ['No users or teams added.', '未添加用户或团队。'],
  userOrTeam: ['User or team', '用户或团队'],
  accessLevel: ['Access level', '访问级别'],
  team: [(name: string) => `team ${name}`, (name) => `团队 ${name}`],
  yourJobs: ['Your jobs', '你的作业'],
  jobsFor: [(who: string) => `Your jobs that ${who} can read`, (who) => `${who} 可读取的你的作业`],
  jobsHint: [
    'A share can include the logs, outputs and code of your own jobs in this project, also of later ones. It gives no shell, secrets or volumes. Logs from before version 0.6 may show secrets.',
    '共享可包含你在此项目中的作业（包括以后的作业）的日志、输出和代码，但不提供终端、机密或存储卷。0.6 之前版本的日志中可能含有机密。',
  ],
  jobsShared: [
    (count: number, who: string) => `${who} can read ${count} of your jobs.`,
    (count, who) => `${who} 可以读取你的 ${count} 个作业。`,
  ],
  everyone: ['everyone', '所有人'],
  notShared: ['not shared', '未共享'],
})

/** Names of the access levels. */
export const levels = texts({
  read: ['Read', '读取'],
  run: ['Run', '运行'],
  write: ['Write', '写入'],
  admin: ['Admin', '管理'],
})

export const jobScopeTitles = texts({
  none: ['No jobs', '不含作业'],
  masked: ['With my jobs', '包含我的作业'],
  all: ['With my jobs, also from before 0.6', '包含我的作业（含 0.6 之前的）'],
})

export const visibilities = texts({
  private: ['Private: the owner and those listed below', '私有：所有者和下列对象'],
  team: ['Team: team members have Run access', '团队：团队成员拥有运行权限'],
  everyone: ['Everyone: all users have Read access', '所有人：所有用户拥有读取权限'],
})
