import { formatBytes } from '../grammar/bytes.ts'
import { formatDuration } from '../grammar/duration.ts'
import type { Transfer } from '../workload/transfer.ts'
import { templates } from './catalog.ts'
import { durationZh, lookup } from './format.ts'

const stepName = lookup({
  fetching: 'Fetching inputs',
  saving: 'Saving outputs',
  replicating: 'Replicating outputs',
})
const stepNameZh = lookup({ fetching: '获取输入', saving: '保存输出', replicating: '复制输出' })

/** Returns a line such as `Saving outputs: 1 GiB of 4 GiB, 100 MiB/s, 31s left`. */
export function transferText({ step, bytes, total, bytes_per_second, seconds_left }: Transfer): string {
  const rate = bytes_per_second ? `, ${formatBytes(bytes_per_second)}/s` : ''
  const left = seconds_left ? `, ${formatDuration(seconds_left)} left` : ''
  return `${stepName(step)}: ${formatBytes(bytes)}${total ? ` of ${formatBytes(total)}` : ''}${rate}${left}`
}

export function transferTextZh({ step, bytes, total, bytes_per_second, seconds_left }: Transfer): string {
  const rate = bytes_per_second ? `，${formatBytes(bytes_per_second)}/s` : ''
  const left = seconds_left ? `，剩余 ${durationZh(seconds_left)}` : ''
  return `正在${stepNameZh(step)}：${formatBytes(bytes)}${total ? ` / ${formatBytes(total)}` : ''}${rate}${left}`
}

type Prefetched = { node: string; bytes: number; total: number }

export const transfers = templates({
  'prefetch.fetching': [
    ({ node, bytes, total }: Prefetched) =>
      `Prefetching inputs to ${node}: ${formatBytes(bytes)}${total > bytes ? ` of ${formatBytes(total)}` : ''}.`,
    ({ node, bytes, total }) =>
      `正在将输入预取到 ${node}：${formatBytes(bytes)}${total > bytes ? ` / ${formatBytes(total)}` : ''}。`,
  ],
  'prefetch.ready': [
    ({ node }: Prefetched) => `The inputs are ready on ${node}.`,
    ({ node }) => `输入已在 ${node} 上就绪。`,
  ],
  'prefetch.no_space': [
    ({ node }: Prefetched) =>
      `${node} has too little free disk space to prefetch all inputs. The job fetches the rest when it starts.`,
    ({ node }) => `${node} 的可用磁盘空间不足以预取全部输入。作业将在启动时获取其余部分。`,
  ],
  'prefetch.failed': [
    ({ node }: Prefetched) =>
      `${node} could not prefetch all inputs; its agent's log has the cause. The job fetches the rest when it starts.`,
    ({ node }) => `${node} 未能预取全部输入，原因见其代理日志。作业将在启动时获取其余部分。`,
  ],
  'saving.exited': [
    'The command has exited, and its outputs and volumes are being saved. Its GPUs, CPUs and memory are free.',
    '命令已退出，正在保存其输出和卷。它的 GPU、CPU 和内存已释放。',
  ],
  'fit.saving_backlog': [
    'still saving the outputs of too many earlier jobs of this user',
    '该用户先前的作业中仍在保存输出的过多',
  ],
})
