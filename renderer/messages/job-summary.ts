import { texts } from './language.ts'

export const t = texts({
  title: ['Summary', '摘要'],
  environment: ['Environment', '环境'],
  code: ['Code', '代码'],
  digest: ['SHA-256', 'SHA-256'],
  commit: ['Git commit', 'Git 提交'],
  dirty: ['with uncommitted changes', '含未提交的改动'],
  inputs: ['Inputs', '输入'],
  cpus: ['CPUs', 'CPU'],
  memory: ['Memory', '内存'],
  gpus: ['GPUs', 'GPU'],
  gpu: [(index: number) => `GPU ${index}`, (index) => `GPU ${index}`],
  peak: [(peak: string) => `peak ${peak}`, (peak) => `峰值 ${peak}`],
  peakOf: [
    (peak: string, limit: string) => `peak ${peak} of ${limit}`,
    (peak, limit) => `峰值 ${peak}，上限 ${limit}`,
  ],
})
