import { counted } from '../grammar/counted.ts'
import { catalog, type Message, templates } from './catalog.ts'
import { upkeep } from './upkeep.ts'

type Named<K extends string> = Record<K, string>

/** The result of a check (a fragment shown after its title), and why that matters (sentences). */
const checks = templates({
  'check.timeout': ['timed out', '超时'],
  'sudo.root': ['logged in as root', '以 root 登录'],
  'sudo.allowed': [
    ({ user }: Named<'user'>) => `${user} can use sudo`,
    ({ user }) => `${user} 可以使用 sudo`,
  ],
  'sudo.withPassword': [
    ({ user }: Named<'user'>) => `${user} can use sudo with a password`,
    ({ user }) => `${user} 可以凭密码使用 sudo`,
  ],

  'clock.inSync': ['in sync with this computer', '与本机一致'],
  'clock.offset': [
    (a: { offset: string; ahead: boolean }) => `${a.offset} ${a.ahead ? 'ahead of' : 'behind'} this computer`,
    (a) => `比本机${a.ahead ? '快' : '慢'} ${a.offset}`,
  ],
  'clock.why': [
    "Clock skew makes nodes reject each other's certificates, and makes log timestamps wrong.",
    '时钟偏差会使节点互相拒绝证书，日志时间也不正确。',
  ],

  'system.missing': [
    (a: Named<'system' | 'name'>) => `${a.system}, ${a.name} not found`,
    (a) => `${a.system}，缺少 ${a.name}`,
  ],
  'system.linuxOnly': ['The agent runs only on Linux.', 'Agent 只能在 Linux 上运行。'],
  'system.glibc': [
    'The agent requires glibc 2.28 or newer (Debian 10, Ubuntu 18.10, RHEL 8 or later).',
    'Agent 需要 glibc 2.28 或更新版本（Debian 10、Ubuntu 18.10、RHEL 8 或更新的系统）。',
  ],
  'system.requires': [
    ({ name }: Named<'name'>) => `The agent requires ${name}.`,
    ({ name }) => `Agent 需要 ${name}。`,
  ],
  'architecture.unsupported': ['Only x86_64 and aarch64 are supported.', '仅支持 x86_64 和 aarch64。'],

  'cpu.count': [
    (a: { count: number; model: string }) => `${counted(a.count, 'CPU')}${a.model && `, ${a.model}`}`,
    (a) => `${a.count} 个 CPU${a.model && `，${a.model}`}`,
  ],
  'cpu.low': [
    '0.5 CPUs are reserved for the agent, which leaves little for tasks.',
    '要为 Agent 预留 0.5 个 CPU，留给任务的很少。',
  ],
  'memory.insufficient': ['The agent itself needs about 150 MiB.', 'Agent 本身就需要约 150 MiB。'],
  'memory.low': [
    '2 GiB are reserved for the system, which leaves little for tasks.',
    '要为系统预留 2 GiB，留给任务的很少。',
  ],
  'disk.free': [
    (a: Named<'size' | 'path'>) => `${a.size} free in ${a.path}`,
    (a) => `${a.path} 剩余 ${a.size}`,
  ],
  'disk.insufficient': [
    ({ size }: Named<'size'>) =>
      `At least ${size} of free space is required. A node whose disk is nearly full accepts no tasks.`,
    ({ size }) => `至少需要 ${size} 可用空间。磁盘将满的节点不接受任务。`,
  ],
  'disk.low': ['Container images often take 10 GiB or more.', '容器镜像往往有 10 GiB 甚至更大。'],
  'storage.missing': [({ path }: Named<'path'>) => `${path} is missing`, ({ path }) => `找不到 ${path}`],
  'storage.mount': ['The node is offline until its disk is mounted.', '挂载该磁盘之前，节点保持离线。'],
  'storage.unmounted': [
    ({ path }: Named<'path'>) => `${path} is not mounted.`,
    ({ path }) => `${path} 未挂载。`,
  ],
  'storage.noParent': [
    ({ path }: Named<'path'>) => `${path} does not exist.`,
    ({ path }) => `${path} 不存在。`,
  ],
  'storage.unsupported': [
    ({ path }: Named<'path'>) =>
      `${path} must be a writable ext4, XFS, Btrfs or ZFS file system without noexec.`,
    ({ path }) => `${path} 必须是可写且未设置 noexec 的 ext4、XFS、Btrfs 或 ZFS 文件系统。`,
  ],
  'storage.notEmpty': [
    ({ path }: Named<'path'>) => `${path} is not empty. Choose a new directory.`,
    ({ path }) => `${path} 不是空目录。请选择一个新目录。`,
  ],
  'storage.otherNode': [
    ({ path }: Named<'path'>) =>
      `${path} holds the files of an earlier node. Delete it if they are no longer needed.`,
    ({ path }) => `${path} 中存有先前节点的文件。如不再需要，请将其删除。`,
  ],
  'storage.owned': [
    ({ path }: Named<'path'>) =>
      `${path} does not belong to root, so its owner could replace the store directory.`,
    ({ path }) => `${path} 不属于 root，其所有者可以替换存储目录。`,
  ],
  'storage.writable': [
    ({ path }: Named<'path'>) =>
      `${path} has no sticky bit, so other users could replace the store directory.`,
    ({ path }) => `${path} 未设置粘滞位，其他用户可以替换存储目录。`,
  ],
  'storage.temporary': [
    ({ path }: Named<'path'>) =>
      `${path} looks like a cloud's temporary disk, which is erased when the host stops.`,
    ({ path }) => `${path} 似乎是云主机的临时磁盘，主机停止时会被清空。`,
  ],
  'storage.notAtBoot': [
    ({ path }: Named<'path'>) => `${path} is not mounted at boot. Add it to /etc/fstab.`,
    ({ path }) => `${path} 不会在开机时挂载。请将其加入 /etc/fstab。`,
  ],
  'storage.passedOver': [
    (a: Named<'path' | 'size' | 'cause'>) => `${a.path} would have ${a.size} free, but ${a.cause}`,
    (a) => `${a.path} 剩余 ${a.size}，但 ${a.cause}`,
  ],
  'storage.move': [
    (a: Named<'path' | 'size'>) => `To use ${a.path} (${a.size} free), drain the node and move its files.`,
    (a) => `要使用 ${a.path}（剩余 ${a.size}），请先排空节点，再迁移其文件。`,
  ],

  'port.free': ['available', '可用'],
  'port.agent': ['in use by the agent', '由 Agent 使用'],
  'port.inUse': [
    (a: Named<'program' | 'pid'>) => `in use by ${a.program || 'another program'} (PID ${a.pid})`,
    (a) => `被 ${a.program || '其他程序'} 占用（PID ${a.pid}）`,
  ],
  'port.why': [
    'The agent needs port 7460 for users and other nodes, and port 7461 for requests to endpoints.',
    'Agent 使用端口 7460 接受用户和其他节点的连接，使用端口 7461 接受对端点的请求。',
  ],
  'firewall.none': ['no active ufw or firewalld', '未启用 ufw 或 firewalld'],
  'firewall.allows': [
    (a: Named<'name' | 'ports'>) => `${a.name} allows ports ${a.ports}`,
    (a) => `${a.name} 已放行端口 ${a.ports}`,
  ],
  'firewall.blocks': [
    (a: Named<'name' | 'ports'>) => `${a.name} blocks ports ${a.ports}`,
    (a) => `${a.name} 阻止了端口 ${a.ports}`,
  ],
  'firewall.why': [
    'Users and tasks need the ports of the agent and of notebooks. Distributed jobs need all ports above 1023 between nodes.',
    '用户和任务需要访问 Agent 和 Notebook 的端口。分布式作业需要节点之间开放 1023 以上的所有端口。',
  ],
  'firewall.whyDenied': [
    'A deny rule covers these ports. Delete it, or insert an allow rule before it.',
    '有拒绝规则覆盖了这些端口。请删除该规则，或在它之前插入放行规则。',
  ],
  'service.none': ['systemd not found', '未找到 systemd'],
  'service.why': [
    'A supervisor script keeps the agent running, but it does not start at boot. Run this command after every reboot.',
    '守护脚本会保持 Agent 运行，但开机时不会自动启动。请在每次重启后运行此命令。',
  ],

  notInstalled: ['not installed', '未安装'],
  'docker.stopped': ['installed, but not running', '已安装，但未运行'],
  'docker.noVersion': ['version unknown', '版本未知'],
  'docker.why': [
    'Tasks run in containers. Without Docker Engine, this host cannot run tasks.',
    '任务在容器中运行。没有 Docker Engine，此主机无法运行任务。',
  ],
  'docker.partial': ['partly installed', '安装未完成'],
  'docker.whyNoPackage': [
    ({ url }: Named<'url'>) =>
      `Tasks need Docker Engine, and no known package of this host provides it. Add Docker's repository, then check again: ${url}`,
    ({ url }) =>
      `任务需要 Docker Engine，但此主机没有已知的软件包提供它。请添加 Docker 的软件源，然后重新检查：${url}`,
  ],
  'docker.whySnap': [
    "The snap cannot mount the agent's directories into containers. Remove it, which deletes its containers and images. Then check again to install Docker Engine.",
    'snap 版无法将 Agent 的目录挂载到容器中。请将其卸载（会删除其容器和镜像），然后重新检查以安装 Docker Engine。',
  ],
  'docker.whyPodman': [
    'The docker command runs Podman, which is not supported. Remove that alias, then check again to install Docker Engine.',
    'docker 命令实际运行的是 Podman，暂不支持。请卸载该别名，然后重新检查以安装 Docker Engine。',
  ],
  'docker.whySelinux': [
    "Docker confines containers with SELinux, so tasks could not read their files. Remove --selinux-enabled from Docker's options (see `systemctl cat docker`), and restart Docker. SELinux can stay enforcing.",
    'Docker 使用 SELinux 限制容器，任务将无法读取自己的文件。请从 Docker 的选项中删除 --selinux-enabled（参见 `systemctl cat docker`），然后重启 Docker。SELinux 可以保持 enforcing。',
  ],
  'docker.whyBridge': [
    "Docker's default network, 172.17.0.0/16, would cut off a machine that this host needs to reach. Set `bip` in /etc/docker/daemon.json to an unused subnet, then check again.",
    'Docker 的默认网络 172.17.0.0/16 会使此主机无法访问它需要的机器。请在 /etc/docker/daemon.json 中将 `bip` 设为未使用的子网，然后重新检查。',
  ],
  'restore.on': ['enabled', '已启用'],
  'restore.off': ['disabled', '未启用'],
  'restore.noEngine': ['not checked, because Docker is not responding', '未检查，因为 Docker 无响应'],
  'restore.why': [
    ({ cause }: Named<'cause'>) => `Each restart or upgrade of Docker ends the running jobs. ${cause}`,
    ({ cause }) => `每次重启或升级 Docker 都会终止正在运行的作业。${cause}`,
  ],
  'restore.unset': ['The fix (--fix) needs no restart.', '修复（--fix）无需重启。'],
  'restore.unsetFaulty': [
    'The fix (--fix) reloads Docker. Until its next restart, this version then refuses containers with `--add-host NAME:host-gateway`.',
    '修复（--fix）会重新加载 Docker。在下次重启之前，此版本将拒绝使用 `--add-host NAME:host-gateway` 的容器。',
  ],
  'restore.faultyReload': [
    ({ file }: Named<'file'>) =>
      `A reload would make this Docker version forget \`host-gateway\` or \`dns\`, which this host uses. Set "live-restore": true in ${file}, and restart Docker when nothing runs.`,
    ({ file }) =>
      `重新加载会使此版本的 Docker 丢失本机正在使用的 \`host-gateway\` 或 \`dns\`。请在 ${file} 中设置 "live-restore": true，并在没有容器运行时重启 Docker。`,
  ],
  'restore.oldGateway': [
    'With live-restore, Docker before version 25 can break the containers of this host that use `host-gateway`. Upgrade Docker first.',
    '启用 live-restore 后，25 之前的 Docker 可能导致本机使用 `host-gateway` 的容器无法工作。请先升级 Docker。',
  ],
  'restore.swarm': ['Swarm mode does not allow live-restore.', 'Swarm 模式不允许 live-restore。'],
  'restore.flag': [
    "Remove --live-restore=false from Docker's options (see `systemctl cat docker`).",
    '请从 Docker 的选项中删除 --live-restore=false（参见 `systemctl cat docker`）。',
  ],
  'restore.noProcess': [
    'Set live-restore in daemon.json yourself, because /var/run/docker.pid does not name the Docker process.',
    '/var/run/docker.pid 未指向 Docker 进程，请自行在 daemon.json 中设置 live-restore。',
  ],
  'restore.invalid': [
    ({ file }: Named<'file'>) =>
      `${file} is not valid JSON, and was not changed. Fix it before Docker restarts.`,
    ({ file }) => `${file} 不是有效的 JSON，未作更改。请在 Docker 重启之前修复。`,
  ],
  'restore.refused': [
    ({ file }: Named<'file'>) => `${file} turns live-restore off, and was not changed.`,
    ({ file }) => `${file} 关闭了 live-restore，未作更改。`,
  ],
  'restore.notLoaded': [
    ({ file }: Named<'file'>) =>
      `Docker has not loaded live-restore from ${file}. If a reload does not help, see \`journalctl -u docker\`.`,
    ({ file }) =>
      `Docker 尚未从 ${file} 加载 live-restore。如果重新加载无效，请查看 \`journalctl -u docker\`。`,
  ],
  'updates.none': ['no automatic NVIDIA driver updates', '没有 NVIDIA 驱动自动更新'],
  'gpu.none': ['no GPU detected', '未发现 GPU'],
  'gpu.found': [
    (a: { count: number; vendor: string }) => counted(a.count, `${a.vendor} GPU`),
    (a) => `${a.count} 个 ${a.vendor} GPU`,
  ],
  'gpu.noDriver': [
    ({ gpus }: Named<'gpus'>) => `${gpus}, but no driver`,
    ({ gpus }) => `${gpus}，但没有驱动`,
  ],
  'gpu.why': ['Tasks cannot use these GPUs.', '任务无法使用这些 GPU。'],
  'gpu.whyNoDriver': [
    ({ url }: Named<'url'>) => `Tasks cannot use these GPUs. Install the driver, then reboot: ${url}`,
    ({ url }) => `任务无法使用这些 GPU。请安装驱动，然后重启：${url}`,
  ],
  'gpu.whyFewer': [
    ({ gpus }: Named<'gpus'>) =>
      `The host has ${gpus}, but the driver lists fewer. Look for GPU errors in dmesg.`,
    ({ gpus }) => `主机有 ${gpus}，但驱动列出的数量更少。请在 dmesg 中查找 GPU 错误。`,
  ],
  'gpu.whyAmd': [
    'Tasks cannot use these GPUs, because /dev/kfd does not exist. Load the amdgpu driver.',
    '/dev/kfd 不存在，任务无法使用这些 GPU。请加载 amdgpu 驱动。',
  ],
  'toolkit.notNeeded': ['not needed (no NVIDIA driver)', '无需设置（没有 NVIDIA 驱动）'],
  'toolkit.runtime': ['NVIDIA container runtime', 'NVIDIA 容器运行时'],
  'toolkit.cdi': ['Container Device Interface (CDI)', '容器设备接口（CDI）'],
  'toolkit.missing': ['NVIDIA Container Toolkit is not installed', '未安装 NVIDIA Container Toolkit'],
  'toolkit.notConfigured': [
    'NVIDIA Container Toolkit is installed, but Docker is not configured to use it',
    '已安装 NVIDIA Container Toolkit，但 Docker 尚未启用它',
  ],
  'toolkit.why': ['Containers cannot access the GPUs.', '容器无法访问 GPU。'],
  'toolkit.whyNoPackage': [
    ({ url }: Named<'url'>) =>
      `Containers cannot access the GPUs. Add NVIDIA's repository, then check again: ${url}`,
    ({ url }) => `容器无法访问 GPU。请添加 NVIDIA 的软件源，然后重新检查：${url}`,
  ],
  'toolkit.whyRestart': [
    ({ running }: { running: number }) =>
      `Containers cannot access the GPUs. The fix restarts Docker, which stops ${counted(running, 'running container')}.`,
    ({ running }) => `容器无法访问 GPU。修复需要重启 Docker，这会停止 ${running} 个运行中的容器。`,
  ],

  'agent.installed': [
    ({ version }: Named<'version'>) => `version ${version} installed, not in a cluster`,
    ({ version }) => `已安装版本 ${version}，尚未加入集群`,
  ],
  'agent.interrupted': ['an interrupted installation will be resumed', '上次安装中断，将继续完成'],
  'agent.interruptedCreate': [
    ({ cluster }: Named<'cluster'>) => `the interrupted creation of cluster ${cluster} will be resumed`,
    ({ cluster }) => `集群 ${cluster} 的创建上次中断，将继续完成`,
  ],
  'agent.node': [
    (a: Named<'node' | 'cluster' | 'version'>) =>
      `already node ${a.node} of cluster ${a.cluster}${a.version && ` (version ${a.version})`}`,
    (a) => `已是集群 ${a.cluster} 的节点 ${a.node}${a.version && `（版本 ${a.version}）`}`,
  ],
  'agent.removed': [
    (a: Named<'node' | 'cluster'>) =>
      `leftover data of node ${a.node}, which was removed from cluster ${a.cluster}`,
    (a) => `残留有节点 ${a.node} 的数据，该节点已从集群 ${a.cluster} 移除`,
  ],
  'agent.whyRemoved': [
    'A removed node cannot rejoin. The host must join as a new node, with an empty data directory.',
    '已移除的节点不能重新加入。主机需以空的数据目录作为新节点加入。',
  ],
  'agent.whyUnfinished': [
    'That installation never finished. If the cluster is no longer needed, clean the host: submarine cluster host clean.',
    '那次安装没有完成。如果不再需要该集群，请清理主机：submarine cluster host clean。',
  ],
  'agent.whyOtherCluster': [
    'A host can belong to only one cluster. Log in to the other cluster and remove the node first. If that cluster is no longer needed, clean the host: submarine cluster host clean.',
    '一台主机只能属于一个集群。请先登录该集群并移除此节点。如果不再需要该集群，请清理主机：submarine cluster host clean。',
  ],
})

