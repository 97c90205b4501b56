import { beforeAll, expect, test, vi } from 'vitest'
import { message } from '../../contract/messages/cluster.ts'
import { loadClusterMessages, localized } from './localized.ts'

vi.mock(import('./language.ts'), async (original) => ({ ...(await original()), language: 'zh' as const }))
beforeAll(loadClusterMessages)

const nodes = [
  message('fit.node', {
    name: 'a',
    causes: [message('fit.short', { kind: 'cpu', requested: 2, left: 1, total: false })],
  }),
  message('fit.node', { name: 'b', causes: [message('fit.unreachable')] }),
]
const ahead = message('held.ahead', { name: message('workload.hidden', { owner: 'ana' }), at: null })

test.each([
  [
    message('workload.state', { name: 'unet', state: 'Failed', cause: message('exit.code', { code: 1 }) }),
    'unet 失败：退出码 1。详情请查看日志。',
  ],
  [
    message('resource.deleted', { who: 'admin', kind: 'secret', id: 'admin/key' }),
    'admin 删除了机密 admin/key',
  ],
  [
    message('node.cordoned', { who: 'admin', name: 'host-3', note: 'New disk: 4 TB' }),
    'admin 停止了 host-3 的调度：New disk: 4 TB',
  ],
  [message('node.returned', { name: 'sub-1', seconds: 75 }), 'sub-1 已恢复连接，中断了 1 分 15 秒'],
  [
    message('pending.gang', { tasks: 4, fit: 2, role: undefined, nodes, more: 0 }),
    '资源不足：4 个任务须同时启动，但只能容纳 2 个（a：申请 2 个 CPU，空闲 1 个 CPU；b：不可达）。',
  ],
  [
    message('pending.held', {
      targets: [ahead, message('held.reservation', { name: 'course' })],
      hint: true,
    }),
    '空闲资源已保留给 ana 的作业（排在前面）、预留 course。如果设置时限，此作业可通过回填提前运行。',
  ],
  [
    message('start.pulling', { image: 'torch:2', bytes: 2 ** 30, total: 6 * 2 ** 30 }),
    '正在拉取镜像 torch:2（1 GiB / 6 GiB）。',
  ],
])('shows the message $key in Chinese', (text, chinese) =>
  expect(localized({ message: 'English', text })).toBe(chinese),
)

test('the console falls back to English when it cannot translate a message', () => {
  for (const text of [undefined, { key: 'from.a_newer_agent' }, { key: 'image.imported' }])
    expect(localized({ message: 'English', text })).toBe('English')
})
