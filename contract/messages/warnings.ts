import { templates } from './catalog.ts'
import { type Args, detailZh, listed } from './format.ts'

type Nodes = { nodes: readonly string[] }
type Majority = { need: number; voters: number }

const all = (nodes: readonly string[]) => listed(nodes, Infinity)
const verb = (nodes: readonly string[], one: string, many: string) =>
  `${all(nodes)} ${nodes.length > 1 ? many : one}`

/** Warnings about the health of the cluster, and the status of an upgrade. They are not stored. */
export const warnings = templates({
  'members.no_leader': [
    ({ need, voters }: Majority) =>
      `The cluster has no leader. No changes are possible until ${need} of the ${voters} voters can reach each other. Running tasks continue.`,
    ({ need, voters }) =>
      `集群没有 Leader。在 ${voters} 个投票节点中有 ${need} 个互相连通之前，无法进行任何更改。运行中的任务不受影响。`,
  ],
  'members.no_spare': [
    ({ nodes, need, voters }: Nodes & Majority) =>
      `${verb(nodes, 'is', 'are')} unreachable. If another voter fails, no changes are possible until ${need} of the ${voters} voters are running.`,
    ({ nodes, need, voters }) =>
      `${nodes.join('、')} 不可达。如果再有投票节点故障，在 ${voters} 个投票节点中有 ${need} 个恢复运行之前，将无法进行任何更改。`,
  ],
  'warning.certificate': [
    ({ date }: Args<'date'>) =>
      `The TLS certificate of the public URLs is valid only until ${date}. Install a new one.`,
    ({ date }) => `公开 URL 的 TLS 证书有效期仅到 ${date}。请安装新证书。`,
  ],
  'warning.one_node': [
    ({ name }: Args<'name'>) =>
      `${name} is the only node. The cluster tolerates no node failure, and all data has only one copy. Add two more nodes.`,
    ({ name }) => `${name} 是唯一的节点。集群无法容忍节点故障，所有数据只有一份。请再添加两个节点。`,
  ],
  'members.one_voter': [
    ({ name, nodes }: Args<'name'> & Nodes) =>
      `${name} is the only voter. If it fails, running tasks continue, but no changes are possible. ${verb(nodes, 'has', 'have')} a full replica of the state, from which the cluster can be recovered. With three voters, the cluster tolerates 1 node failure.`,
    ({ name, nodes }) =>
      `${name} 是唯一的投票节点。如果它发生故障，运行中的任务会继续，但无法进行任何更改。${nodes.join('、')} 有完整的状态副本，可用于恢复集群。有三个投票节点时，集群可容忍 1 个节点故障。`,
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
    ({ nodes }: Nodes) => `${verb(nodes, 'is', 'are')} low on disk space. No new tasks are placed there.`,
    ({ nodes }) => `${nodes.join('、')} 磁盘空间不足，不会再向其调度新任务。`,
  ],
  'warning.start_failures': [
    ({ name, count, cause }: Args<'name', 'count'> & { cause: string | null }) =>
      `${name} failed to start the last ${count} experiments that were placed on it${cause === null ? '.' : `: ${cause}`}`,
    ({ name, count, cause }) => `${name} 未能启动最近调度给它的 ${count} 个实验${detailZh(cause) || '。'}`,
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
})
