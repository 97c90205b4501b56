/** The text of the menus, the dialogs and the find bar, in English and Chinese. Electron's own labels are only in English. */
const texts = {
  cluster: ['Cluster', '集群'],
  connections: ['Connections…', '连接…'],
  quit: ['Quit', '退出'],
  editMenu: ['Edit', '编辑'],
  undo: ['Undo', '撤销'],
  redo: ['Redo', '重做'],
  cut: ['Cut', '剪切'],
  copy: ['Copy', '复制'],
  paste: ['Paste', '粘贴'],
  selectAll: ['Select all', '全选'],
  find: ['Find…', '查找…'],
  previous: ['Previous match', '上一个'],
  next: ['Next match', '下一个'],
  view: ['View', '视图'],
  back: ['Back', '后退'],
  forward: ['Forward', '前进'],
  reload: ['Reload', '重新加载'],
  resetZoom: ['Actual size', '实际大小'],
  zoomIn: ['Zoom in', '放大'],
  zoomOut: ['Zoom out', '缩小'],
  togglefullscreen: ['Full screen', '全屏'],
  windowMenu: ['Window', '窗口'],
  minimize: ['Minimize', '最小化'],
  close: ['Close', '关闭'],
  help: ['Help', '帮助'],
  saveDiagnostics: ['Save diagnostics…', '保存诊断信息…'],
  openLink: ['Open link', '打开链接'],
  copyLink: ['Copy link address', '复制链接地址'],
  copyImage: ['Copy image', '复制图片'],
  cancel: ['Cancel', '取消'],
  save: ['Save', '保存'],
  saveInto: ['Choose where to save', '选择保存位置：'],
  replaceTitle: ['Replace file', '替换文件'],
  askReplace: ['This file already exists. Replace it?', '此文件已存在。要替换吗？'],
  otherName: ['Choose another name', '选择其他名称'],
  replace: ['Replace', '替换'],
  downloading: ['Download in progress', '正在下载'],
  askQuit: ['Quit the app?', '要退出应用吗？'],
  quitCancels: [
    'Quitting cancels the downloads, and deletes the incomplete files.',
    '退出将取消下载，并删除未完成的文件。',
  ],
  stay: ['Stay', '留下'],
  askPaste: ['Let this session read your clipboard once?', '允许此会话读取一次剪贴板吗？'],
} as const
export type TextName = keyof typeof texts

let column: 0 | 1 = 0

export const text = (name: TextName): string => texts[name][column]

/** Selects the language of a locale such as `zh-CN`. Returns whether it has changed. */
export function setLanguage(locale: string): boolean {
  const before = column
  column = locale.startsWith('zh') ? 1 : 0
  return column !== before
}
