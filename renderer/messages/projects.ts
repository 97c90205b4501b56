import { texts } from './language.ts'

export const t = texts({
  create: ['New project', '新建项目'],
  empty: ['No projects', '没有项目'],
  hint: [
    'A project groups runs with their parameters, metrics and files. MLflow calls it an experiment.',
    '项目是一组运行及其参数、指标和文件，相当于 MLflow 中的 experiment。',
  ],
  runs: ['Runs', '运行'],
  jobs: ['Jobs', '作业'],
  noJobs: ['This project has no jobs that you can read.', '此项目中没有你可以读取的作业。'],
  newestJobs: [
    (project: string) =>
      `These are the newest jobs. To see all, run: submarine experiment list --project ${project}`,
    (project) => `仅显示最新的作业。要查看全部，请运行：submarine experiment list --project ${project}`,
  ],
  offeredTo: [(user: string) => `Offered to ${user}`, (user) => `待 ${user} 接受转让`],
  lastRun: ['Last run', '最近运行'],
  archived: ['Archived', '已归档'],
  archive: ['Archived (accepts no new runs)', '已归档（不接受新的运行）'],
  notFound: [(name: string) => `Project ${name} not found.`, (name) => `项目 ${name} 不存在。`],
  notFoundHint: ['The project was deleted, or is not shared with you.', '该项目已被删除，或未与你共享。'],
})
