import { texts } from './language.ts'

/** Text of the wizard that creates a cluster or adds hosts. */
export const t = texts({
  create: ['Create a cluster', '创建集群'],
  createWhy: [
    'Use one or more Linux servers that you can reach over SSH. You do not need to install anything on them first.',
    '使用一台或多台可通过 SSH 登录的 Linux 服务器。无需事先安装任何软件。',
  ],
  addHosts: ['Add nodes', '添加节点'],
  addHostsWhy: [
    'Add Linux servers to this cluster as nodes. You need SSH access to them.',
    '将 Linux 服务器添加为此集群的节点。需要 SSH 访问权限。',
  ],
  back: ['Back', '返回'],

  addresses: ['Addresses', '地址'],
  address: ['lab@10.0.0.5', 'lab@10.0.0.5'],
  addressesHint: [
    'One or more SSH addresses or aliases from `~/.ssh/config`, separated by spaces. Example: `lab@10.0.0.5`.',
    '一个或多个 SSH 地址或 `~/.ssh/config` 中的别名，以空格分隔。例如 `lab@10.0.0.5`。',
  ],
  addressWrong: [
    (word: string) => `“${word}” is not a valid address. Use user@host or user@host:port.`,
    (word) => `“${word}”不是有效地址。请写成 user@host 或 user@host:port。`,
  ],
  authentication: ['Authentication', '认证方式'],
  byAgent: ['Default SSH keys', '默认 SSH 密钥'],
  byFile: ['Key file', '密钥文件'],
  byPassword: ['Password', '密码'],
  keyFile: ['Private key', '私钥'],
  keyFileHint: [
    'Path to the key on this computer. The key is not copied.',
    '私钥在本机上的路径。私钥不会被复制。',
  ],
  password: ['Password', '密码'],
  connect: ['Connect', '连接'],

  connecting: ['Connecting', '正在连接'],
  asking: ['Input required', '需要输入'],
  checking: ['Checking', '正在检查'],
  ready: ['Ready to install', '可以安装'],
  notReady: ['Checks failed', '检查未通过'],
  waiting: ['Waiting for the first node', '等待第一个节点'],
  installing: ['Installing', '正在安装'],
  done: ['Joined', '已加入集群'],
  stopped: ['Stopped', '已停止'],
  cleaning: ['Uninstalling', '正在卸载'],
  joins: [(cluster: string) => `Cluster: ${cluster}`, (cluster) => `集群：${cluster}`],
  removeHost: [(host: string) => `Remove ${host} from the list`, (host) => `将 ${host} 移出列表`],

  partialTitle: [
    (host: string) => `Also uninstall the agent from ${host}?`,
    (host) => `同时从 ${host} 卸载 Agent？`,
  ],
  partialEffect: [
    'This host has an unfinished installation. If you keep it, you can resume later, but the host cannot join another cluster. Uninstalling deletes the agent and its data. If the cluster already lists this host as a node, remove the node too.',
    '该主机上有未完成的安装。保留后可以稍后继续，但主机无法加入其他集群。卸载会删除 Agent 及其数据。如果集群已将其列为节点，请同时移除该节点。',
  ],
  keepInstallation: ['Keep installation', '保留安装'],
  uninstall: ['Uninstall agent', '卸载 Agent'],
  uninstallTitle: [
    (host: string) => `Uninstall the agent from ${host}?`,
    (host) => `从 ${host} 卸载 Agent？`,
  ],
  uninstallEffect: [
    'This deletes the agent, its configuration and its cluster data. Logs and files stored only on this host are lost. Stop its tasks first: otherwise they keep running and holding GPUs, and no cluster can stop them.',
    '将删除 Agent 及其配置和集群数据，仅存于此主机的日志和文件会丢失。请先停止其上的任务，否则它们会继续运行并占用 GPU，且任何集群都无法停止它们。',
  ],

  verifyHostKey: ['Verify the host key', '验证主机密钥'],
  fingerprintWhy: [
    'This is your first connection to this host. Run this command on the host and check that the fingerprint matches:',
    '这是首次连接该主机。请在主机上运行以下命令，并核对指纹是否一致：',
  ],
  fingerprint: ['fingerprint', '指纹'],
  trustHost: ['Trust and continue', '信任并继续'],
  loginNeeded: ['SSH authentication failed', 'SSH 认证失败'],
  sudoNeeded: ['sudo password required', 'sudo 需要密码'],
  passphraseNeeded: ['Key passphrase required', '需要密钥口令'],
  passphrase: ['Passphrase', '口令'],
  passwordReuse: [
    'Also tried on the other hosts in this list. Discarded when setup is finished.',
    '也会用于此列表中的其他主机，安装完成后即丢弃。',
  ],
  continue: ['Continue', '继续'],

  checks: ['Checks', '检查项'],
  fix: ['Fix automatically', '自动修复'],
  again: ['Check again', '重新检查'],
  ignore: ['Ignore this check', '忽略此项'],
  stopIgnoring: ['Stop ignoring', '取消忽略'],
  runThere: ['Run on the host as root:', '在主机上以 root 运行：'],
  ofChecks: [(done: number, all: number) => `${done} of ${all} checks`, (done, all) => `检查 ${done}/${all}`],
  output: ['Host output', '主机输出'],
  sent: [(done: string, all: string) => `${done} of ${all}`, (done, all) => `${done} / ${all}`],
  waitingForPassword: ['Waiting for you to save the admin password', '等待您保存管理员密码'],

  clusterName: ['Cluster name', '集群名称'],
  install: [
    (hosts: number) => `Install on ${hosts} ${hosts === 1 ? 'host' : 'hosts'}`,
    (hosts) => `在 ${hosts} 台主机上安装`,
  ],
  noneReady: ['No nodes ready', '尚无节点就绪'],
  notReadyCount: [
    (hosts: number) =>
      `${hosts} ${hosts === 1 ? 'host is' : 'hosts are'} not ready yet. You can add ${hosts === 1 ? 'it' : 'them'} later.`,
    (hosts) => `${hosts} 台主机尚未就绪，可稍后添加。`,
  ],
  noFaultTolerance: [
    (hosts: number) =>
      `${hosts} ${hosts === 1 ? 'host' : 'hosts'}: no fault tolerance. If the first host fails, no jobs can start until it recovers. Three hosts tolerate one failure.`,
    (hosts) =>
      `${hosts} 台主机：无容错能力。若第一台主机故障，在其恢复前无法启动新任务。三台主机可容忍一台故障。`,
  ],
  faultTolerance: [
    (hosts: number, failing: number) =>
      `${hosts} hosts: the cluster tolerates ${failing} host ${failing === 1 ? 'failure' : 'failures'}.`,
    (hosts, failing) => `${hosts} 台主机：集群可容忍 ${failing} 台主机故障。`,
  ],
  working: [
    'Installing. The installation continues if you close this page.',
    '正在安装。可以关闭此页面，安装会继续。',
  ],
  otherFirewalls: [
    'If the other nodes have a firewall, add them here again and fix it, so that distributed jobs can include the new nodes.',
    '如果其他节点启用了防火墙，请在此再次添加它们并修复防火墙，以便分布式作业可以使用新节点。',
  ],
  savePasswordFirst: ['Save the password above to continue.', '请先保存上方的密码。'],

  created: [(name: string) => `Cluster ${name} created`, (name) => `已创建集群 ${name}`],
  createdHint: [
    'You are logged in as **{user}**, the first admin. Save this password now. It will not be shown again.',
    '您已以首位管理员 **{user}** 的身份登录。请立即保存此密码，之后不会再显示。',
  ],
  passwordSaved: ['Confirm password is saved', '确认已保存密码'],
  openConsole: ['Open console', '打开控制台'],
  toNodes: ['View nodes', '查看节点'],

  addAs: ['Add as', '添加为'],
  server: ['server', '服务器'],
  storeDir: ['Store directory', '存储目录'],
  storeDirHint: [
    'Holds stored files, working directories, volumes and caches. By default, an installation over SSH proposes the largest suitable disk, and a manual one uses the system disk.',
    '用于存放已存储的文件、工作目录、卷和缓存。默认情况下，通过 SSH 安装时会建议最大的合适磁盘，手动安装则使用系统盘。',
  ],
  storeDirWrong: [
    'Enter an absolute path without spaces, special characters or a final slash.',
    '请输入不含空格、特殊字符和末尾斜杠的绝对路径。',
  ],
  tieBreakerWhy: [
    'A tie-breaker is a small machine that only votes, so that two servers tolerate the failure of either. It needs no Docker, runs no tasks and stores no files.',
    '仲裁节点是一台只参与投票的小型机器，使两台服务器可以容忍其中任意一台故障。它不需要 Docker，不运行任务，也不存储文件。',
  ],
  fromTerminal: ['Install over SSH', '通过 SSH 安装'],
  fromTerminalWhy: [
    'A browser cannot use SSH, so use the CLI or the desktop app. This command checks each host, installs the agent and joins the host to the cluster:',
    '浏览器无法使用 SSH，请使用命令行或桌面应用。以下命令会检查每台主机、安装 Agent 并将其加入集群：',
  ],
  manual: ['Install manually', '手动安装'],
  manualSteps: [
    'Copy the agent package to the host, then run these commands there. The join token is valid for one host until {until}.',
    '将 Agent 软件包复制到主机，然后在主机上运行以下命令。加入令牌仅可用于一台主机，有效期至 {until}。',
  ],
  manualHint: [
    'You need the agent package and a join token. A token is valid for one host and expires after one day.',
    '需要 Agent 软件包和加入令牌。每个令牌仅可用于一台主机，一天后过期。',
  ],
  firstToken: ['Create join token', '创建加入令牌'],
  nextToken: ['Create another token', '再创建一个令牌'],
})

