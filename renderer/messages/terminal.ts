import { texts } from './language.ts'

/** A shell in a running task. */
export const t = texts({
  terminal: ['Terminal', '终端'],
  ofTask: [(task: string) => `Terminal of ${task}`, (task) => `${task} 的终端`],
  task: ['Task', '任务'],
  opening: ['Opening a shell…', '正在打开终端…'],
  broken: ['The connection is broken; trying again…', '连接已断开，正在重试…'],
  ended: ['The shell has ended.', '终端已结束。'],
  endedWith: [
    (code: number) => `The shell has ended with code ${code}.`,
    (code) => `终端已结束，退出码 ${code}。`,
  ],
  again: ['Open another', '重新打开'],
  end: ['End the shell', '结束终端'],
  leave: ['Ctrl F6 leaves the terminal', '按 Ctrl F6 离开终端'],
  stays: ['It goes on while this page is open.', '只要此页面打开，终端会一直保留。'],
  nothingRuns: ['No task runs', '没有正在运行的任务'],
  onlyWhileRunning: ['A shell can be opened in a task while it is running.', '只能在任务运行期间打开终端。'],
  noContainer: ['This task has no container', '此任务没有容器'],
  noContainerHint: [
    'It runs as a plain process of its node, so there is nothing to open a shell in. On nodes with a Docker Engine tasks have containers.',
    '它作为节点上的普通进程运行，因此没有可以打开终端的容器。在装有 Docker Engine 的节点上，任务会在容器中运行。',
  ],
})
