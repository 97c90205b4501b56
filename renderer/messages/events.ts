import { texts } from './language.ts'

export const t = texts({
  events: ['Events', '事件'],
  showOlder: ['Show older events', '显示更早的事件'],
  searchEvents: ['Search events', '搜索事件'],
  searchBy: ['Node, experiment, user or event code', '节点、实验、用户或事件代码'],
  nothingFound: ['No matching events', '没有匹配的事件'],
  noMatch: [
    (text: string) => `No event contains all the words in “${text}”.`,
    (text) => `没有事件包含“${text}”中的所有词。`,
  ],
  noEvents: ['No events', '暂无事件'],
})
