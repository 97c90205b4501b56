import { texts } from './language.ts'

/** Tasks: where they run, why they wait, how they ended. */
export const t = texts({
  tasks: ['Tasks', '任务'],
  task: ['Task', '任务'],
  runtime: ['Runtime', '运行时'],
  resources: ['Resources', '资源'],
  gpus: ['GPUs', 'GPU'],
  attempt: ['Attempt', '尝试'],
  exitCode: ['Exit code', '退出码'],
  duration: ['Duration', '时长'],
  lastHeard: ['Its state is the last that was heard', '此状态为最后一次获知的状态'],
  unreachableSince: ['unreachable since {time}', '自 {time} 起不可达'],
  noIsolation: ['no isolation', '无隔离'],
  noIsolationWhy: [
    'A plain process: nothing keeps it from its neighbours or the host',
    '普通进程：与其他任务和主机之间没有隔离',
  ],

  earlierAttempts: ['Earlier attempts', '之前的尝试'],
  lastAttempts: [
    (shown: number, all: number) => `The last ${shown} of ${all} earlier attempts`,
    (shown, all) => `之前 ${all} 次尝试中的最后 ${shown} 次`,
  ],
  logOf: [(attempt: number) => `${attempt} (log)`, (attempt) => `${attempt}（日志）`],
  whyEnded: ['Why it ended', '结束原因'],
  ended: ['Ended', '结束时间'],

  whyWaits: ['Why it waits', '等待原因'],
  whyNotThere: ['Why not there', '无法在此运行的原因'],
  heldBy: ['Held by', '占用者'],
  fits: ['There is room for it; see above what it waits for.', '资源足够；等待原因见上文。'],
  of: ['{name} of {owner}', '{owner} 的 {name}'],
  workOf: [(owner: string) => `work of ${owner}`, (owner) => `${owner} 的任务`],
  ofOwner: [(name: string, owner: string) => `${name} of ${owner}`, (name, owner) => `${owner} 的 ${name}`],
  position: [
    (position: number, ahead: string) =>
      `It is number ${position} in the order${ahead && `, behind ${ahead}`}.`,
    (position, ahead) => `它在队列中排第 ${position} 位${ahead && `，前面是 ${ahead}`}。`,
  ],
  expected: [(time: string) => `Expected to start ${time}.`, (time) => `预计 ${time} 启动。`],
  guessed: [
    (time: string) => `Expected to start ${time}, a guess.`,
    (time) => `预计 ${time} 启动（仅为估计）。`,
  ],
  reasons: ['the reasons', '原因'],

  endedWell: ['The command ended well.', '命令正常结束。'],
  endedWith: [
    (code: number, advice: string) => `It ended with exit code ${code}. ${advice}`,
    (code, advice) => `它以退出码 ${code} 结束。${advice}`,
  ],
  seeLog: ['Its log may say why.', '日志中可能有原因。'],
  silent: [
    'Its node does not answer: what stands here is the last that was heard of it.',
    '其所在节点没有响应：此处为最后一次获知的情况。',
  ],
  askedSilent: [
    'Its node does not answer: the command is asked to end as soon as it does.',
    '其所在节点没有响应：恢复响应后会立即要求命令结束。',
  ],
  asked: ['Stopping: the command has been asked to end.', '正在停止：已要求命令结束。'],

  logBegins: ['The log begins when the command starts.', '命令启动后才会有日志。'],
  readingLog: ['Reading the log…', '正在读取日志…'],
  wroteNothing: ['It wrote nothing.', '它没有写入任何日志。'],
  logBeganHere: ['There is nothing before: the log begins here.', '前面没有更多内容：日志从这里开始。'],
  nothingYet: ['Nothing written yet.', '还没有写入日志。'],
})

/** What to look at first, by exit code; 128 + n says "killed by signal n", as shells and engines write it. */
export const exitAdvice: Readonly<Record<string, string | undefined>> = texts({
  125: [
    'The container could not be created: look at the image, the mounts and the runtime.',
    '无法创建容器：请检查镜像、挂载和运行时。',
  ],
  126: ['Check the file’s mode and its first line.', '请检查文件的权限和首行。'],
  127: ['Check the spelling, and that the image holds the program.', '请检查拼写，并确认镜像中包含该程序。'],
  132: [
    'The program used an instruction that this processor does not have.',
    '程序使用了此处理器不支持的指令。',
  ],
  134: ['The program gave up by itself.', '程序自行中止。'],
  137: ['A kill comes most often from running out of memory.', '进程被杀死通常是因为内存不足。'],
  139: ['The program touched memory that is not its own.', '程序访问了不属于它的内存。'],
  143: ['Somebody or something asked it to end.', '有人或其他程序要求它结束。'],
})
