import { texts } from './language.ts'

export const t = texts({
  create: ['New project', '新建项目'],
  empty: ['No projects', '没有项目'],
  hint: [
    'A project groups runs with their parameters, metrics and files. MLflow calls it an experiment.',
    '项目是一组运行及其参数、指标和文件，相当于 MLflow 中的 experiment。',
  ],
  runs: ['Runs', '运行'],
  lastRun: ['Last run', '最近运行'],
  archived: ['Archived', '已归档'],
  archive: ['Archived (accepts no new runs)', '已归档（不接受新的运行）'],
  notFound: [(name: string) => `Project ${name} not found.`, (name) => `项目 ${name} 不存在。`],
  notFoundHint: ['The project was deleted, or is not shared with you.', '该项目已被删除，或未与你共享。'],
})
