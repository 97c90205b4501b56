import { count } from '../ui/format.ts'
import { texts } from './language.ts'

export const t = texts({
  offline: ['Offline', '离线'],
  online: ['Online', '在线'],
  offlineHint: [
    'Tasks, sessions and builds get models, datasets and packages from this mirror.',
    '任务、会话和构建从此离线源获取模型、数据集和软件包。',
  ],
  onlineHint: ['The mirror is used when the cluster is set to offline.', '集群设为离线后才会使用此离线源。'],
  offlineSetting: ['Offline: use the mirror instead of the internet', '离线：使用离线源，而不是互联网'],
  goOffline: ['Set to offline', '设为离线'],
  goOnline: ['Set to online', '设为在线'],
  goOfflineEffect: [
    'New tasks, sessions and builds get models, datasets and packages from the mirror. A request for anything that it lacks fails, and is listed as a miss.',
    '新的任务、会话和构建将从离线源获取模型、数据集和软件包。请求其中没有的内容会失败，并记为缺失项。',
  ],
  goOnlineEffect: [
    'New tasks, sessions and builds use the internet or your own package sources. The content of the mirror is not deleted.',
    '新的任务、会话和构建将使用互联网或您自己的软件源。离线源的内容不会被删除。',
  ],
  nowOffline: ['The cluster is set to offline', '集群已设为离线'],
  nowOnline: ['The cluster is set to online', '集群已设为在线'],
  notChanged: ['Could not change the mirror', '无法更改离线源'],

  content: ['Content', '内容'],
  type: ['Type', '类型'],
  allTypes: ['All', '全部'],
  version: ['Version', '版本'],
  published: ['Published', '发布日期'],
  search: ['Search the content', '搜索内容'],
  private: ['Private', '私有'],
  privateHint: ['Only its importer gets a gated or private repository.', '受限或私有仓库仅供导入者使用。'],
  noContent: ['No content', '没有内容'],
  noMatch: ['No matching content', '没有匹配的内容'],
  fillHint: [
    'Add models, datasets and packages from a computer with internet access.',
    '请在能访问互联网的计算机上添加模型、数据集和软件包。',
  ],

  misses: ['Misses', '缺失项'],
  noMisses: ['No misses', '没有缺失项'],
  missesHint: [
    'A miss is recorded when a task, session or build asks for something that the mirror lacks.',
    '任务、会话或构建请求了离线源中没有的内容时，会记录一个缺失项。',
  ],
  fetchMisses: ['Add the missing content', '添加缺失的内容'],
  fetchHint: [
    'Check the names for typing errors, then run this on a computer with internet access.',
    '请先检查名称是否有拼写错误，再在能访问互联网的计算机上运行以下命令。',
  ],
  carryHint: [
    'If that computer cannot reach the cluster, carry the files. Run only the second command there.',
    '如果该计算机无法访问集群，请通过文件传递。只有第二条命令在该计算机上运行。',
  ],
  platform: ['Platform', '平台'],
  requestedBy: ['Requested by', '请求方'],
  dismiss: ['Dismiss', '忽略'],
  dismissAll: ['Dismiss all', '全部忽略'],
  dismissEffect: [
    'The list is cleared. A miss returns if its content is requested again.',
    '列表将被清空。再次请求相同内容时，缺失项会重新出现。',
  ],
  dismissed: ['Dismissed', '已忽略'],

  imports: ['Imports', '导入记录'],
  noImports: ['No imports', '没有导入记录'],
  importsHint: [
    "Other users get a member's import only after an admin approves it.",
    '成员导入的内容须经管理员批准后，其他用户才能使用。',
  ],
  requested: ['Requested names', '请求的名称'],
  counts: [
    (packages: number, repositories: number) =>
      `${count(packages, 'package')}, ${count(repositories, 'repository', 'repositories')}`,
    (packages, repositories) => `${packages} 个软件包，${repositories} 个仓库`,
  ],
  availableTo: ['Available to', '可用范围'],
  allUsers: ['All users', '所有用户'],
  ownerOnly: ['Owner only', '仅所有者'],
  approvedBy: [(user: string) => `Approved by ${user}`, (user) => `由 ${user} 批准`],
  show: ['Show', '查看'],
  review: ['Review', '审核'],
  importOf: [
    (id: string, owner: string) => `Import ${id} of ${owner}`,
    (id, owner) => `${owner} 的导入 ${id}`,
  ],
  conflict: ['Conflict', '冲突'],
  approve: ['Approve for all users', '批准所有用户使用'],
  approveEffect: [
    (owner: string) =>
      `If you approve, all users get these files under the names below, and their code runs with those users' data and secrets. The cluster cannot check that they are the originals, so approve only if you trust ${owner}. Gated and private repositories stay private.`,
    (owner) =>
      `批准后，所有用户都会以下列名称获得这些文件，其中的代码可以访问这些用户的数据和机密。集群无法验证它们是否为原始文件，请仅在信任 ${owner} 时批准。受限和私有仓库仍保持私有。`,
  ],
  approved: [(id: string) => `${id} is available to all users`, (id) => `${id} 已可供所有用户使用`],
  withdraw: ['Withdraw', '撤回'],
  withdrawTitle: ['Withdraw the approval', '撤回批准'],
  withdrawEffect: [
    (owner: string) =>
      `Only ${owner} still gets this content. Copies that others have installed or cached stay.`,
    (owner) => `此后只有 ${owner} 能获取这些内容。其他用户已安装或缓存的副本会保留。`,
  ],
  withdrawn: [(id: string) => `The approval of ${id} was withdrawn`, (id) => `已撤回对 ${id} 的批准`],
  deleteEffect: [
    'The mirror no longer serves its files. Later imports that rely on them become incomplete.',
    '离线源将不再提供其中的文件。依赖这些文件的后续导入会变得不完整。',
  ],
})

export const types = texts({
  model: ['Model', '模型'],
  dataset: ['Dataset', '数据集'],
  pip: ['Python package', 'Python 软件包'],
  conda: ['Conda package', 'Conda 软件包'],
})
