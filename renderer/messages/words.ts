import { texts } from './language.ts'

/**
 * Words shared by many pages. Use these Chinese terms in all messages:
 * node 节点 · host 主机 · experiment 实验 · job 作业 · task 任务 · attempt 尝试 · queue 队列 · quota 配额 · reservation 预留 ·
 * priority 优先级 · preempt 抢占 · fair share 公平份额 · time limit 时限 · image 镜像 · registry 镜像仓库 · pull 拉取 ·
 * replica 副本 · secret 机密 · token 令牌 · revoke 撤销 · rotate 轮换 · user 用户 · team 团队 · role 角色 · artifact 产物 ·
 * metric 指标 · log 日志 · event 事件 · notebook Notebook · environment 环境 · template 模板 · model 模型 ·
 * endpoint 服务端点 · agent Agent · leader Leader · voter 投票成员 · learner 学习成员 · tie-breaker 仲裁节点
 * cordon 停止调度 · drain 排空 ·
 * GPU memory 显存 · certificate 证书 · dataset 数据集 · storage (a server) 外部存储 · mirror 离线源
 */
export const words = texts({
  actions: ['Actions', '操作'],
  add: ['Add', '添加'],
  cancel: ['Cancel', '取消'],
  edit: ['Edit', '编辑'],
  close: ['Close', '关闭'],
  cluster: ['Cluster', '集群'],
  cpu: ['CPU', 'CPU'],
  created: ['Created', '创建时间'],
  delete: ['Delete', '删除'],
  disk: ['Disk', '磁盘'],
  experiment: ['Experiment', '实验'],
  memory: ['Memory', '内存'],
  name: ['Name', '名称'],
  no: ['no', '否'],
  node: ['Node', '节点'],
  optional: ['optional', '可选'],
  owner: ['Owner', '所有者'],
  notShown: [(count: number) => `${count} more not shown`, (count) => `另有 ${count} 项未显示`],
  warning: ['Warning', '警告'],
  remove: ['Remove', '移除'],
  save: ['Save', '保存'],
  notLoggedOut: ['You are still logged in', '您仍处于登录状态'],
  replaces: [
    (name: string) => `${name} already exists. Saving replaces its settings.`,
    (name) => `${name} 已存在，保存将替换其设置。`,
  ],
  exists: [(name: string) => `${name} already exists.`, (name) => `${name} 已存在。`],
  logOut: ['Log out', '退出登录'],
  size: ['Size', '大小'],
  state: ['State', '状态'],
  team: ['Team', '团队'],
  time: ['Time', '时间'],
  retry: ['Retry', '重试'],
  user: ['User', '用户'],
  yes: ['yes', '是'],
})

/** Names of cluster roles and team roles. */
export const roles = texts({
  admin: ['admin', '管理员'],
  member: ['member', '成员'],
  viewer: ['viewer', '只读用户'],
})
