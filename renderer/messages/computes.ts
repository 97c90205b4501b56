import { texts } from './language.ts'

export const t = texts({
  create: ['New compute cluster', '新建计算集群'],
  myDefault: ['My default', '我的默认集群'],
  makeDefault: ['Use by default', '设为默认'],
  unsetDefault: ['Stop using by default', '取消默认'],
  defaultMissing: [
    (name: string) => `Your default, ${name}, was deleted or is no longer shared with you.`,
    (name: string) => `你的默认计算集群 ${name} 已被删除或不再与你共享。`,
  ],
  defaultSet: [
    (name: string) => `Your default compute cluster is now ${name}`,
    (name) => `你的默认计算集群现为 ${name}`,
  ],
  defaultNotSet: ['Failed to change your default', '无法更改默认集群'],
  empty: ['No compute clusters', '没有计算集群'],
  hint: [
    'Run your jobs on Kubernetes or YARN. An admin adds the cluster and shares it with its users.',
    '在 Kubernetes 或 YARN 上运行作业。管理员添加集群后将其共享给用户。',
  ],
  deleteEffect: [
    'Its credentials are deleted. Logs and outputs are retained.',
    '其凭据将被删除，日志和输出会保留。',
  ],
  submitter: ['Submitter', '提交器'],
  plugin: ['Plug-in', '插件'],
  namespace: ['Namespace', '命名空间'],
  url: ['ResourceManager URL', 'ResourceManager 地址'],
  webhdfs: ['WebHDFS URL', 'WebHDFS 地址'],
  kubeconfig: ['Kubeconfig file', 'Kubeconfig 文件'],
  keytab: ['Kerberos keytab', 'Kerberos keytab 文件'],
  credentials: ['Credentials', '凭据'],
  unchanged: ['Leave this empty to use the saved credentials.', '留空则使用已保存的凭据。'],
  settings: ['Settings', '设置'],
  pairs: ['One KEY=VALUE per line.', '每行一个 KEY=VALUE。'],
  keys: [
    (keys: string) => `One KEY=VALUE per line. Keys: ${keys}.`,
    (keys) => `每行一个 KEY=VALUE。可用的键：${keys}。`,
  ],
  agentUrls: ['Agent URLs', 'Agent 地址'],
  agentUrlsHint: [
    "Needed if jobs cannot reach the nodes' own addresses. Separate URLs with spaces.",
    '作业无法访问节点自身的地址时填写，用空格分隔。',
  ],
  deadline: ['Start deadline', '启动期限'],
  badDeadline: ['Enter a start deadline such as 90s or 15m.', '请输入启动期限，例如 90s 或 15m。'],
  check: ['Check', '检查'],
  checkOne: [(name: string) => `Check ${name}`, (name) => `检查 ${name}`],
  checking: ['Checking…', '正在检查…'],
  ok: ['OK', '正常'],
  warning: ['Warning', '警告'],
  failed: ['Failed', '失败'],
})
