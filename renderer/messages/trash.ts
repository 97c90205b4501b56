import { texts } from './language.ts'

export const t = texts({
  hint: [
    'Deleted work can be restored until it expires. It counts against the storage quota until then.',
    '已删除的内容在过期之前可以恢复，在此期间仍计入存储配额。',
  ],
  wasDeleted: [
    (name: string) => `${name} was deleted, and is in the trash.`,
    (name) => `${name} 已被删除，现位于回收站。`,
  ],
  open: ['Open the trash', '打开回收站'],
  isEmpty: ['The trash is empty', '回收站是空的'],
  all: ['All', '全部'],
  deleted: ['Deleted', '删除时间'],
  deletedBy: ['Deleted by', '删除者'],
  expires: ['Expires', '过期时间'],
  older: ['Show older entries', '显示更早的条目'],
  empty: ['Empty trash', '清空回收站'],
  everything: ['everything in the trash', '回收站中的所有内容'],
  trashOf: [(user: string) => `the trash of ${user}`, (user) => `${user} 的回收站内容`],
  restore: ['Restore', '恢复'],
  restoring: [(what: string) => `Restoring ${what}`, (what) => `正在恢复 ${what}`],
  restored: [(what: string) => `Restored ${what}`, (what) => `已恢复 ${what}`],
  notRestored: [(what: string) => `Could not restore ${what}`, (what) => `无法恢复 ${what}`],
  taken: [(name: string) => `The name ${name} is taken`, (name) => `名称 ${name} 已被占用`],
  newName: ['New name', '新名称'],
})
