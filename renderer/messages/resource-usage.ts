import { texts } from './language.ts'

/** What an experiment used of its hosts. */
export const t = texts({
  title: ['What it used', '资源使用情况'],
  cores: ['Cores', 'CPU 核'],
  memory: [(unit: string) => `Memory, ${unit}`, (unit) => `内存（${unit}）`],
  gpu: ['GPU, % busy', 'GPU 利用率（%）'],
  gpuMemory: ['GPU memory, GiB', '显存（GiB）'],
  network: ['Network, MB/s', '网络（MB/s）'],
  disk: ['Disk, MB/s', '磁盘（MB/s）'],
  received: ['received', '接收'],
  sent: ['sent', '发送'],
  read: ['read', '读取'],
  written: ['written', '写入'],
  minute: ['minute', '分钟'],
  second: ['second', '秒'],
  idleGpus: [
    (busy: string) => `Its GPUs were busy ${busy} of the time: others could have used them.`,
    (busy) => `它的 GPU 仅有 ${busy} 的时间在工作，其余时间本可供他人使用。`,
  ],
  lessCores: [
    (peak: string, asked: string) => `It never used more than ${peak} of the ${asked} cores it asked for.`,
    (peak, asked) => `它申请了 ${asked} 个核，但最多只用了 ${peak} 个。`,
  ],
  lessMemory: [
    (peak: string, asked: string) =>
      `It never took more than ${peak} of the ${asked} of memory it asked for.`,
    (peak, asked) => `它申请了 ${asked} 内存，但最多只用了 ${peak}。`,
  ],
})
