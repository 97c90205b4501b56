import { texts } from './language.ts'

export const t = texts({
  parts: ['Parts of the security page', '安全页面的各部分'],
  containers: ['Containers', '容器'],
  providers: ['Ways to sign in', '登录方式'],
  kerberos: ['Kerberos', 'Kerberos'],
  audit: ['Audit log', '审计日志'],
  who: ['Who', '谁'],
  everybody: ['everybody', '所有人'],
  forWhom: ['For whom', '适用对象'],
  forWhomHint: [
    '* for everybody, user:ana, team:vision; several with spaces.',
    '* 表示所有人，user:ana、team:vision；多个用空格分隔。',
  ],
  could: [(what: string) => `${what} could not be changed`, (what) => `无法更改${what}`],
  mine: ['You', '您'],
})

/** What containers may have of their host. */
export const policy = texts({
  reading: ['what containers may have', '容器权限'],
  none: ['Nothing beyond the default', '仅有默认权限'],
  noneWhy: [
    'Containers run as their owner, without folders, devices or the network of the host. An admin can allow more.',
    '容器以其所有者身份运行，不能使用宿主机的目录、设备或网络。管理员可以放宽权限。',
  ],
  what: ['What', '内容'],
  allow: ['Allow something', '添加许可'],
  allowed: [(what: string) => `${what} is allowed`, (what) => `已允许 ${what}`],
  takenBack: [(what: string) => `${what} is allowed no more`, (what) => `已撤销 ${what}`],
  takeBack: ['Take back', '撤销'],
  takeBackOf: [(what: string) => `Take back ${what}`, (what) => `撤销 ${what}`],
  changeOf: [(what: string) => `Change ${what}`, (what) => `修改 ${what}`],
  takeBackWhy: [
    'What runs keeps it until it ends. What asks for it later is refused.',
    '正在运行的任务会保留该权限直到结束；之后再申请的任务会被拒绝。',
  ],
  kind: ['Kind', '类型'],
  readOnly: ['Read only', '只读'],
  writable: ['may be written to', '可写'],
  rootWarning: [
    'Root of a container, with a folder that can be written to, writes there as root of the host.',
    '容器内的 root 对可写目录的写入等同于宿主机 root。',
  ],
})
export const policyKinds = texts({
  mount: ['Folder of the hosts', '宿主机目录'],
  device: ['Device', '设备'],
  capability: ['Capability', '内核能力'],
  host_network: ['Network of the host', '宿主机网络'],
  root: ['Running as root', '以 root 运行'],
})
export const policyHints = texts({
  mount: [
    'Such as /data. Exactly this folder, not those below it.',
    '例如 /data。仅限该目录本身，不含其下级目录。',
  ],
  device: [
    'Such as /dev/infiniband/uverbs0. GPUs are asked for as resources.',
    '例如 /dev/infiniband/uverbs0。GPU 请作为资源申请。',
  ],
  capability: [
    'Such as SYS_PTRACE. It works for containers that run as root.',
    '例如 SYS_PTRACE。仅对以 root 运行的容器有效。',
  ],
})

export const kerberos = texts({
  reading: ['the Kerberos realms', 'Kerberos 领域'],
  realm: ['Realm', '领域'],
  realmHint: ['In capitals, such as LAB.EXAMPLE.', '大写，例如 LAB.EXAMPLE。'],
  servers: ['Servers', '服务器'],
  serversHint: [
    'That give tickets, asked in this order; several with spaces.',
    '签发票据的服务器，按此顺序询问；多个用空格分隔。',
  ],
  domains: ['Domains', '域名'],
  domainsHint: [
    'Whose services are of this realm, such as .lab.example.',
    '其服务属于该领域的域名，例如 .lab.example。',
  ],
  none: ['No Kerberos realms', '没有 Kerberos 领域'],
  noneWhy: [
    'Where a realm is named, tasks whose owner keeps a keytab as a secret get a ticket.',
    '添加领域后，所有者保存了 keytab 机密的任务会获得票据。',
  ],
  add: ['Add a realm', '添加领域'],
  saved: [(realm: string) => `${realm} is saved`, (realm) => `${realm} 已保存`],
  removeWhy: [
    'Tasks get no tickets of it any more; those that run keep theirs until it expires.',
    '任务不再获得该领域的票据；正在运行的任务保留现有票据直到过期。',
  ],
})

export const removal = texts({
  title: [(name: string) => `Remove ${name}?`, (name) => `移除 ${name}？`],
  button: [(name: string) => `Remove ${name}`, (name) => `移除 ${name}`],
  done: [(name: string) => `${name} is removed`, (name) => `${name} 已移除`],
})

