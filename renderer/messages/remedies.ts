import { texts } from './language.ts'

/** The buttons below a failure, which open the form for running an experiment again. */
export const t = texts({
  addPackages: [(names: string) => `Add ${names}…`, (names) => `添加 ${names}…`],
  useDate: [(date: string) => `Use the packages of ${date}…`, (date) => `使用 ${date} 的软件包…`],
  requestGpu: ['Request a GPU…', '申请 GPU…'],
  doubleMemory: ['Double the memory…', '内存加倍…'],
  enterToken: [
    'and enter your token under “More options”. Also check the spelling',
    '并在“更多选项”中填写您的令牌，同时检查拼写',
  ],
})

/** The field that does what each option of the CLI does. */
export const fieldNames = texts({
  image: ['Image', '镜像'],
  environment: ['Environment', '环境'],
  with: ['Additional packages', '额外的软件包'],
  code: ['Code source', '代码来源'],
  cpu: ['CPU', 'CPU'],
  memory: ['Memory', '内存'],
  gpu: ['GPUs', 'GPU'],
  'gpu-memory': ['GPU memory', '显存'],
  'as-of': ['Package date', '软件包日期'],
  runtime: ['Runtime', '运行时'],
  script: ['Script', '脚本'],
  task: ['Task', '任务类型'],
  team: ['Team', '团队'],
  'base-model': ['Base model', '基础模型'],
  'trust-remote-code': ['Remote code', '远程代码'],
})
