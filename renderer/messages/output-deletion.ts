import { texts } from './language.ts'

export const t = texts({
  deleteFiles: ['Delete files', '删除文件'],
  filesOf: [(name: string) => `files of ${name}`, (name) => `${name} 的文件`],
  patterns: ['Paths or patterns', '路径或通配模式'],
  patternsHint: [
    'One per line, from the top directory of all finished tasks. * matches within a name, and **/ matches any directories.',
    '每行一个，从所有已结束任务的顶层目录算起。* 匹配名称中的任意字符，**/ 匹配任意层级的目录。',
  ],
  keepBest: ['Best trials to keep', '保留的最佳试验数'],
  keepBestHint: [
    'These trials keep all their files. Enter 0 to include all trials.',
    '这些试验的文件全部保留。输入 0 则包含所有试验。',
  ],
  showPlan: ['Show plan', '查看计划'],
})
