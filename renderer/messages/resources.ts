import { texts } from './language.ts'

/** Texts of the list page that all kinds of resource share. */
export const t = texts({
  create: ['Create', '新建'],
  edit: ['Edit', '编辑'],
  share: ['Share', '共享'],
  version: ['Version', '版本'],
  history: [(version: number) => `v${version}`, (version) => `v${version}`],
  versionsOf: [(id: string) => `Versions of ${id}`, (id) => `${id} 的版本`],
  description: ['Description', '描述'],
  teamHint: ['Members of this team can use it too.', '该团队的成员也可以使用。'],
  sharedWith: ['Shared with', '共享给'],
  dataMissing: ['Data missing', '数据缺失'],
  usedBy: ['Used by', '正在使用'],
  updated: ['Updated', '更新时间'],
  by: ['{time} by {who}', '{who} 更新于 {time}'],
  pickDirectory: ['Choose a directory instead of files', '选择目录而不是文件'],
  uploadCancelled: ['The upload was cancelled.', '上传已取消。'],
  notSaved: [(id: string) => `Could not update ${id}`, (id) => `无法更新 ${id}`],
  editOne: [(id: string) => `Edit ${id}`, (id) => `编辑 ${id}`],
  saved: [(id: string) => `Saved ${id}`, (id) => `已保存 ${id}`],
  sharingSaved: [(id: string) => `Updated the sharing of ${id}`, (id) => `已更新 ${id} 的共享设置`],
  deleteOne: [(id: string) => `Delete ${id}?`, (id) => `删除 ${id}？`],
  deleted: [(id: string) => `Deleted ${id}`, (id) => `已删除 ${id}`],
  notDeleted: [(id: string) => `Could not delete ${id}`, (id) => `无法删除 ${id}`],
})
