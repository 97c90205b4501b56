import { texts } from './language.ts'

/** Text of the desktop app's start page. */
export const t = texts({
  title: ['Choose a cluster', '选择集群'],
  intro: [
    'This app manages a cluster of your own GPU servers. It does not connect to any other service.',
    '本应用用于管理由您自己的 GPU 服务器组成的集群，不会连接任何其他服务。',
  ],

  savedClusters: ['Your clusters', '您的集群'],
  open: ['Open', '打开'],
  openThat: [(cluster: string) => `Open ${cluster}`, (cluster) => `打开 ${cluster}`],
  forget: ['Remove', '移除'],
  forgetThat: [(cluster: string) => `Remove ${cluster}`, (cluster) => `移除 ${cluster}`],

  connect: ['Connect to a cluster', '连接到集群'],
  connectWhy: [
    'Use an existing cluster. You need the address of one of its nodes.',
    '使用已有的集群。需要其中任意一个节点的地址。',
  ],
  address: ['Node address', '节点地址'],
  connectButton: ['Connect', '连接'],
  found: ['Found cluster **{cluster}**. Trust this cluster?', '已找到集群 **{cluster}**。是否信任？'],
  compare: [
    'Your password will be sent to this cluster. Check this fingerprint with your admin, or against the output of `submarine login` on a computer that is already connected:',
    '您的密码将发送到该集群，因此请核对以下指纹是否与管理员提供的一致，或与已连接的计算机上 `submarine login` 显示的一致：',
  ],
  publicAddress: [
    'Your password will be sent to this address. This computer trusts its certificate, so check only the name:',
    '您的密码将发送到以下地址。本机信任其证书，因此只需核对名称：',
  ],
  trust: ['Trust and connect', '信任并连接'],
  reject: ['Reject', '拒绝'],
  rejected: [
    'Do not connect. A different fingerprint means that this is another cluster, or that an attacker is intercepting the connection. Ask your admin for the correct address and fingerprint.',
    '请勿连接。指纹不一致说明这是另一个集群，或连接遭到中间人攻击。请向管理员核实地址和指纹。',
  ],

  create: ['Create a cluster', '创建集群'],
  createWhy: [
    'Use one or more Linux servers that you can reach over SSH. The app checks the requirements and installs the agent.',
    '使用一台或多台可通过 SSH 登录的 Linux 服务器。应用会检查环境并安装 Agent。',
  ],
  createButton: ['Choose nodes', '选择节点'],

  here: ['Try it on this computer', '在本机试用'],
  hereWhy: [
    'Run a single-node cluster with a queue, logs, metrics and artifacts. It stops when you quit the app, and its data is saved.',
    '运行一个单节点集群，包含队列、日志、指标和产物。退出应用时集群停止，数据会保留。',
  ],
  notHere: [
    'This app includes no agent for this computer. Agents need Linux: use a Linux server or a local virtual machine.',
    '本应用未附带适用于本机的 Agent。Agent 需要 Linux：请使用 Linux 服务器或本机上的虚拟机。',
  ],
  start: ['Start', '启动'],
  starting: ['Starting. This can take up to a minute…', '正在启动，最多需要一分钟…'],
  running: [
    'The local cluster runs until you stop it or quit the app.',
    '本地集群正在运行，直到您停止它或退出应用。',
  ],
  stop: ['Stop cluster', '停止集群'],
  stopping: ['Stopping…', '正在停止…'],

  logins: ['Saved logins', '已保存的登录'],
  keyring: [
    'Your logins are saved on this computer and protected by the system keyring.',
    '登录信息已保存在本机，由系统密钥环保护。',
  ],
  passphrase: [
    'Your logins are saved on this computer and encrypted with your passphrase. Enter it each time the app starts.',
    '登录信息已保存在本机，并用您的口令加密。每次启动应用时需输入口令。',
  ],
  locked: [
    'Your saved logins are locked. Enter your passphrase, or log in again.',
    '已保存的登录信息已锁定。请输入口令，或重新登录。',
  ],
  none: [
    'This computer has no keyring, so logins are not saved. Set a passphrase to stay logged in after the app restarts.',
    '本机没有密钥环，因此不会保存登录信息。设置口令后，重启应用也可保持登录。',
  ],
  passphraseField: ['Passphrase (at least 8 characters)', '口令（至少 8 个字符）'],
  unlock: ['Unlock', '解锁'],
  saveLogins: ['Save logins', '保存登录信息'],
  forgetAll: ['Delete saved logins', '删除已保存的登录信息'],
})
