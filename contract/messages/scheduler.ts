import { counted } from '../grammar/counted.ts'
import { formatDuration, formatUtc } from '../grammar/duration.ts'
import { templates } from './catalog.ts'
import {
  amount,
  type AmountKind,
  amountZh,
  type Args,
  detail,
  detailZh,
  durationZh,
  gpuAmount,
  gpuAmountZh,
  type GpuKind,
  listed,
  listedZh,
  subjectName,
  subjectNameZh,
  wordZh,
} from './format.ts'

type List = readonly string[]
/** `nodes` says why each node does not fit; `more` nodes are only counted. */
type Nodes = { nodes: List; more: number }
/** `total`: the amount that is compared with the request is all that the node has, not what is free. */
type Shortage = { requested: number; left: number; total: boolean }

const perNode = ({ nodes, more }: Nodes) =>
  nodes.length ? ` (${[...nodes, ...(more ? [counted(more, 'more node')] : [])].join('; ')})` : ''
const perNodeZh = ({ nodes, more }: Nodes) =>
  nodes.length ? `（${[...nodes, ...(more ? [`另有 ${more} 个节点`] : [])].join('；')}）` : ''
const backfill = (hint: boolean) => (hint ? ' With a time limit, this job could be backfilled.' : '')
const backfillZh = (hint: boolean) => (hint ? '如果设置时限，此作业可通过回填提前运行。' : '')

