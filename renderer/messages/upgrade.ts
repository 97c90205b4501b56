import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  importRelease: ['Import release', '导入版本包'],
  importHint: [
    'submarine-release-VERSION.tar contains the agent for every platform and the desktop app. It must be signed with the trusted release key.',
    'submarine-release-VERSION.tar 包含各平台的 Agent 和桌面应用，必须由受信任的发布密钥签名。',
  ],
  imported: [
    (version: string) => `Imported version ${version}. You can now start the upgrade.`,
    (version) => `已导入版本 ${version}，可以开始升级`,
  ],

  agents: ['Agents', 'Agent'],
  currentVersion: ['Current version', '当前版本'],
  previousVersion: ['Previous version', '之前版本'],
  upgrade: ['Upgrade', '升级'],
  allRun: [(version: string) => `All agents run ${version}.`, (version) => `所有 Agent 都运行 ${version}。`],
  differ: ['The agents run different versions.', 'Agent 的版本不一致。'],
  toVersion: [(version: string) => `Upgrade to ${version}`, (version) => `升级到 ${version}`],
  backFrom: [(version: string) => `Rollback from ${version}`, (version) => `从 ${version} 回滚`],
  doneOf: [
    (done: number, all: number) => `${done} of ${count(all, 'agent')} done`,
    (done, all) => `${all} 个 Agent 中已完成 ${done} 个`,
  ],
  inProgress: [
    'Agents are upgraded one at a time, with the leader last. Tasks keep running.',
    '逐个升级 Agent，Leader 最后。任务继续运行。',
  ],
  waiting: ['waiting', '等待中'],
  upgrading: ['upgrading', '升级中'],
  done: ['done', '完成'],
  manual: ['manual upgrade', '需手动升级'],
  manualHint: [
    'This agent does not run as a system service, so it cannot upgrade itself. See Documentation › Admin guide › Upgrade.',
    '此 Agent 不是由系统服务启动的，无法自行安装新版本：参见“文档 › 管理员指南 › Upgrade”',
  ],
  notReported: ['not reported yet', '尚未报告'],

  pause: ['Pause', '暂停'],
  paused: [
    'Upgrade paused. The agent that is being updated will finish first.',
    '升级已暂停，正在更新的 Agent 会先完成。',
  ],
  notPaused: ['Failed to pause the upgrade', '无法暂停升级'],
  resume: ['Resume', '继续'],
  resumed: ['Upgrade resumed', '升级已继续'],
  notResumed: ['Failed to resume the upgrade', '无法继续升级'],
  rollBack: ['Roll back', '回滚'],
  rollBackTitle: [(version: string) => `Roll back from ${version}?`, (version) => `从 ${version} 回滚？`],
  rollBackEffect: [
    'Agents return to their previous version one at a time. Tasks keep running.',
    '所有 Agent 将逐个恢复到之前的版本。任务继续运行。',
  ],
  rollingBack: ['Rollback started', '已开始回滚'],
  notRolledBack: ['Failed to roll back the upgrade', '无法回滚升级'],
  cannotRollBack: [(why: string) => `Rollback is not available: ${why}.`, (why) => `无法回滚：${why}。`],
  olderPage: [
    (version: string) =>
      `This page was loaded from version ${version}, but the agent now runs a different version.`,
    (version) => `此页面加载自版本 ${version}，但 Agent 现已运行其他版本。`,
  ],

  releases: ['Releases', '版本包'],
  version: ['Version', '版本'],
  upgradesFrom: ['Upgrades from', '可升级自'],
  andNewer: [(version: string) => `${version} and newer`, (version) => `${version} 及更新版本`],
  replicas: ['Replicas', '副本'],
  importedAt: ['Imported', '导入时间'],
  importedBy: [(who: string) => `by ${who}`, (who) => `由 ${who}`],
  releasesHint: [
    'Imported releases are stored in the cluster, so upgrades need no internet access.',
    '导入的版本包保存在集群中，升级无需联网。',
  ],
  noRelease: ['No releases', '还没有版本包'],
  start: ['Upgrade', '升级'],
  startTitle: [
    (version: string) => `Upgrade all agents to ${version}?`,
    (version) => `将所有 Agent 升级到 ${version}？`,
  ],
  startEffect: [
    'Agents are upgraded one at a time, with the leader last. Tasks keep running. If an agent fails to start, it is rolled back and the upgrade stops. The console may disconnect briefly.',
    '逐个升级 Agent，Leader 最后，任务继续运行。如果某个 Agent 启动失败，它会被回滚，升级随即停止。控制台可能会短暂断开。',
  ],
  started: [(version: string) => `Started the upgrade to ${version}`, (version) => `已开始升级到 ${version}`],
  notStarted: [
    (version: string) => `Failed to start the upgrade to ${version}`,
    (version) => `未能开始升级到 ${version}`,
  ],
  runsEverywhere: ['installed on all nodes', '已安装到所有节点'],

  desktopApp: ['Desktop app', '桌面应用'],
  desktopHint: [
    'The desktop app adds notifications and support for multiple clusters. You download it from this cluster, so no internet access is needed.',
    '桌面应用支持通知和多个集群。可直接从本集群下载，无需联网。',
  ],
  noInstallers: [
    'No installers. Import a release to make them available.',
    '没有安装程序。导入版本包后即可下载。',
  ],
  digest: ['SHA-256', 'SHA-256'],
})
