import { texts } from './language.ts'

export const t = texts({
  containers: ['Container policy', '容器策略'],
  providers: ['Identity providers', '身份提供方'],
  kerberos: ['Kerberos', 'Kerberos'],
  audit: ['Audit log', '审计日志'],
  allUsers: ['all users', '所有用户'],
  appliesTo: ['Applies to', '适用对象'],
  appliesToHint: [
    'user:NAME or team:NAME, separated by spaces. Use * for all users.',
    'user:名称 或 team:名称，以空格分隔。* 表示所有用户。',
  ],
})

/** Text of the container policy tab. */
export const policy = texts({
  none: ['No rules', '没有规则'],
  hint: [
    "By default, containers run with the UID of the user who submitted them, with no access to host paths, devices or the host network. NFS ports and link-local addresses are blocked, unless a node's page warns otherwise. Admins can add rules.",
    '默认情况下，容器以其所有者身份运行，无法访问宿主机路径、设备或网络。NFS 端口和链路本地地址会被拦截，除非节点页面另有警告。管理员可以添加规则。',
  ],
  permission: ['Permission', '权限'],
  addRule: ['New rule', '新建规则'],
  allowed: [(what: string) => `Rule saved: ${what}`, (what) => `已保存规则：${what}`],
  editOne: [(what: string) => `Edit ${what}`, (what) => `编辑 ${what}`],
  revokeEffect: [
    'Running tasks keep host access until they end, and new tasks that request it are rejected. Changes to destinations apply at once.',
    '正在运行的任务会保留宿主机访问权限直到结束；之后再申请的任务会被拒绝。目标地址的更改立即生效。',
  ],
  kind: ['Type', '类型'],
  readOnly: ['Read-only', '只读'],
  writable: ['read-write', '可读写'],
  rootWarning: [
    'A container that runs as root writes to read-write mounts as the host’s root user.',
    '以 root 运行的容器会以宿主机 root 身份写入可读写的挂载。',
  ],
})
export const policyKinds = texts({
  mount: ['Host path', '宿主机路径'],
  device: ['Device', '设备'],
  capability: ['Linux capability', 'Linux 能力（capability）'],
  host_network: ['Host network', '宿主机网络'],
  root: ['Run as root', '以 root 运行'],
  apt: ['Install system packages', '安装系统软件包'],
  dockerfile: ['Build Dockerfiles', '构建 Dockerfile'],
  push: ['Push images', '推送镜像'],
  allow: ['Allowed destination', '允许的目标地址'],
  deny: ['Denied destination', '禁止的目标地址'],
})
export const policyHints = texts({
  allow: [
    'For example 169.254.169.254 or 10.0.0.5:2049. NFS stays denied unless you name its port.',
    '例如 169.254.169.254 或 10.0.0.5:2049。除非指定端口，否则 NFS 仍被禁止。',
  ],
  deny: [
    'For example 10.9.0.0/16 or 10.0.0.7:623. The most specific rule applies.',
    '例如 10.9.0.0/16 或 10.0.0.7:623。以最具体的规则为准。',
  ],
  mount: [
    'For example /data. Users can also mount the directories and files below it.',
    '例如 /data。用户也可以挂载其下的目录和文件。',
  ],
  device: [
    'For example /dev/infiniband/uverbs0. GPUs need no rule: request them as resources.',
    '例如 /dev/infiniband/uverbs0。GPU 无需规则，请作为资源申请。',
  ],
  capability: [
    'For example SYS_PTRACE. Takes effect only in containers that run as root.',
    '例如 SYS_PTRACE。仅对以 root 运行的容器有效。',
  ],
})

export const kerberos = texts({
  realm: ['Realm', '领域'],
  realmHint: ['In upper case, for example LAB.EXAMPLE.', '大写，例如 LAB.EXAMPLE。'],
  servers: ['KDC servers', 'KDC 服务器'],
  serversHint: ['Separated by spaces, and tried in this order.', '以空格分隔，按顺序尝试。'],
  domains: ['Domains', '域名'],
  domainsHint: [
    'DNS domains that map to this realm, for example .lab.example.',
    '映射到该领域的 DNS 域名，例如 .lab.example。',
  ],
  none: ['No Kerberos realms', '没有 Kerberos 领域'],
  hint: [
    'After you add a realm, tasks get a Kerberos ticket if their owner has stored a keytab as a secret.',
    '添加领域后，所有者保存了 keytab 机密的任务会获得票据。',
  ],
  add: ['New realm', '新建领域'],
  saved: [(realm: string) => `Saved ${realm}`, (realm) => `已保存 ${realm}`],
  removeEffect: [
    'Tasks no longer get tickets for this realm. Running tasks keep their tickets until they expire.',
    '任务不再获得该领域的票据；正在运行的任务保留现有票据直到过期。',
  ],
})

