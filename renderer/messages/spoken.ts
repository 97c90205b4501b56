import { language } from './language.ts'

type Words = Readonly<Record<string, string>>
type Forms = readonly (readonly [RegExp, string])[]

const words: Words = {
  Queued: '排队中',
  Starting: '启动中',
  Running: '运行中',
  Succeeded: '成功',
  Failed: '失败',
  Stopped: '已停止',
  made: '创建了',
  replaced: '替换了',
  changed: '修改了',
  deleted: '删除了',
  removed: '移除了',
  'account of': '账户',
  secret: '机密',
  team: '团队',
  queue: '队列',
  node: '节点',
  'identity provider': '身份提供方',
  read: '查看',
  run: '运行',
  write: '修改',
  admin: '管理',
  low: '低',
  normal: '普通',
  high: '高',
  suspect: '可能失联',
  unreachable: '不可达',
  'it is gone from the host': '它已从主机上消失',
  'its memory had an error that could not be corrected': '显存出现无法纠正的错误',
  'its microcontroller halted': '其微控制器已停止',
  'bad memory could not be put aside': '无法隔离损坏的显存',
  'it fell off the bus': '它已从总线上脱落',
  'its memory had an error that was not contained': '显存错误未能被隔离',
  'its system processor stopped answering': '其系统处理器已停止响应',
  'its system processor failed': '其系统处理器出现故障',
  'bad memory is put aside at its next reset': '下次重置时将隔离损坏的显存',
  'its memory has errors that cannot be put aside: it should be replaced':
    '其显存有无法隔离的错误：应当更换此卡',
  'the driver says that it must be reset (nvidia-smi --gpu-reset)':
    '驱动要求重置它（nvidia-smi --gpu-reset）',
}

/**
 * The forms that agents, which speak English, give to events and reasons. `$1` stays as it was said, `{1}` is put into
 * Chinese in its turn. The first that fits counts.
 */
