import { texts } from './language.ts'

export const t = texts({
  title: ['Code changes', '代码改动'],
  commit: ['Git commit', 'Git 提交'],
  diff: ['Diff', '差异'],
  noChanges: ['No uncommitted changes were recorded.', '未记录未提交的改动。'],
  code: ['Code', '代码'],
  noCode: ['The code has no files.', '代码中没有文件。'],
  packages: ['Package versions', '软件包版本'],
  noLock: [
    'The package build was deleted, and the outputs have no kernel.lock.yml.',
    '软件包构建已被删除，且输出中没有 kernel.lock.yml。',
  ],
  forbidden: [
    'You need permission to run this experiment to see its uncommitted changes.',
    '需要此实验的运行权限才能查看未提交的改动。',
  ],
  shortened: [
    (lines: number) => `Only the first ${lines} lines are shown. Copy the diff to get all of it.`,
    (lines) => `仅显示前 ${lines} 行。复制差异可获得完整内容。`,
  ],
})