export const auditLog = texts({
  actor: ['Actor', '操作者'],
  actorHint: ['ana or task:exp-…', 'ana，或 task:exp-…'],
  action: ['Action', '操作'],
  actionHint: ['experiment.delete', 'experiment.delete'],
  object: ['Object', '对象'],
  objectHint: ['node/gpu-1', 'node/gpu-1'],
  result: ['Result', '结果'],
  all: ['All', '全部'],
  allowed: ['Allowed', '已允许'],
  refused: ['Refused', '已拒绝'],
  since: ['Since', '起始日期'],
  until: ['Until', '截止日期'],
  times: [(count: number) => `${count} times`, (count) => `${count} 次`],
  older: ['Show older records', '显示更早的记录'],
  none: ['No matching records', '没有符合条件的记录'],
  hint: [
    'The audit log records every change and every denied request.',
    '所有更改操作和被拒绝的请求都会记录在此。',
  ],
  save: ['Export', '导出'],
  verify: ['Verify integrity', '校验完整性'],
  verifying: [
    (records: number) => `Verified ${records} records so far…`,
    (records) => `已校验 ${records} 条记录…`,
  ],
  intact: [
    (records: number, sha256: string) =>
      `Verified all ${records} records: none are missing or altered. Hash of the last record: ${sha256}`,
    (records, sha256) => `全部 ${records} 条记录校验通过，无缺失或篡改。最后一条记录的哈希：${sha256}`,
  ],
  broken: [
    (fault: string) =>
      `Verification failed: ${fault}. Compare the log with an earlier export, or with an export from another node.`,
    (fault) => `校验失败：${fault}。请与更早的导出或其他节点的导出对比。`,
  ],
  noRecord: [(line: number) => `line ${line} is not an audit record`, (line) => `第 ${line} 行不是审计记录`],
})

export const providers = texts({
  none: ['No identity providers', '没有身份提供方'],
  hint: [
    'Add a provider to let users log in with LDAP, Active Directory or OpenID Connect, in addition to local passwords.',
    '添加身份提供方后，除本地密码外，用户还可以通过 LDAP、Active Directory 或 OpenID Connect 登录。',
  ],
  create: ['New identity provider', '新建身份提供方'],
  protocol: ['Protocol', '协议'],
  ldap: ['LDAP', 'LDAP'],
  oidc: ['OpenID Connect', 'OpenID Connect 服务'],
  address: ['Address', '地址'],
  off: ['disabled', '已停用'],
  check: ['Run check', '运行检查'],
  checkOf: [(name: string) => `Check ${name}`, (name) => `检查 ${name}`],
  editOne: [(name: string) => `Edit ${name}`, (name) => `编辑 ${name}`],
  saved: [
    (name: string) => `Saved ${name}. Check it before users log in.`,
    (name) => `已保存 ${name}。请在用户登录前先进行检查。`,
  ],
  removeEffect: [
    'Users of this provider are logged out and can no longer log in. Their accounts and experiments are retained.',
    '该提供方的用户将被退出登录，且无法再登录。其账户和实验会保留。',
  ],
  checkUser: ['User name', '用户名'],
  checkUserHint: [
    'Shows the account, role and teams that this user would get.',
    '显示该用户登录后的账户、角色和团队。',
  ],
  checkPassword: ['Password', '密码'],
  asUser: [
    (name: string, role: string, teams: string) =>
      `This user would log in as ${name} (${role})${teams && `, teams: ${teams}`}`,
    (name, role, teams) => `将以 ${name}（${role}）身份登录${teams && `，所属团队：${teams}`}`,
  ],
  redirects: ['Register these redirect URIs with the provider:', '请在提供方登记以下重定向 URI：'],
  passed: ['Passed', '通过'],
  failed: ['Failed', '失败'],
})

/** Labels and hints of the identity provider form. */
export const providerFields = texts({
  name: ['Name', '名称'],
  nameHint: [
    'A short identifier, such as campus. It cannot be changed later.',
    '简短的标识符，例如 campus。之后不可更改。',
  ],
  title: ['Button label', '按钮文字'],
  titleHint: ['Shown on the login page.', '显示在登录页上。'],
  urls: ['Server URLs', '服务器 URL'],
  urlsHint: [
    'For example ldap://ldap.lab.example. Separated by spaces, and tried in this order.',
    '例如 ldap://ldap.lab.example；多个用空格分隔，依次尝试。',
  ],
  schema: ['Directory type', '目录类型'],
  bind_dn: ['Bind DN', '绑定 DN'],
  bind_dnHint: [
    'For example cn=submarine,ou=services,dc=lab,dc=example',
    '例如 cn=submarine,ou=services,dc=lab,dc=example',
  ],
  secret: ['Bind password', '绑定密码'],
  client_secret: ['Client secret', '客户端密钥'],
  secretHint: ['Leave empty to keep the current value.', '留空则保持不变。'],
  user_base: ['User search base', '用户搜索基准 DN'],
  user_baseHint: ['For example ou=users,dc=lab,dc=example', '例如 ou=users,dc=lab,dc=example'],
  group_base: ['Group search base', '组搜索基准 DN'],
  group_baseHint: ['For example ou=groups,dc=lab,dc=example', '例如 ou=groups,dc=lab,dc=example'],
  issuer: ['Issuer URL', '签发者 URL'],
  issuerHint: ['For example https://id.lab.example/realms/lab', '例如 https://id.lab.example/realms/lab'],
  client_id: ['Client ID', '客户端 ID'],
  admin_groups: ['Admin groups', '管理员组'],
  admin_groupsHint: [
    'Separated by commas. Leave empty to assign roles on the Users page.',
    '以逗号分隔。留空则在“用户”页面分配角色。',
  ],
  allowed_groups: ['Allowed groups', '允许登录的组'],
  allowed_groupsHint: [
    'Separated by commas. Leave empty to let all users log in.',
    '以逗号分隔。留空则允许所有用户登录。',
  ],
  ca: ['CA certificate', 'CA 证书'],
  caHint: [
    'In PEM format. Required if the server’s certificate is signed by a private CA.',
    'PEM 格式。服务器证书由私有 CA 签发时必填。',
  ],
})
