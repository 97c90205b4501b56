import { formatBytes } from '../grammar/bytes.ts'
import { counted } from '../grammar/counted.ts'
import { formatDuration } from '../grammar/duration.ts'

/** The arguments of a template: the names of its strings, and of its numbers. */
export type Args<Strings extends string, Numbers extends string = never> = Record<Strings, string> &
  Record<Numbers, number>

/** Returns `a, b and c`. Beyond `most` names, it counts the rest. */
export function listed(names: readonly string[], most = 5): string {
  const shown = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} more`] : names
  return shown.length > 1 ? `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}` : (shown[0] ?? '')
}
export const listedZh = (names: readonly string[]): string =>
  names.length > 5 ? `${names.slice(0, 4).join('、')} 等 ${names.length} 个` : names.join('、')

/** Appends a full stop unless there is one, as in text from other programs. */
export const ended = (text: string, stop = '.'): string => (/[.!?。…]$/.test(text) ? text : text + stop)

/** Returns `: detail`, or nothing if there is no detail. */
export const detail = (text: string | null | undefined, colon = ': '): string => (text ? colon + text : '')
export const detailZh = (text: string | null | undefined): string => detail(text, '：')

/** Returns a function that translates the words of a table and leaves other words as they are. */
export const lookup =
  (words: Readonly<Record<string, string>>) =>
  (word: string): string =>
    (Object.hasOwn(words, word) && words[word]) || word

const unitZh = lookup({ d: ' 天', h: ' 小时', m: ' 分', s: ' 秒' })
export const durationZh = (seconds: number): string => formatDuration(seconds).replaceAll(/[dhms]/g, unitZh)

export const wordZh = lookup({
  secret: '机密', environment: '环境', volume: '存储卷', user: '用户', team: '团队', queue: '队列', node: '节点', image: '镜像',
  registry: '镜像仓库', reservation: '预留', identity_provider: '身份提供方', cluster: '集群', runtime: '运行时',
  model: '模型', endpoint: '端点', compute: '计算集群', dataset: '数据集', project: '项目', storage: '存储', experiment: '实验',
  outputs: '输出文件', model_version: '模型版本',
  admin: '管理员', member: '成员', viewer: '只读用户', low: '低', normal: '普通', high: '高',
  role: '角色', uid: 'UID', groups: '组', display_name: '显示名称', email: '邮箱', description: '描述', tags: '标签',
}) // prettier-ignore

/** Names the subject of a quota or share: `user:ana` is `user ana`. */
export const subjectName = (subject: string): string =>
  subject === 'cluster' ? 'the cluster' : subject.replace(':', ' ')
export const subjectNameZh = (subject: string): string =>
  subject.replace(/^(\w+)(:?)/, (_, kind: string, colon: string) => wordZh(kind) + (colon && ' '))

export type AmountKind = 'cpu' | 'memory' | 'gpu' | 'disk' | 'running'

/** Returns `3 CPUs`, `20 GiB of memory` or `2 GPUs`. Memory and disk are given in bytes. */
export function amount(kind: AmountKind, value: number): string {
  if (kind === 'memory' || kind === 'disk') return `${formatBytes(value)} of ${kind}`
  return counted(value, { cpu: 'CPU', gpu: 'GPU', running: 'running job' }[kind])
}
export function amountZh(kind: AmountKind, value: number): string {
  if (kind === 'memory' || kind === 'disk')
    return `${formatBytes(value)} ${kind === 'disk' ? '磁盘' : '内存'}`
  return `${value} 个${{ cpu: ' CPU', gpu: ' GPU', running: '运行中的作业' }[kind]}`
}

/** The kind of GPU that a task asks for. `share` and `memory` are in bytes. */
export type GpuKind = { [K in 'mig' | 'model']?: string | undefined } & {
  [K in 'share' | 'memory']?: number | undefined
}

/** Returns `2 GPUs`, `1 A100 GPU with at least 40 GiB` or `3 MIG slices (1g.10gb)`. */
export function gpuAmount(count: number, { mig, share, memory, model }: GpuKind = {}): string {
  if (mig) return `${counted(count, 'MIG slice')} (${mig})`
  if (share) return `${counted(count, 'GPU share')} of ${formatBytes(share)}`
  return (
    counted(count, model ? `${model} GPU` : 'GPU') + (memory ? ` with at least ${formatBytes(memory)}` : '')
  )
}
export function gpuAmountZh(count: number, { mig, share, memory, model }: GpuKind): string {
  if (mig) return `${count} 个 MIG 切片（${mig}）`
  if (share) return `${count} 份 ${formatBytes(share)} 的共享 GPU`
  return `${count} 个 ${model ? `${model} ` : ''}GPU${memory ? `（显存至少 ${formatBytes(memory)}）` : ''}`
}

/** Like `ended`, for Chinese. */
export const endedZh = (text: string) => ended(text, '。')

/** Returns a sentence to append to a quota error, or nothing if the trash has no bytes. */
export const trashAdvice = (bytes = 0): string =>
  bytes ? ` Emptying the trash would free ${formatBytes(bytes)}: run \`submarine trash empty\`.` : ''
export const trashAdviceZh = (bytes = 0): string =>
  bytes ? `清空回收站可释放 ${formatBytes(bytes)}：请运行 \`submarine trash empty\`。` : ''
