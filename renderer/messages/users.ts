import { texts } from './language.ts'

export const t = texts({
  users: ['Users', '用户'],
  teams: ['Teams', '团队'],
  yourTokens: ['Your tokens', '我的令牌'],
  role: ['Role', '角色'],
  account: ['State', '状态'],
  lastLogin: ['Last login', '最近登录'],
  never: ['never', '从未'],
  create: ['Create', '创建'],
  done: ['Done', '完成'],
  usersHint: [
    'A user’s role and teams determine what they can view, run and share.',
    '用户的角色和所属团队决定其可以查看、运行和共享的内容。',
  ],
  tokensHint: [
    'Scripts and other programs authenticate with API tokens. Revoke any token that you do not recognise.',
    '脚本和其他程序使用 API 令牌认证。请撤销您不认识的令牌。',
  ],
  noTokens: ['No tokens', '没有令牌'],
  newUser: ['New user', '新建用户'],
  editUser: [(user: string) => `Edit user ${user}`, (user) => `编辑用户 ${user}`],
  passwordOf: [(user: string) => `Password for ${user}`, (user) => `${user} 的密码`],
  password: ['password', '密码'],
  oneTimeNote: [
    'The user must change this one-time password at first login.',
    '用户首次登录时必须修改此一次性密码。',
  ],
  shownOnce: ['Copy it now. It will not be shown again.', '请立即复制，之后不会再显示。'],
  disabled: ['disabled', '已停用'],
  oneTime: ['one-time password', '一次性密码'],
  active: ['active', '正常'],

  userName: ['User name', '用户名'],
  userNameHint: [
    'A user name cannot be reused, even after the user is deleted.',
    '用户名不可重复使用，即使该用户已被删除。',
  ],
  displayName: ['Display name', '显示名称'],
  email: ['Email', '电子邮箱'],
  uid: ['UID', 'UID'],
  uidHint: [
    'The user’s containers run with this UID, and can access its files on the hosts. Default: the next free UID.',
    '该用户的容器以此 UID 运行，可访问宿主机上属于它的文件。默认为下一个空闲的 UID。',
  ],
  uidInvalid: ['Enter a number.', '请输入数字。'],
  hostAccount: [
    (name: string, uid: number, groups: string) =>
      `The nodes have an account ${name} with UID ${uid}${groups && ` and the groups ${groups}`}.`,
    (name, uid, groups) => `节点上有账户 ${name}，UID 为 ${uid}${groups && `，属于组 ${groups}`}。`,
  ],
  useHostAccount: ['Use this account', '使用此账户'],
  gids: ['Supplementary groups', '附加组'],
  gidsHint: [
    'Numeric GIDs, such as 2001, 2002. The user’s containers get the access of these groups to host directories.',
    '数字 GID，例如 2001, 2002。该用户的容器将获得这些组对宿主机目录的访问权限。',
  ],
  gidsInvalid: ['Enter numeric GIDs, separated by commas.', '请输入以逗号分隔的数字 GID。'],
  roleHint: [
    'Admins have full access. Members can run experiments. Viewers have read-only access to items shared with them.',
    '管理员拥有全部权限，成员可以运行实验，只读用户只能查看共享给他们的内容。',
  ],
  saved: [(name: string) => `Saved ${name}`, (name) => `已保存 ${name}`],
  notChanged: [(name: string) => `Failed to update ${name}`, (name) => `无法修改 ${name}`],

  resetPassword: ['Reset password', '重置密码'],
  resetOf: [(user: string) => `Reset password for ${user}`, (user) => `重置密码：${user}`],
  resetTitle: [(user: string) => `Reset the password for ${user}?`, (user) => `重置 ${user} 的密码？`],
  resetEffect: [
    'The user is logged out everywhere, and a one-time password replaces the current password.',
    '该用户的所有登录都会失效，当前密码将被一次性密码替换。',
  ],
  disable: ['Disable', '停用'],
  disableTitle: [(user: string) => `Disable ${user}?`, (user) => `停用 ${user}？`],
  disableEffect: [
    'The user is logged out and their tokens are revoked. Running jobs continue. You can enable the user again later.',
    '登录和令牌会失效。运行中的任务不受影响，账户可以重新启用。',
  ],
  enable: ['Enable', '启用'],
  deleteEffect: [
    'The user’s tokens, team memberships, personal secrets and notifications are deleted. Their sessions, schedules and personal endpoints stop. Their work is retained, and their jobs continue. The user name cannot be reused.',
    '该用户的令牌、团队成员身份、个人机密和通知会被删除，会话、定时计划和个人服务端点会停止。其工作成果会保留，作业会继续运行。用户名不可重复使用。',
  ],

  members: ['Members', '成员'],
  description: ['Description', '描述'],
  noMembers: ['no members', '没有成员'],
  noTeams: ['No teams', '没有团队'],
  gpus: ['GPUs', 'GPU'],
  gpusInUse: [
    (used: number, guaranteed: number, most: number | null) =>
      `${used} in use${guaranteed ? `, ${guaranteed} guaranteed` : ''}${most === null ? '' : `, limit ${most}`}`,
    (used, guaranteed, most) =>
      `使用中 ${used}${guaranteed ? `，保障 ${guaranteed}` : ''}${most === null ? '' : `，上限 ${most}`}`,
  ],
  borrowedGpus: [
    (gpus: number) => `${gpus} borrowed (can be preempted)`,
    (gpus) => `借用 ${gpus} 个（可能被抢占）`,
  ],
  noQuota: ['no quota', '无配额'],
  teamsHint: [
    'A team’s compute quota applies to its members’ jobs, sessions and endpoints. Members see only the work that is shared with the team.',
    '团队的计算配额适用于其成员的作业、会话和服务端点。成员只能看到与团队共享的内容。',
  ],
  teamGid: ['Group ID (GID)', '组 ID（GID）'],
  teamGidHint: [
    "The file server's group for new team volumes on shared storage. Only admins can set it.",
    '共享存储上新建团队存储卷所用的文件服务器组。仅管理员可设置。',
  ],
  newTeam: ['New team', '新建团队'],
  teamNamed: [(team: string) => `Team ${team}`, (team) => `团队 ${team}`],
  endpointsNeedOwner: [
    "A team's endpoint needs an owner. Hand it over or stop it first.",
    '团队的服务端点必须有所有者。请先移交或停止它。',
  ],
  deleteTeamEffect: [
    'Members lose access to everything shared with this team. Its work goes back to the members who created it.',
    '成员将无法再访问共享给该团队的内容。团队的工作将归还给创建它们的成员。',
  ],
  roleOf: [(user: string) => `Role of ${user}`, (user) => `${user} 的角色`],
  removeMember: ['Remove', '移除'],
  removeMemberNamed: [(user: string) => `Remove ${user}`, (user) => `移除 ${user}`],
  addMember: ['New member', '新成员'],
  addHint: ['Enter a user name.', '请输入用户名。'],

  token: ['Token', '令牌'],
  tokenCopied: ['token', '令牌'],
  lastUsed: ['Last used', '最近使用'],
  expires: ['Expires', '过期时间'],
  revoke: ['Revoke', '撤销'],
  revokeTitle: [(token: string) => `Revoke ${token}?`, (token) => `撤销 ${token}？`],
  revokeEffect: [
    'Any client that uses this token loses access immediately.',
    '使用此令牌的客户端将立即失去访问权限。',
  ],
  startedWork: ['Work that this token started', '此令牌启动的工作'],
  stopWork: ['Also stop this work, and revoke the listed tokens', '同时停止这些工作，并撤销列出的令牌'],
  notRevoked: ['Failed to revoke the token', '无法撤销令牌'],
  currentLogin: ['current login', '当前登录'],
  login: ['login', '登录'],
  from: [(address: string) => `from ${address}`, (address) => `来自 ${address}`],
  newToken: ['New token', '新建令牌'],
  yourNewToken: ['Your new token', '您的新令牌'],
  tokenNote: [
    'Send this token as a bearer token, or set it in SUBMARINE_TOKEN.',
    '可将此令牌作为 Bearer 令牌发送，或设置到 SUBMARINE_TOKEN 中。',
  ],
  loginToken: ['Login token', '登录令牌'],
  noName: ['Unnamed', '未命名'],
  allScopes: ['all your permissions', '您的全部权限'],
  tokenName: ['Name', '名称'],
  tokenNameHint: ['For example, the program that will use the token.', '例如使用它的程序名称。'],
  scopes: ['Scopes', '权限范围'],
  scopesHint: [
    'For example experiment:*, *:read. Leave empty to grant all your permissions.',
    '例如 experiment:*, *:read。留空表示您的全部权限。',
  ],
  expectedDays: ['Enter a whole number of days from 1 to 3660.', '应为 1 到 3660 之间的整数天数。'],
  days: ['Expiration (days)', '有效天数'],
  createToken: ['Create token', '创建令牌'],
  createsTeam: ['This team will be created.', '将创建此团队。'],
  teamGpuLimit: ['GPU quota of the team', '团队的 GPU 配额'],
  userGpuLimit: ['GPU quota of the user', '用户的 GPU 配额'],
  notSetUp: [
    (name: string) => `Created ${name}, but could not set the team or the quota`,
    (name) => `已创建 ${name}，但未能设置团队或配额`,
  ],
  invitationText: [
    (address: string, user: string, password: string, fingerprint: string) =>
      `Address: ${address}\nUser name: ${user}\nOne-time password: ${password}\nCertificate fingerprint: ${fingerprint}`,
    (address, user, password, fingerprint) =>
      `地址：${address}\n用户名：${user}\n一次性密码：${password}\n证书指纹：${fingerprint}`,
  ],
  sendInvitation: ['Send them this text:', '请将以下内容发送给对方：'],
})

export const workKinds = texts({
  experiment: ['Experiment', '实验'],
  pipeline: ['Pipeline', '流水线'],
  sweep: ['Sweep', '超参数搜索'],
  session: ['Session', '会话'],
  build: ['Build', '构建'],
  endpoint: ['Endpoint', '服务端点'],
  schedule: ['Schedule', '定时计划'],
  token: ['API token', 'API 令牌'],
})
