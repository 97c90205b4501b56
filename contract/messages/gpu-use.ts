import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import type { Args } from './format.ts'

type Pinned = Args<'gpu'> & { pin: string | null }

const pinned = (pin: string | null) =>
  pin
    ? ` For PyTorch, require \`${pin}\` instead of your pin, or if you have none, add \`--with '${pin}'\`.`
    : ''
const pinnedZh = (pin: string | null) =>
  pin ? `如使用 PyTorch，请把固定的版本改为 \`${pin}\`；若未固定版本，可添加 \`--with '${pin}'\`。` : ''

/** Why a job does not use its GPU. The causes serve both as warnings and as the hints of a failure. */
export const gpuUse = templates({
  'gpu_use.old_driver': [
    ({ gpu, pin, driver }: Pinned & Args<'driver'>) =>
      `The program cannot use the ${gpu}, because driver ${driver} is too old for its CUDA version.${pinned(pin)} Otherwise, ask an admin to update the driver.`,
    ({ gpu, pin, driver }) =>
      `程序无法使用 ${gpu}，因为驱动 ${driver} 对其 CUDA 版本而言过旧。${pinnedZh(pin)}否则，请管理员升级驱动。`,
  ],
  'gpu_use.architecture': [
    ({ gpu, pin }: Pinned) =>
      `PyTorch or another package was not compiled for the ${gpu}. Install a build that supports this GPU.${pinned(pin)}`,
    ({ gpu, pin }) => `PyTorch 或其他软件包未针对 ${gpu} 编译。请安装支持该 GPU 的构建。${pinnedZh(pin)}`,
  ],
  'gpu_use.cpu_build': [
    'The installed PyTorch was built without CUDA, so it cannot use the GPU. Remove `+cpu`, `cpuonly` or the CPU index from your requirements, or choose another image.',
    '已安装的 PyTorch 不含 CUDA，因此无法使用 GPU。请从依赖中移除 `+cpu`、`cpuonly` 或 CPU 版索引，或改用其他镜像。',
  ],
  'gpu_use.amd': [
    'The program needs an NVIDIA GPU, but the task has an AMD GPU. Use an image or packages for ROCm.',
    '程序需要 NVIDIA GPU，但任务分配到的是 AMD GPU。请使用面向 ROCm 的镜像或软件包。',
  ],
  'gpu_use.hidden': [
    "The task has a GPU, but the program found none. If your code sets CUDA_VISIBLE_DEVICES, remove that: a task's GPUs are always numbered from 0. Otherwise, ask an admin to run `submarine doctor`.",
    '任务已分配 GPU，但程序没有找到。如果代码设置了 CUDA_VISIBLE_DEVICES，请将其移除：任务的 GPU 总是从 0 开始编号。否则，请管理员运行 `submarine doctor`。',
  ],
  'gpu_use.selected': [
    ({ file, line, value, gpus }: Args<'value', 'line' | 'gpus'> & { file: string | null }) =>
      `${file ? `Line ${line} of ${file}` : 'The command'} sets CUDA_VISIBLE_DEVICES=${value}, but the task has ${['no GPU', 'only GPU 0'][gpus] ?? `only GPUs 0 to ${gpus - 1}`}. Remove that setting, and request GPUs with \`--gpu\`.`,
    ({ file, line, value, gpus }) =>
      `${file ? `${file} 第 ${line} 行` : '命令'}设置了 CUDA_VISIBLE_DEVICES=${value}，但任务${['没有 GPU', '只有 GPU 0'][gpus] ?? `只有 GPU 0 到 ${gpus - 1}`}。请移除该设置，并用 \`--gpu\` 申请 GPU。`,
  ],
  'gpu_use.never': [
    ({ task }: { task: string | null }) =>
      `The GPU${task ? ` of ${task}` : ''} was never used: no sample showed a process on it. Check that the program selects the GPU, or run it without \`--gpu\`.`,
    ({ task }) =>
      `${task ? `${task} 的 ` : ''}GPU 从未被使用：所有采样均未发现其上有进程。请确认程序选用了 GPU，或去掉 \`--gpu\` 运行。`,
  ],
  'gpu_use.share_exceeded': [
    ({ used, share }: Args<never, 'used' | 'share'>) =>
      `The task uses ${formatBytes(used)} of GPU memory, but its share is ${formatBytes(share)}. It can be stopped when another task needs that memory. Raise \`--gpu-share\`.`,
    ({ used, share }) =>
      `任务使用了 ${formatBytes(used)} 显存，但其份额为 ${formatBytes(share)}。其他任务需要这部分显存时，该任务可能被停止。请提高 \`--gpu-share\`。`,
  ],
  'gpu_use.share_taken': [
    ({ used, share }: Args<never, 'used' | 'share'>) =>
      `Stopped because it used ${formatBytes(used)} of GPU memory with a share of ${formatBytes(share)}, and so took another task's share. Raise \`--gpu-share\`, or use less memory.`,
    ({ used, share }) =>
      `任务的份额为 ${formatBytes(share)}，却使用了 ${formatBytes(used)} 显存，占用了其他任务的份额，因此被停止。请提高 \`--gpu-share\`，或减少显存用量。`,
  ],
  'gpu_use.profiler': [
    "The profiler may not read the GPU's performance counters. Timelines without counters still work. Ask an admin to load the driver with `NVreg_RestrictProfilingToAdminUsers=0`.",
    '性能分析器无权读取 GPU 的性能计数器。不使用计数器的时间线仍然可用。请管理员以 `NVreg_RestrictProfilingToAdminUsers=0` 加载驱动。',
  ],
  'gpu_use.idle': [
    ({ gpus, since }: Args<'since', 'gpus'>) =>
      `${gpus === 1 ? '1 GPU has' : `${gpus} GPUs have`} been idle since ${since}.`,
    ({ gpus, since }) => `${gpus} 个 GPU 自 ${since} 起处于空闲状态。`,
  ],
})
