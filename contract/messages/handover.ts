import { templates } from './catalog.ts'
import { type Args, listed, listedZh } from './format.ts'

export const handover = templates({
  'user.received_work': [
    ({ who, owner, names }: Args<'who' | 'owner'> & { names: string[] }) =>
      who === owner
        ? `${who} received work: ${listed(names)}`
        : `${who} handed over work to ${owner}: ${listed(names)}`,
    ({ who, owner, names }) =>
      who === owner ? `${who} 接收了：${listedZh(names)}` : `${who} 向 ${owner} 移交了：${listedZh(names)}`,
  ],
  'handover.credential': ['Credentials never move.', '凭据不会移交。'],
  'handover.home': ['Home volumes never move.', '主目录存储卷不会移交。'],
  'handover.packages': [
    "The receiver's shared sessions would run the packages in it.",
    '接收者的共享会话会运行其中的软件包。',
  ],
  'handover.shared': [
    ({ names }: { names: string[] }) => `Stays shared with: ${listed(names)}.`,
    ({ names }) => `仍共享给：${listedZh(names)}。`,
  ],
  'handover.full_id': [
    'The receiver needs its full ID to log runs to it.',
    '接收者须使用完整 ID 才能向其记录运行。',
  ],
  'handover.gated': [
    'The model may be gated, and gated models never move.',
    '该模型可能是受限模型，受限模型不会移交。',
  ],
  'handover.compute': ['Compute clusters belong to the whole cluster.', '计算集群属于整个集群。'],
  'handover.for_all_users': [
    'Only an admin can own an environment for all users.',
    '面向所有用户的环境只能属于管理员。',
  ],
  'handover.active': [
    'Still active or in use. Repeat the handover later.',
    '仍在运行或使用中。请稍后再次移交。',
  ],
  'handover.active_job': [
    'Still active, so it stays. Its owner can share it, or an admin can hand it over later.',
    '仍在运行，因此不会移交。其所有者可以共享它，管理员也可以稍后移交。',
  ],
  'handover.other_project': [
    'Has runs or steps in this project, but belongs to another one.',
    '在此项目中有运行或步骤，但属于另一个项目。',
  ],
  'handover.not_offered': ['The offer includes no jobs.', '此次转让不包含作业。'],
  'handover.unmasked': [
    'From before version 0.6, so its log may show secrets. The offer does not include such jobs.',
    '来自 0.6 之前的版本，日志中可能含有机密。此次转让不包含这类作业。',
  ],
  'handover.unreadable': [
    ({ user }: Args<'user'>) => `The jobs use it, but ${user} cannot read it. Its owner must share it.`,
    ({ user }) => `这些作业使用了它，但 ${user} 无权读取。须由其所有者共享。`,
  ],
  'handover.job_shares': [
    ({ names }: { names: string[] }) =>
      `Until the new owner shares them again, these lose access to the jobs: ${listed(names)}.`,
    ({ names }) => `在新所有者重新共享之前，以下对象将无法访问这些作业：${listedZh(names)}。`,
  ],
  'handover.offered': [
    ({ who, id, to }: Args<'who' | 'id' | 'to'>) => `${who} offered project ${id} to ${to}`,
    ({ who, id, to }) => `${who} 提议将项目 ${id} 转让给 ${to}`,
  ],
  'handover.offer_cancelled': [
    ({ who, id }: Args<'who' | 'id'>) => `${who} cancelled the offer of project ${id}`,
    ({ who, id }) => `${who} 取消了项目 ${id} 的转让`,
  ],
  'handover.trash': ['Restore deleted work first to hand it over.', '已删除的内容须先恢复才能移交。'],
  'handover.mirror': [
    'Mirror imports and their approvals stay as they are.',
    '离线镜像源的导入及其审批保持不变。',
  ],
  'handover.same_name': ['The receiver already uses this name.', '接收者已使用此名称。'],
  'handover.paused': ['Paused until the new owner resumes it.', '已暂停，直到新所有者恢复。'],
  'handover.in_use': [
    'The former owner keeps a share, because their remaining work uses it.',
    '原所有者的其余工作仍在使用它，因此保留共享。',
  ],
  'handover.pinned': [
    ({ names }: { names: string[] }) =>
      `These endpoints keep their version until they are deployed again: ${listed(names)}.`,
    ({ names }) => `这些端点在再次部署之前将保持当前版本：${listedZh(names)}。`,
  ],
  'handover.team_share': [
    ({ team }: Args<'team'>) => `Leaves team ${team}, which keeps a share.`,
    ({ team }) => `将离开团队 ${team}，该团队保留共享。`,
  ],
  'handover.needs': [
    ({ user, name }: Args<'user' | 'name'>) =>
      `${user} has no access to ${name}. Share that or hand it over first.`,
    ({ user, name }) => `${user} 无权访问 ${name}。请先共享或移交它。`,
  ],
  'handover.policy': [
    ({ user }: Args<'user'>) => `The policy does not allow its image or mounts for ${user}.`,
    ({ user }) => `策略不允许 ${user} 使用它的镜像或挂载。`,
  ],
  'handover.secrets': [
    ({ names }: { names: string[] }) => `New replicas start without these secrets: ${listed(names)}.`,
    ({ names }) => `新副本启动时不再有这些机密：${listedZh(names)}。`,
  ],
  'handover.calls': [
    'Until its next deployment, it can call only endpoints of the same former owner, of its team, or for everyone.',
    '在下次部署之前，它只能调用同一原所有者的、其团队的或对所有人开放的端点。',
  ],
})
