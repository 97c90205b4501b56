import { texts } from './language.ts'

export const t = texts({
  title: ['Code changes', '代码改动'],
  commit: ['Git commit', 'Git 提交'],
  diff: ['Diff', '差异'],
  noChanges: ['No uncommitted changes of tracked files were recorded.', '未记录已跟踪文件的未提交改动。'],
  forbidden: [
    'You need permission to run this experiment to see its uncommitted changes.',
    '需要此实验的运行权限才能查看未提交的改动。',
  ],
  shortened: [
    (lines: number) => `Only the first ${lines} lines are shown. Copy the diff to get all of it.`,
    (lines) => `仅显示前 ${lines} 行。复制差异可获得完整内容。`,
  ],
})
