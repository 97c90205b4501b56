import { count } from '../ui/format.ts'
import { texts } from './language.ts'

/** The form of a new experiment. */
export const t = texts({
  newExperiment: ['New experiment', '新建实验'],
  experiments: ['Experiments', '实验'],
  demo: ['Load demo', '载入演示'],
  draft: ['Restored your unsubmitted draft.', '已恢复您未提交的草稿。'],
  discardDraft: ['Discard draft', '丢弃草稿'],
  undo: ['Undo', '撤销'],
  unreadable: [
    'The YAML has a syntax error. Fix it to continue using the form.',
    'YAML 存在语法错误，修正后才能继续使用表单。',
  ],
  line: [(number: number) => `line ${number}`, (number) => `第 ${number} 行`],
  resources: ['Resources', '资源'],
  submitted: [(name: string) => `Submitted ${name}`, (name) => `已提交 ${name}`],

  ownRoles: [
    (roles: string) =>
      `This spec defines roles (${roles}). Edit their images, commands and resources in the YAML.`,
    (roles) => `此规格定义了角色（${roles}）。请在 YAML 中编辑它们的镜像、命令和资源。`,
  ],
  type: ['Type', '类型'],
  image: ['Image', '镜像'],
  imageOfEnvironment: ['From the environment', '由环境提供'],
  entrypoint: ['Entrypoint', '入口程序'],
  entrypointHint: [
    'Replaces the one of the image. Enter [] for none.',
    '替换镜像的入口程序。输入 [] 表示不使用。',
  ],
  workdir: ['Working directory', '工作目录'],
  workdirHint: [
    'Default: /code, or the WORKDIR of the image if there is no code.',
    '默认为 /code；没有代码时为镜像的 WORKDIR。',
  ],
  command: ['Command', '命令'],
  commandHint: [
    'Runs with bash (or sh) in /code, and stops at the first failing line. Files written to /code or /output are saved as artifacts.',
    '由 bash（或 sh）在 /code 中运行，遇到第一个失败的行即停止。写入 /code 或 /output 的文件会保存为产物。',
  ],

  mounts: ['Host paths', '宿主机路径'],
  mountsHint: [
    'You can add a subdirectory to the path. A relative target is below /code.',
    '可在路径后追加子目录。相对的目标路径位于 /code 之下。',
  ],

  resumeFrom: ['Experiment to continue', '要接续的实验'],
  resumeHint: [
    'Starts with a writable copy of its outputs, once it has ended. Your script must load its checkpoint.',
    '在其结束后，以其输出的可写副本启动。您的脚本须自行加载检查点。',
  ],
  inputs: ['Inputs', '输入'],
  inputsHint: [
    'The outputs of earlier experiments, read-only. You can add a path to the name.',
    '以只读方式挂载先前实验的输出。可在名称后追加路径。',
  ],
  downloads: ['Files to download', '要下载的文件'],
  downloadsHint: [
    'Fetched once and mounted read-only. One `URL` or `URL -> TARGET` per line. The default target is /code/NAME.',
    '仅获取一次，并以只读方式挂载。每行一个 `URL` 或 `URL -> TARGET`。默认挂载到 /code/NAME。',
  ],
  syncInterval: ['Sync interval', '同步间隔'],
  syncIntervalHint: [
    'How often outputs are copied to a second node. Default: 10 minutes.',
    '将输出复制到第二个节点的间隔。默认为 10 分钟。',
  ],

  code: ['Code directory', '代码目录'],
  codeHint: [
    'Choose a directory, or drop it on this page. It is uploaded to /code when you submit. Files listed in .gitignore or .submarineignore, .env files and private keys are excluded.',
    '选择目录，或将其拖放到本页。提交时上传到 /code。不包含 .gitignore 或 .submarineignore 中的文件、.env 文件和私钥。',
  ],
  reading: [
    (files: number) => `Reading the directory: ${count(files, 'file')}`,
    (files) => `正在读取目录：${files} 个文件`,
  ],
  notRead: ['Could not read the directory', '无法读取目录'],
  dropOne: ['Drop a single directory.', '请拖放单个目录。'],
  outerRules: [
    'Only the ignore files inside this directory apply. List private files in .submarineignore.',
    '仅此目录内的忽略文件生效。请将私密文件列入 .submarineignore。',
  ],
  notUploaded: [(names: string) => `Excluded: ${names}`, (names) => `已排除：${names}`],
  ignoredData: [
    (names: string, others: number, rule: string) =>
      `Not uploaded (ignored): ${names}${others ? ` and ${others} more` : ''}. If needed, add a line such as "${rule}" to .submarineignore.`,
    (names, others, rule) =>
      `未上传（已忽略）：${names}${others ? ` 以及另外 ${others} 项` : ''}。如有需要，请在 .submarineignore 中添加一行，例如“${rule}”。`,
  ],
  choose: ['Choose directory', '选择目录'],
  folder: [
    (files: number, size: string, skipped: number) =>
      `: ${count(files, 'file')}, ${size}${skipped ? `, ${skipped} excluded` : ''}`,
    (files, size, skipped) => `：${files} 个文件，${size}${skipped ? `，已排除 ${skipped} 个` : ''}`,
  ],
  fileChanged: [
    (path: string) => `Cannot read ${path}. The file has changed since you chose the directory.`,
    (path) => `无法读取 ${path}。选择目录后该文件已被修改。`,
  ],
  fileChangedHint: ['Choose the directory again.', '请重新选择目录。'],
  notInDraft: ['A draft cannot store the directory.', '草稿无法保存目录。'],
  chooseAgain: [
    'Choose the directory again, or remove it to run without code.',
    '请重新选择目录，或将其移除以在没有代码的情况下运行。',
  ],
  uploadedBefore: ['Previous upload:', '之前已上传：'],
  none: ['none', '无'],
  noCode: ['Remove code', '移除代码'],
  files: [(files: number) => `${files} files`, (files) => `${files} 个文件`],

  env: ['Environment variables', '环境变量'],
  variable: [(at: number) => `Variable ${at}`, (at) => `变量 ${at}`],
  valueOf: [(at: number) => `Value of variable ${at}`, (at) => `变量 ${at} 的值`],
  value: ['value', '值'],
  removeVariable: [(at: number) => `Remove variable ${at}`, (at) => `移除变量 ${at}`],
  addVariable: ['Add variable', '添加变量'],

  nodes: ['Nodes', '节点数'],
  nodesHint: [
    'Number of workers or executors. The resources are for each.',
    'Worker 或 Executor 的数量。资源按每个计算。',
  ],
  cpuHint: ["Default: 1, or the GPUs' share of a node", '默认为 1，或按 GPU 占节点的比例分配'],
  memoryHint: ["Default: 1Gi, or the GPUs' share of a node", '默认为 1Gi，或按 GPU 占节点的比例分配'],
  changedRole: ['Role whose resources change', '要修改资源的角色'],
  gpus: ['GPUs', 'GPU'],
  gpuModel: ['GPU model', 'GPU 型号'],
  gpuMemory: ['GPU memory', '显存'],
  gpuMemoryHint: ['Minimum per GPU: 40Gi', '每个 GPU 的最小显存，例如 40Gi'],
  project: ['Project', '项目'],
  projectHint: [
    'Groups runs so that you can compare them. Created if it does not exist.',
    '用于归类和比较运行。不存在时会自动创建。',
  ],
  tensorboard: ['TensorBoard', 'TensorBoard'],
  onDemand: ['Start on demand', '按需启动'],
  withExperiment: ['Start with the experiment', '随实验启动'],
  after: ['Dependencies', '依赖的实验'],
  afterHint: ['Experiments that must succeed first.', '必须先成功完成的实验。'],
  array: ['Task array', '任务数组'],
  arrayHint: [
    '`1-8%2` runs eight tasks, two at a time. Each task gets its index in `$SUBMARINE_ARRAY_INDEX`.',
    '`1-8%2` 表示运行 8 个任务，最多同时运行 2 个。任务索引在 `$SUBMARINE_ARRAY_INDEX` 中。',
  ],
  retries: ['Retries', '重试次数'],
  retriesHint: ['Maximum number of retries for a failed task', '任务失败后的最大重试次数'],
  queue: ['Queue', '队列'],
  teamHint: [
    'Uses this team’s quota, and lets it see a job or endpoint. With none, your own team’s quota applies.',
    '使用该团队的配额，且该团队可以查看作业或服务端点。不选择时，计入你所在团队的配额。',
  ],
  noTeam: ['None', '无'],
  cluster: ['Compute cluster', '计算集群'],
  defaultCluster: ['Default', '默认'],
  defaultQueue: ['Default', '默认队列'],
  priority: ['Priority', '优先级'],
  priorityHint: ['Experiments with higher priority start first', '优先级高的先运行'],
  queueDefault: ['Queue default', '队列默认值'],
  replicas: ['Replicas', '副本数'],
  replicasHint: ['Number of tasks that start together', '同时启动的任务数'],
  timeout: ['Time limit', '时限'],
  timeoutHint: ['Maximum run time: 12h, 30m', '最长运行时间，例如 12h、30m'],
  restart: ['Restart policy', '重启策略'],
  restartNever: ['Never', '从不'],
  restartOnFailure: ['On failure', '失败时'],
  restartAlways: ['Always', '总是'],
  tags: ['Tags', '标签'],
  tagsHint: ['Separated by commas', '以逗号分隔'],

  submit: ['Submit', '提交'],
  check: ['Validate', '校验'],
  uploading: ['Uploading code…', '正在上传代码…'],
  submitting: ['Submitting…', '正在提交…'],
  pick: ['Add…', '添加…'],
  sourceOf: [(list: string, at: number) => `${list} ${at}`, (list, at) => `${list}第 ${at} 项`],
  targetOf: [(source: string) => `Mount path of ${source}`, (source) => `${source} 的挂载路径`],
  defaultTarget: ['Default path', '默认路径'],
  ro: ['Read-only', '只读'],
  rw: ['Writable', '可写'],
  volumes: ['Volumes', '存储卷'],
  models: ['Models', '模型'],
  storagesHint: ['The tasks get your credentials for these.', '任务将获得您对这些存储的凭据。'],
  noGpu: ['None', '无'],
  anyModel: ['Any', '任意'],
  defaultImage: ['Default image', '默认镜像'],
  browse: ['Manage', '管理'],
  preview: ['What will be used', '将使用的配置'],
  packages: ['Packages', '软件包'],
  packagesOfCode: ['Those that the code lists', '代码中列出的软件包'],
  noPackages: ['Only those of the image', '仅镜像自带的软件包'],
  imageOfNode: ['The default of the node', '节点的默认镜像'],
  sameVersions: ['Use the same image and package versions', '使用相同的镜像和软件包版本'],
  continueFrom: [(name: string) => `Continue from the files of ${name}`, (name) => `从 ${name} 的文件继续`],
  otherAuthor: [
    (name: string) =>
      `${name} wrote this experiment, and it will run as you. Read it first. Its secrets, volumes, host paths and storages were not copied.`,
    (name) =>
      `此实验由 ${name} 编写，将以您的身份运行，请先检查。其机密、存储卷、宿主机路径和外部存储未被复制。`,
  ],
})

