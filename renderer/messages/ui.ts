import { texts } from './language.ts'

/** Text of the shared components in ui/. */
export const t = texts({
  attempt: [(number: number) => `Attempt ${number}`, (number) => `第 ${number} 次尝试`],
  help: ['Help', '帮助'],
  breadcrumb: ['Breadcrumb', '当前位置'],
  copied: [(what: string) => `${what} copied`, (what) => `已复制${what}`],
  code: ['code', '代码'],
  copy: [(what: string) => `Copy ${what}`, (what) => `复制${what}`],
  error: ['error details', '错误信息'],
  dismiss: ['Dismiss', '关闭提示'],
  notMeasured: ['no data', '暂无数据'],
  loading: ['Loading…', '正在加载…'],
  rowsShown: [(shown: number, all: number) => `${shown} of ${all}`, (shown, all) => `${shown} / ${all}`],
  select: [(name: string) => `Select ${name}`, (name) => `选择 ${name}`],
  selectAll: ['Select all', '全选'],
  showMore: [(rows: number) => `Show ${rows} more`, (rows) => `再显示 ${rows} 行`],
  manyCurves: [(count: number) => `${count} curves`, (count) => `${count} 条曲线`],
  step: ['step', '步'],

  file: ['File', '文件'],
  import: ['Import', '导入'],
  uploaded: ['Uploaded', '已上传'],
  storing: ['Uploaded. Replicating to a second node…', '已上传，正在复制到第二个节点…'],
  sentOf: [(part: string, whole: string) => `${part} of ${whole}`, (part, whole) => `${part} / ${whole}`],
  cancelUpload: ['Cancel upload', '取消上传'],
  uploadContinues: [
    'The upload continues if you close this dialog. The status bar shows its progress.',
    '关闭此对话框后上传仍会继续，状态栏会显示进度。',
  ],
  notImported: [(file: string) => `Failed to import ${file}`, (file) => `未能导入 ${file}`],

  log: ['Log', '日志'],
  logLines: ['Log lines', '日志内容'],
  logSearch: ['Search the log', '搜索日志'],
  search: ['Search', '搜索'],
  match: [(at: number, all: number) => `${at} of ${all}`, (at, all) => `第 ${at} 处，共 ${all} 处`],
  noMatch: ['no matches', '无匹配'],
  previousMatch: ['Previous match', '上一处'],
  nextMatch: ['Next match', '下一处'],
  lines: [(lines: string, one: boolean) => `${lines} ${one ? 'line' : 'lines'}`, (lines) => `${lines} 行`],
  noMatchShown: ['no matches in the loaded lines', '已加载的行中无匹配'],
  cut: [
    (lines: string) => `Only the newest ${lines} lines are shown and searched.`,
    (lines) => `仅显示和搜索最新的 ${lines} 行。`,
  ],
  cutEarlier: [
    (lines: string) => `${lines} earlier lines are shown and searched.`,
    (lines) => `显示和搜索较早的 ${lines} 行。`,
  ],
  earlierLines: ['Show earlier lines', '显示更早的日志'],
  newestLines: ['Show latest lines', '显示最新日志'],
  newLines: [
    (lines: number) => `${lines} new ${lines === 1 ? 'line' : 'lines'}`,
    (lines) => `${lines} 行新日志`,
  ],
  follow: ['Follow', '跟随最新'],
  showTimes: ['Show timestamps', '显示时间戳'],
  wrap: ['Wrap long lines', '自动换行'],
  downloadLog: ['Download full log', '下载完整日志'],
})

/** Names of run states and node states. */
export const states = texts({
  Accepted: ['Accepted', '已接受'],
  Queued: ['Queued', '排队中'],
  Starting: ['Starting', '启动中'],
  Running: ['Running', '运行中'],
  Saving: ['Saving', '保存中'],
  Succeeded: ['Succeeded', '成功'],
  Failed: ['Failed', '失败'],
  Stopped: ['Stopped', '已停止'],
  ready: ['Ready', '就绪'],
  suspect: ['Not responding', '无响应'],
  unreachable: ['Unreachable', '不可达'],
  unknown: ['Unknown', '未知'],
})
