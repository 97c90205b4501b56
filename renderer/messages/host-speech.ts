import { speaker } from './spoken.ts'

/** What is said of hosts before they are nodes: `onboarding/` speaks English. Forms as in spoken.ts. */
export const spokenOfHost = speaker(
  {
    'signed in as root': '以 root 登录',
    'the host did not answer in time': '主机没有及时响应',
    'not installed': '未安装',
    'installed, but not running': '已安装，但没有运行',
    'it does not say its version': '没有报告版本',
    'no GPU in this host': '此主机没有 GPU',
    'no NVIDIA driver: nothing to set up': '没有 NVIDIA 驱动：无需设置',
    'by the runtime of NVIDIA': '通过 NVIDIA 的运行时',
    'by the Container Device Interface': '通过容器设备接口（CDI）',
    'the NVIDIA Container Toolkit is not installed': '未安装 NVIDIA Container Toolkit',
    'the NVIDIA Container Toolkit is installed, but Docker does not know it':
      '已安装 NVIDIA Container Toolkit，但 Docker 尚未启用它',
    'on a file system that tasks do not write to': '位于任务不会写入的文件系统上',
    'on the same file system as the files of tasks': '与任务的文件位于同一文件系统',
    'Recommended: put /var/lib/submarine on a file system of its own, so that a task that fills the disk cannot interrupt the agent. See "Disk space" in the operations guide.':
      '建议将 /var/lib/submarine 放在独立的文件系统上，这样任务写满磁盘时不会中断 Agent。参见运维指南中的“Disk space”。',
    'as here': '与本机一致',
    'held by the agent': '由 Agent 使用',
    free: '空闲',
    'none that we know of': '未发现',
    'no systemd': '没有 systemd',
    'none yet': '还没有',
    'an installation that was cut off: it goes on': '上次安装中断：将继续完成',
    'it is installed already': '已经安装',
    'it is a node already': '已经是节点',
    'the agent is in no cluster yet': 'Agent 还没有加入集群',
    'the cluster does not hear the node yet': '集群还没有收到该节点的消息',
    'the connection to the host ended': '与主机的连接已断开',
    'what arrived is not what was sent': '收到的内容与发送的不一致',
    'the agent ended': 'Agent 已退出',

    'Work runs in containers: without an engine this host would take none.':
      '任务在容器中运行：没有 Docker Engine，此主机无法接受任务。',
    'No work could use them.': '任务无法使用这些 GPU。',
    'No work could use them: load the driver amdgpu.': '任务无法使用这些 GPU：请加载驱动 amdgpu。',
    'Containers would see no GPU.': '容器将看不到 GPU。',
    'Agents run on Linux alone.': 'Agent 只能在 Linux 上运行。',
    'The agent needs the GNU C library 2.28 or newer: Debian 10, Ubuntu 18.10, RHEL 8 or later.':
      'Agent 需要 GNU C 库 2.28 或更新版本：Debian 10、Ubuntu 18.10、RHEL 8 或更新的系统。',
    'The agent cannot start without it.': '缺少它，Agent 无法启动。',
    'The agent cannot be unpacked without it.': '缺少它，Agent 无法解包。',
    'There are agents for x86_64 and aarch64 alone.': '只有适用于 x86_64 和 aarch64 的 Agent。',
    'Half a core is kept for the agent: little is left for work.': '要为 Agent 保留半个核：留给任务的很少。',
    'The agent alone takes about 150 MiB.': '仅 Agent 就需要约 150 MiB。',
    '2 GiB are kept for the system: little is left for work.': '要为系统保留 2 GiB：留给任务的很少。',
    'Container images often have 10 GiB and more.': '容器镜像往往有 10 GiB 甚至更大。',
    'Hosts whose clocks differ refuse each other, and their logs tell wrong times.':
      '时钟不一致的主机会互相拒绝，日志中的时间也不正确。',
    'The agent listens there for people, and for the other hosts.': 'Agent 在这里接受用户和其他主机的连接。',
    'Neither the other hosts nor you would reach the agent.': '其他主机和您都无法连接到 Agent。',
    'A script keeps the agent running, but nothing starts it with the host: run the command at each start of the host.':
      '有脚本保持 Agent 运行，但开机时不会自动启动：请在每次开机后运行此命令。',
    'A removed node cannot come back: the host joins as a new one, with an empty data folder.':
      '已移除的节点不能恢复：主机需以空的数据目录作为新节点加入。',
    'A host is in one cluster. Let it leave the other first, on a machine that is signed in there. If nobody needs that cluster, clean the host: submarine host clean.':
      '一台主机只能属于一个集群。请先在已登录那个集群的机器上将它移除。如果不再需要那个集群，请清理主机：submarine host clean。',
    'Its installation never ended. If nobody needs that cluster, clean the host: submarine host clean.':
      '它的安装没有完成。如果不再需要那个集群，请清理主机：submarine host clean。',

    'Check the address, that the host is on, and that its SSH server runs.':
      '请检查地址、主机是否开机，以及 SSH 服务是否运行。',
    'Check user name, password and key.': '请检查用户名、密码和密钥。',
    'Give the path of a private key that you may read.': '请给出您有权读取的私钥路径。',
    'Sign in as root, or let an admin of the host put this user into the group sudo.':
      '请以 root 登录，或请主机管理员将此用户加入 sudo 组。',
    'Do the same again: it goes on where it stopped.': '请重试：会从中断处继续。',
    'Do the same again: it is sent anew.': '请重试：会重新发送。',
    'Look at the host: it may be overloaded, or a disk may hang.': '请检查主机：可能负载过高，或磁盘无响应。',
    'Free space on the host, then do the same again.': '请在主机上腾出空间，然后重试。',
    'Let it leave that cluster first: `submarine node remove NAME`. If nobody needs that cluster, clean the host: `submarine host clean`.':
      '请先让它离开那个集群：`submarine node remove NAME`。如果不再需要那个集群，请清理主机：`submarine host clean`。',
    'Mend the cause, then do the same again: it goes on where it stopped.':
      '请排除原因后重试：会从中断处继续。',
    'Run the command on the host yourself, and see what it says.': '请自己在主机上运行该命令，查看输出。',
    'Somebody may stand between you and the host. Only if you know that it was installed anew: forget the old key, then connect again.':
      '可能有人在您与主机之间。只有确定主机重新安装过，才可以删除旧密钥并重新连接。',
  },
  [
    [/^(\S+) may use sudo$/, '$1 可以使用 sudo'],
    [/^(\S+) may use sudo with a password$/, '$1 可以凭密码使用 sudo'],
    [/^(\d+) (NVIDIA|AMD) cards$/, '$1 张 $2 显卡'],
    [/^(\d+ \w+ cards), but no driver$/, '{1}，但没有驱动'],
    [/^(\d+ \w+ cards), but no (\S+)$/, '{1}，但没有 $2'],
    [/^(\d+) cores?(?:, (.+))?$/, '$1 核 $2'],
    [/^(.+) free for data$/, '数据目录剩余 $1'],
    [/^(.+) free in (\S+)$/, '$2 剩余 $1'],
    [
      /^At least (.+) must be free there: an agent whose disk is nearly full takes no work\.$/,
      '那里至少要有 $1 空闲：磁盘将满时 Agent 不接受任务。',
    ],
    [/^(\S+ \S+) behind(?: this computer)?$/, '比本机慢 $1'],
    [/^(\S+ \S+) ahead(?: of this computer)?$/, '比本机快 $1'],
    [/^taken by (.+) \(process (\S+)\)$/, '被 $1 占用（进程 $2）'],
    [/^(\S+) lets agents through$/, '$1 允许 Agent 通过'],
    [/^(\S+) shuts port 7460$/, '$1 阻止了端口 7460'],
    [/^installed \(version (\S+)\), in no cluster yet$/, '已安装（版本 $1），还没有加入集群'],
    [/^what is left of (\S+), which was removed from the cluster (\S+)$/, '已从集群 $2 移除的节点 $1 的残留'],
    [/^(\S+) of this cluster already(?: \(version (\S+)\))?$/, '已是此集群的节点 $1'],
    [/^(\S+) of the cluster (\S+) already(?: \(version (\S+)\))?$/, '已是集群 $2 的节点 $1'],
    [/^(\S+) is (\S+) of the cluster (\S+) already$/, '$1 已是集群 $3 的节点 $2'],
    [
      /^the new cluster (\S+), whose installation was cut off: it goes on$/,
      '新集群 $1 的安装上次中断：将继续完成',
    ],
    [/^No agent for (\S+) is at hand: give its bundle\.$/, '没有适用于 $1 的 Agent：请提供其安装包。'],
    [
      /^Containers would see no GPU\. Docker must start again for it, which ends (\d+) containers that run now\.$/,
      '容器将看不到 GPU。需要重启 Docker，这会结束正在运行的 $1 个容器。',
    ],
    [/^(.+), no GNU C library$/, '$1，没有 GNU C 库'],
    [/^(.+), no (\S+)$/, '$1，缺少 $2'],
    [/^(\S+) ended the connection$/, '$1 断开了连接'],
    [/^sudo asks for the password of (\S+)$/, 'sudo 要求输入 $1 的密码'],
    [/^sudo refused the password of (\S+)$/, 'sudo 拒绝了 $1 的密码'],
    [/^(\S+) may not use sudo$/, '$1 无权使用 sudo'],
    [/^a disk of (\S+) is full: (.+)$/, '$1 的磁盘已满：$2'],
  ],
)
