import { formatBytes } from '../grammar/bytes.ts'
import { counted } from '../grammar/counted.ts'
import { templates } from './catalog.ts'
import { type Args, trashAdvice, trashAdviceZh } from './format.ts'

type Named = Args<'name'>
type Since = { at: string | null }
const since = ({ at }: Since) => (at ? `continues from its sync of ${at}` : 'had no sync, and starts empty')
const sinceZh = ({ at }: Since) => (at ? `从 ${at} 的同步继续` : '从未同步，将从空卷开始')

/** Events, pending reasons and task failures that concern volumes. */
export const volumes = templates({
  'volume.moved': [
    ({ name, from, to }: Args<'name' | 'from' | 'to'>) => `Volume ${name} moved from ${from} to ${to}.`,
    ({ name, from, to }) => `存储卷 ${name} 已从 ${from} 迁移到 ${to}。`,
  ],
  'volume.failed_over': [
    (a: Args<'name' | 'from' | 'to'> & Since) =>
      `Volume ${a.name} moved from the lost node ${a.from} to ${a.to}. The volume ${since(a)}. If ${a.from} returns, its newer files become a conflict copy.`,
    (a) =>
      `存储卷 ${a.name} 已从失联的节点 ${a.from} 迁移到 ${a.to}，${sinceZh(a)}。若 ${a.from} 恢复，其上较新的文件将保存为冲突副本。`,
  ],
  'volume.data_lost': [
    (a: Args<'name' | 'node'> & Since) =>
      `The files of volume ${a.name} on ${a.node} are lost. The volume ${a.at ? since(a) : 'has no replica, and starts empty'}.`,
    (a) => `存储卷 ${a.name} 在 ${a.node} 上的文件已丢失，${a.at ? sinceZh(a) : '没有副本，将从空卷开始'}。`,
  ],
  'volume.conflict_saved': [
    ({ name, node, id }: Args<'name' | 'node', 'id'>) =>
      `${node} returned with newer files of volume ${name}. They were saved as conflict copy ${id}. List them with \`submarine volume files ${name} --conflict ${id}\`.`,
    ({ name, node, id }) =>
      `${node} 已恢复，其上有存储卷 ${name} 的较新文件，已保存为冲突副本 ${id}。可用 \`submarine volume files ${name} --conflict ${id}\` 查看。`,
  ],
  'volume.conflict_lost': [
    ({ name, node }: Args<'name' | 'node'>) => `The conflict copy of volume ${name} from ${node} is lost.`,
    ({ name, node }) => `存储卷 ${name} 来自 ${node} 的冲突副本已丢失。`,
  ],
  'volume.conflict_deleted': [
    ({ who, name, id }: Args<'who' | 'name', 'id'>) =>
      `${who} deleted conflict copy ${id} of volume ${name}.`,
    ({ who, name, id }) => `${who} 删除了存储卷 ${name} 的冲突副本 ${id}。`,
  ],
  'volume.sync_incomplete': [
    ({ name, node, cause }: Args<'name' | 'node' | 'cause'>) =>
      `Volume ${name} cannot leave ${node}, because its sync is incomplete. ${cause}`,
    ({ name, node, cause }) => `存储卷 ${name} 同步不完整，无法离开 ${node}。${cause}`,
  ],
  'volume.unsaved': [
    ({ count, files }: { count: number; files: readonly string[] }) =>
      `${counted(count, 'file')} could not be saved: ${files.join(', ')}.`,
    ({ count, files }) => `有 ${count} 个文件无法保存：${files.join('、')}。`,
  ],
  'volume.storage_set': [
    ({ who, path }: Args<'who'> & { path: string | null }) =>
      `${who} set the storage of new volumes to ${path ?? "the nodes' disks"}.`,
    ({ who, path }) => `${who} 将新存储卷的存储位置设为${path ? ` ${path}` : '节点磁盘'}。`,
  ],

  'volume.elsewhere': [
    ({ name }: Named) => `volume ${name} is on another node`,
    ({ name }) => `存储卷 ${name} 在另一个节点上`,
  ],
  'volume.pending': [
    ({ name, node, causes }: Args<'name' | 'node'> & { causes: readonly string[] }) =>
      `Volume ${name} is on ${node}, and cannot move until it is unused and synced. The job cannot start there: ${causes.join('; ') || 'its tasks do not all fit'}.`,
    ({ name, node, causes }) =>
      `存储卷 ${name} 位于 ${node}，空闲且同步完成后才能迁移。作业无法在该节点上启动：${causes.join('；') || '无法容纳全部任务'}。`,
  ],
  'volume.pending_gang': [
    ({ tasks }: { tasks: number }) =>
      `Insufficient capacity: ${tasks} tasks share a volume, so they must all fit on one node.`,
    ({ tasks }) => `资源不足：${tasks} 个任务共用存储卷，必须全部放在同一节点上。`,
  ],

  'volume.missing': [
    ({ name }: Named) => `Volume ${name} was deleted.`,
    ({ name }) => `存储卷 ${name} 已被删除。`,
  ],
  'volume.needs_container': [
    'Volumes can only be mounted in containers. Use --image.',
    '存储卷只能挂载到容器中。请使用 --image。',
  ],
  'volume.not_restored': [
    ({ name, cause }: Args<'name' | 'cause'>) => `Failed to copy volume ${name} to this node: ${cause}`,
    ({ name, cause }) => `无法将存储卷 ${name} 复制到此节点：${cause}`,
  ],
  // Tasks that ended under version 0.2 may have this reason.
  'volume.no_shared_path': [
    ({ name, path }: Args<'name' | 'path'>) =>
      `Failed to mount volume ${name}: ${path} is missing on this node, is a symlink, or can be changed by other users. Ask an admin to check the shared storage.`,
    ({ name, path }) =>
      `无法挂载存储卷 ${name}：${path} 在此节点上不存在、是符号链接或可被其他用户修改。请管理员检查共享存储。`,
  ],
  'volume.not_mounted': [
    ({ name, cause }: Args<'name' | 'cause'>) => `Failed to mount volume ${name}. ${cause}`,
    ({ name, cause }) => `无法挂载存储卷 ${name}。${cause}`,
  ],
  'volume.shared.mode': [
    ({ root }: Args<'root'>) =>
      `Users cannot create private directories in ${root}. Run \`chown root ${root} && chmod 1777 ${root}\` as root on the file server.`,
    ({ root }) =>
      `用户无法在 ${root} 中创建私有目录。请在文件服务器上以 root 身份运行 \`chown root ${root} && chmod 1777 ${root}\`。`,
  ],
  'volume.shared.needs_root': [
    ({ root }: Args<'root'>) =>
      `Tasks on this node cannot use the host's UIDs, so ${root} must belong to the agent's user and have mode 700.`,
    ({ root }) => `此节点上的任务无法使用宿主机的 UID，因此 ${root} 必须属于 Agent 的用户，且权限为 700。`,
  ],
  'volume.shared.root_task': [
    ({ root }: Args<'root'>) =>
      `Root has no access to the volumes in ${root}. Run the task without \`--user root\`, or without the volume (\`--no-home\` for the home volume).`,
    ({ root }) =>
      `root 无法访问 ${root} 中的存储卷。请去掉 \`--user root\`，或不挂载该存储卷（主目录存储卷请用 \`--no-home\`）。`,
  ],
  'volume.shared.gone': [
    ({ path }: Args<'path'>) =>
      `${path} does not exist, or is not a directory. Ask an admin to check that the file system is mounted.`,
    ({ path }) => `${path} 不存在或不是目录。请管理员检查文件系统是否已挂载。`,
  ],
  'volume.shared.owner': [
    ({ path, owner, uid }: Args<'path', 'owner' | 'uid'>) =>
      `${path} belongs to UID ${owner}, but the volume's owner has UID ${uid}. Only if ${owner} is that user's former UID, an admin can run \`chown -R --from=${owner} ${uid}:${uid}\` on that directory on the file server. Otherwise it holds another user's files, and an admin must move it away.`,
    ({ path, owner, uid }) =>
      `${path} 属于 UID ${owner}，而存储卷所有者的 UID 是 ${uid}。仅当 ${owner} 是该用户以前的 UID 时，管理员才可在文件服务器上对该目录运行 \`chown -R --from=${owner} ${uid}:${uid}\`。否则其中是其他用户的文件，须由管理员移走。`,
  ],
  'volume.shared.failed': [
    ({ root, code }: Args<'root' | 'code'>) =>
      `Access to ${root} failed (${code}). Check that it is exported and mounted read-write with sec=sys, and is not full.`,
    ({ root, code }) => `访问 ${root} 失败（${code}）。请确认它以读写方式和 sec=sys 导出并挂载，且空间未满。`,
  ],
  'volume.full': [
    ({ name, used, size }: Args<'name', 'used' | 'size'>) =>
      `Volume ${name} is full: ${formatBytes(used)} used of ${formatBytes(size)}. Mount it to delete files, or enlarge it with \`submarine volume set ${name} --size SIZE\`.`,
    ({ name, used, size }) =>
      `存储卷 ${name} 已满：已用 ${formatBytes(used)}，上限 ${formatBytes(size)}。请挂载后删除文件，或用 \`submarine volume set ${name} --size SIZE\` 扩容。`,
  ],
  'volume.unreadable': [
    ({ name }: Named) =>
      `The size of volume ${name} cannot be checked, because it has directories that you cannot read. Do not remove your own access to them. If they belong to another UID, ask an admin to fix them on the file server.`,
    ({ name }) =>
      `存储卷 ${name} 中有您无法读取的目录，因此无法检查其大小。请勿移除您自己对这些目录的访问权限。若它们属于其他 UID，请管理员在文件服务器上修复。`,
  ],
  'volume.over_quota': [
    ({ name, used, trash }: Args<'name', 'used'> & { trash?: number }) =>
      `Volume ${name} grew to ${formatBytes(used)}, which exceeds your storage quota. Delete files or experiments, or ask an admin to raise the quota.${trashAdvice(trash)}`,
    ({ name, used, trash }) =>
      `存储卷 ${name} 增长到 ${formatBytes(used)}，超出了您的存储配额。请删除文件或实验，或请管理员提高配额。${trashAdviceZh(trash)}`,
  ],
  'volume.node_full': [
    ({ name, bytes }: Args<'name', 'bytes'>) =>
      `Stopped because the node's disk was nearly full and volume ${name} had grown by ${formatBytes(bytes)}.`,
    ({ name, bytes }) => `节点磁盘即将写满，而存储卷 ${name} 增长了 ${formatBytes(bytes)}，任务已被停止。`,
  ],
  'volume.trimmed': [
    ({ names, more }: { names: readonly string[]; more: number }) =>
      `Deleted from the volume to free space: ${names.join(', ')}${more ? ` and ${more} more` : ''}.`,
    ({ names, more }) =>
      `为释放空间，已从存储卷删除：${names.join('、')}${more ? ` 及另外 ${more} 个文件` : ''}。`,
  ],
})
