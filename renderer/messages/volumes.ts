import { texts } from './language.ts'

export const t = texts({
  create: ['New volume', '新建存储卷'],
  empty: ['No volumes', '没有存储卷'],
  hint: [
    'A volume is a directory that outlives experiments. It is synced to a second node, unless it is on shared storage. Your home volume is created on first use.',
    '存储卷是在实验结束后仍然保留的目录。除非位于共享存储上，否则会同步到第二个节点。您的 home 卷会在首次使用时创建。',
  ],
  size: ['Size limit', '容量上限'],
  sizeHint: [
    'Only the space that is used counts against your storage quota.',
    '只有已用空间计入您的存储配额。',
  ],
  shareEffect: [
    'A share lets others browse and download the files. Only a volume that was created with a team can be mounted by others.',
    '共享后，他人可以浏览和下载文件。只有创建时指定了团队的存储卷才能由他人挂载。',
  ],
  teamHint: [
    'All members of this team can mount the volume, and change or delete any file in it.',
    '该团队的所有成员都可以挂载此存储卷，并修改或删除其中的任何文件。',
  ],
  teamSizeHint: [
    "Only the space that is used counts against the team's storage quota.",
    '只有已用空间计入团队的存储配额。',
  ],
  ofTeam: ['Team volume', '团队存储卷'],
  used: ['Used', '已用'],
  state: ['State', '状态'],
  idle: ['Idle', '空闲'],
  in_use: ['In use', '使用中'],
  syncing: ['Syncing', '同步中'],
  unsynced: ['Unsynced', '同步不完整'],
  unreachable: ['Unreachable', '节点不可达'],
  location: ['Location', '位置'],
  shared: ['Shared storage; the cluster keeps no copy', '共享存储；集群不保留副本'],
  files: ['Files', '文件'],
  browse: ['Browse', '浏览'],
  browseOne: [(id: string) => `Browse ${id}`, (id) => `浏览 ${id}`],
  syncedAt: ['These are the files of the last sync, {time}.', '以下是上次同步（{time}）时的文件。'],
  hasNewerFiles: ['The volume may have newer ones.', '卷中可能已有更新的文件。'],
  noFiles: ['No files have been synced', '尚未同步任何文件'],
  sharedFiles: [
    (path: string) =>
      `This volume is on shared storage, in ${path}. The cluster keeps no copy. Mount it in an experiment to see its files.`,
    (path) => `此存储卷位于共享存储上的 ${path}，集群不保留副本。请在实验中挂载后查看其文件。`,
  ],

  conflicts: [
    (count: number) => (count === 1 ? '1 conflict copy' : `${count} conflict copies`),
    (count) => `${count} 个冲突副本`,
  ],
  conflict: [(id: number) => `Conflict copy ${id}`, (id) => `冲突副本 ${id}`],
  conflictSaved: [
    (node: string) => `${node} had newer files when the volume moved away. Download the ones that you need.`,
    (node) => `存储卷迁出时，${node} 上有较新的文件。请下载您需要的文件。`,
  ],
  conflictAwaited: [
    (node: string) => `${node} may have newer files. They are saved here if the node returns.`,
    (node) => `${node} 上可能有较新的文件。节点恢复后，它们会保存在这里。`,
  ],
  deleteConflict: [(id: number) => `Delete conflict copy ${id}`, (id) => `删除冲突副本 ${id}`],
  deleteConflictEffect: [
    'Its files are deleted. The volume does not change.',
    '将删除其中的文件，存储卷本身不受影响。',
  ],
  conflictDeleted: ['Deleted the conflict copy', '已删除冲突副本'],
  conflictNotDeleted: ['Could not delete the conflict copy', '无法删除冲突副本'],
})