/** The types of experiment that the form offers. */
export const typeNames = texts({
  script: ['Script', '脚本'],
  'distributed-pytorch': ['PyTorch', 'PyTorch'],
  'distributed-tf': ['TensorFlow', 'TensorFlow'],
  mpi: ['MPI', 'MPI'],
  spark: ['Spark', 'Spark'],
  sql: ['SQL', 'SQL'],
})

export const typeHints = texts({
  'distributed-pytorch': [
    'Distributed training. `torchrun train.py` needs no further options, and other commands get `RANK` and `WORLD_SIZE`.',
    '分布式训练。`torchrun train.py` 无需其他选项，其他命令会获得 `RANK` 和 `WORLD_SIZE`。',
  ],
  'distributed-tf': [
    'Distributed training with `TF_CONFIG`. To add parameter servers, define the role `ps` in the YAML.',
    '使用 `TF_CONFIG` 的分布式训练。如需参数服务器，请在 YAML 中定义 `ps` 角色。',
  ],
  mpi: ['Start your program with `mpirun`.', '请使用 `mpirun` 启动程序。'],
  spark: [
    'Start your program with `spark-submit`. On one node, Spark runs in local mode.',
    '请使用 `spark-submit` 启动程序。只有一个节点时，Spark 以本地模式运行。',
  ],
})

/** Names of the experiment templates. */
export const templateNames = texts({
  training: ['Single-GPU training', '单 GPU 训练'],
  distributed: ['Multi-GPU training', '多 GPU 训练'],
  sweep: ['Several seeds', '多个随机种子'],
})
export const templateHints = texts({
  training: ['Run your script on one GPU.', '在一个 GPU 上运行您的脚本。'],
  distributed: [
    'Use torchrun to start one process per GPU on a single node.',
    '使用 torchrun 在单个节点上为每个 GPU 启动一个进程。',
  ],
  sweep: ['Run your script eight times with different seeds.', '使用不同的随机种子运行脚本八次。'],
})
