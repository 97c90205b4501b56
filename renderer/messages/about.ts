import { texts } from './language.ts'

export const t = texts({
  about: ['About', '关于'],
  version: ['Version', '版本'],
  licence: ['Licence', '许可证'],
  servedBy: ['Served by', '服务节点'],
  package: ['Package', '软件包'],
  packages: ['Packages', '软件包'],
  thirdParty: ['Third-party software', '第三方软件'],
  search: ['Search packages and licences', '搜索软件包和许可证'],
  noList: ['Package list unavailable', '软件包列表不可用'],
  nothingFound: ['No matching packages', '没有匹配的软件包'],
  searchHint: ['Try a different package name or licence.', '请尝试其他软件包名称或许可证。'],
  loadFailed: [
    (why: string) => `Failed to load the package list (${why}). Run \`npm run build\` to generate it.`,
    (why) => `无法加载软件包列表（${why}）。请运行 \`npm run build\` 生成。`,
  ],
})
