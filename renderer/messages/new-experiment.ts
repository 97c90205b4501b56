import { count } from '../ui/format.ts'
import { texts } from './language.ts'

/** The form of a new experiment. */
export const t = texts({
  newExperiment: ['New experiment', '新建实验'],
  experiments: ['Experiments', '实验'],
  demo: ['Demo', '演示'],
  draft: ['This is what you wrote before and did not submit.', '这是您之前填写但尚未提交的内容。'],
  startAnew: ['Start anew', '重新开始'],
  undo: ['Undo', '撤销'],
  unreadable: [
    'The spec beside this form cannot be read yet. Mend it there, and the form follows.',
    '旁边的规格暂时无法读取。请在那里修正，表单随后会同步。',
  ],
  line: [(number: number) => `line ${number}`, (number) => `第 ${number} 行`],
  resources: ['Resources', '资源'],
  submitted: [(name: string) => `Submitted ${name}`, (name) => `已提交 ${name}`],

  nameHint: ['Letters, digits, “.”, “_” and “-”.', '字母、数字、“.”、“_”和“-”。'],
  ownRoles: [
    (roles: string) =>
      `This spec has roles of its own (${roles}): their images, commands and resources are kept as they are.`,
    (roles) => `此规格自带角色（${roles}）：它们的镜像、命令和资源保持不变。`,
  ],
  image: ['Image', '镜像'],
  imageHint: ['Left empty, the cluster’s default image is used.', '留空则使用集群的默认镜像。'],
  command: ['Command', '命令'],
  commandHint: [
    'Run by sh in /code. What it writes to $SUBMARINE_OUTPUT (/output) is kept as artifacts.',
    '由 sh 在 /code 中运行。写入 $SUBMARINE_OUTPUT（/output）的内容会保存为产物。',
  ],

  code: ['Code folder', '代码目录'],
  codeHint: [
    'Uploaded to /code when you submit. Files in .gitignore or .submarineignore, .env files and private keys are left out.',
    '提交时上传到 /code。不包含 .gitignore 或 .submarineignore 中的文件、.env 文件和私钥。',
  ],
  notUploaded: [(names: string) => `Not uploaded: ${names}`, (names) => `不会上传：${names}`],
  choose: ['Choose folder', '选择目录'],
  folder: [
    (files: number, size: string, skipped: number) =>
      `: ${count(files, 'file')}, ${size}${skipped ? `, ${skipped} left out` : ''}`,
    (files, size, skipped) => `：${files} 个文件，${size}${skipped ? `，略过 ${skipped} 个` : ''}`,
  ],
  uploadedBefore: ['Uploaded before:', '之前已上传：'],
  none: ['none', '无'],
  noCode: ['Take no code', '不带代码'],
  files: [(files: number) => `${files} files`, (files) => `${files} 个文件`],

  env: ['Environment variables', '环境变量'],
  variable: [(at: number) => `Variable ${at}`, (at) => `变量 ${at}`],
  valueOf: [(at: number) => `Value of variable ${at}`, (at) => `变量 ${at} 的值`],
  value: ['value', '值'],
  removeVariable: [(at: number) => `Remove variable ${at}`, (at) => `移除变量 ${at}`],
  addVariable: ['Add variable', '添加变量'],

  cores: ['Cores: 4, 0.5, 500m', '核数：4、0.5、500m'],
  memoryHint: ['8Gi, 512Mi', '例如 8Gi、512Mi'],
  gpus: ['GPUs', 'GPU'],
  wholeCards: ['Whole cards', '整卡数量'],
  gpuModel: ['GPU model', 'GPU 型号'],
  gpuModelHint: ['Part of its name: A100', '名称的一部分，例如 A100'],
  gpuMemory: ['GPU memory', '显存'],
  gpuMemoryHint: ['At least, on each: 40Gi', '每张卡至少，例如 40Gi'],
  more: ['More', '更多'],
  moreHint: [
    'replicas, sweep, retries, restart, queue, priority',
    '副本数、参数扫描、重试、重新启动、队列、优先级',
  ],
  array: ['Sweep', '参数扫描'],
  arrayHint: [
    '`1-8%2`: eight tasks, two at once. Each finds its number in `$SUBMARINE_ARRAY_INDEX`.',
    '`1-8%2`：8 个任务，同时运行 2 个。每个任务的编号在 `$SUBMARINE_ARRAY_INDEX` 中。',
  ],
  retries: ['Retries', '重试次数'],
  retriesHint: ['How often a failed task is tried again', '任务失败后重试的次数'],
  queue: ['Queue', '队列'],
  queueHint: ['Where it waits for its turn', '在哪个队列中等待'],
  usualQueue: ['The usual one', '默认队列'],
  priority: ['Priority', '优先级'],
  priorityHint: ['Higher goes first', '优先级高的先运行'],
  ofQueue: ['As its queue has it', '按队列设置'],
  replicas: ['Replicas', '副本数'],
  replicasHint: ['Tasks that start together', '同时启动的任务数'],
  timeout: ['Time limit', '时间上限'],
  timeoutHint: ['Stopped after: 12h, 30 mins', '超过后停止，例如 12h、30 mins'],
  restart: ['When it has ended', '结束之后'],
  stayEnded: ['Nothing', '不重启'],
  startAfterFailure: ['Start it again if it failed', '失败时重新启动'],
  startAlways: ['Always start it again', '总是重新启动'],
  tags: ['Tags', '标签'],
  tagsHint: ['Separated by commas', '以逗号分隔'],

  submit: ['Submit', '提交'],
  check: ['Check', '检查'],
  uploading: ['Uploading code…', '正在上传代码…'],
  submitting: ['Submitting…', '正在提交…'],
})

/** What one can begin a new experiment from. */
export const templateNames = texts({
  training: ['Training on one GPU', '单 GPU 训练'],
  distributed: ['Training on several GPUs', '多 GPU 训练'],
  sweep: ['Sweep over parameters', '参数扫描'],
})
export const templateHints = texts({
  training: ['Your script and its folder on one card.', '在一张卡上运行您的脚本及其目录。'],
  distributed: [
    'torchrun starts it once for each card of one host.',
    '由 torchrun 在一台主机的每张卡上各启动一个进程。',
  ],
  sweep: [
    'The same script eight times, each with a seed of its own.',
    '同一脚本运行八次，每次使用不同的随机种子。',
  ],
})
