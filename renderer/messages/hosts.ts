import { texts } from './language.ts'

/** From bare hosts to a cluster. */
export const t = texts({
  create: ['Create a cluster', '创建集群'],
  createWhy: [
    'From one or more Linux servers that you reach over SSH. Nothing has to be installed on them first.',
    '使用一台或多台可通过 SSH 登录的 Linux 服务器。无需事先安装任何软件。',
  ],
  addHosts: ['Add hosts', '添加主机'],
  addHostsWhy: [
    'Linux servers that you reach over SSH become nodes of this cluster.',
    '可通过 SSH 登录的 Linux 服务器将成为此集群的节点。',
  ],
  back: ['Back', '返回'],

  addresses: ['Servers', '服务器'],
  address: ['lab@10.0.0.5', 'lab@10.0.0.5'],
  addressesHint: [
    'One or several, as you would give them to ssh: `lab@10.0.0.5`, with a space between them.',
    '一台或多台，写法与 ssh 相同：`lab@10.0.0.5`，以空格分隔。',
  ],
  addressWrong: [
    (word: string) => `“${word}” is not an address. Write user@host or user@host:port.`,
    (word) => `“${word}”不是有效地址。请写成 user@host 或 user@host:port。`,
  ],
  signInBy: ['Sign in with', '登录方式'],
  byAgent: ['My SSH keys', '我的 SSH 密钥'],
  byFile: ['A key file', '密钥文件'],
  byPassword: ['A password', '密码'],
  keyFile: ['Private key', '私钥'],
  keyFileHint: ['Its path on this computer. The key stays where it is.', '本机上的路径。密钥保留在原处。'],
  password: ['Password', '密码'],
  connect: ['Connect', '连接'],

  connecting: ['Connecting', '正在连接'],
  asking: ['Needs an answer', '需要回答'],
  looking: ['Looking around', '正在检查'],
  ready: ['Ready to install', '可以安装'],
  notReady: ['Needs fixing', '有问题待修复'],
  waiting: ['Waits for the first host', '等待第一台主机'],
  installing: ['Installing', '正在安装'],
  done: ['In the cluster', '已加入集群'],
  stopped: ['Stopped', '已停止'],
  cleaning: ['Cleaning', '正在清理'],
  joins: [(cluster: string) => `Joins the cluster ${cluster}`, (cluster) => `加入集群 ${cluster}`],
  takeOff: [(host: string) => `Take ${host} off the list`, (host) => `将 ${host} 移出列表`],

  halfMade: [(host: string) => `Clean ${host}, too?`, (host) => `同时清理 ${host}？`],
  halfMadeWhy: [
    'An installation was begun there. As it stands, it can go on later, but the host can join no other cluster. Cleaned, the host has no agent and no data of it any more. If the cluster lists it as a node already, remove it there.',
    '该主机上的安装已经开始。保持现状可以稍后继续，但无法加入其他集群。清理后，主机上不再有 Agent 及其数据。如果集群已将其列为节点，请在集群中移除它。',
  ],
  leaveIt: ['Leave it as it is', '保持现状'],
  clean: ['Clean the host', '清理主机'],
  cleanWhat: [(host: string) => `Clean ${host}?`, (host) => `清理 ${host}？`],
  cleanWhy: [
    'The agent is taken off the host, with its settings and all that it has of its cluster: logs and files that lie nowhere else are lost. Tasks that run there go on and keep their GPUs, and no cluster can stop them any more: stop them first.',
    '将移除主机上的 Agent、其设置以及它在所属集群中的全部数据：仅存于此的日志和文件会丢失。正在运行的任务会继续运行并占用 GPU，且任何集群都无法再停止它们：请先停止这些任务。',
  ],

  isItThis: ['Is it this host?', '是这台主机吗？'],
  fingerprintWhy: [
    'You connect to it for the first time. On the host itself, this command prints the fingerprint of its key:',
    '这是首次连接。在该主机上运行以下命令可打印其密钥指纹：',
  ],
  fingerprint: ['fingerprint', '指纹'],
  itIs: ['It is the same: go on', '指纹一致：继续'],
  loginNeeded: ['It did not let you in', '登录被拒绝'],
  sudoNeeded: ['sudo asks for a password', 'sudo 需要密码'],
  passphraseNeeded: ['The key has a passphrase', '密钥有口令保护'],
  passphrase: ['Passphrase', '口令'],
  askedOnce: [
    'It is tried on the other hosts here that ask for one, and kept until they are done.',
    '此列表中其他需要它的主机也会使用它；完成后即不再保留。',
  ],
  goOn: ['Go on', '继续'],

  checks: ['Checks', '检查项'],
  fix: ['Fix it for me', '为我修复'],
  again: ['Check again', '重新检查'],
  goOnAnyway: ['Go on anyway', '仍然继续'],
  notAnyway: ['Wait until it is mended', '等待修复'],
  command: ['command', '命令'],
  runThere: ['On the host, as root:', '在主机上以 root 运行：'],
  ofChecks: [(done: number, all: number) => `${done} of ${all} checks`, (done, all) => `检查 ${done}/${all}`],
  output: ['What the host says', '主机输出'],
  sent: [(done: string, all: string) => `${done} of ${all}`, (done, all) => `${done} / ${all}`],
  waitsForYou: ['Waits until you have kept the password', '等待您保存密码'],

  clusterName: ['Name of the cluster', '集群名称'],
  install: [
    (hosts: number) => `Install on ${hosts} ${hosts === 1 ? 'host' : 'hosts'}`,
    (hosts) => `在 ${hosts} 台主机上安装`,
  ],
  noneReady: ['No host is ready yet', '尚无主机就绪'],
  stillOpen: [
    (hosts: number) =>
      `${hosts} ${hosts === 1 ? 'host is' : 'hosts are'} not ready yet; you can add ${hosts === 1 ? 'it' : 'them'} later.`,
    (hosts) => `${hosts} 台主机尚未就绪，可稍后添加。`,
  ],
  standsNone: [
    (hosts: number) =>
      `${hosts} ${hosts === 1 ? 'host' : 'hosts'}: if the first one fails, nothing new starts until it is back. With three hosts, any one may fail.`,
    (hosts) =>
      `${hosts} 台主机：若第一台失效，在其恢复前无法启动新任务。有三台主机时，任意一台失效都不受影响。`,
  ],
  stands: [
    (hosts: number, failing: number) =>
      `${hosts} hosts: any ${failing === 1 ? 'one' : failing} may fail, and the cluster goes on.`,
    (hosts, failing) => `${hosts} 台主机：任意 ${failing} 台失效，集群仍可继续运行。`,
  ],
  working: ['Installing. You may close this page: it goes on.', '正在安装。可以关闭此页面，安装会继续。'],
  keepFirst: ['Keep the password above first.', '请先保存上方的密码。'],

  made: [(name: string) => `The cluster ${name} stands`, (name) => `集群 ${name} 已建立`],
  madeWhy: [
    'You are signed in as **{user}**, its first admin. Keep the password: it is shown here alone, and nobody can look it up later.',
    '您已以首位管理员 **{user}** 的身份登录。请保存密码：它只在此处显示，之后无法查询。',
  ],
  kept: ['I have kept it', '我已保存'],
  openConsole: ['Open the console', '打开控制台'],
  toNodes: ['See the nodes', '查看节点'],

  fromTerminal: ['From a terminal', '在终端中'],
  fromTerminalWhy: [
    'A browser cannot reach hosts over SSH; the command line and the desktop app can. This looks at each host, installs the agent and lets it join:',
    '浏览器无法通过 SSH 连接主机；命令行和桌面应用可以。以下命令会检查每台主机、安装 Agent 并让其加入：',
  ],
  byHand: ['On the host itself', '在主机上手动操作'],
  byHandWhy: [
    'With the agent’s package on the host, these lines let it join. The token is good for one host, until {until}.',
    '将 Agent 软件包放到主机上后，以下命令会让其加入集群。该令牌只能用于一台主机，有效期至 {until}。',
  ],
  byHandFirst: [
    'With the agent’s package on the host, a token lets it join. It is good for one host and one day.',
    '将 Agent 软件包放到主机上后，可用令牌让其加入集群。该令牌只能用于一台主机，有效期一天。',
  ],
  firstToken: ['Make a token', '生成令牌'],
  nextToken: ['For another host', '用于另一台主机'],
})