const forms: Forms = [
  [/^(GPU \d+ \(.+\)) of (\S+) is well again$/, '$2 的 $1 已恢复正常'],
  [/^(GPU \d+ \([^)]+\)) of (\S+): (.+)$/, '$2 的 $1：{3}'],
  [/^(\S+): (GPU \d+ \(.+)$/, '$1：{2}'],
  [/^(GPU \d+ \([^)]+\)): (.+)\.$/, '$1：{2}。'],
  [/^Its GPU (\d+) \(([^)]+)\) failed: (.+)\.$/, '其 GPU $1（$2）出现故障：{3}。'],
  [
    /^(.+); load the driver anew, restart the host, or reset it and say so there: (.+)$/,
    '{1}；请重新加载驱动、重启主机，或重置它后在那里写明：$2',
  ],
  [/^(.+); reset it or restart the host$/, '{1}；请重置它或重启主机'],
  [
    /^(.+); reset it or restart the host, and replace it if they come back$/,
    '{1}；请重置它或重启主机，如再次出现请更换',
  ],
  [/^(.+); restart the host, and look at its power and seat$/, '{1}；请重启主机，并检查它的供电和插接'],
  [/^(.+) \(Xid (\d+) in the kernel's log\)$/, '{1}（内核日志中的 Xid $2）'],
  [/^(\d+) uncorrectable memory errors \(ECC\) since .+$/, '出现 $1 个无法纠正的显存错误（ECC）'],
  [/^the driver asks for it to be recovered: (.+)$/, '驱动要求恢复它：$1'],
  [/^the driver says of it: (.+)$/, '驱动报告：$1'],
  [
    /^(\S+) is not handed out here: (\S+) reported it first\. .+$/,
    '$1 在此不会分配出去：$2 已先报告它。同一主机上的两个 Agent 都需要 --share-gpus。',
  ],
  [/^this node is getting the image (\S+): (.+) of (.+)$/, '此节点正在获取镜像 $1：$2 / $3'],
  [/^this node is getting the image (\S+)$/, '此节点正在获取镜像 $1'],

  [/^(.+) is (Queued|Starting|Running|Succeeded|Failed|Stopped): (.+)$/, '$1 {2}：{3}'],
  [/^(.+) is (Queued|Starting|Running|Succeeded|Failed|Stopped)$/, '$1 {2}'],
  [/^(\S+) waits: (.+)$/, '$1 正在等待：{2}'],
  [/^(\S+) submitted (\S+)$/, '$1 提交了 $2'],
  [/^(\S+) asked to stop (\S+)$/, '$1 要求停止 $2'],
  [/^(\S+) gave (\S+) more time: (.+) in all$/, '$1 延长了 $2 的运行时间：共 $3'],
  [/^(\S+) was placed on (\S+), attempt (\d+)$/, '$1 已分配到 $2，第 $3 次尝试'],
  [
    /^(\S+) (made|replaced|changed|deleted|removed) (?:the )?(account of|secret|team|queue|node|identity provider) (\S+)$/,
    '$1 {2}{3} $4',
  ],
  [/^(\S+) made the account of (\S+), a (\S+)$/, '$1 创建了账户 $2（$3）'],
  [/^(\S+) made (\S+) an? (\S+) of the team (\S+)$/, '$1 将 $2 设为团队 $4 的 $3'],
  [/^(\S+) deleted (\S+)$/, '$1 删除了 $2'],
  [/^(\S+) imported (.+)$/, '$1 导入了 $2'],
  [/^(\S+): its GPUs have done nothing for (.+)$/, '$1：其 GPU 已空闲 $2'],
  [/^(\S+) signed in$/, '$1 已登录'],
  [/^(\S+) shared (\S+) with (.+)$/, '$1 将 $2 共享给 {3}'],
  [/^(?:user|team) (\S+) \((read|run|write|admin)\)$/, '$1（{2}）'],
  [/^(\S+ \S+ \(\w+\)), (.+)$/, '{1}、{2}'],
  [/^(\S+) lets at most (\d) hosts vote$/, '$1 将投票主机数上限设为 $2'],
  [/^(\S+) leads now, before it (\S+)$/, '$1 现在是 Leader，之前是 $2'],
  [/^(\S+) set the prices of an hour in (\S*): (.+)$/, '$1 设置了每小时价格（$2）：$3'],
  [/^(\S+) took away the quota of (.+)$/, '$1 取消了 {2} 的配额'],
  [/^(\S+) made the API token (.+), good until (\S+)$/, '$1 创建了 API 令牌 $2，有效期至 $3'],
  [/^(\S+) ended a sign-in of (\S+)$/, '$1 结束了 $2 的一次登录'],
  [/^(\S+) ended the token (.+) of (\S+)$/, '$1 结束了 $3 的令牌 $2'],
  [/^(\S+) made a token that reads metrics, good until (\S+)$/, '$1 创建了读取监控指标的令牌，有效期至 $2'],
  [/^(\S+) took back .+ that reads? metrics$/, '$1 收回了读取监控指标的令牌'],
  [/^(\S+) gave (\S+) a one-time password$/, '$1 为 $2 生成了一次性密码'],
  [/^(\S+) changed the password of (\S+)$/, '$1 修改了 $2 的密码'],
  [/^(\S+) changed the description and the tags of (\S+)$/, '$1 修改了 $2 的描述和标签'],
  [/^(\S+) changed the description of (\S+)$/, '$1 修改了 $2 的描述'],
  [/^(\S+) changed the tags of (\S+)$/, '$1 修改了 $2 的标签'],
  [/^(\S+) changed the role \((\S+)\) of (\S+)$/, '$1 将 $3 的等级改为 $2'],
  [/^(\S+) confirmed that (\S+) is down$/, '$1 确认 $2 已停机'],
  [/^(\S+) removed node (\S+)$/, '$1 移除了节点 $2'],
  [/^(\S+) removed node (\S+) while it ran there$/, '$1 在其运行期间移除了节点 $2'],
  [/^(\S+) imported version (\S+)$/, '$1 导入了版本 $2'],
  [/^(\S+) paused the upgrade$/, '$1 暂停了升级'],
  [/^(\S+) lets the upgrade to (\S+) go on$/, '$1 继续升级到 $2'],
  [/^(\S+) rolls the upgrade to (\S+) back$/, '$1 正在回滚到 $2 的升级'],
  [
    /^(\S+) replaced the certificate authority; .+$/,
    '$1 更换了证书颁发机构；在所有节点取得新证书之前，旧的仍然有效',
  ],
  [
    /^(\S+) replaced the cluster key; (\d+) sealed texts are wrapped by the new one$/,
    '$1 更换了集群密钥；$2 份密文已改用新密钥封装',
  ],
  [/^(\S+) allows the containers of some people: (.+)$/, '$1 允许部分成员的容器使用：$2'],
  [/^(\S+) allows the containers of everybody nothing of their host$/, '$1 不允许任何容器使用主机资源'],
  [/^(\S+) came by (\S+) for the first time, as an? (\S+)$/, '$1 首次通过 $2 登录，等级为 $3'],
  [/^(\S+) gives way to (.+?): (.+)$/, '$1 让位于 {2}：{3}'],
  [/^(\S+) set the quota of (.+?): (.+)$/, '$1 设置了 {2} 的配额：$3'],
  [/^(\S+) reserved (.+) for (.+) from (\S+) to (\S+) \((.+)\)$/, '$1 为 $3 预留了 $2：$4 至 $5（$6）'],
  [/^(\S+) took back the reservation (.+)$/, '$1 取消了预留 $2'],
  [/^the reservation (.+) has (\S+) no more$/, '预留 $1 不再包含 $2'],
  [/^the reservation (.+) ends, as (\S+) was its only node$/, '预留 $1 已结束：其唯一的节点 $2 已移除'],
  [/^(\S+) asked (\S+) to get (\S+)$/, '$1 要求 $2 获取镜像 $3'],
  [/^(\S+) asked (\S+) to remove (\S+) from its engine$/, '$1 要求 $2 从其引擎移除镜像 $3'],
  [/^(\S+) has removed (\S+) from its engine$/, '$1 已从其引擎移除 $2'],
  [/^(\S+) has (\S+) now$/, '$1 已有镜像 $2'],
  [/^(\S+) removed the image (.+)$/, '$1 移除了镜像 $2'],
  [/^(\S+) is lost: (.+)$/, '$1 已丢失：{2}'],
  [/^(\S+) runs on, but (.+)$/, '$1 仍在运行，但 {2}'],
  [/^(\S+) said who may use the secret (\S+)$/, '$1 修改了机密 $2 的使用权限'],
  [/^(\S+) enabled (\S+)$/, '$1 启用了 $2'],
  [/^(\S+) disabled (\S+): every token of theirs ended$/, '$1 停用了 $2：其所有令牌已失效'],
  [/^(\S+) upgrades the agents to (\S+)$/, '$1 正在将 Agent 升级到 $2'],
  [/^all agents run (\S+)$/, '所有 Agent 都已运行 $1'],
  [/^(\S+) runs (\S+) and has caught up$/, '$1 已运行 $2 并已同步'],
  [/^(\S+) changes to (\S+); its tasks go on$/, '$1 正在切换到 $2；其任务继续运行'],
  [/^cluster (\S+) was created$/, '集群 $1 已创建'],
  [/^node (\S+) joined as (\S+)$/, '节点 $1 已加入，编号 $2'],
  [
    /^node (\S+) offers (\S+) cores?, (.+) of memory and (\d+) GPUs?$/,
    '节点 $1 提供 $2 核、$3 内存和 $4 个 GPU',
  ],
  [/^(\S+) takes nothing new, says (\S+): (.+)$/, '$1 不再接受新任务（$2：$3）'],
  [/^(\S+) takes nothing new, says (\S+)$/, '$1 不再接受新任务（$2）'],
  [/^(\S+) takes new work again, says (\S+)$/, '$1 重新接受任务（$2）'],
  [/^(\S+) does not answer since (.+)$/, '$1 自 $2 起没有响应'],
  [/^(\S+) answers again, after (.+)$/, '$1 恢复响应，中断了 {2}'],

  [/^It was stopped on request\.$/, '已按要求停止。'],
  [/^It was stopped because another task of its experiment failed\.$/, '因同一实验的另一个任务失败而停止。'],
  [/^stopped by (\S+)$/, '由 $1 停止'],
  [/^It ended with exit code (\d+); its log may say why\.$/, '它以退出码 $1 结束；日志中可能有原因。'],
  [/^It ended with exit code (\d+): it was killed by (\w+)\.$/, '它以退出码 $1 结束：被 $2 终止。'],
  [/^It ended with exit code (\d+): the command was not found\.$/, '它以退出码 $1 结束：找不到该命令。'],
  [
    /^It needed more memory than its limit of (.+?) and was killed\..*$/,
    '它需要的内存超过了 $1 的限制，因此被终止。请申请更多内存，或减少用量（更小的批次、更少的数据加载进程）。',
  ],
  [
    /^Stopped because the task used (.+) of disk, more than the (.+) that it requested\..*$/,
    '任务占用了 $1 磁盘空间，超过了申请的 $2，因此被停止。请用 --disk 申请更多空间，或删除不再需要的文件。',
  ],
  [
    /^Stopped because the node's disk was nearly full and this task had written (.+?)\. Write less .+?\)\.(.*)$/,
    '节点磁盘即将写满，而此任务已写入 $1，因此被停止。请减少写入量，或用 --disk 申请磁盘空间（例如 --disk 50Gi）。$2',
  ],
  [/^It ran longer than its limit of (.+) and was stopped\.$/, '它的运行时间超过了 $1 的限制，因此被停止。'],

  [
    /^the free room is kept for (.+); with a time limit it could run until then$/,
    '空闲资源已留给{1}；如果设置时限，它可以在此之前运行',
  ],
  [/^the free room is kept for (.+)$/, '空闲资源已留给{1}'],
  [/^(.+) and the reservation (\S+)$/, '{1}和预留 $2'],
  [/^the reservation (\S+)$/, '预留 $1'],
  [/^(.+), which is ahead and starts by (.+)$/, '排在前面的{1}（$2 前启动）'],
  [/^(.+), which is ahead$/, '排在前面的{1}'],
  [/^work of (\S+)$/, ' $1 的任务'],
  [
    /^its (\d+) tasks start together, and there is room for (\d+)(?: of (\S+))? \((.+)\)$/,
    '它的 $1 个任务须同时启动，而资源只够 $2 个（{4}）',
  ],
  [
    /^its (\d+) tasks start together, and they do not fit beside each other(?: \((.+)\))?$/,
    '它的 $1 个任务须同时启动，但无法同时容纳',
  ],
  [
    /^others were asked to make room for it, and have not left yet$/,
    '已要求其他任务为它让出资源，它们尚未结束',
  ],
  [/^(.+) makes? room for it$/, '{1} 正在为它让出资源'],
  [/^(\d+) of its tasks run at once, and so many do$/, '它最多同时运行 $1 个任务，目前已达上限'],
  [/^it is tried again at (.+)$/, '将于 $1 重试'],
  [/^(.+); tried again(?: in (.+?))?(?:, (\d+) of (\d+))?$/, '{1}；将重试'],
  [/^it ended, and is started again(?: in .+)?$/, '已结束，将再次启动'],
  [/^no node has joined yet$/, '还没有节点加入'],
  [
    /^the quota of (.+) is (.+) at once: (.+) in use, (.+) asked$/,
    '{1} 的配额为同时 {2}：已用 {3}，申请 {4}',
  ],
  [/^(\S+) is of class (\S+) and needs its place$/, '$1 的优先级为 {2}，需要它的资源'],
  [/^(\S+) is guaranteed what was borrowed$/, '$1 收回了借出的保障资源'],
  [/^the cluster$/, '集群'],
  [/^(?:user|team) (\S+)$/, '$1'],
  [/^is (suspect|unreachable)$/, '{1}'],
  [/^is (x64|arm64), and (\S+) is for (.+)$/, '处理器为 $1，而镜像 $2 适用于 {3}'],
  [/^not heard of yet$/, '尚无消息'],
  [/^(\d+) more nodes alike$/, '另有 $1 个节点情况相同'],
  [/^takes nothing new \((.+)\)$/, '不接受新任务（$1）'],
  [/^no node has room \((.+)\)$/, '没有节点有足够的资源（{1}）'],
  [/^no node could run it as the nodes are now \((.+)\)$/, '按节点目前的状况，没有节点能运行它（{1}）'],
  [/^no node has room$/, '没有节点有足够的资源'],
  [/^a time limit of at most (.+) would let it use .+$/, '如果时限不超过 $1，它可以先使用留给他人的资源'],
  [/^on GPUs other than (.+) it would start now$/, '如果不限定 $1，它现在就能启动'],
  [
    /^with (\d+) GPUs? (?:a task )?instead of (\d+) it would start now$/,
    '如果用 $1 个 GPU 而不是 $2 个，它现在就能启动',
  ],
  [/^with (\d+) instead of (\d+) tasks it would start now$/, '如果用 $1 个任务而不是 $2 个，它现在就能启动'],
  [
    /^no node has (.+): it is pulled first, or (`.+`) brings it$/,
    '没有节点有镜像 $1：将先从仓库拉取，也可用 $2 导入',
  ],
  [
    /^work of a lower class gives way once it has run for 10 minutes, in (.+) at the latest$/,
    '优先级较低的任务运行满 10 分钟后会让出资源，最迟在 {1}后',
  ],
  [
    /^smaller guarantees for others: .+$/,
    '降低他人的保障额度：本可让出资源的任务被保留，因为没有它，其所有者或团队的 GPU 将少于保障额度',
  ],
  [
    /^work on borrowed GPUs gives way once it has run for 10 minutes, in (.+) at the latest$/,
    '借用 GPU 的任务运行满 10 分钟后会让出资源，最迟在 {1}后',
  ],
  [
    /^an admin could raise the quota, or other work that counts to it could end$/,
    '管理员可以提高配额，或等待占用该配额的其他任务结束',
  ],
  [/^an admin could raise what may be used in a month: (`.+`)$/, '管理员可以提高每月限额：$1'],
  [/^without (.+) it would start now$/, '如果去掉 $1，它现在就能启动'],
  [/^an admin could let (.+) take work again: (`.+`)$/, '管理员可以让 {1} 重新接受任务：$2'],
  [/^an admin could raise the quota: (`.+`)$/, '管理员可以提高配额：$1'],
  [/^it alone is over the quota: .+$/, '它本身已超出配额：请减少资源后重新提交，或请管理员提高配额'],
  [/^as work of the team (\S+) it would start now: (`.+`)$/, '如果以团队 $1 的名义提交，它现在就能启动：$2'],
  [/^reserved \((\S+)\) from (.+)$/, '自 $2 起已被预留（$1）'],
  [/^reserved \((\S+)\) until (.+)$/, '已被预留（$1），至 $2'],
  [/^no answer comes from (.+); see to (?:it|them)$/, '{1} 没有响应，请检查'],
  [
    /^processes outside the cluster use GPUs of (.+); see (`.+`)$/,
    '集群之外的进程正在使用 {1} 的 GPU；参见 $2',
  ],
  [
    /^(.+) cannot be reached: no further voter may fail, or nothing can be changed until (\d+) of the (\d+) voters run\.$/,
    '无法连接 {1}：不能再有投票节点失效，否则在 $3 个投票节点中有 $2 个运行之前，集群无法进行任何更改。',
  ],
  [
    /^There is no leader: nothing can be changed until (\d+) of the (\d+) voters reach each other\..+$/,
    '目前没有 Leader：在 $2 个投票节点中有 $1 个彼此连通之前，无法进行任何更改。运行中的任务不受影响。',
  ],
  [/^(\S+) is the only host: .+$/, '$1 是唯一的主机：它不能失效，所有数据只有一份。请再添加两台主机。'],
  [
    /^(\S+) is the only voter and may not fail: .+$/,
    '$1 是唯一的投票节点，不能失效：没有它就无法进行任何更改，但运行中的任务会继续。有了第三台主机后，任何一台都可以失效。',
  ],
  [
    /^The disks? of (.+) (?:is|are) nearly full: no new work goes there\.$/,
    '{1} 的磁盘即将用尽：不再向其分配新任务。',
  ],
  [/^The copy of the state on (\S+) is not to be trusted: (.+)$/, '$1 上的状态副本不可信：$2'],
  [
    /^The certificate authority is being replaced, and the old one still counts: (.+) will have a new certificate when .+$/,
    '正在更换证书颁发机构，旧的仍然有效：$1 会在其 Agent 运行后取得新证书。可用 `submarine cluster rotate-ca --finish` 提前结束。',
  ],
  [
    /^(.+) may run tasks as plain processes, without isolation from the host and from each other\.$/,
    '{1} 可能以普通进程运行任务，任务与主机之间、任务彼此之间没有隔离。',
  ],
  [
    /^(\S+) could not start the last (\d+) experiments that went there: (.+)$/,
    '$1 未能启动最近分配给它的 $2 个实验：{3}',
  ],
  [
    /^(\S+) could not start the last (\d+) experiments that went there\.$/,
    '$1 未能启动最近分配给它的 $2 个实验。',
  ],
  [/^(\S+): (The GPUs of this host .+)$/, '$1：{2}'],
  [/^--share-gpu (\S+) names no GPU of this host\.$/, '--share-gpu $1 不对应此主机上的任何 GPU。'],
  [/^The GPUs of this host cannot be read: (.+)$/, '无法读取此主机的 GPU：$1'],

  [/^([^;]+ asked, [^;]+); (.+)$/, '{1}；{2}'],
  [/^(\S+): (.+ asked, .+|is suspect|is unreachable|not heard of yet|takes nothing new.*)$/, '$1：{2}'],
  [/^(.+) asked, (.+) free$/, '需要 {1}，空闲 {2}'],
  [/^(.+) asked, (.+) there$/, '需要 {1}，该节点有 {2}'],
  [/^(\S+) cores?$/, '$1 核'],
  [/^(\d+ \S+) of memory$/, '$1 内存'],
  [/^(\d+) GPUs?$/, '$1 个 GPU'],
  [/^(\d+) (\S+) GPUs?$/, '$1 个 $2 GPU'],
  [/^(\S+(?:, \S+)*) and (\S+)$/, '$1 和 $2'],
  [/^(\d+)d(?: (.+))?$/, '$1 天{2}'],
  [/^(\d+)h(?: (.+))?$/, '$1 小时{2}'],
  [/^(\d+)m(?: (.+))?$/, '$1 分{2}'],
  [/^(\d+)s$/, '$1 秒'],
]

/** What an agent said, in the console's language; as it was said where no form is known. */
export const spoken = speaker(words, forms)

/** Says the first form that fits, or the word; what a form puts into Chinese in its turn, the same speaker says. */
export function speaker(known: Words, forms: Forms): (message: string) => string {
  return function say(message: string): string {
    if (language !== 'zh') return message
    for (const [form, chinese] of forms) {
      const found = form.exec(message)
      if (found)
        return chinese.replaceAll(/\$(\d)|\{(\d)\}/g, (_, same?: string, turn?: string) =>
          same ? (found[Number(same)] ?? '') : say(found[Number(turn)] ?? ''),
        )
    }
    return known[message] ?? message
  }
}
