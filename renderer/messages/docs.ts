import { texts } from './language.ts'

export const t = texts({
  search: ['Search the documentation', '搜索文档（英文）'],
  nothing: ['No results. Try fewer words.', '没有匹配项。请减少关键词，并使用英文。'],
  inRepository: [(path: string) => `${path} in the source repository`, (path) => `源代码仓库中的 ${path}`],
})

export const books = texts({
  guide: ['User guide', '用户指南'],
  admin: ['Admin guide', '管理员指南'],
  reference: ['Reference', '参考'],
})
