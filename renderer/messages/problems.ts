import { type ProblemCode, ProblemError, problems } from '../../contract/api/problem.ts'
import { fieldFault } from './field-speech.ts'
import { language } from './language.ts'

/** What agents say of each problem, title and hint, in Chinese; in English their own words are shown. */
const chinese: Readonly<Record<ProblemCode, readonly [title: string, hint: string]>> = {
  invalid_request: ['请求无效', '请更正所列字段。'],
  invalid_spec: ['实验配置无效', '请更正所列字段。'],
  unsupported: ['此版本不支持该功能', '请去掉相关部分，或使用更新的版本。'],
  unauthenticated: ['请先登录', '请登录控制台，或运行 `submarine login`。'],
  bad_credentials: ['用户名或密码错误', '请检查两者，注意大小写。'],
  foreign_origin: ['请求来自其他网站', '请通过控制台自己的地址打开它。'],
  foreign_host: ['此 Agent 不使用该主机名', '请使用 Agent 启动时指定的地址；可用 --advertise 添加其他地址。'],
  forbidden: ['您没有权限执行此操作', '请联系集群管理员。'],
  not_found: ['找不到该对象', '它可能已被删除；请查看列表中现有的对象。'],
  too_slow: ['请求未能及时完整送达', '请换用更快的网络连接后重试。'],
  conflict: ['对象当前的状态不允许此操作', '请重新查看它的状态，如仍需要再重试。'],
  already_exists: ['该名称已被占用', '请换一个名称。'],
  stale_attempt: ['该任务已开始新的尝试', '只有最新的尝试可以写入。'],
  removed: [
    '此节点已从集群中移除',
    '请移走它的数据目录，然后作为新节点重新加入：在已登录的机器上运行 `submarine cluster token`，再在此处运行 `submarine agent start --join TOKEN`。',
  ],
  watch_expired: ['该资源版本已不再保留', '请重新读取列表，再从新版本开始跟踪。'],
  precondition_failed: ['对象在此期间已被他人修改', '请重新读取后再次修改。'],
  too_large: ['请求过大', '请减少单次发送的内容。'],
  idempotency_mismatch: ['该幂等键已用于另一个请求', '新的请求请使用新的 Idempotency-Key。'],
  never_fits: ['没有任何节点能够运行它', '请减少所需资源；“节点”页面列出了每个节点的资源。'],
  limit_exceeded: ['已达到每用户上限', '请等待先前的工作完成，或删除不再需要的内容。'],
  rate_limited: ['请求过于频繁', '请稍候再试。'],
  provider_failed: ['身份提供方的回答不符合预期', '集群管理员可在“安全”页面测试它，找出原因。'],
  internal: ['Agent 未能处理请求', '请在 Agent 的日志中查找该请求的编号。'],
  busy: ['集群暂时不接受新的工作', '请稍后重试。'],
  no_leader: ['集群当前没有 Leader', '请重试；如果持续出现，请检查多数投票成员是否在运行。'],
  outcome_unknown: ['修改已发送，但结果尚不明确', '请刷新页面查看结果，再决定是否重试。'],
  disk_low: ['此 Agent 的磁盘即将用尽', '请释放磁盘空间：在数据丢失之前，它会拒绝新的工作。'],
  provider_unreachable: [
    '身份提供方无响应',
    '请稍后重试。已登录的用户不受影响，密码保存在本集群的账户仍可使用。',
  ],
  node_unreachable: ['保存该内容的节点不可达', '请在节点恢复后重试。'],
}

const isChinese = (text: string) => /\p{Script=Han}/u.test(text)

/** The problem in the console's language. What an agent says of this one case stays as it said it, behind the title. */
export function translated(problem: ProblemError): ProblemError {
  const { code, message, errors, cause } = problem
  // How programs ask for what may be old: the console does it by itself.
  const forPrograms = problem.hint.includes('consistency=local')
  const hint = forPrograms ? problems[code][2] : problem.hint
  if (forPrograms && language !== 'zh') return new ProblemError(code, message, { hint, cause })
  if (language !== 'zh' || isChinese(message)) return problem
  const [title, usualHint] = chinese[code]
  const [, englishTitle, englishHint] = problems[code]
  return new ProblemError(code, message === englishTitle ? title : `${title}：${message}`, {
    hint: hint === englishHint ? usualHint : hint,
    ...(errors ? { errors: errors.map((one) => ({ ...one, message: fieldFault(one.message) })) } : {}),
    cause,
  })
}
