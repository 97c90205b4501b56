import { texts } from './language.ts'

/** Text of an experiment's resource usage charts. */
export const t = texts({
  title: ['Resource usage', '资源使用情况'],
  cpus: ['CPUs', 'CPU（核）'],
  memory: [(unit: string) => `Memory (${unit})`, (unit) => `内存（${unit}）`],
  gpu: ['GPU utilization (%)', 'GPU 利用率（%）'],
  gpuMemory: ['GPU memory (GiB)', '显存（GiB）'],
  network: ['Network (MB/s)', '网络（MB/s）'],
  disk: ['Disk (MB/s)', '磁盘（MB/s）'],
  received: ['received', '接收'],
  sent: ['sent', '发送'],
  read: ['read', '读取'],
  written: ['written', '写入'],
  minute: ['minute', '分钟'],
  second: ['second', '秒'],
  idleGpus: [
    (busy: string) => `Average GPU utilization was only ${busy}. Consider requesting fewer GPUs.`,
    (busy) => `GPU 平均利用率仅为 ${busy}，可考虑减少申请的 GPU。`,
  ],
  fewerCpus: [
    (peak: string, requested: string) => `Peak CPU usage was ${peak} of the ${requested} CPUs requested.`,
    (peak, requested) => `申请了 ${requested} 核 CPU，峰值用量为 ${peak} 核。`,
  ],
  lessMemory: [
    (peak: string, requested: string) => `Peak memory usage was ${peak} of the ${requested} requested.`,
    (peak, requested) => `申请了 ${requested} 内存，峰值用量为 ${peak}。`,
  ],
})
