import { texts } from './language.ts'

/** Text of the Compare page. */
export const t = texts({
  compare: ['Compare experiments', '比较实验'],
  nothingYet: ['No experiments selected', '未选择实验'],
  howTo: [
    (most: number) => `Select 2 to ${most} experiments in the list, then click Compare.`,
    (most) => `请在列表中勾选 2 到 ${most} 个实验，然后点击“比较”。`,
  ],
  choose: ['Select experiments', '选择实验'],
  notFound: [(id: string) => `Experiment ${id} not found.`, (id) => `实验 ${id} 不存在。`],
  remove: [(name: string) => `Remove ${name}`, (name) => `移除 ${name}`],
  baseline: [(name: string) => `Use ${name} as baseline`, (name) => `将 ${name} 设为基准`],
  asBaseline: ['same', '相同'],
  toBaseline: ['Difference from baseline', '与基准的差值'],
  loading: ['experiments', '实验'],

  sideBySide: ['Comparison', '对比'],
  rows: ['Rows', '行'],
  differing: ['Differences only', '仅差异'],
  everything: ['All rows', '全部'],
  duration: ['Duration', '时长'],
  submitted: ['Submitted', '提交时间'],
  results: ['Results', '结果'],
  parameters: ['Parameters', '参数'],
  rest: ['Spec', '规格'],
  gpus: ['GPUs', 'GPU'],
  noParameters: [
    'No differences in command-line options, environment variables or name=value tags.',
    '命令行选项、环境变量和 name=value 标签均无差异。',
  ],
  sameSpec: ['No other differences.', '其他内容没有差异。'],
  notSet: ['not set', '未设置'],
  best: ['best', '最佳'],
  atStep: [(step: number) => `at step ${step}`, (step) => `第 ${step} 步`],
  last: [(value: string) => `last ${value}`, (value) => `最后 ${value}`],
  lowerWins: [
    (metric: string) => `Lower ${metric} is better (click to reverse)`,
    (metric) => `${metric} 越低越好：点击反转`,
  ],
  higherWins: [
    (metric: string) => `Higher ${metric} is better (click to reverse)`,
    (metric) => `${metric} 越高越好：点击反转`,
  ],

  metrics: ['Metrics', '指标'],
  noMetrics: ['No metrics logged.', '没有记录指标。'],
  readingMetrics: ['metrics', '指标'],
  along: ['X axis', '横轴'],
  firstTask: [
    'If several tasks log the same metric, only the first task is shown.',
    '多个任务记录同一指标时，显示第一个任务的数据。',
  ],
})

export const axes = texts({ step: ['Steps', '步数'], time: ['Time since start', '运行时间'] })
export const units = texts({
  seconds: ['seconds', '秒'],
  minutes: ['minutes', '分钟'],
  hours: ['hours', '小时'],
})
