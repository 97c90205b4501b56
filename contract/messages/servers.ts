import { formatDuration } from '../grammar/duration.ts'
import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import { type Args, durationZh } from './format.ts'

type Probed = Args<'path' | 'result', 'seconds'>

/** Events and reasons that concern the ports and servers of tasks. */
export const servers = templates({
  'task.ready': [
    ({ id, port }: Args<'id', 'port'>) => `${id} is ready on port ${port}`,
    ({ id, port }) => `${id} 已在端口 ${port} 上就绪`,
  ],
  'task.unready': [
    ({ id, port }: Args<'id', 'port'>) => `${id} is no longer ready on port ${port}`,
    ({ id, port }) => `${id} 在端口 ${port} 上不再就绪`,
  ],
  'server.port_taken': [
    ({ port }: Args<never, 'port'>) =>
      `Port ${port} is in use by another process on the node. Choose another port, or omit it and listen on $PORT.`,
    ({ port }) => `端口 ${port} 已被节点上的其他进程占用。请改用其他端口，或不指定端口并监听 $PORT。`,
  ],
  'server.loading': [
    ({ bytes, seconds }: Args<never, 'bytes' | 'seconds'>) =>
      `The server is loading (${formatDuration(seconds)} so far${bytes ? `, at least ${formatBytes(bytes)} read` : ''}).`,
    ({ bytes, seconds }) =>
      `服务正在加载（已用时 ${durationZh(seconds)}${bytes ? `，已读取至少 ${formatBytes(bytes)}` : ''}）。`,
  ],
  'server.not_ready': [
    ({ path, port, seconds, result }: Probed & { port: number }) =>
      `The server was not ready within ${seconds} s (GET ${path}: ${result}). ` +
      (result === 'connection refused'
        ? `Check that it listens on port ${port} ($PORT), and on 0.0.0.0 rather than 127.0.0.1 in a container.`
        : 'Check the health path, or allow more time to start.'),
    ({ path, port, seconds, result }) =>
      `服务未在 ${seconds} 秒内就绪（GET ${path}：${result}）。` +
      (result === 'connection refused'
        ? `请确认它监听端口 ${port}（$PORT），且在容器中监听 0.0.0.0 而不是 127.0.0.1。`
        : '请检查健康检查路径，或延长启动时限。'),
  ],
  'server.unhealthy': [
    ({ path, seconds, result }: Probed) =>
      `The server failed its health check for ${seconds} s (GET ${path}: ${result}).`,
    ({ path, seconds, result }) => `服务的健康检查已持续失败 ${seconds} 秒（GET ${path}：${result}）。`,
  ],
  'audit.port_forward': [
    ({ task, port }: Args<'task', 'port'>) => `Forwarded port ${port} of ${task}`,
    ({ task, port }) => `转发了 ${task} 的端口 ${port}`,
  ],
})
