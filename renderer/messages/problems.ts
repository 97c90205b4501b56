import { type ProblemCode, ProblemError, problems } from '../../contract/api/problem.ts'
import { fieldErrorText } from '../../contract/messages/validation.ts'
import { t } from './api.ts'
import { language, texts } from './language.ts'

/** The Chinese title and default hint of each problem. The English ones come from the agent. */
const chinese: Readonly<Record<ProblemCode, readonly [title: string, hint: string]>> = {
  invalid_request: ['请求无效', '请更正所列字段。'],
  invalid_spec: ['实验配置无效', '请更正所列字段。'],
  unsupported: ['此版本不支持该功能', '请去掉相关部分，或使用更新的版本。'],
  unauthenticated: ['未登录', '请登录控制台，或运行 `submarine login`。'],
  bad_credentials: ['用户名或密码错误', '请检查用户名和密码，注意区分大小写。'],
  foreign_origin: [
    '跨域请求已被拦截',
    '使用反向代理时，管理员须用 `submarine cluster public --add URL` 添加其 URL。',
  ],
  foreign_host: [
    '未知的主机名',
    '请使用节点的地址，或请管理员用 `submarine cluster public --add URL` 添加此名称。',
  ],
  forbidden: ['权限不足', '请联系集群管理员。'],
  not_found: ['未找到', '请检查名称或 ID。该对象可能已被删除。'],
  too_slow: ['请求超时', '请换用更快的网络连接后重试。'],
  conflict: ['对象当前的状态不允许此操作', '请重新查看它的状态，如仍需要再重试。'],
  already_exists: ['名称已存在', '请换一个名称。'],
  stale_attempt: ['该任务已开始新的尝试', '只有最新的尝试可以写入。'],
  removed: [
    '此节点已从集群中移除',
    '请移走它的数据目录，然后作为新节点重新加入：在已登录的机器上运行 `submarine cluster token`，再在此处运行 `submarine agent start --join TOKEN`。',
  ],
  watch_expired: ['资源版本已过期', '请重新读取列表，再从新版本开始跟踪。'],
  precondition_failed: ['对象在此期间已被他人修改', '请重新读取后再次修改。'],
  too_large: ['请求过大', '请减少单次发送的内容。'],
  idempotency_mismatch: ['该幂等键已用于另一个请求', '新的请求请使用新的 Idempotency-Key。'],
  never_fits: ['无法调度', '请减少所需资源；“节点”页面列出了每个节点的资源。'],
  storage_quota_exceeded: [
    '已超出存储配额',
    '请在“用量”页面的“存储”标签页查看可删除的内容，删除后清空回收站，或请管理员提高配额。',
  ],
  data_expired: ['数据已过期', '请重新运行实验。今后如需保留结果，请固定实验。'],
  limit_exceeded: ['已达到每用户上限', '请等待先前的工作完成，或删除不再需要的内容。'],
  rate_limited: ['请求过于频繁', '请稍候再试。'],
  provider_failed: ['身份提供方出错', '集群管理员可在“安全”页面测试它，找出原因。'],
  hub_failed: ['模型仓库出错', '请重试，或自行下载模型后注册其目录。'],
  source_failed: ['无法读取代码或数据', '请检查 URL 和您的凭据。'],
  internal: ['内部错误', '请在 Agent 日志中搜索请求 ID。'],
  data_damaged: ['存储的数据已损坏', '请联系管理员检查磁盘，并从备份恢复数据。'],
  busy: ['集群繁忙', '请稍后重试。'],
  no_leader: [t.unavailable, t.unavailableHint],
  outcome_unknown: ['修改结果未知', '请刷新页面查看结果，再决定是否重试。'],
  disk_low: ['Agent 磁盘空间不足', '请释放节点的磁盘空间。在此之前，Agent 会拒绝新的工作以防数据丢失。'],
  provider_unreachable: ['身份提供方不可达', '请稍后重试。已有的登录和本地账户不受影响。'],
  task_paused: ['任务已暂停', '任务所在节点与领导者恢复联系后，任务将继续运行。'],
  node_unreachable: ['节点不可达', '请在节点恢复后重试。'],
}

/** The page that shows what `submarine … list` prints. */
const listPages: Readonly<Record<string, string>> = texts({
  endpoint: ['Endpoints', '服务端点'],
  experiment: ['Experiments', '实验'],
  image: ['Images', '镜像'],
  model: ['Models', '模型'],
  node: ['Nodes', '节点'],
  project: ['Results', '结果'],
  team: ['Teams', '团队'],
  trash: ['Trash', '回收站'],
  user: ['Users', '用户'],
  volume: ['Volumes', '存储卷'],
})

/** The agent's hints are in English. */
const withPageNames = (hint: string) =>
  hint.replaceAll(/(?:Run|See) `submarine (\w+) list`(?! on | and )/g, (all, group: string) =>
    listPages[group] ? `Open the page “${listPages[group]}”` : all,
  )

const isChinese = (text: string) => /\p{Script=Han}/u.test(text)

/** Returns the problem in the console's language. The agent's English detail follows the translated title. */
export function translated(problem: ProblemError): ProblemError {
  const { code, message, errors, cause } = problem
  const hint = withPageNames(problem.hint)
  // The agent explains this problem in Raft terms, for API clients. The banner gives admins those details.
  const missing = code === 'no_leader' && /because (.+) (?:is|are) unreachable/.exec(message)?.[1]
  if (missing)
    return new ProblemError(code, t.nodesMissing(missing), {
      hint: t.waysOut(hint.includes('promote')),
      cause,
    })
  if (code === 'no_leader' && /leader|voter/.test(message + hint))
    return new ProblemError(code, t.unavailable, { hint: t.unavailableHint, cause })
  // The desktop app can be newer than the cluster.
  if (code === 'not_found' && /^Route [A-Z]+ \//.test(message))
    return new ProblemError(code, t.oldAgent, { hint: t.oldAgentHint, cause })
  if (language !== 'zh' || isChinese(message))
    return hint === problem.hint ? problem : new ProblemError(code, message, { hint, errors, cause })
  const [title, usualHint] = chinese[code]
  const [, englishTitle, englishHint] = problems[code]
  return new ProblemError(code, message === englishTitle ? title : `${title}：${message}`, {
    hint: hint === englishHint ? usualHint : hint,
    ...(errors ? { errors: errors.map((one) => ({ ...one, message: fieldErrorText(one, language) })) } : {}),
    cause,
  })
}
