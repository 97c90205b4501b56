import { texts } from './language.ts'

/** Text of the Compare page. */
export const t = texts({
  compare: ['Compare experiments', '比较实验'],
  compareRuns: ['Compare runs', '比较运行'],
  nothingYet: ['Nothing to compare', '没有可比较的内容'],
  howTo: [
    (most: number) =>
      `Select runs in a project, or 2 to ${most} experiments in the list, then click Compare.`,
    (most) => `请在项目中勾选运行，或在列表中勾选 2 到 ${most} 个实验，然后点击“比较”。`,
  ],
  choose: ['Select experiments', '选择实验'],
  notFound: [(id: string) => `Experiment ${id} not found.`, (id) => `实验 ${id} 不存在。`],
  runNotFound: [(id: string) => `Run ${id} not found.`, (id) => `运行 ${id} 不存在。`],
  notFoundHint: ['It was deleted, or is not shared with you.', '它已被删除，或未与你共享。'],
  remove: [(name: string) => `Remove ${name}`, (name) => `移除 ${name}`],
  baseline: [(name: string) => `Use ${name} as baseline`, (name) => `将 ${name} 设为基准`],
  asBaseline: ['same', '相同'],
  toBaseline: ['Difference from baseline', '与基准的差值'],

  sideBySide: ['Comparison', '对比'],
  rows: ['Rows', '行'],
  differing: ['Differences only', '仅差异'],
  everything: ['All rows', '全部'],
  duration: ['Duration', '时长'],
  started: ['Started', '开始时间'],
  results: ['Best values', '最佳值'],
  parameters: ['Parameters', '参数'],
  rest: ['Spec', '规格'],
  noParameters: ['No parameters differ.', '参数没有差异。'],
  sameSpec: ['No other differences.', '其他内容没有差异。'],
  notSet: ['not set', '未设置'],
  best: ['best', '最佳'],
  last: [(value: string) => `last ${value}`, (value) => `最后 ${value}`],
  lowerWins: [
    (metric: string) => `Lower ${metric} is better (click to reverse)`,
    (metric) => `${metric} 越低越好：点击反转`,
  ],
  higherWins: [
    (metric: string) => `Higher ${metric} is better (click to reverse)`,
    (metric) => `${metric} 越高越好：点击反转`,
  ],
  moreMetrics: [
    (count: number) => `Use Search metrics to see ${count} more metrics.`,
    (count) => `使用“搜索指标”可查看其余 ${count} 个指标。`,
  ],
})
