import { texts } from './language.ts'

export const t = texts({
  create: ['New schedule', '新建定时计划'],
  empty: ['No schedules', '没有定时计划'],
  hint: ['Submit an experiment at recurring times.', '按固定时间重复提交实验。'],
  deleteEffect: ['Experiments that the schedule has submitted are not affected.', '已提交的实验不受影响。'],
  cron: ['Cron expression', 'Cron 表达式'],
  cronHint: ['Minute, hour, day of the month, month and day of the week.', '依次为分、时、日、月、星期。'],
  timeZone: ['Time zone', '时区'],
  overlap: ['Overlap policy', '重叠策略'],
  experiment: ['Experiment (YAML)', '实验（YAML）'],
  fromTemplate: ['Start from a template', '从模板开始'],
  experimentHint: [
    'A spec, a pipeline, a sweep or a template call. Only the owner can change it.',
    '实验配置、流水线、超参数搜索或模板调用。仅所有者可以更改。',
  ],
  invalidYaml: [
    'The experiment must be valid YAML of the form "field: value".',
    '实验必须是“字段: 值”形式的有效 YAML。',
  ],
  nextRun: ['Next run', '下次运行'],
  lastRuns: ['Last runs', '最近运行'],
  paused: ['Paused', '已暂停'],
  pause: ['Pause', '暂停'],
  resume: ['Resume', '恢复'],
  notSaved: [(id: string) => `Could not update ${id}`, (id) => `无法更新 ${id}`],
  submitted: ['Submitted', '已提交'],
  skipped: ['Skipped', '已跳过'],
  failed: ['Failed', '失败'],
})

export const overlapNames = texts({
  skip: ['Skip while the previous run is active', '上次运行未结束时跳过'],
  allow: ['Allow concurrent runs', '允许同时运行'],
  replace: ['Stop the previous run', '停止上次运行'],
})
