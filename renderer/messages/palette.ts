import { texts } from './language.ts'

/** The command palette and the list of shortcuts. */
export const t = texts({
  open: ['Search and commands', '搜索与命令'],
  search: ['Search', '搜索'],
  find: ['Find a page, node, experiment or action', '查找页面、节点、实验或操作'],
  found: [(number: number) => `${number} found`, (number) => `找到 ${number} 项`],
  nothing: [
    'No results. Try part of a name, or a verb such as “stop”.',
    '没有匹配项。请尝试名称的一部分，或“停止”之类的动词。',
  ],
  recent: ['Recently used', '最近使用'],

  page: ['Page', '页面'],
  action: ['Action', '操作'],
  look: ['Appearance', '外观'],

  stop: [(experiment: string) => `Stop ${experiment}…`, (experiment) => `停止 ${experiment}…`],
  delete: [(experiment: string) => `Delete ${experiment}…`, (experiment) => `删除 ${experiment}…`],
  clone: [(name: string) => `Edit and run again: ${name}`, (name) => `编辑并重新运行：${name}`],
  log: [(experiment: string) => `View log of ${experiment}`, (experiment) => `查看 ${experiment} 的日志`],
  part: [(of: string, part: string) => `${of}: ${part}`, (of, part) => `${of}：${part}`],
  change: [(node: string) => `Edit ${node}…`, (node) => `编辑 ${node}…`],
  drain: [(node: string) => `Drain ${node}…`, (node) => `排空 ${node}…`],
  theme: [(theme: string) => `Theme: ${theme}`, (theme) => `主题：${theme}`],
  density: [(density: string) => `Density: ${density}`, (density) => `密度：${density}`],
  language: [(language: string) => `Language: ${language}`, (language) => `语言：${language}`],

  copyPage: ['Copy page as Markdown', '将页面复制为 Markdown'],
  pageCopied: ['Page copied as Markdown', '已将页面复制为 Markdown'],
  pageNotCopied: ['Failed to copy the page', '无法复制页面'],
  shortcuts: ['Keyboard shortcuts', '键盘快捷键'],
  openPalette: ['Open search and commands', '打开搜索与命令'],
  showShortcuts: ['Show keyboard shortcuts', '显示键盘快捷键'],
  searchPage: ['Search this page', '在此页面中搜索'],
  closeOpen: ['Close dialog', '关闭对话框'],
  inTables: ['Move between table rows', '在表格的行之间移动'],
  inTabs: ['Move between tabs', '在标签页之间移动'],
  nextMatch: ['Go to the next or previous match in a log', '跳到日志中的下一处或上一处匹配'],
})