export const auditLog = texts({
  reading: ['the audit log', '审计日志'],
  who: ['Who', '操作者'],
  whoHint: ['ana, or task:exp-…', 'ana，或 task:exp-…'],
  what: ['What', '操作'],
  whatHint: ['experiment.delete', 'experiment.delete'],
  object: ['Object', '对象'],
  objectHint: ['node/gpu-1', 'node/gpu-1'],
  from: ['From', '来源'],
  result: ['Result', '结果'],
  all: ['All', '全部'],
  allowed: ['Allowed', '已允许'],
  refused: ['Refused', '已拒绝'],
  since: ['Since', '起始日期'],
  until: ['Until', '截止日期'],
  times: [(count: number) => `${count} times`, (count) => `${count} 次`],
  older: ['Older ones', '更早的记录'],
  none: ['No such record', '没有符合条件的记录'],
  noneWhy: [
    'Everything that changes something, and every refused call, is recorded.',
    '所有更改操作和被拒绝的请求都会记录在此。',
  ],
  save: ['Export', '导出'],
  verify: ['Check the chain', '校验链'],
  verifying: [
    (records: number) => `${records} records are right so far…`,
    (records) => `已校验 ${records} 条记录…`,
  ],
  whole: [
    (records: number, sha256: string) =>
      `All ${records} records are there and unaltered. Digest of the last: ${sha256}`,
    (records, sha256) => `全部 ${records} 条记录完整且未被更改。最后一条的摘要：${sha256}`,
  ],
  broken: [
    (fault: string) =>
      `The log is not whole: ${fault}. Compare it with an export of another agent, or with an older one.`,
    (fault) => `日志不完整：${fault}。请与其他 Agent 的导出或更早的导出对比。`,
  ],
  noRecord: [(line: number) => `line ${line} is no record`, (line) => `第 ${line} 行不是审计记录`],
})

export const providers = texts({
  reading: ['the ways to sign in', '登录方式'],
  none: ['Passwords are kept here alone', '密码仅保存在本集群'],
  noneWhy: [
    'People can sign in by the directory of your organisation (LDAP, Active Directory), or by OpenID Connect.',
    '成员也可以通过组织的目录（LDAP、Active Directory）或 OpenID Connect 登录。',
  ],
  addLdap: ['Add a directory', '添加目录'],
  addOidc: ['Add OpenID Connect', '添加 OpenID Connect'],
  ldap: ['Directory', '目录'],
  oidc: ['OpenID Connect', 'OpenID Connect 服务'],
  address: ['Address', '地址'],
  off: ['off', '已停用'],
  check: ['Try it', '测试'],
  checkOf: [(name: string) => `Try ${name}`, (name) => `测试 ${name}`],
  changeOf: [(name: string) => `Change ${name}`, (name) => `修改 ${name}`],
  saved: [
    (name: string) => `${name} is saved. Try it before people do.`,
    (name) => `${name} 已保存。请先测试再启用。`,
  ],
  removeWhy: [
    'Its people cannot sign in any more, and their sign-ins end. Their accounts and work stay.',
    '通过它登录的成员将无法再登录，现有会话会结束；其账户和工作保留。',
  ],
  checkUser: ['User name', '用户名'],
  checkUserHint: ['To see whom they would be signed in as.', '查看其登录后的身份。'],
  checkPassword: ['Password', '密码'],
  asPerson: [
    (name: string, role: string, teams: string) =>
      `Would be signed in as ${name} (${role})${teams && `, in ${teams}`}`,
    (name, role, teams) => `将以 ${name}（${role}）身份登录${teams && `，所属团队：${teams}`}`,
  ],
  redirects: ['Register these addresses at the provider:', '请在提供方登记以下地址：'],
  right: ['Right', '正常'],
  wrong: ['Wrong', '有误'],
})

/** Fields of a provider: what they are called, and what goes in. */
export const providerFields = texts({
  name: ['Name', '名称'],
  nameHint: ['Short, such as campus. It cannot be changed.', '简短，例如 campus。之后不可更改。'],
  title: ['Title', '标题'],
  titleHint: ['On the sign-in page.', '显示在登录页上。'],
  urls: ['Servers', '服务器'],
  urlsHint: [
    'Such as ldap://ldap.lab.example; several with spaces, tried in this order.',
    '例如 ldap://ldap.lab.example；多个用空格分隔，依次尝试。',
  ],
  schema: ['Kind of directory', '目录类型'],
  bind_dn: ['Account that searches', '查询账户'],
  bind_dnHint: [
    'Such as cn=submarine,ou=services,dc=lab,dc=example',
    '例如 cn=submarine,ou=services,dc=lab,dc=example',
  ],
  secret: ['Its password', '密码'],
  client_secret: ['Client secret', '客户端密钥'],
  secretHint: ['Empty: the one that is kept stays.', '留空：保留现有的。'],
  user_base: ['People are below', '用户所在节点'],
  user_baseHint: ['Such as ou=people,dc=lab,dc=example', '例如 ou=people,dc=lab,dc=example'],
  group_base: ['Groups are below', '组所在节点'],
  group_baseHint: ['Such as ou=groups,dc=lab,dc=example', '例如 ou=groups,dc=lab,dc=example'],
  issuer: ['Issuer', '签发者'],
  issuerHint: ['Such as https://id.lab.example/realms/lab', '例如 https://id.lab.example/realms/lab'],
  client_id: ['Client ID', '客户端 ID'],
  admin_groups: ['Groups of admins', '管理员组'],
  admin_groupsHint: [
    'Separated by commas. Empty: roles are given here.',
    '用逗号分隔。留空：在本集群内授予级别。',
  ],
  allowed_groups: ['Groups that may sign in', '允许登录的组'],
  allowed_groupsHint: ['Separated by commas. Empty: everybody.', '用逗号分隔。留空：所有人。'],
  ca: ['Certificate authority', '证书颁发机构'],
  caHint: ['PEM, where the server has a certificate of your own.', 'PEM 格式，用于使用自有证书的服务器。'],
})