/** The details of installation steps, and error messages with their special hints. */
const errors = templates({
  'ssh.badTarget': [
    ({ text }: Named<'text'>) => `Invalid SSH address ${text}.`,
    ({ text }) => `SSH 地址 ${text} 无效。`,
  ],
  'ssh.badConfig': [
    ({ host }: Named<'host'>) => `Failed to read the SSH configuration for ${host} with ssh -G.`,
    ({ host }) => `无法通过 ssh -G 读取 ${host} 的 SSH 配置。`,
  ],
  'ssh.jumpHint': [
    ({ host }: Named<'host'>) =>
      `Check that ssh can log in to the jump host ${host}. Without a terminal, it needs a known host key and a login without prompts.`,
    ({ host }) => `请确认 ssh 能登录跳板机 ${host}。没有终端时，其主机密钥必须已知，且登录无需交互。`,
  ],
  'ssh.noTunnel': [
    ({ origin, reasons }: Named<'origin' | 'reasons'>) =>
      `The agent is running, but ${origin} is not reachable directly or through SSH (${reasons}).`,
    ({ origin, reasons }) => `Agent 正在运行，但无法直接或通过 SSH 访问 ${origin}（${reasons}）。`,
  ],
  'ssh.noTunnelHint': [
    'Open ports 7460-7461 to this computer, or allow TCP forwarding and a login without prompts (a key or ControlMaster) on the host or its jump host. Then try again.',
    '请向本机开放端口 7460-7461，或在该主机或其跳板机上允许 TCP 转发和免交互登录（密钥或 ControlMaster），然后重试。',
  ],
  'ssh.cannotConnect': [
    (a: { host: string; port: number; reason: string }) =>
      `Cannot connect to ${a.host} port ${a.port}: ${a.reason}.`,
    (a) => `无法连接到 ${a.host} 的端口 ${a.port}：${a.reason}。`,
  ],
  'ssh.refused': ['connection refused', '连接被拒绝'],
  'ssh.closed': ['connection closed by the host', '主机断开了连接'],
  'ssh.timeout': ['connection timed out', '连接超时'],
  'ssh.noRoute': ['no route to host', '没有到主机的路由'],
  'ssh.unknownName': ['host name not found', '找不到该主机名'],
  'ssh.dnsFailure': ['temporary failure in name resolution', '域名解析暂时失败'],
  'ssh.lost': ['The SSH connection was lost.', 'SSH 连接已断开。'],
  'ssh.commandTimeout': [
    (a: { seconds: number; command: string }) => `Command timed out after ${a.seconds} s: ${a.command}`,
    (a) => `命令在 ${a.seconds} 秒后超时：${a.command}`,
  ],
  'ssh.loginFailed': [
    (a: Named<'user' | 'host'>) => `SSH authentication failed for ${a.user} on ${a.host}.`,
    (a) => `${a.user} 在 ${a.host} 上的 SSH 认证失败。`,
  ],
  'ssh.noCredentials': [
    (a: Named<'user' | 'host'>) => `No SSH key found and no password given for ${a.user} on ${a.host}.`,
    (a) => `未找到 ${a.user} 登录 ${a.host} 所需的 SSH 密钥，也未提供密码。`,
  ],
  'ssh.methods': [
    (a: Named<'hint' | 'methods'>) => `${a.hint} The host accepts: ${a.methods}.`,
    (a) => `${a.hint}主机接受的认证方式：${a.methods}。`,
  ],
  'key.unreadable': [
    (a: Named<'file' | 'reason'>) => `Cannot use SSH key ${a.file}: ${a.reason}.`,
    (a) => `无法使用 SSH 密钥 ${a.file}：${a.reason}。`,
  ],
  'key.locked': [
    ({ file }: Named<'file'>) => `SSH key ${file} requires a passphrase.`,
    ({ file }) => `SSH 密钥 ${file} 需要口令。`,
  ],
  'key.wrongPassphrase': [
    ({ file }: Named<'file'>) => `Incorrect passphrase for SSH key ${file}.`,
    ({ file }) => `SSH 密钥 ${file} 的口令不正确。`,
  ],
  'hostKey.unknown': [
    (a: Named<'host' | 'fingerprint'>) => `Unknown host ${a.host}. Its key fingerprint is ${a.fingerprint}.`,
    (a) => `未知主机 ${a.host}，其密钥指纹为 ${a.fingerprint}。`,
  ],
  'hostKey.revoked': [
    (a: Named<'host' | 'file'>) => `The host key of ${a.host} is marked as revoked in ${a.file}.`,
    (a) => `${a.host} 的主机密钥已在 ${a.file} 中标记为吊销。`,
  ],
  'hostKey.mismatch': [
    (a: Named<'host' | 'fingerprint' | 'expected'>) =>
      `Host key verification failed for ${a.host}: expected ${a.expected}, got ${a.fingerprint}.`,
    (a) => `${a.host} 的主机密钥验证失败：应为 ${a.expected}，实际为 ${a.fingerprint}。`,
  ],
  'hostKey.mismatchHint': [
    'This could be a man-in-the-middle attack. No credentials were sent.',
    '这可能是中间人攻击。未发送任何凭据。',
  ],

  'sudo.missing': [
    (a: Named<'user' | 'host'>) => `sudo is not installed on ${a.host}, and ${a.user} is not root.`,
    (a) => `${a.host} 上未安装 sudo，且 ${a.user} 不是 root。`,
  ],
  'sudo.missingHint': [
    'Log in as root, or install sudo on the host.',
    '请以 root 登录，或在主机上安装 sudo。',
  ],
  'sudo.passwordNeeded': [
    (a: Named<'user' | 'host'>) => `sudo requires a password for ${a.user} on ${a.host}.`,
    (a) => `sudo 需要 ${a.user} 在 ${a.host} 上的密码。`,
  ],
  'sudo.wrongPassword': [
    (a: Named<'user' | 'host'>) => `Incorrect sudo password for ${a.user} on ${a.host}.`,
    (a) => `${a.user} 在 ${a.host} 上的 sudo 密码不正确。`,
  ],
  'sudo.denied': [
    (a: Named<'user' | 'host'>) => `Permission denied: ${a.user} cannot use sudo on ${a.host}.`,
    (a) => `权限不足：${a.user} 无权在 ${a.host} 上使用 sudo。`,
  ],
  'sudo.tty': [
    ({ host }: Named<'host'>) => `sudo on ${host} requires a terminal.`,
    ({ host }) => `${host} 上的 sudo 需要终端。`,
  ],
  'sudo.ttyHint': [
    'Remove "Defaults requiretty" from the sudoers file, or log in as root.',
    '请从 sudoers 文件中删除“Defaults requiretty”，或以 root 登录。',
  ],

  'bundle.missing': [
    ({ platform }: Named<'platform'>) => `No agent bundle found for ${platform}.`,
    ({ platform }) => `未找到适用于 ${platform} 的 Agent 安装包。`,
  ],
  'bundle.badName': [
    ({ file }: Named<'file'>) =>
      `Invalid bundle name ${file}: expected submarine-agent-VERSION-linux-x64.tar.gz.`,
    ({ file }) => `安装包名称 ${file} 无效：应为 submarine-agent-VERSION-linux-x64.tar.gz。`,
  ],
  'bundle.unreadable': [
    (a: Named<'file' | 'reason'>) => `Cannot read ${a.file}: ${a.reason}.`,
    (a) => `无法读取 ${a.file}：${a.reason}。`,
  ],
  'bundle.badSignature': [
    ({ file }: Named<'file'>) => `Signature verification failed for ${file}.`,
    ({ file }) => `${file} 的签名验证失败。`,
  ],
  'bundle.downloading': [
    ({ mib }: { mib: number }) => `Downloading the cluster's agent: ${mib} MiB`,
    ({ mib }) => `正在下载集群的 Agent：${mib} MiB`,
  ],
  'bundle.preparing': ['Preparing the agent', '正在准备 Agent'],
  'bundle.downloadFailed': [
    ({ reason }: Named<'reason'>) => `Failed to download the agent: ${reason}.`,
    ({ reason }) => `下载 Agent 失败：${reason}。`,
  ],
  'bundle.badDigest': [
    'The downloaded agent does not match its signed digest.',
    '下载的 Agent 与其签名摘要不符。',
  ],
  'bundle.building': [
    ({ output }: Named<'output'>) => `Building the agent: ${output}`,
    ({ output }) => `正在构建 Agent：${output}`,
  ],
  'bundle.buildFailed': [
    ({ output }: Named<'output'>) => `Failed to build the agent: ${output}`,
    ({ output }) => `构建 Agent 失败：${output}`,
  ],
  'bundle.noKey': [
    ({ file }: Named<'file'>) => `Release key submarine-release.pub not found next to ${file}.`,
    ({ file }) => `${file} 所在目录中没有发布密钥 submarine-release.pub。`,
  ],

  'upload.noSftp': ['SFTP is not available on the host.', '主机未启用 SFTP。'],
  'upload.noSftpHint': [
    'Add this line to its sshd_config: Subsystem sftp internal-sftp',
    '请在其 sshd_config 中添加：Subsystem sftp internal-sftp',
  ],
  'upload.cannotWrite': [
    (a: Named<'path' | 'output'>) =>
      `Cannot write to ${a.path} on the host${a.output ? `: ${a.output}` : '.'}`,
    (a) => `无法写入主机上的 ${a.path}${a.output ? `：${a.output}` : '。'}`,
  ],
  'upload.corrupt': ['Checksum mismatch: the upload was corrupted.', '校验和不匹配：上传的文件已损坏。'],
  'install.alreadyInstalled': ['already installed', '已安装'],
  'install.alreadyNode': ['already a node', '已是节点'],
  'install.renamed': [
    (a: Named<'name' | 'usual'>) => `named ${a.name}, because another node is named ${a.usual}`,
    (a) => `已有节点名为 ${a.usual}，因此命名为 ${a.name}`,
  ],
  'install.otherCluster': [
    (a: Named<'host' | 'node' | 'cluster'>) => `${a.host} is already node ${a.node} of cluster ${a.cluster}.`,
    (a) => `${a.host} 已是集群 ${a.cluster} 的节点 ${a.node}。`,
  ],
  'install.diskFull': [
    (a: Named<'host' | 'output'>) => `A disk on ${a.host} is full: ${a.output}`,
    (a) => `${a.host} 的磁盘已满：${a.output}`,
  ],
  'install.failed': [
    (a: Named<'step' | 'output'>) => `Installation failed at step "${a.step}": ${a.output}`,
    (a) => `安装在“${a.step}”步骤失败：${a.output}`,
  ],
  'install.notJoined': ['The agent has not joined a cluster yet.', 'Agent 尚未加入集群。'],
  'install.notReachable': [
    ({ origin }: Named<'origin'>) =>
      `The agent is running, but ${origin} is not reachable from this computer yet.`,
    ({ origin }) => `Agent 已在运行，但本机还无法访问 ${origin}。`,
  ],
  'install.notReady': ['The node is not ready yet.', '节点尚未就绪。'],
  'install.exited': ['The agent exited.', 'Agent 已退出。'],
  'install.withLog': [
    (a: Named<'problem' | 'log'>) => `${a.problem} Agent log: ${a.log}`,
    (a) => `${a.problem}Agent 日志：${a.log}`,
  ],
  'uninstall.failed': [
    ({ output }: Named<'output'>) => `Failed to uninstall the agent: ${output}`,
    ({ output }) => `卸载 Agent 失败：${output}`,
  ],
  'uninstall.stillMember': [
    (a: Named<'node' | 'cluster'>) =>
      `warning: Node ${a.node} was not removed from cluster ${a.cluster}. If that cluster has other nodes, log in and run: submarine node remove ${a.node}`,
    (a) =>
      `警告：节点 ${a.node} 未从集群 ${a.cluster} 移除。如果该集群还有其他节点，请登录后运行：submarine node remove ${a.node}`,
  ],
  'fix.failed': [
    (a: Named<'command' | 'output'>) => `\`${a.command}\` failed: ${a.output}`,
    (a) => `\`${a.command}\` 失败：${a.output}`,
  ],
  'fix.failedHint': [
    'Read the full output on the host, fix the cause, then try again.',
    '请在主机上查看完整输出，排除原因后重试。',
  ],
  'fix.offlineHint': [
    'The host cannot reach a package repository. Give its package manager a mirror or a proxy, or install the packages by hand. Then try again.',
    '主机无法访问软件源。请为其包管理器配置镜像或代理，或手动安装这些软件包，然后重试。',
  ],
  exitCode: [({ code }: { code: number }) => `exit code ${code}`, ({ code }) => `退出码 ${code}`],
  tryAgain: ['Try again.', '请重试。'],
  verbatim: [({ text }: Named<'text'>) => text, ({ text }) => text],
})

