import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** The Xid errors after which a GPU needs a reset. Source: https://docs.nvidia.com/deploy/xid-errors/ */
export const fatalXids: Readonly<Record<number, readonly [en: string, zh: string]>> = {
  48: ['uncorrectable memory error', '不可纠正的显存错误'],
  62: ['internal microcontroller halted', '内部微控制器已停止'],
  64: ['failed to retire bad memory', '无法隔离损坏的显存'],
  79: ['fallen off the bus', '已从总线上脱落'],
  95: ['uncontained memory error', '未能隔离的显存错误'],
  119: ['GPU System Processor (GSP) timeout', 'GPU 系统处理器（GSP）超时'],
  120: ['GPU System Processor (GSP) error', 'GPU 系统处理器（GSP）错误'],
}

const generateSpec = (file: string) => `sudo nvidia-ctk cdi generate --output=${file}`
const configureRuntime = 'sudo nvidia-ctk runtime configure --runtime=docker && sudo systemctl restart docker'

/** GPU faults (fragments that follow the name of a GPU), and sentences about GPUs. */
export const devices = templates({
  'gpu.xid': [
    ({ xid, bus }: Args<'bus', 'xid'>) =>
      `${fatalXids[xid]?.[0]} (Xid ${xid} in the kernel log); reload the driver, reboot the node, or reset the GPU and then run: echo 'submarine: reset ${bus}' > /dev/kmsg`,
    ({ xid, bus }) =>
      `${fatalXids[xid]?.[1]}（内核日志中的 Xid ${xid}）；请重新加载驱动、重启节点，或重置 GPU 后运行：echo 'submarine: reset ${bus}' > /dev/kmsg`,
  ],
  'gpu.ecc': [
    ({ errors }: { errors: number }) =>
      `${errors} uncorrectable memory errors (ECC) since the last reset; reset the GPU or reboot the node, and replace the GPU if they recur`,
    ({ errors }) =>
      `自上次重置以来出现 ${errors} 个不可纠正的显存错误（ECC）；请重置 GPU 或重启节点，如再次出现请更换 GPU`,
  ],
  'gpu.recovery': [
    ({ action }: Args<'action'>) => `the driver requires a recovery action: ${action}`,
    ({ action }) => `驱动要求执行恢复操作：${action}`,
  ],
  'gpu.needs_reset': [
    'the driver requires a reset (nvidia-smi --gpu-reset)',
    '驱动要求重置（nvidia-smi --gpu-reset）',
  ],
  'gpu.memory_broken': ['unrepairable memory errors; replace the GPU', '显存错误无法修复；请更换 GPU'],
  'gpu.repair_pending': [
    'a memory repair is pending; reset the GPU or reboot the node',
    '显存修复待执行；请重置 GPU 或重启节点',
  ],
  'gpu.driver_down': [
    'the driver is not responding, so the health of the GPU is unknown',
    '驱动无响应，GPU 状态未知',
  ],
  'gpu.lost': [
    ({ report }: { report?: string | undefined }) =>
      `${report === undefined ? 'no longer detected' : `the driver reports: ${report}`}; reboot the node, and check that the GPU is powered and seated properly`,
    ({ report }) =>
      `${report === undefined ? '已检测不到' : `驱动报告：${report}`}；请重启节点，并检查 GPU 的供电和插接`,
  ],
  'gpu.jetson': [
    'Jetson GPUs are not supported, because Docker cannot assign them by UUID; the node can run CPU tasks',
    '不支持 Jetson GPU，因为 Docker 无法按 UUID 分配它们；此节点可以运行 CPU 任务',
  ],
  'gpu.no_toolkit': [
    'not usable in containers; install the NVIDIA Container Toolkit on the node, and restart Docker',
    '无法在容器中使用；请在节点上安装 NVIDIA Container Toolkit，并重启 Docker',
  ],
  'gpu.no_runtime': [
    ({ cause }: Args<'cause'>) =>
      `not usable in containers (${cause}); run \`${configureRuntime}\` on the node, which stops its containers`,
    ({ cause }) =>
      `无法在容器中使用（${cause}）；请在节点上运行 \`${configureRuntime}\`，这会停止节点上的容器`,
  ],
  'gpu.no_spec': [
    ({ cause, spec }: Args<'cause' | 'spec'>) =>
      `not usable in containers (${cause}), and there is no CDI specification; run \`${generateSpec(spec)}\` on the node`,
    ({ cause, spec }) =>
      `无法在容器中使用（${cause}），且没有 CDI 规范文件；请在节点上运行 \`${generateSpec(spec)}\``,
  ],
  'gpu.stale_spec': [
    ({ cause, spec }: Args<'cause' | 'spec'>) =>
      `the CDI specification does not match the driver (${cause}); run \`${generateSpec(spec)}\` on the node`,
    ({ cause, spec }) => `CDI 规范文件与驱动不匹配（${cause}）；请在节点上运行 \`${generateSpec(spec)}\``,
  ],
  'gpu.spec_bypassed': [
    ({ cause, spec }: Args<'cause' | 'spec'>) =>
      `The CDI specification does not match the driver (${cause}). Tasks get their GPUs without it. Run \`${generateSpec(spec)}\` on the node.`,
    ({ cause, spec }) =>
      `CDI 规范文件与驱动不匹配（${cause}）。任务会绕过它获得 GPU。请在节点上运行 \`${generateSpec(spec)}\`。`,
  ],
  'gpu.unseen': ['the node has not reported GPU usage yet', '节点尚未上报 GPU 使用情况'],
  'gpu.in_use': [
    ({ processes }: { processes: readonly string[] }) =>
      `in use outside the cluster by ${processes.join(', ')}`,
    ({ processes }) => `正被集群之外的进程使用：${processes.join('、')}`,
  ],
  'gpu.process': [
    ({ name, pid, user, memory }: Args<'name', 'pid'> & { user: string | null; memory: number | null }) =>
      `${name} (pid ${pid}${user === null ? '' : ` of ${user}`}${memory === null ? '' : `, ${formatBytes(memory)}`})`,
    ({ name, pid, user, memory }) =>
      `${name}（pid ${pid}${user === null ? '' : `，用户 ${user}`}${memory === null ? '' : `，${formatBytes(memory)}`}）`,
  ],

  'gpu.fault': [
    ({ gpu, cause }: Args<'gpu' | 'cause'>) => `${gpu}: ${cause}.`,
    ({ gpu, cause }) => `${gpu}：${cause}。`,
  ],
  'gpu.failed': [
    ({ gpu, cause }: Args<'gpu' | 'cause'>) => `${gpu} failed: ${cause}.`,
    ({ gpu, cause }) => `${gpu} 发生故障：${cause}。`,
  ],
  'gpu.owned': [
    ({ uuid, owner }: Args<'uuid' | 'owner'>) =>
      `${uuid} is not allocatable on this node: ${owner} reported it first. Two agents on one host each need --visible-gpus.`,
    ({ uuid, owner }) =>
      `${uuid} 在此节点上不可分配：${owner} 已先上报它。同一主机上的两个 Agent 都需要 --visible-gpus。`,
  ],
  'gpu.busy': [
    ({ uuid, owner }: Args<'uuid' | 'owner'>) =>
      `${uuid} is not allocatable on this node until the task that ${owner} runs on it has ended.`,
    ({ uuid, owner }) => `在 ${owner} 于 ${uuid} 上运行的任务结束之前，它在此节点上不可分配。`,
  ],
  'docker.no_limits': [
    ({ controllers }: { controllers: readonly string[] }) =>
      `Docker cannot enforce some limits of tasks, because it lacks these cgroup controllers: ${controllers.join(', ')}. Run Docker as root, and check /proc/cmdline for cgroup_disable.`,
    ({ controllers }) =>
      `Docker 缺少以下 cgroup 控制器，无法执行任务的部分限制：${controllers.join('、')}。请以 root 运行 Docker，并检查 /proc/cmdline 中是否有 cgroup_disable。`,
  ],
  'gpu.unreadable': [
    ({ cause }: Args<'cause'>) => `Failed to query the GPUs of this node: ${ended(cause)}`,
    ({ cause }) => `查询此节点的 GPU 失败：${cause}`,
  ],
  'gpu.fewer': [
    ({ vendor, read, attached, reports }: Args<'vendor' | 'reports', 'read' | 'attached'>) =>
      `Detected ${read} of ${attached} attached ${vendor.toUpperCase()} GPUs${reports && ` (${reports})`}. Check that the driver and ${vendor}-smi are installed, and look for GPU errors in dmesg.`,
    ({ vendor, read, attached, reports }) =>
      `已连接 ${attached} 个 ${vendor.toUpperCase()} GPU，检测到 ${read} 个${reports && `（${reports}）`}。请确认已安装驱动和 ${vendor}-smi，并在 dmesg 中查找 GPU 错误。`,
  ],
  'gpu.unlicensed': [
    ({ bus }: Args<'bus'>) =>
      `The vGPU at ${bus} is unlicensed, so the driver will slow it down. Check the nvidia-gridd service.`,
    ({ bus }) => `${bus} 上的 vGPU 未获许可，驱动会限制其性能。请检查 nvidia-gridd 服务。`,
  ],
  'gpu.wsl': [
    'WSL2 cannot restrict a container to some of its GPUs. A GPU task on this node fails unless it requests all of them.',
    'WSL2 无法限制容器只使用部分 GPU。此节点上的 GPU 任务必须请求全部 GPU，否则会失败。',
  ],
  'gpu.share_unsized': [
    ({ uuid }: Args<'uuid'>) =>
      `${uuid} cannot be shared, because its memory size is unknown. Tasks can request the whole GPU.`,
    ({ uuid }) => `${uuid} 的显存大小未知，因此无法共享。任务可以请求整个 GPU。`,
  ],
  'gpu.unknown_share': [
    ({ given }: Args<'given'>) => `--share-gpu ${given} does not match any GPU of this node.`,
    ({ given }) => `--share-gpu ${given} 不对应此节点上的任何 GPU。`,
  ],
  // Only old tasks have this reason.
  'gpu.unreachable': [
    ({ cause }: Args<'cause'>) =>
      `The container cannot access its GPUs: ${ended(cause)} If systemd was reloaded on the node, set the Docker Engine's cgroup driver to cgroupfs, or use the Container Device Interface.`,
    ({ cause }) =>
      `容器无法访问其 GPU：${cause}。如果节点上重新加载过 systemd，请将 Docker Engine 的 cgroup 驱动设为 cgroupfs，或使用 Container Device Interface。`,
  ],
  'gpu.mismatch': [
    ({ extra, missing }: Record<'extra' | 'missing', readonly string[]>) =>
      `The container does not see exactly its allocated GPUs (unexpected: ${extra.join(', ') || 'none'}; missing: ${missing.join(', ') || 'none'}). Check the node's NVIDIA Container Toolkit and the Docker Engine's default runtime.`,
    ({ extra, missing }) =>
      `容器看到的 GPU 与分配的不一致（多出：${extra.join('、') || '无'}；缺少：${missing.join('、') || '无'}）。请检查节点的 NVIDIA Container Toolkit 和 Docker Engine 的默认运行时。`,
  ],
})
