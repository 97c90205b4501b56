import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

const restartDocker = 'sudo systemctl restart docker'
const restartBoth = 'sudo systemctl restart containerd docker'

/** Messages about nodes that cannot start containers. Each cause ends with its remedy. */
export const nodeHealth = templates({
  'health.unhealthy': [
    ({ name, cause }: Args<'name' | 'cause'>) =>
      `${name} is unhealthy, and takes no jobs until its self-test passes. ${cause}`,
    ({ name, cause }) => `${name} 状态异常，自检通过之前不再接收任务。${cause}`,
  ],
  'health.healthy': [
    ({ name }: Args<'name'>) => `${name} passed its self-test, and takes jobs again.`,
    ({ name }) => `${name} 已通过自检，恢复接收任务。`,
  ],
  'health.pending': ['unhealthy, cannot start containers', '状态异常，无法启动容器'],
  'health.no_engine': [
    ({ cause }: Args<'cause'>) =>
      `Docker is not responding: ${ended(cause)} On the node, run \`${restartBoth}\`.`,
    ({ cause }) => `Docker 没有响应：${ended(cause, '。')}请在该节点上运行 \`${restartBoth}\`。`,
  ],
  'health.container': [
    ({ cause }: Args<'cause'>) =>
      `Docker cannot start a test container: ${ended(cause)} On the node, look for the cause with \`journalctl -u docker -u containerd\`. If that shows none, run \`${restartBoth}\`.`,
    ({ cause }) =>
      `Docker 无法启动测试容器：${ended(cause, '。')}请在该节点上用 \`journalctl -u docker -u containerd\` 查找原因；如果找不到，请运行 \`${restartBoth}\`。`,
  ],
  'health.network': [
    ({ cause }: Args<'cause'>) => `Docker cannot create the network for tasks: ${ended(cause)}`,
    ({ cause }) => `Docker 无法创建任务网络：${ended(cause, '。')}`,
  ],
  'health.image_disk': [
    ({ path }: Args<'path'>) =>
      `The disk with Docker's images (${path}) is full. Free space there; \`docker system df\` shows what Docker uses.`,
    ({ path }) =>
      `存放 Docker 镜像的磁盘（${path}）已满。请释放空间；\`docker system df\` 可显示 Docker 的用量。`,
  ],
  'health.docker_rules': [
    `Docker's firewall rules were deleted, as by \`iptables -F\`, so tasks lose their network or their isolation. On the node, run \`${restartDocker}\`.`,
    `Docker 的防火墙规则已被删除（例如 \`iptables -F\`），任务会失去网络或网络隔离。请在该节点上运行 \`${restartDocker}\`。`,
  ],
  'health.forwarding': [
    'IP forwarding was turned off, so tasks cannot reach other hosts. On the node, run `sudo sysctl -w net.ipv4.ip_forward=1`, and check /etc/sysctl.d.',
    'IP 转发已被关闭，任务无法访问其他主机。请在该节点上运行 `sudo sysctl -w net.ipv4.ip_forward=1`，并检查 /etc/sysctl.d。',
  ],
  'health.exit_missed': [
    'The task ended while containerd was down, so its exit code is unknown. Check its log and its files.',
    '任务在 containerd 停止期间结束，因此无法得知其退出码。请检查其日志和文件。',
  ],
  'health.container_removed': [
    'The container was removed, as by `docker container prune`, before its files were saved. Files outside /code and /output may be missing.',
    '容器在其文件保存之前被删除（例如 `docker container prune`）。/code 和 /output 之外的文件可能缺失。',
  ],
})