/** The default hint for each error code. */
const hints = templates({
  bad_target: ['Use user@host or user@host:port.', '请使用 user@host 或 user@host:port。'],
  unreachable: [
    'Check the address, and that the host and its SSH server are running.',
    '请检查地址，并确认主机及其 SSH 服务正在运行。',
  ],
  host_key_unknown: [
    'Verify the fingerprint on the host, then connect again.',
    '请在主机上核对指纹，然后重新连接。',
  ],
  host_key_changed: [
    'This could be a man-in-the-middle attack. Only if you know that the host was reinstalled, remove the old key and connect again.',
    '这可能是中间人攻击。只有确定主机重装过，才可以删除旧密钥并重新连接。',
  ],
  login_refused: ['Check the user name, password and SSH key.', '请检查用户名、密码和 SSH 密钥。'],
  identity_unreadable: ['Specify the path of a readable private key.', '请指定可读的私钥路径。'],
  passphrase_needed: ['Enter the passphrase of the private key.', '请输入私钥的口令。'],
  sudo_password_needed: ['Enter the sudo password for this host.', '请输入此主机的 sudo 密码。'],
  sudo_refused: [
    "Log in as root, or ask the host's administrator to add this user to the sudo group.",
    '请以 root 登录，或请主机管理员将此用户加入 sudo 组。',
  ],
  connection_lost: ['Try again. The installation resumes where it stopped.', '请重试，安装会从中断处继续。'],
  not_answering: [
    'Check the host. It may be overloaded, or a disk may be unresponsive.',
    '请检查主机：可能负载过高，或磁盘无响应。',
  ],
  bundle_unreadable: [
    'Use the .tar.gz file that `npm run package:agent` builds.',
    '请使用 `npm run package:agent` 生成的 .tar.gz 文件。',
  ],
  bundle_not_signed: [
    'Do not install this bundle. Download the bundle and its signature again.',
    '请勿安装此安装包。请重新下载安装包及其签名。',
  ],
  disk_full: ['Free up disk space on the host, then try again.', '请在主机上释放磁盘空间，然后重试。'],
  other_cluster: [
    'Remove the node from that cluster first: `submarine node remove NAME`. If that cluster is no longer needed, clean the host: `submarine cluster host clean`.',
    '请先将节点从该集群移除：`submarine node remove NAME`。如果不再需要该集群，请清理主机：`submarine cluster host clean`。',
  ],
  step_failed: [
    'Fix the cause, then try again. The installation resumes where it stopped.',
    '请排除原因后重试，安装会从中断处继续。',
  ],
})

/** The stable code of a failure on a host. Each code is also the key of its default hint. */
export type HostErrorCode = keyof typeof hints

/** Creates and renders the messages about hosts that are checked or installed over SSH. */
export const { message, render } = catalog({ ...checks, ...upkeep, ...errors, ...hints })

/** Wraps text that is the same in every language, such as a version or the output of a program. */
export const verbatim = (text: string): Message => message('verbatim', { text })
