import { texts } from './language.ts'

export const t = texts({
  metrics: ['Metrics', '指标'],
  results: ['Results', '结果'],
  search: ['Search by name', '按名称搜索'],
  noMatch: ['No matching names', '没有匹配的名称'],
  noMetrics: ['No metrics logged. Add this to your training code:', '没有记录指标。请在训练代码中添加：'],
  partial: [
    'These runs have too many parameters and metrics to load at once. Search to find other metrics.',
    '这些运行的参数和指标过多，无法一次加载。搜索可查找其他指标。',
  ],
  smoothing: ['Smoothing', '平滑'],
  log: ['Log scale', '对数刻度'],
  x: ['X axis', '横轴'],
  defaultAxis: ['Default', '默认'],
  unplotted: [
    (count: number, key: string) =>
      `${count} ${count === 1 ? 'curve is' : 'curves are'} hidden: ${key} was not logged at the same steps.`,
    (count, key) => `已隐藏 ${count} 条曲线：相同的步数上没有记录 ${key}。`,
  ],
  values: ['Single values', '单个值'],
  group: ['Group by', '分组依据'],
  noGroup: ['None', '无'],
  groupHint: [
    'Lines show the mean, and bands the minimum and maximum.',
    '曲线表示平均值，色带表示最小值和最大值。',
  ],
  zoomHint: [
    'Point at a curve to see its value. Drag across a chart to zoom.',
    '指向曲线可查看数值。在图表上拖动可放大。',
  ],
  resetZoom: ['Reset zoom', '重置缩放'],
  fullScreen: ['Show in full screen', '全屏显示'],
  csv: ['Download the plotted points as CSV', '将图中的数据点下载为 CSV'],
  png: ['Download as PNG', '下载为 PNG'],
  notFinite: ['Triangles mark NaN and infinite values.', '三角形标记 NaN 和无穷值。'],
  parallel: ['Parallel coordinates', '平行坐标'],
  chooseAxes: ['Choose axes', '选择坐标轴'],
  brushHint: [
    'Drag along an axis to select runs. Click the axis to clear the selection.',
    '沿坐标轴拖动可选择运行，点击坐标轴可清除选择。',
  ],
  missing: ['no value', '无值'],
  scatter: ['Scatter plot', '散点图'],
})

export const sections = texts({
  charts: ['Charts', '图表'],
  media: ['Media', '媒体'],
  tables: ['Tables', '表格'],
  histograms: ['Histograms', '直方图'],
  system: ['System', '系统'],
})

export const axes = texts({
  step: ['Step', '步数'],
  elapsed: ['Elapsed time', '运行时间'],
  time: ['Clock time', '时钟时间'],
})
export const units = texts({
  seconds: ['seconds', '秒'],
  minutes: ['minutes', '分钟'],
  hours: ['hours', '小时'],
})
