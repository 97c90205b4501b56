import { expect, test, vi } from 'vitest'
import { spoken } from './spoken.ts'

vi.mock(import('./language.ts'), async (original) => ({ ...(await original()), language: 'zh' as const }))

test.each([
  ['penguins is Running', 'penguins 运行中'],
  [
    'unet is Failed: It ended with exit code 1; its log may say why.',
    'unet 失败：它以退出码 1 结束；日志中可能有原因。',
  ],
  ['admin deleted the secret admin/key', 'admin 删除了机密 admin/key'],
  ['host-3 takes nothing new, says admin: New disk: 4 TB', 'host-3 不再接受新任务（admin：New disk: 4 TB）'],
  ['admin shared penguins with user ana (read)', 'admin 将 penguins 共享给 ana（查看）'],
  ['gpu-box leads now, before it sub-1', 'gpu-box 现在是 Leader，之前是 sub-1'],
  [
    'its 4 tasks start together, and there is room for 2 (a: 2 cores asked, 1 core free; b: is unreachable)',
    '它的 4 个任务须同时启动，而资源只够 2 个（a：需要 2 核，空闲 1 核；b：不可达）',
  ],
  ['sub-1 answers again, after 1m 15s', 'sub-1 恢复响应，中断了 1 分15 秒'],
  ['admin changed the description and the tags of unet', 'admin 修改了 unet 的描述和标签'],
  [
    'sub-1 and sub-3 cannot be reached: no further voter may fail, or nothing can be changed until 2 of the 3 voters run.',
    '无法连接 sub-1 和 sub-3：不能再有投票节点失效，否则在 3 个投票节点中有 2 个运行之前，集群无法进行任何更改。',
  ],
  [
    'an admin could let a and b take work again: `submarine node uncordon a`',
    '管理员可以让 a 和 b 重新接受任务：`submarine node uncordon a`',
  ],
  ['no answer comes from a; see to it', 'a 没有响应，请检查'],
  ['2 cores asked, 1 core free', '需要 2 核，空闲 1 核'],
  [
    'bert waits: no node has room (a: 1 A100 GPU asked, 0 A100 GPUs there; b: 2 cores asked, 1 core free)',
    'bert 正在等待：没有节点有足够的资源（a：需要 1 个 A100 GPU，该节点有 0 个 A100 GPU；b：需要 2 核，空闲 1 核）',
  ],
  [
    'the free room is kept for work of ana, which is ahead and the reservation course; with a time limit it could run until then',
    '空闲资源已留给排在前面的 ana 的任务和预留 course；如果设置时限，它可以在此之前运行',
  ],
  ['this node is getting the image torch:2: 1.2 GiB of 6 GiB', '此节点正在获取镜像 torch:2：1.2 GiB / 6 GiB'],
  [
    "GPU 3 (A100, GPU-1): it fell off the bus (Xid 79 in the kernel's log); load the driver anew, restart the host, or reset it and say so there: echo 'submarine: reset 0000:3b:00' > /dev/kmsg.",
    "GPU 3 (A100, GPU-1)：它已从总线上脱落（内核日志中的 Xid 79）；请重新加载驱动、重启主机，或重置它后在那里写明：echo 'submarine: reset 0000:3b:00' > /dev/kmsg。",
  ],
])('%s', (english, chinese) => expect(spoken(english)).toBe(chinese))

test('what has no known form stays as it was said', () => {
  expect(spoken('GPU 3 fell off the bus')).toBe('GPU 3 fell off the bus')
})
