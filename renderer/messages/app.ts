import { texts } from './language.ts'

/** What surrounds every page. */
export const t = texts({
  skip: ['Skip to the page', '跳到正文'],
  reload: ['Reload', '重新加载'],
  pageFailed: ['This page has failed', '此页面出错'],
  pageFailedWhy: [
    'It is this page alone: the cluster and what runs on it go on, and so do the other pages.',
    '仅此页面受影响：集群及其任务照常运行，其他页面也可正常使用。',
  ],
  tryingAgain: ['Trying again…', '正在重试…'],
  noPage: ['There is no such page', '没有这个页面'],
  noPageWhy: ['The address names nothing in this console.', '这个地址在控制台中没有对应的内容。'],
  notAllowed: ['This page is not open to you', '您无权使用此页面'],
  notAllowedWhy: [
    'An admin of the cluster can change what your account may do.',
    '集群管理员可以调整您账户的权限。',
  ],
  toOverview: ['Go to the overview', '前往概览'],
  home: ['Submarine: to the overview', 'Submarine：前往概览'],
  main: ['Main', '主导航'],
  open: [(count: number) => `${count} open`, (count) => `${count} 个未结束`],
  signedInAs: [(user: string | undefined) => `Signed in as ${user}`, (user) => `当前用户：${user}`],

  agentSilent: [
    (age: string) =>
      `**The agent behind this page does not answer.** What you see is the last it told${age && `, ${age} ago`}; trying again.`,
    (age) =>
      `**提供此页面的 Agent 无响应。** 页面显示的是它最后一次告知的内容${age && `（${age}前）`}；正在重试。`,
  ],
  missing: ['Missing:', '失联：'],
  lastSeen: [(age: string) => `last seen ${age} ago`, (age) => `${age}前有消息`],
  neverSeen: ['not seen since this agent started', '自此 Agent 启动以来没有消息'],
  otherAgents: ['Other agents:', '其他 Agent：'],
  anyOther: [
    'The console of any other agent of the cluster shows the same.',
    '集群中任何其他 Agent 的控制台都显示同样的内容。',
  ],
  noLeader: [
    (voters: number | undefined) =>
      `**The cluster has no leader.** Running experiments go on; nothing new can start or change until most of the ${voters} voters are back. What you see is this agent’s own copy and may be old`,
    (voters) =>
      `**集群没有 Leader。** 运行中的实验不受影响；在 ${voters} 个投票成员的多数恢复之前，无法启动或更改任何内容。页面显示的是此 Agent 自己的副本，可能已过时`,
  ],
  asOf: [(age: string) => `: as of ${age} ago.`, (age) => `（${age}前）。`],
  noAge: ['.', '。'],

  mayBeOld: ['may be old', '可能已过时'],
  ownCopy: [
    'Read from this agent’s own copy: the cluster has no leader',
    '读自此 Agent 自己的副本：集群没有 Leader',
  ],
  nodesReady: [
    (ready: number, all: number) => `${ready} of ${all} nodes ready`,
    (ready, all) => `${ready}/${all} 个节点就绪`,
  ],
  leader: [
    'The leader decides what runs where; any agent can take over',
    'Leader 决定任务在哪里运行；任何 Agent 都可以接任',
  ],
  noneMayFail: ['no voter may fail', '不能再有投票成员失效'],
  mayFail: [
    (failing: number, all: number) => `${failing} of ${all} voters may fail`,
    (failing, all) => `${all} 个投票成员中可失效 ${failing} 个`,
  ],
  sending: [(name: string) => `Sending ${name}`, (name) => `正在发送 ${name}`],
  storing: ['being stored', '正在保存'],
  stopSending: [(name: string) => `Stop sending ${name}`, (name) => `停止发送 ${name}`],
  doneOf: [(done: number, all: number) => `${done} of ${all}`, (done, all) => `${done} / ${all}`],
  stopBatch: [(what: string) => `Go no further: ${what}`, (what) => `不再继续：${what}`],
  theme: ['Theme', '主题'],
  language: ['Language', '语言'],
  demo: ['Demo', '演示'],
  servedBy: [(node: string) => `served by ${node}`, (node) => `由 ${node} 提供`],
})

/** The pages, as the navigation and the browser's tab call them. */
export const pages = texts({
  overview: ['Overview', '概览'],
  experiments: ['Experiments', '实验'],
  newExperiment: ['New experiment', '新建实验'],
  compare: ['Compare experiments', '比较实验'],
  nodes: ['Nodes', '节点'],
  addHosts: ['Add hosts', '添加主机'],
  queue: ['Queue', '队列'],
  images: ['Images', '镜像'],
  secrets: ['Secrets', '机密'],
  users: ['People', '成员'],
  security: ['Security', '安全'],
  events: ['Events', '事件'],
  settings: ['Settings', '设置'],
  about: ['About', '关于'],
})

export const connections = texts({
  connecting: ['Connecting', '连接中'],
  live: ['Live', '实时'],
  lost: ['Not connected', '未连接'],
})

export const looks = texts({
  system: ['Like the system', '跟随系统'],
  light: ['Light', '浅色'],
  dark: ['Dark', '深色'],
  contrast: ['High contrast', '高对比度'],
})

export const densities = texts({
  comfortable: ['Comfortable', '宽松'],
  compact: ['Compact', '紧凑'],
})

export const motions = texts({
  system: ['Like the system', '跟随系统'],
  reduced: ['None', '无'],
})
