import { formatBytes } from '../grammar/bytes.ts'
import { counted } from '../grammar/counted.ts'
import { formatDuration, formatUtc } from '../grammar/duration.ts'
import { templates } from './catalog.ts'
import {
  type Args,
  detail,
  detailZh,
  durationZh,
  ended,
  lookup,
  subjectName,
  subjectNameZh,
  wordZh,
} from './format.ts'

type Resource = Args<'who' | 'kind' | 'id'>
type Names = readonly string[]
/** `name value` pairs. They are lists because the order of an object's keys is easily lost. */
type Pairs = readonly (readonly (string | number | null)[])[]

const noun = (kind: string) => (kind === 'compute' ? 'compute cluster' : kind.replaceAll('_', ' '))
const pairs = (all: Pairs, word: (name: string) => string, comma: string) =>
  all.map(([name, value]) => word(String(name)) + (value == null ? '' : ` ${value}`)).join(comma)
const days = (seconds: number | null, unit: string, forever: string) =>
  seconds === null ? forever : `${seconds / 86_400} ${unit}`

const workloadNoun = lookup({ session: 'notebook', replica: 'endpoint replica', packages: 'package build' })
const workloadNounZh = lookup({
  session: 'Notebook',
  replica: '服务端点副本',
  build: '构建',
  packages: '软件包构建',
})

const limitName = lookup({
  gpu: 'GPUs',
  cpu: 'CPUs',
  running: 'running jobs',
  gpu_hours_month: 'GPU-hours per month',
  money_month: 'cost per month',
  requests_per_minute: 'requests per minute',
  tokens_per_minute: 'tokens per minute',
  guaranteed_gpu: 'guaranteed GPUs',
  weight: 'fair-share weight',
})
const limitNameZh = lookup({
  gpu: 'GPU',
  cpu: 'CPU',
  memory: '内存',
  disk: '磁盘',
  storage: '存储',
  running: '运行中的作业',
  gpu_hours_month: '每月 GPU 小时',
  money_month: '每月费用',
  requests_per_minute: '每分钟请求数',
  tokens_per_minute: '每分钟 token 数',
  guaranteed_gpu: '保障 GPU',
  weight: '公平份额权重',
})
const withSizes = (limits: Pairs): Pairs =>
  limits.map(([name = null, value = null]) => [
    name,
    ['memory', 'disk', 'storage'].includes(String(name)) ? formatBytes(Number(value)) : value,
  ])

const stateName = lookup({
  Queued: 'is pending',
  Starting: 'is starting',
  Running: 'is running',
  Succeeded: 'succeeded',
  Failed: 'failed',
  Stopped: 'stopped',
})
const stateNameZh = lookup({
  Queued: '排队中',
  Starting: '启动中',
  Running: '运行中',
  Succeeded: '已成功',
  Failed: '失败',
  Stopped: '已停止',
})
const levelZh = lookup({ read: '读取', run: '运行', write: '写入', admin: '管理' })
const audience = lookup({ team: 'its team' })
const audienceZh = lookup({ team: '其团队', everyone: '所有人' })