export const checkNames = texts({
  sudo: ['Administrator rights', '管理员权限'],
  system: ['Operating system', '操作系统'],
  architecture: ['Architecture', '架构'],
  cpu: ['Processor', '处理器'],
  memory: ['Memory', '内存'],
  disk: ['Disk', '磁盘'],
  storage: ['Agent storage', 'Agent 存储'],
  clock: ['Clock', '时钟'],
  port: ['Port', '端口'],
  firewall: ['Firewall', '防火墙'],
  service: ['Service manager', '服务管理器'],
  docker: ['Docker Engine', 'Docker 引擎'],
  gpu: ['GPU driver', 'GPU 驱动'],
  toolkit: ['GPUs in containers', '容器中的 GPU'],
  agent: ['Agent', 'Agent'],
})

export const checkStates = texts({
  ok: ['Good', '正常'],
  warn: ['Works, but', '可用，但'],
  failed: ['To be mended', '待修复'],
  unknown: ['Not known', '未知'],
})

export const stepNames = texts({
  upload: ['Send the agent', '发送 Agent'],
  verify: ['Check what arrived', '校验文件'],
  install: ['Install it', '安装'],
  settings: ['Write its settings', '写入设置'],
  start: ['Start it', '启动'],
  member: ['Wait until it takes part', '等待其加入'],
  finish: ['Tidy up', '清理'],
})
