// The warnings that both the checks before an installation and the doctor give.
import { templates } from './catalog.ts'
import type { Args } from './format.ts'

export const upkeep = templates({
  'upkeep.driver_updates': [
    ({ updater }: Args<'updater'>) =>
      `${updater} may update the NVIDIA driver at any time. GPU tasks then fail until the next reboot.`,
    ({ updater }) => `${updater} 可能随时更新 NVIDIA 驱动。更新后，GPU 任务在重启之前都会失败。`,
  ],
  'upkeep.exclude_driver': [
    ({ line, file }: Args<'line' | 'file'>) =>
      `Add \`${line}\` to ${file}, and update the driver yourself before a planned reboot.`,
    ({ line, file }) => `请将 \`${line}\` 添加到 ${file}，并在计划重启之前自行更新驱动。`,
  ],
  'upkeep.image_space': [
    ({ containerd }: { containerd: boolean }) =>
      `Docker stores its images there, and one often takes 10 GiB or more. Free some space, or move them with ${containerd ? '`root` in /etc/containerd/config.toml' : '`data-root` in /etc/docker/daemon.json'}.`,
    ({ containerd }) =>
      `Docker 的镜像存放在此处，一个镜像往往有 10 GiB 甚至更大。请释放空间，或通过 ${containerd ? '/etc/containerd/config.toml 中的 `root`' : '/etc/docker/daemon.json 中的 `data-root`'} 迁移镜像。`,
  ],
})
