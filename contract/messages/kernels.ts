import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** Events and reasons that concern kernels and sessions. */
export const kernels = templates({
  'kernel.building': [
    ({ build }: Args<'build'>) => `Waiting for the kernel build ${build}.`,
    ({ build }) => `正在等待内核构建 ${build}。`,
  ],
  'kernel.failed': [
    ({ build, cause }: Args<'build' | 'cause'>) =>
      `The kernel was not built. ${ended(cause)} For details, run \`submarine logs ${build}\`.`,
    ({ build, cause }) => `内核未能构建。${ended(cause, '。')}运行 \`submarine logs ${build}\` 查看详情。`,
  ],
  'kernel.incomplete': [
    'Its files could not all be saved. Check the storage quota of its owner.',
    '其文件未能全部保存。请检查其所有者的存储配额。',
  ],
  'start.fetching_kernel': [
    ({ name, done }: Args<'name' | 'done'>) => `Fetching kernel ${name} (${done})`,
    ({ name, done }) => `正在获取内核 ${name}（${done}）`,
  ],
  'start.kernel': [
    ({ build, cause }: Args<'build' | 'cause'>) =>
      `Cannot fetch the kernel. ${ended(cause)} To build it again, run \`submarine environment kernel delete ${build}\` and resubmit.`,
    ({ build, cause }) =>
      `无法获取内核。${ended(cause, '。')}如需重新构建，请运行 \`submarine environment kernel delete ${build}\` 后重新提交。`,
  ],
  'session.idle': [
    ({ name, seconds }: Args<'name', 'seconds'>) => `Session ${name} is idle and stops in ${seconds} s`,
    ({ name, seconds }) => `会话 ${name} 处于空闲状态，将在 ${seconds} 秒后停止`,
  ],
  'session.node_lost': [
    ({ node }: Args<'node'>) =>
      `${node} is unreachable. The session moves to another node after about two minutes.`,
    ({ node }) => `${node} 无法访问。会话将在约两分钟后迁移到其他节点。`,
  ],
  'end.session_idle': ['The session was idle.', '会话处于空闲状态。'],
  'audit.session_link': [
    ({ name }: Args<'name'>) => `Opened session ${name}`,
    ({ name }) => `打开了会话 ${name}`,
  ],
  'cluster.environment_settings': [
    ({ who }: Args<'who'>) => `${who} changed the environment settings`,
    ({ who }) => `${who} 更改了环境设置`,
  ],
})
