import { texts } from './language.ts'

export const t = texts({
  steps: ['Steps', '步骤'],
  buildLog: ['Log of installing the packages', '安装软件包的日志'],
  buildOf: [(name: string) => `Build: ${name}`, (name) => `构建：${name}`],
  built: ['Built. This is not the result of an experiment.', '构建完成。这不是实验的结果。'],
  taskLog: ['Show the log of the command', '显示命令的日志'],
  compareEarlier: ['Compare with earlier runs', '与先前的运行比较'],
  details: ['Details', '详情'],
})

export const stepNames = texts({
  packages: ['Install packages', '安装软件包'],
  queue: ['Wait for a node', '等待节点'],
  inputs: ['Fetch inputs', '获取输入'],
  run: ['Run', '运行'],
  save: ['Save outputs', '保存输出'],
})

export const stepStates = texts({
  todo: ['Not started', '未开始'],
  active: ['In progress', '进行中'],
  done: ['Done', '已完成'],
  failed: ['Failed', '失败'],
  stopped: ['Stopped', '已停止'],
})
