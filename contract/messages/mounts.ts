import { templates } from './catalog.ts'
import type { Args } from './format.ts'

type Path = Args<'path'>
/** The UID that would give access, and the user's GIDs followed by the one that would. Each may be empty. */
type Identity = Args<'path' | 'user' | 'uid' | 'groups'> & { isForeign: boolean }

const commands = ({ user, uid, groups }: Identity) =>
  [groups && `--groups ${groups}`, uid && `--uid ${uid}`]
    .filter(Boolean)
    .map((option) => `\`submarine user edit ${user} ${option}\``)

/** Why a host path cannot be mounted on a node, and why a start failed because of it. */
export const mounts = templates({
  'path.unchecked': [
    ({ path }: Path) => `${path} has not been checked yet`,
    ({ path }) => `尚未检查 ${path}`,
  ],
  'path.missing': [({ path }: Path) => `${path} does not exist`, ({ path }) => `${path} 不存在`],
  'path.changed': [
    ({ path }: Path) =>
      `${path} has changed since the model was registered (register a new version, and use that instead)`,
    ({ path }) => `${path} 在模型注册后已更改（请注册新版本并改用该版本）`,
  ],
  'path.needs_root': [
    ({ path }: Path) => `the agent must run as root to use the model at ${path}`,
    ({ path }) => `Agent 必须以 root 运行才能使用 ${path} 处的模型`,
  ],
  'path.denied': [
    ({ path }: Path) =>
      `permission denied for ${path} (ask an admin to add the directory's group to your user)`,
    ({ path }) => `无权访问 ${path}（请管理员将该目录的属组添加到你的用户）`,
  ],
  'path.denied_root': [
    ({ path }: Path) => `permission denied for ${path} (its file server gives root no access)`,
    ({ path }) => `无权访问 ${path}（其文件服务器不允许 root 访问）`,
  ],
  'path.needs_identity': [
    (a: Identity) => {
      const needs = [a.uid && `UID ${a.uid}`, a.groups && `group ${a.groups.split(',').at(-1)}`].filter(
        Boolean,
      )
      const fix = needs.length
        ? `it needs ${needs.join(' or ')}; an admin can run ${commands(a).join(' or ')}`
        : 'ask its owner to share it with a group, or to change its permissions'
      const whose = a.isForeign ? 'it belongs to another user; ' : ''
      const caution = a.uid && `; use --uid only if UID ${a.uid} is the user's own host account`
      return `permission denied for ${a.path} (${whose}${fix}${caution})`
    },
    (a) => {
      const needs = [a.uid && `UID ${a.uid}`, a.groups && `组 ${a.groups.split(',').at(-1)}`].filter(Boolean)
      const fix = needs.length
        ? `需要 ${needs.join(' 或 ')}；管理员可运行 ${commands(a).join(' 或 ')}`
        : '请其属主将其共享给某个组，或修改权限'
      const whose = a.isForeign ? '它属于其他用户；' : ''
      const caution = a.uid && `；仅当 UID ${a.uid} 是该用户本人的宿主机账户时才可使用 --uid`
      return `无权访问 ${a.path}（${whose}${fix}${caution}）`
    },
  ],
  'path.fault': [
    ({ cause }: Args<'cause'>) =>
      `Storage unavailable: ${cause}. Tasks that need it wait. Check the mount and the file server.`,
    ({ cause }) => `存储不可用：${cause}。需要它的任务将等待。请检查挂载和文件服务器。`,
  ],
  'path.symlink': [
    ({ path }: Path) =>
      `${path} goes through a symlink that leaves the allowed directory or is not owned by root`,
    ({ path }) => `${path} 经过的符号链接指向允许的目录之外，或不属于 root`,
  ],
  'path.forbidden': [
    ({ path }: Path) =>
      `${path} is a special file, or overlaps a system directory or the agent's data or store directory`,
    ({ path }) => `${path} 是特殊文件，或与系统目录、Agent 的数据目录或存储目录重叠`,
  ],
  'path.unresponsive': [
    ({ path }: Path) => `the file system of ${path} is not responding`,
    ({ path }) => `${path} 所在的文件系统无响应`,
  ],
  'pending.checking_paths': [
    'Checking which nodes have the host paths.',
    '正在检查哪些节点有所需的宿主机路径。',
  ],
  'mount.unavailable': [
    ({ node, cause }: Args<'node' | 'cause'>) => `Mount failed on ${node}: ${cause}.`,
    ({ node, cause }) => `在 ${node} 上挂载失败：${cause}。`,
  ],
  'mount.failed': [
    ({ path, cause }: Args<'path' | 'cause'>) => `Failed to mount ${path}: ${cause}`,
    ({ path, cause }) => `挂载 ${path} 失败：${cause}`,
  ],
  'mount.needs_root': [
    ({ path, allowed }: Args<'path' | 'allowed'>) =>
      `Failed to mount ${path}: the agent does not run as root, so it can mount only all of ${allowed}.`,
    ({ path, allowed }) => `挂载 ${path} 失败：Agent 未以 root 运行，只能挂载整个 ${allowed}。`,
  ],
  'mount.overlaps': [
    ({ target, other }: Args<'target' | 'other'>) =>
      `The mount at ${target} overlaps the mount at ${other}. Use a separate target.`,
    ({ target, other }) => `${target} 处的挂载与 ${other} 处的挂载重叠。请使用其他目标路径。`,
  ],
})
