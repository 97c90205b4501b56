import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** Events and reasons that concern kernels and sessions. */
export const kernels = templates({
  'kernel.building': [
    ({ build }: { build: string | undefined }) => `Waiting for the package build${build ? ` ${build}` : ''}.`,
    ({ build }) => `正在等待软件包构建${build ? ` ${build}` : ''}。`,
  ],
  'kernel.failed': [
    ({ build, cause }: Args<'build' | 'cause'>) =>
      `The packages were not installed. ${ended(cause)} For details, run \`submarine logs ${build}\`.`,
    ({ build, cause }) => `软件包未能安装。${ended(cause, '。')}运行 \`submarine logs ${build}\` 查看详情。`,
  ],
  'kernel.incomplete': [
    "The build's files could not all be saved. Check the storage quota of its owner.",
    '构建的文件未能全部保存。请检查其所有者的存储配额。',
  ],
  'image_build.building': [
    ({ build }: Args<'build'>) => `Waiting for the image build ${build}.`,
    ({ build }) => `正在等待镜像构建 ${build}。`,
  ],
  'image_build.failed': [
    ({ build, cause }: Args<'build' | 'cause'>) =>
      `The system packages were not installed. ${ended(cause)} For details, run \`submarine logs ${build}\`.`,
    ({ build, cause }) =>
      `系统软件包未能安装。${ended(cause, '。')}运行 \`submarine logs ${build}\` 查看详情。`,
  ],
  'image_build.incomplete': [
    'The built image no longer exists. Submit the run again.',
    '构建的镜像已不存在。请重新提交。',
  ],
  'image_build.unfiltered': [
    'This node does not enforce the network rules, so only admins can run their own build steps on it. Ask an admin to check the node, or choose another one.',
    '此节点未执行网络规则，因此只有管理员可以在其上运行自己的构建步骤。请联系管理员检查该节点，或选择其他节点。',
  ],
  'image.has_device': [
    ({ path }: Args<'path'>) =>
      `The image contains the device file ${path}, which could expose a device of the host. Rebuild the image without that file.`,
    ({ path }) => `镜像包含设备文件 ${path}，可能暴露主机的设备。请去掉该文件后重新构建镜像。`,
  ],
  'image.too_deep': [
    ({ path }: Args<'path'>) =>
      `Cannot check the image for device files, because a path is too long. Rebuild the image without ${path}…`,
    ({ path }) => `路径过长，无法检查镜像中的设备文件。请去掉 ${path}… 后重新构建镜像。`,
  ],
  'image.unchecked': [
    ({ cause }: Args<'cause'>) =>
      `Cannot check the image for device files: ${cause}. Ask an admin to check that the node has GNU tar.`,
    ({ cause }) => `无法检查镜像中的设备文件：${cause}。请让管理员确认节点已安装 GNU tar。`,
  ],
  'image_build.private': [
    ({ image }: Args<'image'>) =>
      `The image ${image} is private. Ask its owner to build it with --public, or under a team's prefix.`,
    ({ image }) => `镜像 ${image} 是私有的。请让其所有者使用 --public 或团队前缀构建。`,
  ],
  'start.fetching_kernel': [
    ({ name, done }: Args<'name' | 'done'>) => `Fetching ${name} packages (${done})`,
    ({ name, done }) => `正在获取 ${name} 的软件包（${done}）`,
  ],
  'start.kernel': [
    ({ build, cause }: Args<'build' | 'cause'>) =>
      `Cannot fetch the packages. ${ended(cause)} To build them again, run \`submarine environment kernel delete ${build}\` and resubmit.`,
    ({ build, cause }) =>
      `无法获取软件包。${ended(cause, '。')}如需重新构建，请运行 \`submarine environment kernel delete ${build}\` 后重新提交。`,
  ],
  'session.idle': [
    ({ name, seconds, suspends }: Args<'name', 'seconds'> & { suspends?: boolean }) =>
      `Session ${name} is idle and ${suspends ? 'is suspended' : 'stops'} in ${seconds} s`,
    ({ name, seconds, suspends }) =>
      `会话 ${name} 处于空闲状态，将在 ${seconds} 秒后${suspends ? '挂起' : '停止'}`,
  ],
  'session.node_lost': [
    ({ node }: Args<'node'>) =>
      `${node} is unreachable. The session moves after about two minutes if another node can run it. Otherwise it continues when ${node} returns.`,
    ({ node }) =>
      `${node} 无法访问。如果其他节点可以运行该会话，它将在约两分钟后迁移；否则会在 ${node} 恢复后继续。`,
  ],
  'session.node_awaited': [
    ({ node }: Args<'node'>) =>
      `${node} is unreachable. The session waits for it to return, or for an admin to run \`submarine node confirm-down ${node}\`.`,
    ({ node }) =>
      `${node} 无法访问。会话会等待它恢复，或等待管理员运行 \`submarine node confirm-down ${node}\`。`,
  ],
  'task.paused': [
    'Paused, because its node has no contact with a leader.',
    '已暂停，因为它所在的节点与 Leader 失去了联系。',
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
