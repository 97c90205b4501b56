import { formatBytes } from '../grammar/bytes.ts'
import { formatDuration } from '../grammar/duration.ts'
import type { Transfer } from '../workload/transfer.ts'
import { templates } from './catalog.ts'
import { durationZh } from './format.ts'

const steps = {
  fetching: ['Fetching inputs', '正在获取输入'],
  saving: ['Saving outputs', '正在保存输出'],
  replicating: ['Replicating outputs', '正在复制输出'],
} as const

/** Returns a line such as `Saving outputs: 1 GiB of 4 GiB, 100 MiB/s, 31s left`. */
export function transferText({ step, bytes, total, bytes_per_second, seconds_left }: Transfer): string {
  const rate = bytes_per_second ? `, ${formatBytes(bytes_per_second)}/s` : ''
  const left = seconds_left ? `, ${formatDuration(seconds_left)} left` : ''
  return `${steps[step][0]}: ${formatBytes(bytes)}${total ? ` of ${formatBytes(total)}` : ''}${rate}${left}`
}

export function transferTextZh({ step, bytes, total, bytes_per_second, seconds_left }: Transfer): string {
  const rate = bytes_per_second ? `，${formatBytes(bytes_per_second)}/s` : ''
  const left = seconds_left ? `，剩余 ${durationZh(seconds_left)}` : ''
  return `${steps[step][1]}：${formatBytes(bytes)}${total ? ` / ${formatBytes(total)}` : ''}${rate}${left}`
}

export const transfers = templates({
  'saving.exited': [
    'The command has exited, and its outputs are being saved. Its GPUs, CPUs and memory are free.',
    '命令已退出，正在保存其输出。它的 GPU、CPU 和内存已释放。',
  ],
  'fit.saving_backlog': [
    'still saving the outputs of too many earlier jobs of this user',
    '该用户先前的作业中仍在保存输出的过多',
  ],
})
