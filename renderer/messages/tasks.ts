import { texts } from './language.ts'
import { transferText, transferTextZh } from '../../contract/messages/transfers.ts'

/** Text about tasks: placement, pending reasons and results. */
export const t = texts({
  tasks: ['Tasks', '任务'],
  task: ['Task', '任务'],
  transfer: [transferText, transferTextZh],
  progress: ['Progress', '进度'],
  rank: ['Rank', 'Rank'],
  runtime: ['Runtime', '运行时'],
  resources: ['Resources', '资源'],
  gpus: ['GPUs', 'GPU'],
  attempt: ['Attempt', '尝试'],
  exitCode: ['Exit code', '退出码'],
  duration: ['Duration', '时长'],
  lastKnownState: ['Showing the last known state', '显示的是最后已知状态'],
  unreachableSince: ['unreachable since {time}', '自 {time} 起不可达'],
  oom: ['Out of memory', '内存不足'],
  nearLimit: ['Near time limit', '即将达到时限'],
  limitAhead: [
    (time: string) =>
      `This job will be stopped at its time limit (${time}). Extend the limit if it needs more time.`,
    (time) => `此作业将在达到时限（${time}）时停止。如需更多时间，请延长时限。`,
  ],
  oomWhy: [
    'A process was killed for exceeding the memory limit (OOM). The results may be incomplete. Request more memory.',
    '有进程因超过内存限制（OOM）而被终止，结果可能不完整。请申请更多内存。',
  ],
  noIsolation: ['no isolation', '无隔离'],
  noIsolationWhy: [
    'Runs as a host process, with no isolation from other tasks or the host',
    '以宿主机进程运行，与其他任务和宿主机之间没有隔离',
  ],

  earlierAttempts: ['Previous attempts', '之前的尝试'],
  lastAttempts: [
    (shown: number, all: number) => `Previous attempts (last ${shown} of ${all})`,
    (shown, all) => `之前 ${all} 次尝试中的最后 ${shown} 次`,
  ],
  logOf: [(attempt: number) => `${attempt} (log)`, (attempt) => `${attempt}（日志）`],
  endReason: ['Reason', '结束原因'],
  ended: ['Ended', '结束时间'],

  pendingReason: ['Pending reason', '排队原因'],
  nodeReason: ['Reason per node', '各节点的原因'],
  heldBy: ['In use by', '占用者'],
  fits: [
    'This node has enough free resources. See the pending reason above.',
    '此节点资源充足，排队原因见上文。',
  ],
  of: ['{name} ({owner})', '{name}（{owner}）'],
  jobOf: [(owner: string) => `a job owned by ${owner}`, (owner) => `${owner} 的作业`],
  ofOwner: [(name: string, owner: string) => `${name} (${owner})`, (name, owner) => `${name}（${owner}）`],
  position: [
    (position: number, ahead: string) => `Queue position: ${position}${ahead && `, behind ${ahead}`}.`,
    (position, ahead) => `排队位置：第 ${position} 位${ahead && `，前面是 ${ahead}`}。`,
  ],
  expected: [(time: string) => `Estimated start: ${time}.`, (time) => `预计启动时间：${time}。`],
  guessed: [
    (time: string) => `Estimated start: ${time} (rough estimate).`,
    (time) => `预计启动时间：${time}（粗略估计）。`,
  ],

  succeeded: ['The command succeeded.', '命令执行成功。'],
  failedWith: [
    (code: number, advice: string) => `The command failed with exit code ${code}. ${advice}`,
    (code, advice) => `命令执行失败，退出码 ${code}。${advice}`,
  ],
  /** The end of the cluster's message about a failed build, which the console replaces with a link. */
  buildCommand: [
    (build: string) => ` For details, run \`submarine logs ${build}\`.`,
    (build) => `运行 \`submarine logs ${build}\` 查看详情。`,
  ],
  stallHint: ['Check its log, and stop it if it hangs.', '请查看日志，如果作业已卡住，请将其停止。'],
  viewBuildLog: ['View the build log', '查看构建日志'],
  seeLog: ['Check the log for details.', '详情请查看日志。'],
  nodeUnreachable: [
    'The node is unreachable. Showing the last known state.',
    '节点不可达，显示的是最后已知状态。',
  ],
  stopPending: [
    'The node is unreachable. The task will be stopped when the node reconnects.',
    '节点不可达，任务将在节点重新连接后停止。',
  ],
  stopping: ['Stopping: waiting for the command to exit.', '正在停止：等待命令退出。'],

  logBegins: ['Logs appear when the command starts.', '命令启动后才会有日志。'],
  readingLog: ['Loading log…', '正在加载日志…'],
  noOutput: ['No log output.', '没有日志输出。'],
  startOfLog: ['No earlier lines.', '没有更早的日志。'],
  noMatchingLines: ['No lines match the filter.', '没有符合筛选条件的行。'],
  interactiveLog: [
    'This experiment is interactive. Its output goes to the user’s terminal and is not saved.',
    '这是交互式实验，其输出显示在用户的终端中，不会保存。',
  ],
  attachHint: [
    (id: string) => `To attach to it, run: submarine attach ${id}`,
    (id) => `如需连接到该终端，请运行：submarine attach ${id}`,
  ],
  noOutputYet: ['No log output yet.', '暂无日志输出。'],
})

/** Troubleshooting hints by exit code. Code 128 + n means that signal n killed the process. */
export const exitAdvice: Readonly<Record<string, string | undefined>> = texts({
  125: [
    'The container could not be created. Check the image, mounts and runtime.',
    '无法创建容器：请检查镜像、挂载和运行时。',
  ],
  126: [
    'Check that the file is executable and has a valid shebang (#!) line.',
    '请检查文件是否可执行，以及 shebang（#!）行是否正确。',
  ],
  127: [
    'Check the spelling of the command, and that it is installed in the image.',
    '请检查拼写，并确认镜像中包含该程序。',
  ],
  132: [
    'Illegal instruction (SIGILL): the program may be built for a different CPU.',
    '非法指令（SIGILL）：程序可能是为其他 CPU 编译的。',
  ],
  134: ['The program aborted (SIGABRT).', '程序异常中止（SIGABRT）。'],
  137: [
    'SIGKILL usually means that the task ran out of memory (OOM).',
    'SIGKILL 通常表示任务内存不足（OOM）。',
  ],
  139: [
    'Segmentation fault (SIGSEGV): the program accessed invalid memory.',
    '段错误（SIGSEGV）：程序访问了无效内存。',
  ],
  143: [
    'A user or another process terminated the program (SIGTERM).',
    '程序被用户或其他进程终止（SIGTERM）。',
  ],
})
