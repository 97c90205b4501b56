import { templates } from './catalog.ts'
import { type Args, ended, endedZh, listed } from './format.ts'
import { formatBytes } from '../grammar/bytes.ts'
import { counted } from '../grammar/counted.ts'
import { formatUtc } from '../grammar/duration.ts'

type Nodes = { nodes: readonly string[] }
type TasksOn = { node: string; tasks: readonly string[] }
type Majority = { need: number; voters: number }

const all = (nodes: readonly string[]) => listed(nodes, Infinity)
const verb = (nodes: readonly string[], one: string, many: string) =>
  `${all(nodes)} ${nodes.length > 1 ? many : one}`

/** Warnings about the health of the cluster, and the status of an upgrade. */
export const warnings = templates({
  'members.no_leader': [
    ({ need, voters }: Majority) =>
      `The cluster has no leader. No changes are possible until ${voters > 1 ? `${need} of the ${voters} voters can reach each other` : 'its only voter is reachable'}. Running tasks continue${voters > 1 ? ', but those with a lease are paused when it expires' : ''}.`,
    ({ need, voters }) =>
      `集群没有 Leader。在${voters > 1 ? ` ${voters} 个投票节点中有 ${need} 个互相连通` : '唯一的投票节点恢复连通'}之前，无法进行任何更改。运行中的任务继续运行${voters > 1 ? '，但带租约的任务会在租约到期时暂停' : ''}。`,
  ],
  'members.no_spare': [
    ({ nodes, need, voters }: Nodes & Majority) =>
      `${verb(nodes, 'is', 'are')} unreachable. If another voter fails, no changes are possible until ${need} of the ${voters} voters are running. Start ${nodes.length > 1 ? 'them' : 'it'} before you stop another voter.`,
    ({ nodes, need, voters }) =>
      `${nodes.join('、')} 不可达。如果再有投票节点故障，在 ${voters} 个投票节点中有 ${need} 个恢复运行之前，将无法进行任何更改。请先恢复，再停止其他投票节点。`,
  ],
  'warning.certificate': [
    ({ date }: Args<'date'>) =>
      `The TLS certificate of the public URLs is valid only until ${date}. Install a new one.`,
    ({ date }) => `公开 URL 的 TLS 证书有效期仅到 ${date}。请安装新证书。`,
  ],
  'warning.one_node': [
    ({ name }: Args<'name'>) =>
      `${name} is the only node. The cluster tolerates no node failure, and all data has only one copy. Add a second server, and a third one or a tie-breaker.`,
    ({ name }) =>
      `${name} 是唯一的节点。集群无法容忍节点故障，所有数据只有一份。请添加第二台服务器，再添加第三台或一个仲裁节点。`,
  ],
  'members.one_voter': [
    ({ name, nodes }: Args<'name'> & Nodes) =>
      `${name} is the only voter. Before you reboot it, run \`submarine node promote ${nodes[0]}\`. If it is lost, recover the cluster from ${nodes[0]}. To tolerate its failure, add any small machine with \`submarine cluster join --tie-breaker HOST\`.`,
    ({ name, nodes }) =>
      `${name} 是唯一的投票节点。重启它之前，请运行 \`submarine node promote ${nodes[0]}\`。如果它永久丢失，可从 ${nodes[0]} 恢复集群。如需容忍它的故障，请用 \`submarine cluster join --tie-breaker HOST\` 添加任意一台小型机器。`,
  ],
  'failure.cost': [
    ({ nodes, effects }: Nodes & { effects: readonly string[] }) =>
      `If ${nodes.length > 1 ? 'one of ' : ''}${nodes.join(', ')} fails: ${effects.join(' ')}`,
    ({ nodes, effects }) =>
      `如果 ${nodes.join('、')} ${nodes.length > 1 ? '之一' : ''}发生故障：${effects.join('')}`,
  ],
  'failure.last_server': [
    'All work stops. Files and runs that no other node has are lost if its disk is lost.',
    '所有工作都会停止。如果它的磁盘损坏，其他节点没有的文件和运行将丢失。',
  ],
  'failure.own_tasks': ['Its tasks stop, and wait for it to return.', '它的任务会停止，并等待它恢复。'],
  'failure.no_voter': [
    'Tasks on other nodes keep running and logging, unless their spec sets a lease. Nothing can be started or changed until it returns.',
    '其他节点上的任务会继续运行并记录数据（规格中设置了租约的除外）。在它恢复之前，无法启动或更改任何内容。',
  ],
  'failure.no_majority': [
    'Nothing can be started or changed until a voter returns. Elsewhere, tasks with a lease (sessions, jobs with retries) are paused, and other tasks keep running and logging.',
    '在有投票节点恢复之前，无法启动或更改任何内容。其他节点上带租约的任务（会话、可重试的作业）会暂停，其余任务继续运行并记录数据。',
  ],
  'failure.nothing': ['Nothing stops.', '不会有任何工作停止。'],
  'failure.tasks_wait': [
    'Its endpoint replicas restart on another node. Its jobs and sessions wait for it to return or for `submarine node confirm-down`. Everything else continues.',
    '它的服务端点副本会在其他节点上重启。它的作业和会话会等待它恢复或等待 `submarine node confirm-down`。其余一切照常。',
  ],
  'failure.tasks_move': [
    'Its tasks with a lease (sessions, jobs with retries) and its endpoint replicas restart on other nodes. Its other tasks wait for it to return or for `submarine node confirm-down`. Everything else continues.',
    '它上面带租约的任务（会话、可重试的作业）和服务端点副本会在其他节点上重启。它的其他任务会等待它恢复或等待 `submarine node confirm-down`。其余一切照常。',
  ],
  'failure.waived': [
    ({ count }: Args<never, 'count'>) =>
      `Tasks that were started before the third node joined have no lease, and wait too. It has ${count}.`,
    ({ count }) => `在第三个节点加入之前启动的任务没有租约，也会等待。该节点上有 ${count} 个这样的任务。`,
  ],
  'failure.one_replica': [
    'New files and runs have one replica until it returns.',
    '在它恢复之前，新的文件和运行只有一个副本。',
  ],
  'members.ca_rotation': [
    ({ nodes }: Nodes) =>
      `A CA rotation is in progress, and the old CA is still trusted. ${all(nodes)} will get a new certificate when the agent there is running. To retire the old CA now, run \`submarine cluster rotate-ca --finish\`.`,
    ({ nodes }) =>
      `正在轮换 CA，旧 CA 仍受信任。${nodes.join('、')} 会在其 Agent 运行后取得新证书。如需立即停用旧 CA，请运行 \`submarine cluster rotate-ca --finish\`。`,
  ],
  'warning.replica': [
    ({ name, cause }: Args<'name' | 'cause'>) => `The state on ${name} cannot be trusted. ${cause}.`,
    ({ name, cause }) => `${name} 上的状态不可信。${cause}。`,
  ],
  'warning.runs_catching_up': [
    ({ percent }: Args<never, 'percent'>) =>
      `The run database is catching up with the other nodes (${percent}%).`,
    ({ percent }) => `运行数据库正在追赶其他节点（${percent}%）。`,
  ],
  'warning.runs_awaiting_copy': [
    ({ name }: Args<'name'>) => `Waiting for a copy of the run database from ${name}.`,
    ({ name }) => `正在等待 ${name} 的运行数据库副本。`,
  ],
  'warning.runs_copying': [
    ({ name, size, total }: Args<'name' | 'size' | 'total'>) =>
      `Copying the run database from ${name} (${size} of ${total}).`,
    ({ name, size, total }) => `正在从 ${name} 复制运行数据库（${size} / ${total}）。`,
  ],
  'warning.runs_stuck': [
    ({ cause }: Args<'cause'>) =>
      `The run database cannot catch up (${cause}). See /docs/admin/recovery in the console.`,
    ({ cause }) => `运行数据库无法追赶其他节点（${cause}）。请参阅控制台中的 /docs/admin/recovery。`,
  ],
  'warning.runs_damaged': [
    ({ path, cause }: Args<'path' | 'cause'>) =>
      `The run database ${path} is damaged (${cause}), and is not repaired yet. See /docs/admin/recovery in the console.`,
    ({ path, cause }) =>
      `运行数据库 ${path} 已损坏（${cause}），尚未修复。请参阅控制台中的 /docs/admin/recovery。`,
  ],
  'warning.runs_salvaged': [
    ({ path, count }: Args<'path', 'count'>) =>
      `The run database was damaged, and no node had an intact copy. Its readable data was recovered. Runs known to have lost data: ${count}, listed in ${path}/runs.txt. Check the disk, then delete ${path} to clear this warning.`,
    ({ path, count }) =>
      `运行数据库曾损坏，且没有节点存有完好的副本。可读的数据已恢复。已知丢失数据的运行：${count} 个，见 ${path}/runs.txt。请检查磁盘，然后删除 ${path} 以清除此警告。`,
  ],
  'warning.runs_spooled': [
    ({ count, files, size, limit }: Args<'size' | 'limit', 'count' | 'files'>) =>
      `Run data is stored only on this node until the leader has received it. Spooled writes: ${count} (${size} of at most ${limit} per user). Spooled files: ${files}. Do not remove or reinstall this node.`,
    ({ count, files, size, limit }) =>
      `在 Leader 收到之前，运行数据仅存储在此节点上。等待中：写入 ${count} 次（${size}；每位用户上限 ${limit}），文件 ${files} 个。请勿移除或重装此节点。`,
  ],
  'warning.disk_low': [
    ({ nodes }: Nodes) =>
      `${verb(nodes, 'is', 'are')} low on disk space or inodes. No new tasks are placed there.`,
    ({ nodes }) => `${nodes.join('、')} 磁盘空间或 inode 不足，不会再向其调度新任务。`,
  ],
  'warning.clock_ahead': [
    ({ name }: Args<'name'>) =>
      `The clock of ${name} is over an hour ahead of most other nodes. No data expires until the clocks agree. Synchronize them with a time server.`,
    ({ name }) =>
      `${name} 的时钟比多数其他节点快一个多小时。时钟一致之前，任何数据都不会过期。请通过时间服务器同步时钟。`,
  ],
  'warning.disk_filling': [
    ({ name, path, days, bytes }: Args<'name' | 'path', 'days' | 'bytes'>) =>
      `The disk of ${path} on ${name} will be full ${days > 1 ? `in about ${days} days` : days ? 'within about a day' : 'within hours'}, at ${formatBytes(bytes)} per day. Run \`submarine storage disks\` to see the stored data. Then delete some, set retention rules, or enlarge the disk.`,
    ({ name, path, days, bytes }) =>
      `${name} 上 ${path} 所在的磁盘每天增加 ${formatBytes(bytes)}，将在${days ? `约 ${days} 天` : '数小时'}内写满。请运行 \`submarine storage disks\` 查看已存储的数据，然后删除部分数据、设置保留规则或扩容磁盘。`,
  ],
  'risk.disk': [
    ({ name, path, percent, free }: Args<'name' | 'path', 'percent' | 'free'>) =>
      `The disk of ${path} on ${name} is ${percent}% full (${formatBytes(free)} free).`,
    ({ name, path, percent, free }) =>
      `${name} 上 ${path} 所在的磁盘已用 ${percent}%（剩余 ${formatBytes(free)}）。`,
  ],
  'risk.backup': [
    ({ days }: { days: number | null }) =>
      days === null
        ? 'The results have no backup outside the cluster.'
        : `The last backup of the results is ${days} days old.`,
    ({ days }) => (days === null ? '结果尚未备份到外部存储。' : `结果的上次备份已是 ${days} 天前。`),
  ],
  'warning.unreachable': [
    ({ name, since }: Args<'name' | 'since'>) =>
      `${name} has been unreachable since ${formatUtc(since)}. Check its power and network, and run \`systemctl status submarine\` there.`,
    ({ name, since }) =>
      `${name} 自 ${formatUtc(since)} 起不可达。请检查其电源和网络，并在该主机上运行 \`systemctl status submarine\`。`,
  ],
  'warning.undeliverable': [
    ({ name, error }: Args<'name' | 'error'>) =>
      `Your notification ${name} cannot deliver the cluster's warnings. ${ended(error)} Test it when you have fixed the cause.`,
    ({ name, error }) => `你的通知 ${name} 无法发送集群警告。${endedZh(error)}请在排除原因后测试该通知。`,
  ],
  'warning.backup': [
    ({ error }: Args<'error'>) =>
      `Scheduled backups are not working. ${ended(error)} Fix the cause before the next backup, which \`submarine cluster backup status\` shows.`,
    ({ error }) =>
      `定时备份未正常运行。${endedZh(error)}请在下次备份之前排除原因，备份时间见 \`submarine cluster backup status\`。`,
  ],
  'warning.manual_backup': [
    ({ error }: Args<'error'>) =>
      `A manual backup failed. ${ended(error)} Fix the cause and start it again, or remove it from the list of backups.`,
    ({ error }) => `手动备份失败。${endedZh(error)}请排除原因后重新备份，或将其从备份列表中移除。`,
  ],
  'warning.backup_overdue': [
    ({ due }: Args<'due'>) =>
      `The backup that was due at ${formatUtc(due)} has not finished. If \`submarine cluster backup status\` shows no progress, check the storage.`,
    ({ due }) =>
      `应于 ${formatUtc(due)} 开始的备份尚未完成。如果 \`submarine cluster backup status\` 显示没有进展，请检查存储。`,
  ],
  'warning.stalled': [
    ({ id, name, owner, task, gpus, hours }: Args<'id' | 'name' | 'owner' | 'task', 'gpus' | 'hours'>) =>
      `${owner}'s job ${name} holds ${counted(gpus, 'GPU')}${task && ` in tasks such as ${task}`}, but has written no logs, metrics or files for ${counted(hours, 'hour')}. Check \`submarine logs ${id}\`. If the job hangs, run \`submarine experiment stop ${id}\`.`,
    ({ id, name, owner, task, gpus, hours }) =>
      `${owner} 的作业 ${name} ${task && `的 ${task} 等任务`}占用 ${gpus} 个 GPU，但已有 ${hours} 小时未写入日志、指标或文件。请查看 \`submarine logs ${id}\`。如果作业已卡住，请运行 \`submarine experiment stop ${id}\`。`,
  ],
  'warning.store_missing': [
    ({ name, path }: Args<'name' | 'path'>) =>
      `${name} is offline because its store directory ${path} is missing. Mount its disk, and the node starts by itself. If the disk is lost, see "Disks and volumes" in the admin guide.`,
    ({ name, path }) =>
      `${name} 已离线，因为找不到其存储目录 ${path}。挂载该磁盘后节点会自动启动。如果磁盘已损坏，请参阅管理员指南中的“Disks and volumes”。`,
  ],
  'warning.no_isolation': [
    ({ nodes }: Nodes) =>
      `${all(nodes)} may run tasks as plain processes, without isolation from the host or from each other.`,
    ({ nodes }) => `${nodes.join('、')} 可能以普通进程运行任务，任务与主机之间、任务彼此之间没有隔离。`,
  ],

  'upgrade.switching': [
    ({ name }: Args<'name'>) => `${name} is switching versions`,
    ({ name }) => `${name} 正在切换版本`,
  ],
  'upgrade.voters_down': [
    ({ nodes }: Nodes) => `Waiting for voters that are not responding: ${nodes.join(', ')}`,
    ({ nodes }) => `正在等待无响应的投票节点：${nodes.join('、')}`,
  ],
  'upgrade.nodes_down': [
    ({ nodes }: Nodes) => `Waiting for nodes that are not responding: ${nodes.join(', ')}`,
    ({ nodes }) => `正在等待无响应的节点：${nodes.join('、')}`,
  ],
  'rollback.no_upgrade': ['the cluster has never been upgraded', '集群从未升级过'],
  'rollback.done': ['the upgrade was already rolled back', '升级已回滚'],
  'rollback.format': [
    ({ version }: Args<'version'>) =>
      `the cluster state uses the format of ${version}, which older versions cannot read`,
    ({ version }) => `集群状态已使用 ${version} 的格式，旧版本无法读取`,
  ],
  'mirror_conflict.file': [
    ({ name }: Args<'name'>) => `${name} differs from the approved file with that name.`,
    ({ name }) => `${name} 与已批准的同名文件内容不同。`,
  ],
  'mirror_conflict.variant': [
    ({ name }: Args<'name'>) => `${name} could be installed instead of an approved file of the same version.`,
    ({ name }) => `${name} 可能会取代同一版本的已批准文件被安装。`,
  ],
  'mirror_conflict.extra_file': [
    ({ name }: Args<'name'>) =>
      `${name} is not among the approved files of that commit. Only an admin can import it.`,
    ({ name }) => `${name} 不在该提交已批准的文件之中，只有管理员可以导入。`,
  ],
  'mirror_conflict.branch': [
    ({ name }: Args<'name'>) => `${name} is approved with another commit.`,
    ({ name }) => `${name} 已批准的是另一个提交。`,
  ],
  'mirror_conflict.name': [
    ({ name }: Args<'name'>) => `${name} is a name of another approved repository.`,
    ({ name }) => `${name} 是另一个已批准仓库的名称。`,
  ],
  'mirror_conflict.version': [
    ({ name }: Args<'name'>) =>
      `${name} is another version or build of an approved package. Users who do not pin that package may get it.`,
    ({ name }) => `${name} 是已批准软件包的另一个版本或构建。未固定该软件包的用户可能会得到它。`,
  ],
  'at_risk.running_tasks': [
    ({ node, tasks }: TasksOn) => `The newest files and metrics of ${listed(tasks, 3)} are only on ${node}.`,
    ({ node, tasks }) => `${tasks.length} 个任务（如 ${tasks[0]}）的最新文件和指标仅存在于 ${node} 上。`,
  ],
  'at_risk.lost_tasks': [
    ({ node, tasks }: TasksOn) =>
      `${node} became unreachable while it ran ${listed(tasks, 3)}, and may have the only copy of their outputs and metrics.`,
    ({ node, tasks }) =>
      `${node} 在运行 ${tasks.length} 个任务（如 ${tasks[0]}）时变为不可达，可能存有其输出和指标的唯一副本。`,
  ],
  'at_risk.volume': [
    ({ node, volume }: Args<'node' | 'volume'>) =>
      `${node} holds the only copy of files of the volume ${volume}.`,
    ({ node, volume }) => `${node} 存有存储卷 ${volume} 中文件的唯一副本。`,
  ],
  'at_risk.runs': [
    ({ node }: Args<'node'>) => `${node} holds the only copy of some runs.`,
    ({ node }) => `${node} 存有部分运行的唯一副本。`,
  ],
  'at_risk.only_replica': [
    ({ node, items, bytes }: Args<'node', 'items' | 'bytes'>) =>
      `No other reachable node has ${counted(items, 'item')} (${formatBytes(bytes)}) stored on ${node}.`,
    ({ node, items, bytes }) =>
      `${node} 上的 ${items} 项数据（${formatBytes(bytes)}）在其他可达节点上没有副本。`,
  ],
})