/** The sentences of events. `who` is the user or node that made the change; times are RFC 3339. */
export const events = templates({
  'cluster.public_access_set': [
    ({ who }: Args<'who'>) => `${who} changed the public URLs or the TLS certificate`,
    ({ who }) => `${who} 更改了公开 URL 或 TLS 证书`,
  ],
  'cluster.notifications_set': [
    ({ who }: Args<'who'>) => `${who} changed the notification settings`,
    ({ who }) => `${who} 更改了通知设置`,
  ],
  'notification.alert': [
    ({ run, severity, title, text }: Args<'run' | 'severity' | 'title' | 'text'>) =>
      `${title} (${severity}, run ${run}): ${text}`,
    ({ run, severity, title, text }) => `${title}（${severity}，运行 ${run}）：${text}`,
  ],
  'notification.test': [
    ({ id }: Args<'id'>) => `Test message of the notification ${id}`,
    ({ id }) => `通知 ${id} 的测试消息`,
  ],
  'resource.created': [
    ({ who, kind, id }: Resource) => `${who} created ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 创建了${wordZh(kind)} ${id}`,
  ],
  'resource.updated': [
    ({ who, kind, id }: Resource) => `${who} updated ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 更新了${wordZh(kind)} ${id}`,
  ],
  'resource.shared': [
    ({ who, kind, id }: Resource) => `${who} changed the sharing of ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 修改了${wordZh(kind)} ${id} 的共享设置`,
  ],
  'resource.deleted': [
    ({ who, kind, id }: Resource) => `${who} deleted ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 删除了${wordZh(kind)} ${id}`,
  ],
  'trash.restored': [
    ({ who, kind, id }: Resource) => `${who} restored ${noun(kind)} ${id} from the trash`,
    ({ who, kind, id }) => `${who} 从回收站恢复了${wordZh(kind)} ${id}`,
  ],
  'trash.purged': [
    ({ who, kind, id }: Resource) => `${who} permanently deleted ${noun(kind)} ${id} from the trash`,
    ({ who, kind, id }) => `${who} 从回收站永久删除了${wordZh(kind)} ${id}`,
  ],
  'end.dependency_deleted': [
    ({ who, kind, id }: Resource) => `It needs the ${noun(kind)} ${id}, which ${who} has deleted.`,
    ({ who, kind, id }) => `所需的${wordZh(kind)} ${id} 已被 ${who} 删除。`,
  ],
  'resource.added': [
    ({ who, kind, id }: Resource) => `${who} added ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 添加了${wordZh(kind)} ${id}`,
  ],
  'resource.removed': [
    ({ who, kind, id }: Resource) => `${who} removed ${noun(kind)} ${id}`,
    ({ who, kind, id }) => `${who} 移除了${wordZh(kind)} ${id}`,
  ],
  'resource.edited': [
    ({ who, name, fields }: Args<'who' | 'name'> & { fields: Pairs }) =>
      `${who} updated ${name}: ${pairs(fields, noun, ', ')}`,
    ({ who, name, fields }) => `${who} 更新了 ${name}：${pairs(fields, wordZh, '、')}`,
  ],

  'cluster.created': [
    ({ name }: Args<'name'>) => `Cluster ${name} was created`,
    ({ name }) => `集群 ${name} 已创建`,
  ],
  'cluster.configured': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} changed the setting ${name}`,
    ({ who, name }) => `${who} 更改了设置 ${name}`,
  ],
  'cluster.setting_set': [
    ({ who, name, value }: Args<'who' | 'name' | 'value'>) => `${who} set ${name} to ${value}`,
    ({ who, name, value }) => `${who} 将 ${name} 设置为 ${value}`,
  ],
  'cluster.voters_changed': [
    ({ who, most }: Args<'who', 'most'>) => `${who} set the maximum number of voters to ${most}`,
    ({ who, most }) => `${who} 将投票节点数上限设为 ${most}`,
  ],
  'cluster.leader_changed': [
    ({ name, before }: Args<'name' | 'before'>) => `${name} is the new leader (previously ${before})`,
    ({ name, before }) => `${name} 成为新的 Leader（原为 ${before}）`,
  ],
  'cluster.key_rotated': [
    ({ who, count }: Args<'who', 'count'>) =>
      `${who} rotated the cluster key (${counted(count, 'value')} re-encrypted)`,
    ({ who, count }) => `${who} 轮换了集群密钥（已重新加密 ${count} 项）`,
  ],
  'cluster.default_environment_set': [
    ({ who, id }: Args<'who' | 'id'>) => `${who} made ${id} the default environment of the cluster`,
    ({ who, id }) => `${who} 将 ${id} 设为集群的默认环境`,
  ],
  'cluster.default_environment_unset': [
    ({ who }: Args<'who'>) => `${who} removed the default environment of the cluster`,
    ({ who }) => `${who} 取消了集群的默认环境`,
  ],
  'cluster.ca_replaced': [
    ({ who }: Args<'who'>) =>
      `${who} rotated the CA; the old CA is trusted until all nodes have new certificates`,
    ({ who }) => `${who} 轮换了 CA；所有节点取得新证书之前，旧 CA 仍受信任`,
  ],
  'cluster.ca_retired': [
    'All nodes have certificates from the new CA; the old CA is no longer trusted',
    '所有节点均已取得新 CA 的证书；旧 CA 不再受信任',
  ],
  'cluster.ca_retired_early': [
    ({ who, nodes }: Args<'who'> & { nodes: Names }) =>
      `${who} retired the old CA; nodes without a new certificate: ${nodes.join(', ')}`,
    ({ who, nodes }) => `${who} 停用了旧 CA；尚无新证书的节点：${nodes.join('、')}`,
  ],
  'cluster.recovered': [
    ({ name, index }: Args<'name', 'index'>) =>
      `The cluster was recovered from ${name} at log entry ${index} after losing its majority`,
    ({ name, index }) => `集群失去多数节点后，已从 ${name} 恢复（日志条目 ${index}）`,
  ],
  'cluster.backup_failed': ['A backup failed', '备份失败'],
  'cluster.restored': [
    ({ at }: Args<'at'>) => `The cluster was restored from a backup taken at ${at}`,
    ({ at }) => `集群已从 ${at} 的备份还原`,
  ],

  'release.imported': [
    ({ who, version }: Args<'who' | 'version'>) => `${who} imported version ${version}`,
    ({ who, version }) => `${who} 导入了版本 ${version}`,
  ],
  'upgrade.started': [
    ({ who, version }: Args<'who' | 'version'>) => `${who} started the upgrade to ${version}`,
    ({ who, version }) => `${who} 开始升级到 ${version}`,
  ],
  'upgrade.node_started': [
    ({ name, version }: Args<'name' | 'version'>) =>
      `${name} is switching to ${version}; its tasks keep running`,
    ({ name, version }) => `${name} 正在切换到 ${version}；其任务继续运行`,
  ],
  'upgrade.node_done': [
    ({ name, version }: Args<'name' | 'version'>) => `${name} runs ${version} and has caught up`,
    ({ name, version }) => `${name} 已运行 ${version} 并完成同步`,
  ],
  'upgrade.failure': [
    ({ name, version, cause }: Args<'name' | 'version' | 'cause'>) =>
      `${name} failed to switch to ${version}: ${cause}`,
    ({ name, version, cause }) => `${name} 未能切换到 ${version}：${cause}`,
  ],
  'upgrade.node_removed': ['the node was removed from the cluster', '该节点已从集群中移除'],
  'upgrade.node_failed': [
    ({ cause }: Args<'cause'>) => `${ended(cause)} The upgrade has stopped`,
    ({ cause }) => `${ended(cause, '。')}升级已停止`,
  ],
  'upgrade.paused': [({ who }: Args<'who'>) => `${who} paused the upgrade`, ({ who }) => `${who} 暂停了升级`],
  'upgrade.resumed': [
    ({ who, version }: Args<'who' | 'version'>) => `${who} resumed the upgrade to ${version}`,
    ({ who, version }) => `${who} 继续升级到 ${version}`,
  ],
  'upgrade.rolling_back': [
    ({ who, version }: Args<'who' | 'version'>) => `${who} started to roll back the upgrade to ${version}`,
    ({ who, version }) => `${who} 开始回滚 ${version} 的升级`,
  ],
  'upgrade.rolled_back': [
    ({ version }: Args<'version'>) => `The upgrade to ${version} was rolled back`,
    ({ version }) => `${version} 的升级已回滚`,
  ],
  'upgrade.finished': [
    ({ version }: Args<'version'>) => `All agents run ${version}`,
    ({ version }) => `所有 Agent 均已运行 ${version}`,
  ],
  'upgrade.level_raised': [
    ({ level }: { level: number }) =>
      `The cluster state now uses format ${level}; rollback is no longer possible`,
    ({ level }) => `集群状态现使用格式 ${level}；无法再回滚`,
  ],

  'monitoring.token_created': [
    ({ who, until }: Args<'who' | 'until'>) => `${who} created a metrics token that expires at ${until}`,
    ({ who, until }) => `${who} 创建了监控指标令牌，有效期至 ${until}`,
  ],
  'monitoring.tokens_revoked': [
    ({ who, count }: Args<'who', 'count'>) => `${who} revoked ${counted(count, 'metrics token')}`,
    ({ who, count }) => `${who} 撤销了 ${count} 个监控指标令牌`,
  ],

  'node.joined': [
    ({ name, id }: Args<'name' | 'id'>) => `Node ${name} joined as ${id}`,
    ({ name, id }) => `节点 ${name} 已加入，ID 为 ${id}`,
  ],
  'node.ready': [
    ({ name, cpu, memory, gpu }: Args<'name', 'cpu' | 'memory' | 'gpu'>) =>
      `Node ${name} is ready with ${counted(cpu, 'CPU')}, ${formatBytes(memory)} of memory and ${counted(gpu, 'GPU')}`,
    ({ name, cpu, memory, gpu }) =>
      `节点 ${name} 已就绪：${cpu} 个 CPU、${formatBytes(memory)} 内存、${gpu} 个 GPU`,
  ],
  'node.unreachable': [
    ({ name, since }: Args<'name' | 'since'>) => `${name} has been unreachable since ${since}`,
    ({ name, since }) => `${name} 自 ${since} 起不可达`,
  ],
  'node.returned': [
    ({ name, seconds }: Args<'name', 'seconds'>) =>
      `${name} is reachable again after ${formatDuration(seconds)}`,
    ({ name, seconds }) => `${name} 已恢复连接，中断了 ${durationZh(seconds)}`,
  ],
  'node.lost': [
    ({ name, cause }: Args<'name' | 'cause'>) => `Node ${name} is no longer a member. ${cause}`,
    ({ name, cause }) => `节点 ${name} 已不再是集群成员。${cause}`,
  ],
  'node.confirmed_down': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} marked ${name} as down`,
    ({ who, name }) => `${who} 将 ${name} 标记为已停机`,
  ],
  'node.cordoned': [
    ({ who, name, note }: Args<'who' | 'name' | 'note'>) => `${who} cordoned ${name}${detail(note)}`,
    ({ who, name, note }) => `${who} 停止了 ${name} 的调度${detailZh(note)}`,
  ],
  'node.uncordoned': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} uncordoned ${name}`,
    ({ who, name }) => `${who} 恢复了 ${name} 的调度`,
  ],
  'node.uncordoned_by_reboot': [
    ({ name }: Args<'name'>) => `${name} was uncordoned after its reboot`,
    ({ name }) => `${name} 重启后已恢复调度`,
  ],
  'node.draining': [
    ({
      who,
      name,
      deadline,
      note,
      power_off,
    }: Args<'who' | 'name' | 'deadline' | 'note'> & { power_off: boolean }) =>
      `${who} started draining ${name}${power_off ? ' for power-off' : ''} (deadline ${deadline})${detail(note)}`,
    ({ who, name, deadline, note, power_off }) =>
      `${who} 开始排空 ${name}${power_off ? ' 以便关机' : ''}（截止时间 ${deadline}）${detailZh(note)}`,
  ],
  'node.drained': [
    ({ name, next }: Args<'name'> & { next: 'reboot' | 'power-off' | 'maintenance' }) =>
      `${name} has been drained for ${next}`,
    ({ name, next }) =>
      `${name} 已排空（原因：${{ reboot: '重启', 'power-off': '关机', maintenance: '维护' }[next]}）`,
  ],
  'node.reboot_notice': [
    ({ who, name, deadline, note }: Args<'who' | 'name' | 'deadline' | 'note'>) =>
      `${who} announced a reboot of ${name} after ${deadline}${detail(note)}`,
    ({ who, name, deadline, note }) => `${who} 通知 ${name} 将在 ${deadline} 之后重启${detailZh(note)}`,
  ],
  'node.rebooted': [({ name }: Args<'name'>) => `${name} was rebooted`, ({ name }) => `${name} 已重启`],
  'node.labelled': [
    ({ who, name, labels }: Args<'who' | 'name'> & { labels: Pairs }) =>
      `${who} changed the labels of ${name}: ${labels.map(([key, value]) => (value === null ? `${key} removed` : `${key}=${value}`)).join(', ')}`,
    ({ who, name, labels }) =>
      `${who} 修改了 ${name} 的标签：${labels.map(([key, value]) => (value === null ? `移除 ${key}` : `${key}=${value}`)).join('、')}`,
  ],
  'node.renamed': [
    ({ who, before, name }: Args<'who' | 'before' | 'name'>) => `${who} renamed ${before} to ${name}`,
    ({ who, before, name }) => `${who} 将 ${before} 重命名为 ${name}`,
  ],
  'node.gpu_refused': [
    ({ name, uuid, owner }: Args<'name' | 'uuid' | 'owner'>) =>
      `${uuid} on ${name} already belongs to ${owner}`,
    ({ name, uuid, owner }) => `${name} 上的 ${uuid} 已属于 ${owner}`,
  ],
  'node.gpu_fault': [
    ({ name, gpu, cause }: Args<'name' | 'gpu' | 'cause'>) => `${gpu} on ${name}: ${cause}`,
    ({ name, gpu, cause }) => `${name} 上的 ${gpu}：${cause}`,
  ],
  'node.gpu_well': [
    ({ name, gpu }: Args<'name' | 'gpu'>) => `${gpu} on ${name} is healthy again`,
    ({ name, gpu }) => `${name} 上的 ${gpu} 已恢复正常`,
  ],
  'replica.equal': ['The state replica matches the other nodes again', '状态副本已与其他节点恢复一致'],
  'replica.undecided': [
    "The state replica differs from the leader's, and there is no majority to decide which is correct",
    '状态副本与 Leader 的不一致，且没有多数节点可判定哪一份正确',
  ],
  'replica.rebuilding': [
    "The state replica differs from the majority's and is being rebuilt",
    '状态副本与多数节点不一致，正在重建',
  ],
  'replica.repaired': [
    ({ cause }: Args<'cause'>) =>
      `The state replica was damaged on disk and was rebuilt from the log: ${cause}`,
    ({ cause }) => `磁盘上的状态副本已损坏，已根据日志重建：${cause}`,
  ],

  'image.imported': [
    ({ who, names }: Args<'who'> & { names: Names }) => `${who} imported ${names.join(', ')}`,
    ({ who, names }) => `${who} 导入了 ${names.join('、')}`,
  ],
  'image.retagged': [
    ({ name, digest, before }: Args<'name' | 'digest' | 'before'>) =>
      `${name} now refers to ${digest} instead of ${before}`,
    ({ name, digest, before }) => `${name} 现指向 ${digest}（原为 ${before}）`,
  ],
  'image.untagged': [
    ({ who, name, image }: Args<'who' | 'name' | 'image'>) => `${who} removed the name ${name} from ${image}`,
    ({ who, name, image }) => `${who} 移除了 ${image} 的名称 ${name}`,
  ],
  'image.pull_asked': [
    ({ who, name, image }: Args<'who' | 'name' | 'image'>) => `${who} asked ${name} to pull ${image}`,
    ({ who, name, image }) => `${who} 请求 ${name} 拉取 ${image}`,
  ],
  'image.remove_asked': [
    ({ who, name, image }: Args<'who' | 'name' | 'image'>) => `${who} asked ${name} to remove ${image}`,
    ({ who, name, image }) => `${who} 请求 ${name} 移除 ${image}`,
  ],
  'image.pulled': [
    ({ name, image }: Args<'name' | 'image'>) => `${name} pulled ${image}`,
    ({ name, image }) => `${name} 已拉取 ${image}`,
  ],
  'image.evicted': [
    ({ name, image }: Args<'name' | 'image'>) => `${name} removed ${image}`,
    ({ name, image }) => `${name} 已移除 ${image}`,
  ],
  'image.pull_failed': [
    ({ name, image, cause }: Args<'name' | 'image' | 'cause'>) => `${name} failed to pull ${image}: ${cause}`,
    ({ name, image, cause }) => `${name} 拉取 ${image} 失败：${cause}`,
  ],
  'image.remove_failed': [
    ({ name, image, cause }: Args<'name' | 'image' | 'cause'>) =>
      `${name} failed to remove ${image}: ${cause}`,
    ({ name, image, cause }) => `${name} 移除 ${image} 失败：${cause}`,
  ],
  'image.policy_changed': [
    ({ who, engine, cluster }: Args<'who'> & Record<'engine' | 'cluster', number | null>) =>
      `${who} set the retention of unused images: ${days(engine, 'days', 'unlimited')} on nodes, ${days(cluster, 'days', 'unlimited')} in the cluster`,
    ({ who, engine, cluster }) =>
      `${who} 设置了未使用镜像的保留期：节点上 ${days(engine, '天', '永久')}，集群中 ${days(cluster, '天', '永久')}`,
  ],

  'kerberos.changed': [
    ({ who, realms }: Args<'who'> & { realms: Names }) =>
      `${who} set the Kerberos realms: ${realms.join(', ') || 'none'}`,
    ({ who, realms }) => `${who} 设置了 Kerberos 领域：${realms.join('、') || '无'}`,
  ],
  'policy.changed': [
    ({ who, allowed }: Args<'who'> & { allowed: Names }) =>
      `${who} changed the container policy; host access allowed by its rules: ${allowed.join(', ') || 'none'}`,
    ({ who, allowed }) => `${who} 修改了容器策略；规则允许的主机访问：${allowed.join('、') || '无'}`,
  ],
  'policy.writable': [({ path }: Args<'path'>) => `${path} (read-write)`, ({ path }) => `${path}（读写）`],
  'policy.host_network': ['host network', '主机网络'],

  'mirror.imported': [
    ({ who, id }: Args<'who' | 'id'>) => `${who} added the import ${id} to the offline mirror`,
    ({ who, id }) => `${who} 向离线源添加了导入 ${id}`,
  ],
  'mirror.approved': [
    ({ who, id, owner }: Args<'who' | 'id' | 'owner'>) =>
      `${who} approved the import ${id} of ${owner} for all users`,
    ({ who, id, owner }) => `${who} 批准了 ${owner} 的导入 ${id}，所有用户均可使用`,
  ],
  'mirror.withdrawn': [
    ({ who, id, owner }: Args<'who' | 'id' | 'owner'>) =>
      `${who} withdrew the approval of the import ${id} of ${owner}`,
    ({ who, id, owner }) => `${who} 撤回了对 ${owner} 的导入 ${id} 的批准`,
  ],
  'mirror.deleted': [
    ({ who, id, owner }: Args<'who' | 'id' | 'owner'>) =>
      `${who} deleted the import ${id} of ${owner} from the offline mirror`,
    ({ who, id, owner }) => `${who} 从离线源删除了 ${owner} 的导入 ${id}`,
  ],

  'runtime.reset': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} reset runtime ${name} to its defaults`,
    ({ who, name }) => `${who} 将运行时 ${name} 恢复为默认设置`,
  ],
  'queue.reset': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} reset queue ${name} to its defaults`,
    ({ who, name }) => `${who} 将队列 ${name} 恢复为默认设置`,
  ],
  'quota.set': [
    ({ who, subject, values }: Args<'who' | 'subject'> & { values: Pairs }) =>
      `${who} set the quota of ${subjectName(subject)}: ${pairs(withSizes(values), limitName, ', ')}`,
    ({ who, subject, values }) =>
      `${who} 设置了${subjectNameZh(subject)} 的配额：${pairs(withSizes(values), limitNameZh, '、')}`,
  ],
  'quota.deleted': [
    ({ who, subject }: Args<'who' | 'subject'>) => `${who} deleted the quota of ${subjectName(subject)}`,
    ({ who, subject }) => `${who} 删除了${subjectNameZh(subject)} 的配额`,
  ],
  'prices.set': [
    ({ who, currency, gpus, cpu, memory }: Args<'who' | 'currency', 'cpu' | 'memory'> & { gpus: Pairs }) =>
      `${who} set the hourly prices in ${currency}: ${pairs(gpus, String, ', ')}, CPU ${cpu}, GiB of memory ${memory}`,
    ({ who, currency, gpus, cpu, memory }) =>
      `${who} 设置了每小时价格（${currency}）：${pairs(gpus, String, '、')}、CPU ${cpu}、每 GiB 内存 ${memory}`,
  ],
  'reservation.created': [
    ({
      who,
      name,
      gpus,
      nodes,
      holders,
      from,
      to,
    }: Args<'who' | 'name' | 'from' | 'to'> & { gpus: number | null; nodes: Names; holders: Names }) =>
      `${who} reserved ${gpus === null ? '' : `${counted(gpus, 'GPU')} on each of `}${nodes.join(', ')} for ${holders.join(', ')} from ${formatUtc(from)} to ${formatUtc(to)} (${name})`,
    ({ who, name, gpus, nodes, holders, from, to }) =>
      `${who} 为 ${holders.join('、')} 预留了 ${nodes.join('、')}${gpus === null ? '' : ` 上各 ${gpus} 个 GPU`}：${formatUtc(from)} 至 ${formatUtc(to)}（${name}）`,
  ],
  'reservation.shrunk': [
    ({ name, node }: Args<'name' | 'node'>) => `Reservation ${name} no longer includes ${node}`,
    ({ name, node }) => `预留 ${name} 不再包含 ${node}`,
  ],
  'reservation.emptied': [
    ({ name, node }: Args<'name' | 'node'>) =>
      `Reservation ${name} was deleted because ${node} was its only node`,
    ({ name, node }) => `预留 ${name} 已删除：其唯一的节点 ${node} 已移除`,
  ],

  'user.signed_in': [({ name }: Args<'name'>) => `${name} logged in`, ({ name }) => `${name} 已登录`],
  'user.created': [
    ({ who, name, role }: Args<'who' | 'name' | 'role'>) => `${who} created user ${name} with role ${role}`,
    ({ who, name, role }) => `${who} 创建了用户 ${name}，角色为${wordZh(role)}`,
  ],
  'user.first_login': [
    ({ name, provider, role }: Args<'name' | 'provider' | 'role'>) =>
      `${name} logged in through ${provider} for the first time, with role ${role}`,
    ({ name, provider, role }) => `${name} 首次通过 ${provider} 登录，角色为${wordZh(role)}`,
  ],
  'user.role_synced': [
    ({ name, role }: Args<'name' | 'role'>) => `${name} now has role ${role}, based on their groups`,
    ({ name, role }) => `${name} 的角色已根据所属组改为${wordZh(role)}`,
  ],
  'user.enabled': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} enabled user ${name}`,
    ({ who, name }) => `${who} 启用了用户 ${name}`,
  ],
  'user.disabled': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} disabled user ${name}; all their tokens were revoked`,
    ({ who, name }) => `${who} 停用了用户 ${name}；其所有令牌已撤销`,
  ],
  'user.password_reset': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} gave ${name} a one-time password`,
    ({ who, name }) => `${who} 为 ${name} 生成了一次性密码`,
  ],
  'user.password_changed': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} changed the password of ${name}`,
    ({ who, name }) => `${who} 修改了 ${name} 的密码`,
  ],
  'team.member_set': [
    ({ who, user, team, role }: Args<'who' | 'user' | 'team' | 'role'>) =>
      `${who} gave ${user} the role ${role} in team ${team}`,
    ({ who, user, team, role }) => `${who} 将 ${user} 设为团队 ${team} 的${wordZh(role)}`,
  ],
  'team.member_removed': [
    ({ user, team }: Args<'user' | 'team'>) => `${user} was removed from team ${team}`,
    ({ user, team }) => `${user} 已被移出团队 ${team}`,
  ],
  'team.group_joined': [
    ({ user, team }: Args<'user' | 'team'>) => `${user} was added to team ${team}, based on their groups`,
    ({ user, team }) => `${user} 已根据所属组加入团队 ${team}`,
  ],
  'team.group_left': [
    ({ user, team }: Args<'user' | 'team'>) =>
      `${user} was removed from team ${team}: they are no longer in any of its groups`,
    ({ user, team }) => `${user} 已被移出团队 ${team}：不再属于该团队的任何组`,
  ],
  'token.created': [
    ({ user, name, until }: Args<'user' | 'name' | 'until'>) =>
      `${user} created API token ${name}, which expires at ${until}`,
    ({ user, name, until }) => `${user} 创建了 API 令牌 ${name}，有效期至 ${until}`,
  ],
  'token.revoked': [
    ({ who, name, user }: Args<'who' | 'name' | 'user'>) => `${who} revoked token ${name} of ${user}`,
    ({ who, name, user }) => `${who} 撤销了 ${user} 的令牌 ${name}`,
  ],
  'token.login_revoked': [
    ({ who, user }: Args<'who' | 'user'>) => `${who} revoked a login of ${user}`,
    ({ who, user }) => `${who} 撤销了 ${user} 的一次登录`,
  ],

  'workload.named': [
    ({ name, kind }: Args<'name' | 'kind'>) => `${name} (${workloadNoun(kind)})`,
    ({ name, kind }) => `${name}（${workloadNounZh(kind)}）`,
  ],
  'workload.accepted': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} submitted ${name}`,
    ({ who, name }) => `${who} 提交了 ${name}`,
  ],
  'workload.state': [
    ({ name, state, cause }: Args<'name' | 'state'> & { cause: string | undefined }) =>
      `${name} ${stateName(state)}${detail(cause)}`,
    ({ name, state, cause }) => `${name} ${stateNameZh(state)}${detailZh(cause)}`,
  ],
  'workload.stop_requested': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} asked to stop ${name}`,
    ({ who, name }) => `${who} 请求停止 ${name}`,
  ],
  'workload.preempted': [
    ({ name, cause, maySuspend }: Args<'name' | 'cause'> & { maySuspend?: boolean }) =>
      `${name} is being ${maySuspend ? 'suspended, or else ' : ''}stopped and requeued: ${cause}`,
    ({ name, cause, maySuspend }) =>
      `${name} 将${maySuspend ? '被挂起，若无法挂起则' : ''}停止并重新排队：${cause}`,
  ],
  'workload.extended': [
    ({ who, name, seconds }: Args<'who' | 'name', 'seconds'>) =>
      `${who} extended the time limit of ${name} to ${formatDuration(seconds)}`,
    ({ who, name, seconds }) => `${who} 将 ${name} 的时限延长至 ${durationZh(seconds)}`,
  ],
  'workload.time_limit': [
    ({
      id,
      name,
      seconds,
      more,
      isRetryable,
    }: Args<'id' | 'name' | 'more', 'seconds'> & { isRetryable: boolean }) =>
      `${name} reaches its time limit in ${formatDuration(seconds)}. ` +
      (more
        ? `For more time, run \`submarine experiment extend ${id} ${more}\`.`
        : 'Its queue allows no longer limit.') +
      (isRetryable ? ` After the limit, \`submarine experiment retry ${id}\` continues it.` : ''),
    ({ id, name, seconds, more, isRetryable }) =>
      `${name} 将在 ${durationZh(seconds)}后达到时限。` +
      (more
        ? `如需更多时间，请运行 \`submarine experiment extend ${id} ${more}\`。`
        : '其队列不允许更长的时限。') +
      (isRetryable ? `达到时限后，可用 \`submarine experiment retry ${id}\` 继续。` : ''),
  ],
  'workload.shared': [
    ({ who, name, targets }: Args<'who' | 'name'> & { targets: Names }) =>
      targets.length ? `${who} shared ${name} with ${targets.join(', ')}` : `${who} made ${name} private`,
    ({ who, name, targets }) =>
      targets.length ? `${who} 将 ${name} 共享给${targets.join('、')}` : `${who} 将 ${name} 设为私有`,
  ],
  'share.audience': [
    ({ visibility }: Args<'visibility'>) => audience(visibility),
    ({ visibility }) => audienceZh(visibility),
  ],
  'share.with': [
    ({ subject, level }: Args<'subject' | 'level'>) => `${subjectName(subject)} (${level})`,
    ({ subject, level }) => `${subjectNameZh(subject)}（${levelZh(level)}）`,
  ],
  'share.many': [
    ({ count }: { count: number }) => `${count} users or teams`,
    ({ count }) => ` ${count} 个用户或团队`,
  ],
  'workload.deleted': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} deleted ${name}`,
    ({ who, name }) => `${who} 删除了 ${name}`,
  ],
  'task.placed': [
    ({ id, node, attempt }: Args<'id' | 'node', 'attempt'>) =>
      `${id} was placed on ${node} (attempt ${attempt})`,
    ({ id, node, attempt }) => `${id} 已调度到 ${node}（第 ${attempt} 次尝试）`,
  ],
  'task.evicted': [
    ({ id, cause }: Args<'id' | 'cause'>) => `${id} is being evicted: ${cause}`,
    ({ id, cause }) => `${id} 正在被驱逐：${cause}`,
  ],
  'task.troubled': [
    ({ id, cause }: Args<'id' | 'cause'>) => `${id} is running with a warning: ${cause}`,
    ({ id, cause }) => `${id} 仍在运行，但有警告：${cause}`,
  ],
  'task.resumed': [
    ({ id, seconds }: Args<'id', 'seconds'>) =>
      `${id} continues. It was paused for ${seconds} s, because its node had no contact with a leader.`,
    ({ id, seconds }) => `${id} 继续运行。因节点与领导者失去联系，任务曾暂停 ${seconds} 秒。`,
  ],
  'task.lost': [
    ({ id, cause }: Args<'id' | 'cause'>) => `${id} was lost: ${cause}`,
    ({ id, cause }) => `${id} 已丢失：${cause}`,
  ],
  about: [
    ({ name, text }: Args<'name' | 'text'>) => `${name}: ${text}`,
    ({ name, text }) => `${name}：${text}`,
  ],

  'audit.refused': [({ code }: Args<'code'>) => `Refused: ${noun(code)}`, ({ code }) => `已拒绝：${code}`],
  'audit.denied': [
    ({ request, code }: Args<'request' | 'code'>) => `${request} was denied: ${noun(code)}`,
    ({ request, code }) => `${request} 被拒绝：${code}`,
  ],
  'audit.denied_many': [
    'Too many requests were denied to record each one; this is the last of them',
    '被拒绝的请求过多，无法逐条记录；这是其中最后一条',
  ],
  'audit.sealed': [
    ({ lines, file }: Args<'file', 'lines'>) =>
      `${counted(lines, 'denied anonymous request')} recorded in ${file} on this node`,
    ({ lines, file }) => `${lines} 个被拒绝的匿名请求记录在此节点的 ${file} 中`,
  ],
  'audit.exported': [
    ({ from }: { from: number }) => `Exported the audit log from record ${from}`,
    ({ from }) => `从第 ${from} 条记录起导出了审计日志`,
  ],
  'audit.backup': ['Created a backup of the cluster state', '创建了集群状态的备份'],
  'audit.command': [
    ({ task }: Args<'task'>) => `Ran a command in ${task}`,
    ({ task }) => `在 ${task} 中执行了命令`,
  ],
  'audit.shell': [
    ({ task }: Args<'task'>) => `Opened a shell in ${task}`,
    ({ task }) => `在 ${task} 中打开了 Shell`,
  ],
  'audit.shell_ended': [
    ({ actor, task, seconds, code }: Args<'actor' | 'task', 'seconds'> & { code: string | undefined }) =>
      `The shell of ${actor} in ${task} ended after ${seconds} s${detail(code && noun(code))}`,
    ({ actor, task, seconds, code }) =>
      `${actor} 在 ${task} 中的 Shell 于 ${seconds} 秒后结束${detailZh(code)}`,
  ],
})
