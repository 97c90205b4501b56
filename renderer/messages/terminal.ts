import { texts } from './language.ts'

/** Text of the Terminal tab. */
export const t = texts({
  terminal: ['Terminal', '终端'],
  ofTask: [(task: string) => `Terminal of ${task}`, (task) => `${task} 的终端`],
  task: ['Task', '任务'],
  opening: ['Opening a shell…', '正在打开终端…'],
  broken: ['Connection lost. Reconnecting…', '连接已断开，正在重新连接…'],
  ended: ['The shell exited.', 'Shell 已退出。'],
  endedWith: [
    (code: number) => `The shell exited with code ${code}.`,
    (code) => `Shell 已退出，退出码 ${code}。`,
  ],
  again: ['Open new shell', '打开新 Shell'],
  end: ['Close shell', '关闭 Shell'],
  leave: ['Press Ctrl+F6 to move focus out of the terminal', '按 Ctrl+F6 将焦点移出终端'],
  connected: [
    'Connected. The shell stays open until you close this page.',
    '已连接。关闭此页面前，Shell 会保持打开。',
  ],
  noRunningTasks: ['No running tasks', '没有正在运行的任务'],
  onlyWhileRunning: ['You can open a shell only in a running task.', '只能在任务运行期间打开终端。'],
  noContainer: ['This task has no container', '此任务没有容器'],
  noContainerHint: [
    'The task runs as a host process. Shells are available only for tasks that run in Docker containers.',
    '该任务以宿主机进程运行。只有在 Docker 容器中运行的任务才能打开终端。',
  ],
})