export const checkNames = texts({
  sudo: ['Root access', 'root 权限'],
  system: ['Operating system', '操作系统'],
  architecture: ['Architecture', '架构'],
  cpu: ['CPU', 'CPU'],
  memory: ['Memory', '内存'],
  disk: ['Disk', '磁盘'],
  storage: ['Store directory', '存储目录'],
  clock: ['Clock', '时钟'],
  port: ['Ports', '端口'],
  firewall: ['Firewall', '防火墙'],
  service: ['Service manager', '服务管理器'],
  docker: ['Docker Engine', 'Docker 引擎'],
  restore: ['Docker live restore', 'Docker 实时恢复'],
  images: ['Image disk', '镜像磁盘'],
  gpu: ['GPU driver', 'GPU 驱动'],
  toolkit: ['GPU container support', '容器 GPU 支持'],
  updates: ['Driver updates', '驱动更新'],
  agent: ['Agent', 'Agent'],
})

export const checkStates = texts({
  ok: ['Passed', '通过'],
  warn: ['Warning', '警告'],
  failed: ['Failed', '未通过'],
  unknown: ['Unknown', '未知'],
})

export const stepNames = texts({
  upload: ['Upload agent', '上传 Agent'],
  verify: ['Verify upload', '校验文件'],
  install: ['Install agent', '安装 Agent'],
  settings: ['Write configuration', '写入配置'],
  start: ['Start agent', '启动 Agent'],
  member: ['Join cluster', '加入集群'],
  finish: ['Clean up', '清理'],
})
