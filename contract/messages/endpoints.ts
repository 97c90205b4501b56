import { templates } from './catalog.ts'
import type { Args } from './format.ts'

type OfRevision = Args<'name', 'revision'>

/** Events and reasons that concern endpoints and their replicas. */
export const endpoints = templates({
  'endpoint.is_stopped': ['The endpoint is stopped.', '端点已停止。'],
  'endpoint.is_starting': ['A replica is starting.', '副本正在启动。'],
  'endpoint.exited': ['The server exited with code 0.', '服务进程已退出（退出码 0）。'],
  'endpoint.not_created': [
    ({ cause }: Args<'cause'>) => `Failed to create a replica: ${cause}`,
    ({ cause }) => `无法创建副本：${cause}`,
  ],
  'endpoint.deployed': [
    ({ name, revision }: OfRevision) => `Endpoint ${name} is rolling out revision ${revision}.`,
    ({ name, revision }) => `端点 ${name} 正在发布修订版 ${revision}。`,
  ],
  'endpoint.rolled_out': [
    ({ name, revision }: OfRevision) => `Endpoint ${name} now serves revision ${revision}.`,
    ({ name, revision }) => `端点 ${name} 现由修订版 ${revision} 提供服务。`,
  ],
  'endpoint.failed': [
    ({ name, revision, cause }: OfRevision & Args<'cause'>) =>
      `A replica of endpoint ${name} (revision ${revision}) failed. ${cause}`,
    ({ name, revision, cause }) => `端点 ${name} 的副本（修订版 ${revision}）失败。${cause}`,
  ],
  'endpoint.update_failed': [
    ({ revision, stable, cause }: Args<'cause', 'revision' | 'stable'>) =>
      `Revision ${revision} failed, so revision ${stable} keeps serving. ${cause}`,
    ({ revision, stable, cause }) => `修订版 ${revision} 失败，继续由修订版 ${stable} 提供服务。${cause}`,
  ],
  'endpoint.prefetching': [
    ({ old, id, cause }: Args<'id' | 'cause', 'old'>) =>
      `${cause} Revision ${old} keeps serving while its node fetches the new files. For the progress, run \`submarine experiment why ${id}\`.`,
    ({ old, id, cause }) =>
      `${cause}节点获取新文件期间，继续由修订版 ${old} 提供服务。运行 \`submarine experiment why ${id}\` 可查看进度。`,
  ],
  'endpoint.yielded': [
    ({ name, waiter }: Args<'name' | 'waiter'>) =>
      `A replica of endpoint ${name} released its resources for ${waiter}.`,
    ({ name, waiter }) => `端点 ${name} 的一个副本已为 ${waiter} 释放资源。`,
  ],
  'replica.scaled_down': ['The endpoint no longer needs this replica.', '端点不再需要此副本。'],
})
