import { formatBytes } from '../grammar/bytes.ts'
import { templates } from './catalog.ts'
import type { Args } from './format.ts'

/** The states of a suspension, why it has failed, and whether a node can suspend. */
export const suspension = templates({
  'task.suspended': [
    ({ id, cause }: Args<'id' | 'cause'>) => `${id} was suspended, and has released its GPU: ${cause}`,
    ({ id, cause }) => `${id} 已挂起并释放了 GPU：${cause}`,
  ],
  'task.restored': [
    ({ id }: Args<'id'>) => `${id} continues on its GPU after a suspension.`,
    ({ id }) => `${id} 已结束挂起，在原 GPU 上继续运行。`,
  ],
  'suspend.saving': [
    'Suspending: its GPU memory is being moved to the host.',
    '正在挂起：正将显存内容移至主机内存。',
  ],
  'suspend.idle': [
    'Suspended because it was idle. It has released its GPU, and its memory is retained for up to a day.',
    '因空闲而挂起。其内存最多保留一天，GPU 已释放。',
  ],
  'suspend.waiting': [
    ({ cause }: { cause: string | null }) =>
      `Suspended with its memory retained, and waiting for the same GPU.${cause ? ` ${cause}` : ''}`,
    ({ cause }) => `已挂起并保留内存，正在等待原来的 GPU。${cause ?? ''}`,
  ],
  'suspend.restoring': ['Resuming: its GPU memory is being restored.', '正在恢复：正在还原显存内容。'],
  'suspend.was_idle': ['It was idle.', '它处于空闲状态。'],
  'suspend.ended': [
    ({ reason, cause }: Args<'reason' | 'cause'>) => `${reason} Its memory was not retained: ${cause}`,
    ({ reason, cause }) => `${reason}其内存未能保留：${cause}`,
  ],
  'suspend.expired': ['it had been suspended for a day.', '挂起已满一天。'],
  'suspend.drained': ['its node is being drained.', '其节点正在排空。'],
  'suspend.memory_needed': ['pending work needed that memory.', '排队中的工作需要这部分内存。'],
  'suspend.other_gpu': [
    'its GPU was taken, so it starts on another.',
    '原 GPU 已被占用，可改在其他 GPU 上启动。',
  ],
  'suspend.no_memory': [
    ({ bytes }: Args<never, 'bytes'>) => `the node does not have ${formatBytes(bytes)} of memory to spare.`,
    ({ bytes }) => `节点没有 ${formatBytes(bytes)} 的富余内存。`,
  ],
  'suspend.failed': [
    ({ cause }: Args<'cause'>) => `the suspension failed (${cause}).`,
    ({ cause }) => `挂起失败（${cause}）。`,
  ],
  'suspend.node_lost': [
    ({ node }: Args<'node'>) => `${node} became unreachable while the task was suspended.`,
    ({ node }) => `任务挂起期间，${node} 变得不可达。`,
  ],
  'suspend.restarted': ['Restarted on request, without its variables.', '已按请求重启，变量未保留。'],
  'suspend.page_title': ['This session is suspended. Its variables are kept.', '会话已挂起，变量仍然保留。'],
  'suspend.page_resume': ['Resume', '恢复'],
  'suspend.page_restart': [
    'Restart on another GPU, and lose the variables',
    '在其他 GPU 上重启（变量将丢失）',
  ],
  'suspend.node_passed': [
    ({ driver }: Args<'driver'>) => `The node can suspend tasks: its test has passed with driver ${driver}.`,
    ({ driver }) => `该节点可以挂起任务：已在驱动 ${driver} 上通过测试。`,
  ],
  'suspend.node_failed': [
    ({ cause }: Args<'cause'>) =>
      `The node cannot suspend tasks, because its test has failed: ${cause}. A restart of the agent repeats the test.`,
    ({ cause }) => `该节点无法挂起任务，因为测试失败：${cause}。重启 Agent 会重新测试。`,
  ],
  'suspend.node_old_driver': [
    ({ driver, needed }: Args<'driver', 'needed'>) =>
      `The node cannot suspend tasks: that needs driver ${needed} or later, and it has ${driver}.`,
    ({ driver, needed }) => `该节点无法挂起任务：需要 ${needed} 或更新的驱动，当前为 ${driver}。`,
  ],
  'suspend.node_untested': [
    'The node does not suspend tasks yet. It tests that when one of its GPUs is free, and all nodes are upgraded.',
    '该节点暂不挂起任务。待有 GPU 空闲且所有节点完成升级后，它会进行测试。',
  ],
  'suspend.off': [
    'Tasks are not suspended, because the setting suspend is off.',
    '设置 suspend 已关闭，因此不会挂起任务。',
  ],
})
