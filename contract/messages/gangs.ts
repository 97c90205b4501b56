import { templates } from './catalog.ts'
import type { Args } from './format.ts'

/** Why the tasks of a distributed experiment ended, or could not start. */
export const gangs = templates({
  'gang.failed_first': [
    ({ rank, task, node, cause }: Args<'task' | 'node' | 'cause', 'rank'>) =>
      `Rank ${rank} (${task} on ${node}) failed first: ${cause}`,
    ({ rank, task, node, cause }) => `Rank ${rank}（${node} 上的 ${task}）最先失败：${cause}`,
  ],
  'gang.completed': [
    ({ task }: Args<'task'>) => `Stopped because the experiment is complete: ${task} succeeded.`,
    ({ task }) => `${task} 已成功，实验已完成，因此停止。`,
  ],
  'gang.restarted': [
    'Starting again, because all ranks must run together.',
    '所有 rank 必须同时运行，因此重新启动。',
  ],
  'gang.port_taken': [
    ({ port }: Args<never, 'port'>) =>
      `Port ${port} is in use by another process on the node. Ports 18000–19999 must be free for distributed experiments.`,
    ({ port }) => `端口 ${port} 已被节点上的其他进程占用。分布式实验需要端口 18000–19999 保持空闲。`,
  ],
  'gang.unresolved': [
    ({ node, host, cause }: Args<'node' | 'host' | 'cause'>) =>
      `Cannot resolve ${host}, the address of node ${node} (${cause}). Ask an admin to fix DNS, or to set the node's --advertise to an IP address.`,
    ({ node, host, cause }) =>
      `无法解析节点 ${node} 的地址 ${host}（${cause}）。请联系管理员修复 DNS，或将该节点的 --advertise 设为 IP 地址。`,
  ],
})
