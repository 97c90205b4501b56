import { formatDuration } from '../grammar/duration.ts'

/** The arguments of a template: the names of its strings, and of its numbers. */
export type Args<Strings extends string, Numbers extends string = never> = Record<Strings, string> &
  Record<Numbers, number>

/** Returns `a, b and c`. Of more than five names, it lists four and counts the rest. */
export function listed(names: readonly string[]): string {
  const shown = names.length > 5 ? [...names.slice(0, 4), `${names.length - 4} more`] : names
  return shown.length > 1 ? `${shown.slice(0, -1).join(', ')} and ${shown.at(-1)}` : (shown[0] ?? '')
}
export const listedZh = (names: readonly string[]): string =>
  names.length > 5 ? `${names.slice(0, 4).join('、')} 等 ${names.length} 个` : names.join('、')

/** Appends a full stop unless there is one, as in text from other programs. */
export const ended = (text: string, stop = '.'): string => (/[.!?。]$/.test(text) ? text : text + stop)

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
  secret: '机密', environment: '环境', user: '用户', team: '团队', queue: '队列', node: '节点', image: '镜像',
  registry: '镜像仓库', reservation: '预留', identity_provider: '身份提供方', cluster: '集群',
  admin: '管理员', member: '成员', viewer: '只读用户', low: '低', normal: '普通', high: '高',
  role: '角色', uid: 'UID', display_name: '显示名称', email: '邮箱', description: '描述', tags: '标签',
}) // prettier-ignore

/** Names the subject of a quota or share: `user:ana` is `user ana`. */
export const subjectName = (subject: string): string =>
  subject === 'cluster' ? 'the cluster' : subject.replace(':', ' ')
export const subjectNameZh = (subject: string): string =>
  subject.replace(/^(\w+)(:?)/, (_, kind: string, colon: string) => wordZh(kind) + (colon && ' '))