/** Pending reasons (full sentences), why a node does not fit (fragments), and suggestions. */
export const scheduler = templates({
  'workload.hidden': [({ owner }: Args<'owner'>) => `a job of ${owner}`, ({ owner }) => `${owner} 的作业`],

  'pending.no_nodes': ['No node has joined yet.', '尚无节点加入。'],
  'pending.no_room': [
    (a: Nodes) => `Insufficient capacity${perNode(a)}.`,
    (a) => `资源不足${perNodeZh(a)}。`,
  ],
  'pending.unschedulable': [
    (a: Nodes) => `Unschedulable on the current nodes${perNode(a)}.`,
    (a) => `当前节点均无法调度此作业${perNodeZh(a)}。`,
  ],
  'pending.gang': [
    (a: Nodes & { tasks: number; fit: number | null; role: string | undefined }) =>
      `Insufficient capacity: ${a.tasks} tasks must start together, but ${a.fit === null ? 'they do not all' : `only ${a.fit}${a.role ? ` of role ${a.role}` : ''} would`} fit${perNode(a)}.`,
    (a) =>
      `资源不足：${a.tasks} 个任务须同时启动，但${a.fit === null ? '无法全部容纳' : `只能容纳 ${a.fit} 个${a.role ? ` ${a.role} 任务` : ''}`}${perNodeZh(a)}。`,
  ],
  'pending.next_in_line': [
    ({ cause }: Args<'cause'>) => `Next in line after a long wait. ${cause}`,
    ({ cause }) => `已等待较久，现排在首位。${cause}`,
  ],
  'pending.not_before': [
    ({ at }: { at: number }) => `Waiting to retry at ${formatUtc(at)}.`,
    ({ at }) => `将于 ${formatUtc(at)} 重试。`,
  ],
  'pending.array_limit': [
    ({ limit }: { limit: number }) => `The array is at its limit of ${counted(limit, 'running task')}.`,
    ({ limit }) => `任务数组已达到同时运行 ${limit} 个任务的上限。`,
  ],
  'pending.nominated': [
    'Waiting for preempted jobs or draining replicas to stop.',
    '正在等待被抢占的作业或排空中的副本停止。',
  ],
  'pending.preempts': [
    ({ names }: { names: List }) => `Preempting ${listed(names)}.`,
    ({ names }) => `正在抢占 ${listedZh(names)}。`,
  ],
  'pending.held': [
    ({ targets, hint }: { targets: List; hint: boolean }) =>
      `The free capacity is held for ${listed(targets)}.${backfill(hint)}`,
    ({ targets, hint }) => `空闲资源已保留给 ${listedZh(targets)}。${backfillZh(hint)}`,
  ],
  'held.ahead': [
    ({ name, at }: Args<'name'> & { at: number | null }) =>
      `${name} (ahead in the queue${at === null ? '' : `, starts by ${formatUtc(at)}`})`,
    ({ name, at }) => `${name}（排在前面${at === null ? '' : `，最迟 ${formatUtc(at)} 启动`}）`,
  ],
  'held.nominated': [
    ({ name }: Args<'name'>) => `${name} (which preempted other jobs)`,
    ({ name }) => `${name}（已抢占其他作业）`,
  ],
  'held.reservation': [({ name }: Args<'name'>) => `reservation ${name}`, ({ name }) => `预留 ${name}`],
  'pending.quota_held': [
    ({ subject, name, hint }: Args<'subject' | 'name'> & { hint: boolean }) =>
      `The remaining quota of ${subjectName(subject)} is held for ${name}, which has waited a long time.${backfill(hint)}`,
    ({ subject, name, hint }) =>
      `${subjectNameZh(subject)} 的剩余配额已保留给等待较久的 ${name}。${backfillZh(hint)}`,
  ],
  'pending.quota': [
    ({
      subject,
      kind,
      limit,
      used,
      requested,
    }: Args<'subject', 'limit' | 'used' | 'requested'> & { kind: AmountKind }) =>
      `Quota exceeded: ${subjectName(subject)} is limited to ${amount(kind, limit)} (${amount(kind, used)} in use, ${amount(kind, requested)} requested).`,
    ({ subject, kind, limit, used, requested }) =>
      `超出配额：${subjectNameZh(subject)} 的上限为 ${amountZh(kind, limit)}（已用 ${amountZh(kind, used)}，申请 ${amountZh(kind, requested)}）。`,
  ],
  'pending.budget': [
    ({
      subject,
      used,
      limit,
      currency,
      reset,
    }: Args<'subject' | 'reset', 'used' | 'limit'> & { currency: string | null }) =>
      `Monthly budget exhausted: ${subjectName(subject)} has used ${used} of ${`${limit} ${currency ?? 'GPU-hours'}`.trim()}. The budget resets on ${reset}.`,
    ({ subject, used, limit, currency, reset }) =>
      `本月额度已用完：${subjectNameZh(subject)} 已使用 ${used} / ${limit} ${currency ?? 'GPU 小时'}。额度将于 ${reset} 重置。`,
  ],
  'pending.reserved': [
    ({
      node,
      gpus,
      name,
      begun,
      at,
    }: Args<'node' | 'name' | 'at'> & { gpus: number | null; begun: boolean }) =>
      `${gpus === null ? node : `${counted(gpus, 'GPU')} of ${node}`} ${(gpus ?? 1) === 1 ? 'is' : 'are'} reserved (${name}) ${begun ? 'until' : 'from'} ${at}.`,
    ({ node, gpus, name, begun, at }) =>
      `${node} ${gpus === null ? '' : `的 ${gpus} 个 GPU `}已被预留（${name}），${begun ? `至 ${at}` : `自 ${at} 起`}。`,
  ],

  'evict.preempted': [
    ({ name, priority }: Args<'name' | 'priority'>) =>
      `Preempted by ${name}, which has ${priority} priority.`,
    ({ name, priority }) => `被 ${name} 抢占（${wordZh(priority)}优先级）。`,
  ],
  'evict.reclaimed': [
    ({ name }: Args<'name'>) => `Preempted by ${name}, which reclaims its guaranteed GPUs.`,
    ({ name }) => `被 ${name} 抢占，以收回其保障额度内的 GPU。`,
  ],
  'evict.reserved': [
    ({ name, until }: Args<'name' | 'until'>) =>
      `The task has no time limit, and its resources are reserved (${name}) until ${formatUtc(until)}.`,
    ({ name, until }) => `任务没有时限，而其资源已被预留（${name}）至 ${formatUtc(until)}。`,
  ],

  'fit.node': [
    ({ name, causes }: Args<'name'> & { causes: List }) => `${name}: ${causes.join('; ') || 'fits'}`,
    ({ name, causes }) => `${name}：${causes.join('；') || '可容纳'}`,
  ],
  'fit.short': [
    ({ kind, requested, left, total }: Shortage & { kind: AmountKind }) =>
      `${amount(kind, requested)} requested, ${amount(kind, left)} ${total ? 'allocatable' : 'free'}${amount(kind, requested) === amount(kind, left) ? ` (${amount(kind, requested - left)} short)` : ''}`,
    ({ kind, requested, left, total }) =>
      `申请 ${amountZh(kind, requested)}，${total ? '可分配' : '空闲'} ${amountZh(kind, left)}${amount(kind, requested) === amount(kind, left) ? `（还差 ${amountZh(kind, requested - left)}）` : ''}`,
  ],
  'fit.gpus': [
    (a: Shortage & GpuKind & { notes: List }) =>
      `${gpuAmount(a.requested, a)} requested, ${a.left} ${a.total ? 'allocatable' : 'free'}${a.notes.map((note) => ` (${note})`).join('')}`,
    (a) =>
      `申请 ${gpuAmountZh(a.requested, a)}，${a.total ? '可分配' : '空闲'} ${a.left} 个${a.notes.map((note) => `（${note}）`).join('')}`,
  ],
  'fit.blocked': [
    ({ count, cause }: Args<'cause', 'count'>) => `${count} unavailable: ${cause}`,
    ({ count, cause }) => `${count} 个不可用：${cause}`,
  ],
  'fit.faulty': [
    ({ count, cause }: Args<'cause', 'count'>) => `${count} unusable: ${cause}`,
    ({ count, cause }) => `${count} 个无法使用：${cause}`,
  ],
  'fit.unknown': ['no heartbeat yet', '尚未收到心跳'],
  'fit.suspect': ['not responding', '无响应'],
  'fit.unreachable': ['unreachable', '不可达'],
  'fit.disk_low': ['low on disk space', '磁盘空间不足'],
  'fit.unreported': ['has not reported its resources yet', '尚未上报资源'],
  'fit.cordoned': [
    ({ who, note, drain }: Args<'who' | 'note'> & { drain: boolean }) =>
      `${drain ? 'drained' : 'cordoned'} (${who}${detail(note)})`,
    ({ who, note, drain }) => `${drain ? '已排空' : '已停止调度'}（${who}${detailZh(note)}）`,
  ],
  'fit.no_image': ['no image specified, and the node has no default image', '未指定镜像，且节点没有默认镜像'],
  'fit.no_container': [
    'an interactive experiment needs a Docker Engine and an image',
    '交互式实验需要 Docker Engine 和镜像',
  ],
  'fit.no_docker': ['no Docker Engine', '没有 Docker Engine'],
  'fit.arch': [
    ({ arch, image, supported }: Args<'arch' | 'image'> & { supported: List }) =>
      `the node is ${arch}, but ${image} is built for ${supported.join(' and ')}`,
    ({ arch, image, supported }) => `节点架构为 ${arch}，而 ${image} 适用于 ${supported.join('、')}`,
  ],
  'fit.no_mapped_mounts': [
    'a team volume needs an agent that runs as root, and ID-mapped mounts (Linux 5.15 with ext4, XFS or Btrfs)',
    '团队存储卷需要以 root 运行的代理，以及 ID 映射挂载（Linux 5.15，且使用 ext4、XFS 或 Btrfs）',
  ],
  'fit.no_kinit': [
    'kinit is not installed (package krb5-user), so the task cannot get its Kerberos ticket',
    '未安装 kinit（krb5-user 软件包），任务无法获取 Kerberos 票据',
  ],
  'fit.image_cuda': [
    ({ requirement }: Args<'requirement'>) =>
      `its GPU driver does not meet the image's requirement ${requirement}`,
    ({ requirement }) => `GPU 驱动不满足镜像的要求 ${requirement}`,
  ],
  'gpu_code.driver': [
    ({ program, needed, driver }: Args<'program' | 'needed' | 'driver'>) =>
      `${program} needs GPU driver ${needed} or newer, but the node has ${driver}`,
    ({ program, needed, driver }) => `${program} 需要 ${needed} 或更新的 GPU 驱动，但节点上是 ${driver}`,
  ],
  'gpu_code.vendor': [
    ({ program, model }: Args<'program' | 'model'>) =>
      `${program} is built for CUDA, but the ${model} needs a build for ROCm`,
    ({ program, model }) => `${program} 是为 CUDA 构建的，而 ${model} 需要 ROCm 版本`,
  ],
  'gpu_code.architecture': [
    ({ program, model, capability }: Args<'program' | 'model' | 'capability'>) =>
      `${program} does not support the ${model}, which has compute capability ${capability}`,
    ({ program, model, capability }) => `${program} 不支持计算能力为 ${capability} 的 ${model}`,
  ],
  'gpu_code.unschedulable': [
    (
      a: Nodes &
        Args<'program' | 'cuda'> & { someFit: boolean; needsDriver: boolean; pin: string | undefined },
    ) =>
      `${a.someFit ? 'Too few suitable GPUs' : 'No suitable GPU'} can run ${a.program} with CUDA ${a.cuda}${perNode(a)}. ` +
      (a.pin ? `Require "${a.pin}" from PyPI instead, and update your lock file if you have one. ` : '') +
      (a.needsDriver ? `${a.pin ? 'Or ask' : 'Ask'} an admin to update the driver. ` : '') +
      'To try anyway, add `--env NVIDIA_DISABLE_REQUIRE=1`.',
    (a) =>
      `${a.someFit ? '没有足够的可用 GPU' : '没有可用的 GPU'} 能运行基于 CUDA ${a.cuda} 的 ${a.program}${perNodeZh(a)}。` +
      (a.pin ? `请改用 PyPI 上的 "${a.pin}"；如有锁文件，请一并更新。` : '') +
      (a.needsDriver ? `${a.pin ? '或者' : ''}请管理员更新驱动。` : '') +
      '若仍要尝试，请添加 `--env NVIDIA_DISABLE_REQUIRE=1`。',
  ],
  'fit.constraint': [
    ({ constraint }: Args<'constraint'>) => `does not meet ${constraint}`,
    ({ constraint }) => `不满足 ${constraint}`,
  ],
  'fit.reserved': [
    ({ name, begun, at }: Args<'name' | 'at'> & { begun: boolean }) =>
      `reserved (${name}) ${begun ? 'until' : 'from'} ${formatUtc(at)}`,
    ({ name, begun, at }) =>
      `已被预留（${name}），${begun ? `至 ${formatUtc(at)}` : `自 ${formatUtc(at)} 起`}`,
  ],

  'help.alone_over_quota': [
    'This job alone exceeds the quota. Submit it with fewer resources, or ask an admin to raise the quota.',
    '此作业本身已超出配额。请减少资源后重新提交，或请管理员提高配额。',
  ],
  'help.over_quota': [
    'Ask an admin to raise the quota, or wait for other jobs under the same quota to finish.',
    '请管理员提高配额，或等待同一配额下的其他作业结束。',
  ],
  'help.quota_held': [
    'Ask an admin to raise the quota: `submarine cluster quota set`',
    '请管理员提高配额：`submarine cluster quota set`',
  ],
  'help.budget': [
    'Ask an admin to raise the monthly budget: `submarine cluster quota set`',
    '请管理员提高每月额度：`submarine cluster quota set`',
  ],
  'help.pull': [
    ({ image }: Args<'image'>) =>
      `No node has ${image}. It will be pulled first, unless you import it with \`submarine image import\`.`,
    ({ image }) => `没有节点有镜像 ${image}。将先拉取该镜像；也可用 \`submarine image import\` 导入。`,
  ],
  'help.team': [
    ({ team }: Args<'team'>) => `As a job of team ${team}, it would start now: \`--team ${team}\``,
    ({ team }) => `以团队 ${team} 的名义提交即可立即启动：\`--team ${team}\``,
  ],
  'help.time_limit': [
    ({ seconds }: { seconds: number }) =>
      `With a time limit of at most ${formatDuration(seconds)}, it could be backfilled now.`,
    ({ seconds }) => `时限不超过 ${durationZh(seconds)}即可立即回填运行。`,
  ],
  'help.fewer_gpus': [
    ({ gpus, now, each }: { gpus: number; now: number; each: boolean }) =>
      `With ${counted(gpus, 'GPU')}${each ? ' per task' : ''} instead of ${now}, it would start now.`,
    ({ gpus, now, each }) => `${each ? '每个任务' : ''}使用 ${gpus} 个而非 ${now} 个 GPU 即可立即启动。`,
  ],
  'help.fewer_tasks': [
    ({ tasks, now }: { tasks: number; now: number }) =>
      `With ${counted(tasks, 'task')} instead of ${now}, it would start now.`,
    ({ tasks, now }) => `使用 ${tasks} 个而非 ${now} 个任务即可立即启动。`,
  ],
  'help.constraint': [
    ({ constraint }: Args<'constraint'>) => `Without the constraint ${constraint}, it would start now.`,
    ({ constraint }) => `去掉约束 ${constraint} 即可立即启动。`,
  ],
  'help.any_model': [
    ({ model }: Args<'model'>) => `On GPUs other than ${model}, it would start now.`,
    ({ model }) => `不限定 ${model} 即可立即启动。`,
  ],
  'help.uncordon': [
    ({ nodes }: { nodes: List }) =>
      `Ask an admin to uncordon ${listed(nodes)}: \`submarine node uncordon ${nodes[0]}\``,
    ({ nodes }) => `请管理员恢复 ${listedZh(nodes)} 的调度：\`submarine node uncordon ${nodes[0]}\``,
  ],
  'help.unreachable': [
    ({ nodes }: { nodes: List }) =>
      `Check ${listed(nodes)}, which ${nodes.length > 1 ? 'are' : 'is'} not responding.`,
    ({ nodes }) => `${listedZh(nodes)} 无响应，请检查。`,
  ],
  'help.foreign': [
    ({ nodes }: { nodes: List }) =>
      `Processes outside the cluster are using GPUs on ${listed(nodes)}. See \`submarine node get\`.`,
    ({ nodes }) => `集群之外的进程正在使用 ${listedZh(nodes)} 上的 GPU。参见 \`submarine node get\`。`,
  ],
  'help.preemption': [
    ({ borrowed, seconds }: { borrowed: boolean; seconds: number }) =>
      `${borrowed ? 'Jobs on borrowed GPUs' : 'Lower-priority jobs'} can be preempted once they have run for 10 minutes, in ${formatDuration(seconds)} at the latest.`,
    ({ borrowed, seconds }) =>
      `${borrowed ? '借用 GPU ' : '优先级较低'}的作业运行满 10 分钟后即可被抢占，最迟在 ${durationZh(seconds)}后。`,
  ],
  'help.guarantees': [
    'Ask an admin to lower the guarantees of others. Some jobs cannot be preempted, because their user or team would fall below its guaranteed GPUs.',
    '请管理员降低他人的保障额度。部分作业无法被抢占，否则其用户或团队的 GPU 将低于保障额度。',
  ],
})
