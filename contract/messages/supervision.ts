import { templates } from './catalog.ts'
import type { Args } from './format.ts'

/** The placement of tasks that run on a compute cluster. */
export const supervision = templates({
  'pending.compute_denied': [
    ({ cluster, owner }: Args<'cluster' | 'owner'>) =>
      `${owner} no longer has access to compute cluster ${cluster}. Ask an admin to share it, or submit to another cluster.`,
    ({ cluster, owner }) =>
      `${owner} 已无权使用计算集群 ${cluster}。请联系管理员共享该集群，或提交到其他集群。`,
  ],
  'pending.compute_full': [
    ({ cluster, limit }: Args<'cluster', 'limit'>) =>
      `Waiting for other tasks to finish: at most ${limit} tasks can be on compute cluster ${cluster} at once.`,
    ({ cluster, limit }) => `正在等待其他任务结束：计算集群 ${cluster} 上最多同时运行 ${limit} 个任务。`,
  ],
  'pending.no_supervisor': [
    'No node can supervise the job: all are unreachable, draining or low on disk space.',
    '没有节点可以监管该作业：所有节点均不可达、正在排空或磁盘空间不足。',
  ],
  'task.placed_remotely': [
    ({ id, cluster, node, attempt }: Args<'id' | 'cluster' | 'node', 'attempt'>) =>
      `${id} was placed on compute cluster ${cluster}, supervised by ${node} (attempt ${attempt})`,
    ({ id, cluster, node, attempt }) =>
      `${id} 已调度到计算集群 ${cluster}，由 ${node} 监管（第 ${attempt} 次尝试）`,
  ],
  'task.adopted': [
    ({ id, node }: Args<'id' | 'node'>) => `${id} is now supervised by ${node}`,
    ({ id, node }) => `${id} 现由 ${node} 监管`,
  ],
})
