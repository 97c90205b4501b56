import { counted } from '../../contract/grammar/counted.ts'
import { texts } from './language.ts'

export const t = texts({
  objects: ['Affected objects', '受影响的对象'],
  kind: ['Kind', '类型'],
  effect: ['Effect', '结果'],
  items: [(count: number) => counted(count, 'item'), (count) => `${count} 项`],
  files: [(count: number) => counted(count, 'file'), (count) => `${count} 个文件`],
  nothing: ['There is nothing to delete.', '没有可删除的内容。'],
  othersWork: [
    (users: string) => `This affects the work of ${users}.`,
    (users) => `此操作会影响 ${users} 的工作。`,
  ],
  dependants: ['Dependants', '依赖项'],
  reason: ['Reason', '原因'],
  private: ['(private)', '（私有）'],
  uses: [(target: string) => `Uses ${target}`, (target) => `正在使用 ${target}`],
  lineage: [(target: string) => `Names ${target} in its lineage`, (target) => `其来源中引用了 ${target}`],
  rollback: [(target: string) => `Needs ${target} for a rollback`, (target) => `回滚时需要 ${target}`],
  pinned: ['Pinned', '已固定'],
  active: ['Still active', '仍在运行'],
  fallback: [(id: string) => `Will use the older experiment ${id}`, (id) => `将改用较早的实验 ${id}`],
  blocks: ['Blocks the deletion', '阻止删除'],
  force: ['Delete anyway. Work that needs it then fails.', '仍然删除。依赖它的工作将会失败。'],
  cannotForce: [
    'You cannot override this. Remove the reasons above, or ask the owner or an admin.',
    '你无法强制删除。请先消除上述原因，或联系所有者或管理员。',
  ],
  quotaFreed: ['Quota freed', '释放的配额'],
  estimated: [
    'The freed space is an estimate, because some lists of files could not be read.',
    '部分文件列表无法读取，因此释放的空间为估计值。',
  ],
  diskFreed: ['Disk space freed', '释放的磁盘空间'],
  onAllNodes: [(size: string) => `${size} (all nodes together)`, (size) => `所有节点共 ${size}`],
  restorableUntil: ['Restorable until', '恢复期限'],
  freedLater: [
    'The space is freed when the trash is emptied or the entries expire.',
    '清空回收站或条目过期后，才会释放这些空间。',
  ],
  cannotUndo: ['This cannot be undone.', '此操作无法撤销。'],
  permanent: ['Skip the trash and delete permanently', '跳过回收站，永久删除'],
  changed: [
    'Nothing was deleted, because the plan has changed. Check the new plan, then confirm again.',
    '删除计划已发生变化，因此未删除任何内容。请检查新的计划，然后再次确认。',
  ],
  trashed: [(name: string) => `Moved ${name} to the trash`, (name) => `已将 ${name} 移至回收站`],
})

export const effects = texts({
  trash: ['Moves to the trash', '移至回收站'],
  delete: ['Permanently deleted', '永久删除'],
  stop: ['Stops', '停止'],
  keep: ['Stays', '保留'],
})

/** A plan can have other kinds too, which are shown as the agent names them. */
export const kindLabels: Readonly<Record<string, string>> = texts({
  build: ['Build', '构建'],
  compute: ['Compute cluster', '计算集群'],
  dataset: ['Dataset', '数据集'],
  endpoint: ['Endpoint', '服务端点'],
  environment: ['Environment', '环境'],
  experiment: ['Experiment', '实验'],
  image: ['Image', '镜像'],
  mirror: ['Mirror import', '离线镜像源导入'],
  model: ['Model', '模型'],
  model_version: ['Model version', '模型版本'],
  notebook: ['Notebook', '笔记本'],
  notification: ['Notification', '通知'],
  outputs: ['Outputs', '输出'],
  project: ['Project', '项目'],
  run: ['Run', '运行'],
  schedule: ['Schedule', '定时计划'],
  secret: ['Secret', '机密'],
  session: ['Session', '会话'],
  storage: ['Storage', '外部存储'],
  symlink: ['Symlink', '符号链接'],
  team: ['Team', '团队'],
  template: ['Template', '模板'],
  token: ['Token', '令牌'],
  trash: ['Trash', '回收站'],
  user: ['User', '用户'],
  volume: ['Volume', '存储卷'],
})
