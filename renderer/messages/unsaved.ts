import { counted } from '../../contract/grammar/counted.ts'
import { texts } from './language.ts'

export const t = texts({
  tab: ['Unsaved files', '未保存的文件'],
  attempt: ['Attempt', '尝试'],
  attemptOf: [
    (task: string, attempt: number) => `${task}, attempt ${attempt}`,
    (task, attempt) => `${task} 第 ${attempt} 次尝试`,
  ],
  summary: [
    (files: number, size: string, node: string) =>
      `${node} has the only copy of ${counted(files, 'file')} (${size}).`,
    (files, size, node) => `${files} 个文件（${size}）仅存在于 ${node} 上。`,
  ],
  savable: [
    'Unsaved files count against the storage quota. Save them when the cause is fixed, or download them.',
    '未保存的文件计入存储配额。请在排除原因后保存，或将其下载。',
  ],
  interrupted: [
    'The attempt was interrupted, so its files can only be downloaded or deleted. They count against the storage quota.',
    '该次尝试已中断，其文件只能下载或删除。这些文件计入存储配额。',
  ],
  save: ['Save files', '保存文件'],
  saving: ['Saving the files', '正在保存文件'],
  notSaved: ['Could not save the files', '无法保存文件'],
  cause: [(cause: string) => `Could not save: ${cause}`, (cause) => `无法保存：${cause}`],
  deleteAll: ['Delete unsaved files', '删除未保存的文件'],
  deletePath: [(name: string) => `Delete ${name}`, (name) => `删除 ${name}`],
  deleteEffect: [
    'There is no other copy, and this cannot be undone. The stored artifacts stay.',
    '这些文件没有其他副本，删除后无法恢复。已保存的产物不受影响。',
  ],
  deleted: ['Deleting the files', '正在删除文件'],
  notDeleted: ['Could not delete the files', '无法删除文件'],
  incomplete: ['Incomplete: see Unsaved files', '不完整：请查看“未保存的文件”'],
  none: ['No files', '没有文件'],
  onlyOwner: ['Only the owner and admins can open these files', '只有所有者和管理员可以打开这些文件'],
})
